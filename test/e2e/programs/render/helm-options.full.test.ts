import { expect, test } from "vitest";
import { startChartRepository } from "../../../support/network/chart-repository.ts";
import {
  chart,
  configMap,
  type Files,
  objectsOf,
  openRenderStack,
  renderOnce,
} from "../../../support/stack/render-stack.ts";

/** A chart whose only object holds the result of a template expression. */
function chartPrinting(folder: string, expression: string): Files {
  const template = configMap("printed", `{{ ${expression} | quote }}`);
  return { ...chart(folder, "words"), [`${folder}/templates/map.yaml`]: template };
}

function objectsPrinting(value: unknown): readonly object[] {
  return [{ data: { value: JSON.stringify(value) } }];
}

function pod(name: string, annotations = "{}"): string {
  return `apiVersion: v1
kind: Pod
metadata: { name: ${name}, annotations: ${annotations} }
spec: { containers: [{ name: main, image: "web:1" }] }
`;
}

const CRD =
  "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: { name: a.b.c }\n";

const CHART: Files = {
  ...chart("app", "words"),
  "app/crds/crd.yaml": CRD,
  "app/templates/map.yaml": configMap("random", "r{{ randAlpha 20 }}"),
  "app/templates/pods.yaml": `${pod("main")}---\n${pod("hook", "{ helm.sh/hook: pre-install }")}`,
  "app/templates/empty.yaml": "# nothing of this kind: here",
};

test("parameters override the values, and missing values files may be ignored", async () => {
  const files = {
    ...chartPrinting("app", "toJson .Values"),
    "app/a.yaml": "a: 1",
    "run.sh": "x,y",
  };
  const helm = {
    valuesFiles: ["missing.yaml", "a.yaml"],
    values: { b: 1 },
    parameters: [
      { name: "b", value: "2" },
      { name: "c[0]", value: "3", forceString: true },
    ],
    fileParameters: [{ name: "d", path: "/run.sh" }],
  };
  const configIgnoringMissing = { helm: { ...helm, ignoreMissingValuesFiles: true } };
  expect((await renderOnce(files, { config: configIgnoringMissing })).objects).toMatchObject(
    objectsPrinting({ a: 1, b: 2, c: ["3"], d: "x,y", greeting: "hello" }),
  );
  expect((await renderOnce(files, { config: { helm } })).errors).toEqual([
    'helm.valuesFiles[0]: "app/missing.yaml" does not exist',
  ]);
});

test.each([
  [["envs/*.yaml"], "z"],
  [["envs/**/*.yaml"], "nested"],
  [["/app/*/[a-b].yaml"], "a"],
  [["envs/z.yaml", "envs/*.yaml"], "a"],
  [["envs/z*", "envs/?.yaml"], "a"],
])("of an Application's values files %j, %s comes last", async (valuesFiles, last) => {
  const files = {
    ...chartPrinting("app", "toJson .Values.last"),
    "app/envs/a.yaml": "last: a",
    "app/envs/nested/c.yaml": "last: nested",
    "app/envs/z.yaml": "last: z",
  };
  const config = { helm: { valuesFiles, templateOnly: true } };
  expect((await renderOnce(files, { config })).objects).toMatchObject(objectsPrinting(last));
});

test("a glob without a match is a missing values file", async () => {
  const config = { helm: { valuesFiles: ["envs/*.yaml"], templateOnly: true } };
  expect((await renderOnce(chart("app", "words"), { config })).errors).toEqual([
    'app: helm.valueFiles[0]: "app/envs/*.yaml" does not exist',
  ]);
});

test("a file parameter's name cannot name another file", async () => {
  const helm = { fileParameters: [{ name: "a=other.txt,b", path: "run.sh" }] };
  await expect(openRenderStack({ config: { helm } })).rejects.toThrow("contains = or a comma");
});

