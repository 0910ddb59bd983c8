import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { lockstep } from "../../../support/cli/run-lockstep.ts";
import { pathWith, programPath } from "../../../support/real/programs.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  openRenderStack,
  renderOnce,
} from "../../../support/stack/render-stack.ts";

const BLOCK = '{{ block "unused" . }}{{ end }}';

const DEEP_CALL = `randAlpha ${"(".repeat(13)}20${")".repeat(13)}`;

const CLUSTER = {
  kubeVersion: "v1.33.2",
  apiVersions: ["v1", "v1/Secret", "v1/Node", "apps/v1", "apps/v1/Deployment"],
};

const OBJECTS = [
  {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "db" },
    data: { password: btoa("s3cret-value") },
  },
  { apiVersion: "v1", kind: "Node", metadata: { name: "a" } },
  { apiVersion: "v1", kind: "Node", metadata: { name: "b" } },
];

/** Answers Helm's `lookup` from `OBJECTS`. An empty name lists all objects of the kind. */
const LOOKUPS = {
  id: "test",
  isOwn: () => false,
  read: async ({ kind, name }) =>
    OBJECTS.filter((each) => each.kind === kind && ["", each.metadata.name].includes(name)),
};

function chartPrinting(expression: string, folder = "app"): Files {
  return {
    [`${folder}/templates/map.yaml`]: configMap("{{ .Chart.Name }}", `{{ ${expression} | quote }}`),
  };
}

function crd(group: string): string {
  return JSON.stringify({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `widgets.${group}` },
    spec: { group, names: { kind: "Widget" }, versions: [{ name: "v1", served: true }] },
  });
}

function chartRequiring(api: string): Files {
  return {
    "app/templates/check.yaml": `{{ if not (.Capabilities.APIVersions.Has "${api}") }}{{ fail "no ${api}" }}{{ end }}`,
  };
}

