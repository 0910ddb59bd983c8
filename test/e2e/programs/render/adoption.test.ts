import { diffLines } from "diff";
import { expect, test } from "vitest";
import { adoptRenderedDrift } from "../../../../src/agent/adopt/rendered-adoption.ts";
import type { AdoptableDrift } from "../../../../src/core/drift/adopt/adoption.ts";
import type { Json } from "../../../../src/core/model/object/json.ts";
import { CHART, OVERLAYS } from "../../../support/adopt/built-repository.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  PROPOSAL_CONFIG,
  pass,
  revert,
} from "../../../support/agent/proposal-fixture.ts";
import {
  chart,
  type Files,
  openRenderStack,
  packageChart,
} from "../../../support/stack/render-stack.ts";

const WEB = "/spec/template/spec/containers/[name=web]";
const PROXY = "/spec/template/spec/containers/[name=proxy]";
const PROD = "prod/kustomization.yaml";
const VALUES = "chart/values-prod.yaml";
const SCALED = web("/spec/replicas", 3);

function web(path: string, live: Json | undefined): AdoptableDrift {
  const id = { group: "apps", kind: "Deployment", namespace: "shop", name: "shop-web" };
  return { id, class: "changed", path, live, desired: undefined };
}

function map(name: string, path: string, live: Json | undefined): AdoptableDrift {
  return { ...web(path, live), id: { group: "", kind: "ConfigMap", namespace: "shop", name } };
}

interface Case {
  readonly drifts?: readonly AdoptableDrift[];
  readonly files?: Files;
  readonly valuesFiles?: readonly string[];
  /** Whether another stack has the same settings. */
  readonly hasTwin?: boolean;
  readonly isCancelled?: () => boolean;
}

/**
 * Adopts the drifts, and returns one line: the reasons for rejections, then each edited file's path
 * and added lines.
 */
async function adopt(
  file: string,
  { drifts = [SCALED], valuesFiles = ["values-prod.yaml"], files, hasTwin, ...rest }: Case,
): Promise<string> {
  const { stack, source } = openFakeStack();
  const { renderers } = await openRenderStack();
  const tree: Files = { ...OVERLAYS, ...CHART, ...files };
  const helm = { releaseName: "shop", valuesFiles, values: {} };
  const config = {
    ...stack.setup.config,
    helm,
    source: { ...stack.setup.config.source, path: file.replace(/\/.*/, "") },
  };
  const adoption = await adoptRenderedDrift({
    ...rest,
    setup: { ...stack.setup, config, renderers, stacksOnBranch: hasTwin === true ? [config] : [] },
    inputs: {
      helm,
      capabilities: async () => undefined,
      variables: { ok: true, value: { values: { COUNT: "2" }, secretNames: [] } },
    },
    source,
    revision: source.commit(tree),
    drifts: drifts.map((drift) => ({ drift, file })),
  });
  const added = [...adoption.files].flatMap(([path, text]) => {
    const before = tree[path];
    return [
      path,
      ...diffLines(typeof before === "string" ? before : "", text).flatMap((part) =>
        part.added ? part.value : [],
      ),
    ];
  });
  return [...adoption.refused.map(({ reason }) => reason), ...added]
    .join(" ")
    .replace(/\s+/g, " ")
    .trim();
}

function withProd(lines: string): Files {
  return { [PROD]: OVERLAYS[PROD] + lines };
}

const SAME_IMAGE = {
  "base/web.yaml": OVERLAYS["base/web.yaml"].replace(/registry\S+/, "proxy:1.0.0"),
};
const GENERATOR = "configMapGenerator:\n  - name: flags\n    literals: [a=1]\n";