test("values files inside a published chart add to its defaults, or replace them", async () => {
  const repository = await startChartRepository();
  await repository.publish(
    { ...chartPrinting("chart", "toJson .Values"), "chart/ci/prod.yaml": "a: { b: 1, c: yes }" },
    "1.0.0",
  );
  async function renderWith(settings: object) {
    const published = { repository: repository.url, name: "words", version: "1.0.0" };
    const helm = { chart: published, valuesFiles: ["chart:ci/prod.yaml"], ...settings };
    return renderOnce({ "app/README.md": "" }, { config: { helm } });
  }
  expect((await renderWith({})).objects).toMatchObject(
    objectsPrinting({ a: { b: 1, c: true }, greeting: "hello" }),
  );
  const valuesFiles = ["chart:missing.yaml", "chart:ci/prod.yaml"];
  const replacing = { valuesFiles, replacesDefaultValues: true, values: { a: { b: null } } };
  expect(
    (await renderWith({ ...replacing, ignoreMissingValuesFiles: true })).objects,
  ).toMatchObject(objectsPrinting({ a: { c: true } }));
  expect((await renderWith(replacing)).errors).toEqual([
    'helm.valuesFiles[0]: the chart has no file "missing.yaml"',
  ]);
});

const POST_RENDERERS = [
  {
    patches: [{ target: {}, patch: "- { op: add, path: /metadata/labels, value: { seen: a } }" }],
    images: [{ name: "web", newName: "mirror" }],
  },
  { images: [{ name: "mirror", newTag: "2" }] },
];

test("post-renderers run in order, skip crds/, and keep each object's template path and the detection of generated values", async () => {
  const { errors, files } = await renderOnce(CHART, {
    config: { helm: { postRenderers: POST_RENDERERS } },
  });
  expect(errors).toEqual([]);
  const byPath = new Map(files.map((file) => [file.path, file]));
  expect(byPath.get("app/crds/crd.yaml")).toMatchObject({ isChartCrd: true, isInRelease: true });
  expect(objectsOf(byPath.get("app/crds/crd.yaml")?.text ?? "")).toEqual(objectsOf(CRD));
  const pods = byPath.get("app/templates/pods.yaml");
  const spec = { containers: [{ name: "main", image: "mirror:2" }] };
  const labels = { seen: "a" };
  const annotations = { "helm.sh/hook": "pre-install" };
  expect(objectsOf(pods?.text ?? "")).toEqual([
    { apiVersion: "v1", kind: "Pod", metadata: { name: "hook", labels, annotations }, spec },
    { apiVersion: "v1", kind: "Pod", metadata: { name: "main", labels }, spec },
  ]);
  expect(pods).not.toHaveProperty("pinnedTexts");
  const { text, pinnedTexts = [], isInRelease } = byPath.get("app/templates/map.yaml") ?? {};
  expect(isInRelease).toBe(true);
  expect(new Set([text, ...pinnedTexts]).size).toBe(3);
  expect(objectsOf(...pinnedTexts)).toMatchObject([
    { metadata: { labels } },
    { metadata: { labels } },
  ]);
});

test.each([
  ["nohooks", "web:1"],
  ["separate", "mirror:2"],
])(
  "with postRenderStrategy %s, a hook may have the name of another object, and has the image %s",
  async (strategy, image) => {
    const podsWithSameName = `${pod("twin")}---\n${pod("twin", "{ helm.sh/hook: pre-install }")}`;
    const helm = { postRenderers: POST_RENDERERS, postRenderStrategy: strategy };
    const files = { ...chart("app", "words"), "app/templates/map.yaml": podsWithSameName };
    expect((await renderOnce(files, { config: { helm } })).objects).toMatchObject(
      [image, "mirror:2"].map((each) => ({ spec: { containers: [{ image: each }] } })),
    );
  },
);

test("a patch that matches nothing is an error", async () => {
  const helm = { postRenderers: [{ patches: [{ patch: configMap("missing") }] }] };
  expect((await renderOnce(chart("app", "words"), { config: { helm } })).errors).toEqual([
    expect.stringMatching(/^helm.postRenderers: .*no resource matches/),
  ]);
});