describe.each(["helm", "helm3"] as const)("with %s", (helm) => {
  async function render(files: Files, revision = 1) {
    const stack = await openRenderStack({
      variables: { PATH: pathWith(helm) },
      release: async () => ({ revision, lookups: LOOKUPS }),
    });
    const rendered = await stack.render({ ...chart("app", "words"), ...files }, CLUSTER);
    return { ...rendered, values: rendered.objects.flatMap((each) => each["data"]?.value ?? []) };
  }

  test("a chart and its subchart see the revision", async () => {
    const expression = "cat .Release.Revision .Release.IsInstall .Release.IsUpgrade";
    const files = {
      ...chart("app/charts/db", "db"),
      ...chartPrinting(expression),
      ...chartPrinting(expression, "app/charts/db"),
    };
    expect((await render(files, 7)).values).toEqual(["7 false true", "7 false true"]);
  });

  test("lookup finds an object, a list and nothing, also from a value that is passed to tpl", async () => {
    const lookups = [
      '(lookup "v1" "Secret" "store" "db").data.password | b64dec',
      'len (lookup "v1" "Node" "" "").items',
      'lookup "apps/v1" "Deployment" "store" "web"',
    ];
    const { values, files } = await render({
      "app/values.yaml": JSON.stringify({ text: lookups.map((each) => `{{ ${each} }}`).join(" ") }),
      ...chartPrinting("tpl .Values.text ."),
    });
    expect(values).toEqual(["s3cret-value 2 map[]"]);
    expect(files[0]?.secrets).toEqual(["s3cret-value"]);
  });

  // With a `block`, each render takes a process of its own.
  test.each([
    ["db", 1, ""],
    ["missing", 1, ""],
    ["db", 1, BLOCK],
    ["missing", 3, BLOCK],
  ])(
    "with a lookup of %s before a random call, Helm starts %i times",
    async (name, count, text) => {
      const script = `#!/bin/sh\necho "$1" >> "$0.log"\nexec ${programPath(helm)} "$@"\n`;
      const bin = await folderWith({ helm: script });
      const stack = await openRenderStack({
        variables: { PATH: bin },
        release: async () => ({ revision: 1, lookups: LOOKUPS }),
      });
      const expression = `or (lookup "v1" "Secret" "store" "${name}").kind (randAlpha 9)`;
      const helpers = { "app/templates/_helpers.tpl": text };
      const files = { ...chart("app", "words"), ...chartPrinting(expression), ...helpers };
      const { errors, objects } = await stack.render(files, CLUSTER);
      // A pinned copy prints a run of one letter, which must never be applied.
      const value = name === "db" ? /^Secret$/ : /^(?!(.)\1+$)\w{9}$/;
      expect([errors, Object.values(objects[0].data)]).toEqual([
        [],
        [expect.stringMatching(value)],
      ]);
      const log = await readFile(join(bin, "helm.log"), "utf8");
      expect(log).toBe(`version\n${"template\n".repeat(count)}`);
    },
  );

  test.each([DEEP_CALL, `tpl "{{ ${DEEP_CALL} }}" .`])(
    "a call that cannot be pinned is still recognized as random: %s",
    async (call) => {
      const helpers = { "app/templates/_helpers.tpl": `${BLOCK}{{ lookup "v1" "Node" "" "a" }}` };
      const { files } = await render({ ...chartPrinting(call), ...helpers });
      const [{ text, pinnedTexts = [text] }] = files;
      expect(pinnedTexts).not.toContain(text);
    },
  );

  test.each([
    ['.Capabilities.APIVersions.Has "a.test/v1/A"', "b.test/v1/B", false],
    ['.Capabilities.APIVersions.Has "a.test/v1/A"', "a.test/v1/A", true],
    ['.Capabilities.APIVersions.Has "own.test/v1/Widget"', "own.test/v1/Widget", false],
    ["len .Capabilities.APIVersions", "b.test/v1/B", true],
    ["len .Capabilities.APIVersions", "own.test/v1/Widget", false],
    ['lookup (print "apps" "/v1") "Deployment" "store" "web"', "b.test/v1/B", false],
    ['lookup (print "apps" "/v1") "Deployment" "store" "web"', "apps/v1/B", true],
  ])("with %s, the new API %s renders the chart again: %s", async (expression, api, isNew) => {
    const stack = await openRenderStack({
      variables: { PATH: pathWith(helm) },
      release: async () => ({ revision: 1, lookups: LOOKUPS }),
    });
    const own = { "app/crds/own.json": crd("own.test") };
    const files = { ...chart("app", "words"), ...chartPrinting(expression), ...own };
    const before = await stack.render(files, CLUSTER);
    const after = await stack.render(files, {
      ...CLUSTER,
      apiVersions: [...CLUSTER.apiVersions, api],
    });
    expect([after.errors, after.files[0] !== before.files[0]]).toEqual([[], isNew]);
  });

  test.each(["", "---\n# Source: other/templates/crd.yaml\n"])(
    "a file in crds/ that starts with %j has no random parts",
    async (header) => {
      const { errors, files, objects } = await render({
        "app/crds/own.yaml": header + crd("own.test"),
        "app/templates/_helpers.tpl": BLOCK,
        ...chartPrinting("randAlpha 9"),
      });
      const random = files.filter(({ pinnedTexts }) => pinnedTexts).map(({ path }) => path);
      expect([errors, objects.length, random]).toEqual([[], 2, ["app/templates/map.yaml"]]);
    },
  );

  test("the capabilities are exactly those of the cluster", async () => {
    const expression =
      "cat .Capabilities.KubeVersion.Version (sortAlpha .Capabilities.APIVersions)";
    expect((await render(chartPrinting(expression))).values).toEqual([
      `v1.33.2 [${CLUSTER.apiVersions.toSorted().join(" ")}]`,
    ]);
  });

  test("an error is shown only if it does not depend on a looked-up Secret", async () => {
    const password = '(lookup "v1" "Secret" "store" "db").data.password';
    // `[^3]` checks that "s3cret" does not follow.
    expect((await render(chartPrinting(`fail (${password} | b64dec | trunc 6)`))).errors).toEqual([
      expect.stringMatching(/the message is hidden[^3]*$/),
    ]);
    expect((await render(chartPrinting(`fail (and ${password} "set a host")`))).errors).toEqual([
      expect.stringMatching(/set a host$/),
    ]);
  });

  test("the chart's own CRDs count as served, except those of a disabled dependency", async () => {
    const dependencies = [{ name: "extra", version: "1.0.0", condition: "hasExtra" }];
    const { errors, values } = await render({
      ...chart("app", "words", { dependencies }),
      ...chart("app/charts/extra", "extra"),
      "app/values.yaml": "hasExtra: false",
      "app/crds/own.json": crd("own.test"),
      "app/charts/extra/crds/extra.yaml": crd("extra.test"),
      ...chartRequiring("own.test/v1/Widget"),
      ...chartPrinting('.Capabilities.APIVersions.Has "extra.test/v1"'),
    });
    expect({ errors, values }).toEqual({ errors: [], values: ["false"] });
  });
});

// The key that `release` receives is a digest of the chart's inputs, and a new key starts a new
// Helm revision. Changing how it is computed would upgrade every installed release.
test("the digest that decides whether a chart needs a new revision is stable", async () => {
  const keys: string[] = [];
  await renderOnce(chart("app", "words"), {
    release: async (key) => ({ revision: keys.push(key) }),
  });
  expect(keys).toEqual(["79e173d8b141375540c2e67af5845f40a5d1e81b8a7f433896609fcdbc92acf4"]);
});

test("validate suggests --api-versions, and passes them to the chart", async () => {
  const folder = await folderWith({
    ...chart("app", "words"),
    ...chartRequiring("monitoring.test/v1"),
  });
  const options = { folder, env: { PATH: pathWith("helm") } };
  const results = await Promise.all([
    lockstep(["validate", "app"], options),
    lockstep(["validate", "app", "--api-versions", "a/v1,monitoring.test/v1/Monitor"], options),
  ]);
  expect(results).toMatchObject([
    { code: 2, stderr: expect.stringContaining("--api-versions") },
    { code: 0 },
  ]);
});