test.each<[string, Case, string]>([
  ["a new replica count", {}, `${PROD} replicas: - name: web count: 3`],
  [
    "an existing replica count",
    { files: withProd("replicas:\n  - name: web\n    count: 2\n") },
    `${PROD} count: 3`,
  ],
  [
    "a new image",
    { drifts: [web(`${WEB}/image`, "registry.example:5000/web:1.10")] },
    `${PROD} - name: registry.example:5000/web newTag: "1.10"`,
  ],
  [
    "an existing image",
    { drifts: [web(`${PROXY}/image`, "proxy:2.0.0")] },
    `${PROD} newTag: 2.0.0 # pinned`,
  ],
  [
    "an image that changed in one of its two containers",
    { files: SAME_IMAGE, drifts: [web(`${PROXY}/image`, "proxy:2.0.0")] },
    "side-effects",
  ],
  [
    "an image that changed in both of its containers",
    { files: SAME_IMAGE, drifts: [WEB, PROXY].map((at) => web(`${at}/image`, "proxy:2.0.0")) },
    `${PROD} newTag: 2.0.0 # pinned`,
  ],
  [
    "a field of an existing patch",
    { drifts: [web(`${WEB}/resources/limits/memory`, "1Gi")] },
    "prod/memory.yaml memory: 1Gi # measured",
  ],
  [
    "two fields share one new patch",
    {
      drifts: [
        map("shop-settings", "/data/colour", "no"),
        map("shop-settings", "/data/size", undefined),
      ],
    },
    `${PROD} - target: kind: ConfigMap name: settings patch: | apiVersion: v1 kind: ConfigMap metadata: name: settings data: colour: "no" size: null`,
  ],
  [
    "a list keeps its order",
    { drifts: [web(`${WEB}/env/[name=REGION]/value`, "south")] },
    expect.stringMatching(
      /op: test \S+ \S+env\/1\/name value: REGION - op: replace .* value: south$/,
    ),
  ],
  [
    "a generator's literal",
    {
      files: withProd(`${GENERATOR}    options: { disableNameSuffixHash: true }\n`),
      drifts: [map("shop-flags", "/data/a", "2")],
    },
    `${PROD} literals: [a=2]`,
  ],
  [
    "a literal that is hashed into the name",
    { files: withProd(GENERATOR), drifts: [map("shop-flags-h29d89cmmt", "/data/a", "2")] },
    "side-effects",
  ],
  [
    "a label that the overlay forces",
    { drifts: [web("/metadata/labels/stage", "test")] },
    "kustomize",
  ],
  [
    "an overlay that is another overlay's base",
    { files: { "eu/kustomization.yaml": "resources: [../prod/]\n" } },
    "shared-base",
  ],
  ["an overlay behind a symlink", { files: { eu: { symlink: "prod" } } }, "shared-base"],
  ["an overlay of two stacks", { hasTwin: true }, "shared-base"],
  [
    "a shared patch is overridden",
    {
      files: { "staging/memory.yaml": { symlink: "../prod/memory.yaml" } },
      drifts: [web(`${WEB}/resources/limits/memory`, "1Gi")],
    },
    expect.stringMatching(/^prod\/kustomization.yaml .* memory: 1Gi$/),
  ],
  [
    "a substituted field",
    {
      files: {
        "base/web.yaml": OVERLAYS["base/web.yaml"].replace("replicas: 1", "replicas: ${COUNT}"),
      },
    },
    "rendered",
  ],
  [
    "a live value that would be substituted",
    { drifts: [web("/metadata/labels/team", "${COUNT}")] },
    "kustomize",
  ],
  ["a value that is already in Git", { drifts: [web("/spec/replicas", 1)] }, "already"],
  ["a broken build", { files: withProd("  - path: missing.yaml\n") }, "render-failed"],
  [
    "text that ends in a line break",
    {
      drifts: [
        map("shop-settings", "/data/colour", "a\nb\n"),
        map("shop-settings", "/data/size", "c\n"),
      ],
    },
    expect.stringMatching(/^prod.* colour: \| a b size: \| c # [^#]*$/),
  ],
  ["a cancelled search", { isCancelled: () => true }, "search-limit"],
])("kustomize: %s", async (_, input, expected) => {
  expect(await adopt(PROD, input)).toEqual(expected);
});

const RANDOM = {
  "chart/templates/key.yaml":
    "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: key }\ndata: { key: a{{ randAlpha 20 }} }\n",
};

test.each<[string, Case, string]>([
  [
    "a default is overridden, beside a generated field",
    { files: RANDOM },
    `${VALUES} replicaCount: 3`,
  ],
  [
    "the generated field itself",
    { files: RANDOM, drifts: [map("key", "/data/key", "mine")] },
    "generated",
  ],
  [
    "a file with only a comment",
    { files: { [VALUES]: "# Nothing yet\n" } },
    `${VALUES} replicaCount: 3`,
  ],
  [
    "an empty tag",
    { drifts: [web(`${WEB}/image`, "registry.example:5000/web:1.10")] },
    `${VALUES} image: tag: "1.10"`,
  ],
  [
    "part of an argument",
    { drifts: [web(`${WEB}/args`, ["serve", "--workers=8"])] },
    `${VALUES} workers: 8`,
  ],
  [
    "a removed default",
    { drifts: [map("shop-settings", "/data/size", undefined)] },
    `${VALUES} settings: size: null`,
  ],
  [
    "an item of a default list",
    { drifts: [web(`${WEB}/env/[name=REGION]/value`, "south")] },
    `${VALUES} extraEnv: - name: REGION value: south`,
  ],
  ["a value with two uses", { drifts: [web("/metadata/labels/stage", "test")] }, "side-effects"],
  [
    "a value hard-coded in the template",
    { drifts: [web("/metadata/labels/team", "green")] },
    "no-value",
  ],
  ["defaults that other environments use", { valuesFiles: [] }, "no-values-file"],
  ["a values file of two stacks", { hasTwin: true }, "no-values-file"],
])("Helm: %s", async (_, input, expected) => {
  expect(await adopt("chart/Chart.yaml", input)).toEqual(expected);
});

test("Helm: a packaged dependency's default is overridden in the chart that wraps it", async () => {
  const files = {
    ...chart("app", "app", { dependencies: [{ name: "db", version: "1.0.0" }] }),
    "app/charts/db-1.0.0.tgz": await packageChart("db"),
  };
  const drifts = [map("shop-db", "/data/value", "hi")];
  expect(await adopt("app/Chart.yaml", { files, drifts, valuesFiles: [] })).toBe(
    "app/values.yaml db: greeting: hi",
  );
});

test("polling an unchanged pull request renders nothing", async () => {
  let renders = 0;
  const renderers = (await openRenderStack()).renderers.map((each) => ({
    ...each,
    async prepare(...input: Parameters<typeof each.prepare>) {
      renders += 1;
      return each.prepare(...input);
    },
  }));
  const fixture = openFakeStack({ config: PROPOSAL_CONFIG, renderers });
  fixture.source.commit({
    "kustomization.yaml": "resources: [a.yaml]\n",
    "a.yaml": 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\ndata: { x: "1" }\n',
  });
  await pass(fixture);
  await revert(fixture, "2");
  renders = 0;
  await fixture.clock.pass(EVERY_MS);
  await fixture.stack.pullRequests.settle();
  expect(fixture.forge.pulls[0]?.title).toMatch(/^Adopt 1 change/);
  expect(renders).toBe(0);
});