// Columns: Helm revision, and the policy of each rendered CRD file.
test.each([
  [1, ["create"]],
  [2, []],
])(
  "revision %i uses the install or upgrade CRD policy, and skipHooks drops the hooks",
  async (revision, policies) => {
    const helm = { crds: { install: "create", upgrade: "skip" }, skipHooks: true };
    const options = { config: { helm }, release: async () => ({ revision }) };
    const { files, objects } = await renderOnce(CHART, options);
    expect(files.filter((each) => each.isChartCrd).map((each) => each.crdPolicy)).toEqual(policies);
    expect(objects.filter(({ kind }) => kind === "Pod")).toMatchObject([
      { metadata: { name: "main" } },
    ]);
  },
);

test("skipHooks keeps the tests of helm.test", async () => {
  const tests = pod("check-{{ randAlpha 5 | lower }}", "{ helm.sh/hook: test }");
  const files = {
    ...CHART,
    "app/templates/pods.yaml": `${pod("hook", "{ helm.sh/hook: pre-install }")}---\n${pod("main")}---\n${tests}`,
  };
  const { objects } = await renderOnce(files, {
    config: { helm: { skipHooks: true, test: true } },
  });
  const pods = objects.filter(({ kind }) => kind === "Pod");
  expect(pods).toHaveLength(2);
  expect(JSON.stringify(pods)).toContain('"name":"check-');
  expect(JSON.stringify(pods)).not.toContain("pre-install");
});

test("templateOnly renders an install, with the configured capabilities", async () => {
  const printedFields =
    '.Release.Revision .Release.IsUpgrade .Capabilities.KubeVersion.Version (.Capabilities.APIVersions.Has "a.b/v1")';
  const helm = {
    templateOnly: true,
    kubeVersion: "v1.29.3+k3s1",
    apiVersions: ["a.b/v1"],
    skipSchemaValidation: true,
  };
  const { objects } = await renderOnce(
    {
      ...chartPrinting("app", `list ${printedFields} | toJson`),
      "app/values.schema.json": '{"required":["x"]}',
    },
    { config: { helm }, release: async () => ({ revision: 4 }) },
  );
  expect(objects).toMatchObject(objectsPrinting([1, false, "v1.29.3", true]));
});

test("a path that names Chart.yaml renders the chart beside a kustomization, with Flux's values files", async () => {
  const dependencies = [{ name: "db", version: "1.0.0", repository: "file://../db" }];
  const { errors, objects } = await renderOnce(
    {
      ...chart("app", "words", { dependencies }),
      ...chart("db", "db"),
      "app/kustomization.yaml": "resources: [missing.yaml]",
      "prod.yaml": "db: { greeting: hi }",
    },
    {
      source: { path: "app/Chart.yaml", conventions: "flux" },
      config: {
        helm: { valuesFiles: ["/app/values.yaml", "/prod.yaml"], replacesDefaultValues: true },
      },
    },
  );
  expect(errors).toEqual([]);
  expect(objects).toMatchObject([{ data: { value: "hello" } }, { data: { value: "hi" } }]);
});

test.each([
  ["is hidden if it depends on", "fail (.Values.a | b32enc)", "the message is hidden"],
  ["is hidden if it depends on", "fail (.Values.b | b32enc)", "the message is hidden"],
  ["is shown if it does not depend on", 'fail "set a host"', "set a host"],
])("a chart's error %s a secret in the settings: %s", async (_, expression, message) => {
  const secrets = ['first"secret', "second-secret"];
  const helm = { values: { a: secrets[0] }, parameters: [{ name: "b", value: secrets[1] }] };
  const { errors } = await renderOnce(chartPrinting("app", expression), {
    config: { helm },
    secrets,
  });
  expect(errors).toEqual([expect.stringContaining(message)]);
});
