import { diffLines } from "diff";
import { expect, test } from "vitest";
import { adoptRenderedDrift } from "../../../../src/agent/adopt/rendered-adoption.ts";
import type { AdoptableDrift } from "../../../../src/core/drift/adopt/adoption.ts";
import type { KustomizeSettings } from "../../../../src/core/manifests/files/overlay.ts";
import type { Json } from "../../../../src/core/model/object/json.ts";
import { CHART, OVERLAYS } from "../../../support/adopt/overlays-and-chart.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  PROPOSAL_CONFIG,
  pass,
  publishReverted,
  REPORT_INTERVAL_MS,
} from "../../../support/agent/proposal-fixture.ts";
import {
  chart,
  type Files,
  openRenderStack,
  packageChart,
} from "../../../support/stack/render-stack.ts";

const WEB_CONTAINER = "/spec/template/spec/containers/[name=web]";
const PROXY_CONTAINER = "/spec/template/spec/containers/[name=proxy]";
const PROD_KUSTOMIZATION = "prod/kustomization.yaml";
const VALUES = "chart/values-prod.yaml";
const REPLICAS_DRIFT = webDrift("/spec/replicas", 3);

function webDrift(path: string, live: Json | undefined): AdoptableDrift {
  const id = { group: "apps", kind: "Deployment", namespace: "shop", name: "shop-web" };
  return { id, class: "changed", path, live, desired: undefined };
}

function configMapDrift(name: string, path: string, live: Json | undefined): AdoptableDrift {
  return { ...webDrift(path, live), id: { group: "", kind: "ConfigMap", namespace: "shop", name } };
}

interface Case {
  readonly drifts?: readonly AdoptableDrift[];
  readonly files?: Files;
  readonly kustomize?: Partial<KustomizeSettings>;
  readonly valuesFiles?: readonly string[];
  /** Whether another stack has the same settings. */
  readonly hasIdenticalStack?: boolean;
  readonly isCancelled?: () => boolean;
  /**
   * Makes the stack a child that is declared in this file. The result then names a file after each
   * reason code.
   */
  readonly declaredIn?: string;
}

/**
 * Adopts the drifts into the kustomization or chart at `file`. Returns one line: a reason code for
 * each drift that was not adopted (see src/core/drift/adopt/adoption.ts), then each edited file's
 * path and added lines.
 */
async function adopt(
  file: string,
  {
    drifts = [REPLICAS_DRIFT],
    valuesFiles = ["values-prod.yaml"],
    files,
    kustomize,
    hasIdenticalStack,
    declaredIn,
    ...otherOptions
  }: Case,
): Promise<string> {
  const { reconciler, source } = openFakeStack();
  const { renderers } = await openRenderStack();
  const tree: Files = { ...OVERLAYS, ...CHART, ...files };
  const helm = { releaseName: "shop", valuesFiles, values: {} };
  const config = {
    ...reconciler.setup.config,
    helm,
    parent: declaredIn && { name: "prod", lineage: ["prod"], file: declaredIn, sharesCommit: true },
    source: { ...reconciler.setup.config.source, path: file.replace(/\/.*/, "") },
  };
  const adoption = await adoptRenderedDrift({
    ...otherOptions,
    setup: {
      ...reconciler.setup,
      config,
      renderers,
      otherStacksOnBranch: () => (hasIdenticalStack === true ? [config] : []),
    },
    inputs: {
      helm,
      kustomize: kustomize && { components: [], patches: [], images: [], ...kustomize },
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
  const refused = adoption.unadopted.map((each) => `${each.reason} ${declaredIn ? each.file : ""}`);
  return [...refused, ...added].join(" ").replace(/\s+/g, " ").trim();
}

function appendToProdKustomization(lines: string): Files {
  return { [PROD_KUSTOMIZATION]: OVERLAYS[PROD_KUSTOMIZATION] + lines };
}

/** Both containers run the same image, so an `images` entry would change both. */
const SAME_IMAGE = {
  "base/web.yaml": OVERLAYS["base/web.yaml"].replace(/registry\S+/, "proxy:1.0.0"),
};
const GENERATOR = "configMapGenerator:\n  - name: flags\n    literals: [a=1]\n";

// Columns: title, input, and the expected result of `adopt`.
test.each<[string, Case, string]>([
  ["a new replica count", {}, `${PROD_KUSTOMIZATION} replicas: - name: web count: 3`],
  [
    "an existing replica count",
    { files: appendToProdKustomization("replicas:\n  - name: web\n    count: 2\n") },
    `${PROD_KUSTOMIZATION} count: 3`,
  ],
  [
    "a new image",
    { drifts: [webDrift(`${WEB_CONTAINER}/image`, "registry.example:5000/web:1.10")] },
    `${PROD_KUSTOMIZATION} - name: registry.example:5000/web newTag: "1.10"`,
  ],
  [
    "an existing image",
    { drifts: [webDrift(`${PROXY_CONTAINER}/image`, "proxy:2.0.0")] },
    `${PROD_KUSTOMIZATION} newTag: 2.0.0 # pinned`,
  ],
  [
    "an image that changed in one of its two containers",
    { files: SAME_IMAGE, drifts: [webDrift(`${PROXY_CONTAINER}/image`, "proxy:2.0.0")] },
    // Reason code: the edit would also change something else.
    "side-effects",
  ],
  [
    "an image that changed in both of its containers",
    {
      files: SAME_IMAGE,
      drifts: [WEB_CONTAINER, PROXY_CONTAINER].map((containerPath) =>
        webDrift(`${containerPath}/image`, "proxy:2.0.0"),
      ),
    },
    `${PROD_KUSTOMIZATION} newTag: 2.0.0 # pinned`,
  ],
  [
    "a field of an existing patch",
    { drifts: [webDrift(`${WEB_CONTAINER}/resources/limits/memory`, "1Gi")] },
    "prod/memory.yaml memory: 1Gi # measured",
  ],
  [
    "two fields share one new patch",
    {
      drifts: [
        configMapDrift("shop-settings", "/data/colour", "no"),
        configMapDrift("shop-settings", "/data/size", undefined),
      ],
    },
    `${PROD_KUSTOMIZATION} - target: kind: ConfigMap name: settings patch: | apiVersion: v1 kind: ConfigMap metadata: name: settings data: colour: "no" size: null`,
  ],
  [
    "a list keeps its order",
    { drifts: [webDrift(`${WEB_CONTAINER}/env/[name=REGION]/value`, "south")] },
    expect.stringMatching(
      /op: test \S+ \S+env\/1\/name value: REGION - op: replace .* value: south$/,
    ),
  ],
  [
    "a generator's literal",
    {
      files: appendToProdKustomization(
        `${GENERATOR}    options: { disableNameSuffixHash: true }\n`,
      ),
      drifts: [configMapDrift("shop-flags", "/data/a", "2")],
    },
    `${PROD_KUSTOMIZATION} literals: [a=2]`,
  ],
  [
    "a literal that is hashed into the name",
    {
      files: appendToProdKustomization(GENERATOR),
      drifts: [configMapDrift("shop-flags-h29d89cmmt", "/data/a", "2")],
    },
    `${PROD_KUSTOMIZATION} literals: [a=2]`,
  ],
  [
    "a label that the overlay overwrites",
    { drifts: [webDrift("/metadata/labels/stage", "test")] },
    // Reason code: no edit of the overlay renders the live value.
    "kustomize",
  ],
  [
    "an overlay that is another overlay's base",
    { files: { "eu/kustomization.yaml": "resources: [../prod/]\n" } },
    "shared-base",
  ],
  ["an overlay behind a symlink", { files: { eu: { symlink: "prod" } } }, "shared-base"],
  ["an overlay of two stacks", { hasIdenticalStack: true }, "shared-base"],
  [
    "a patch shared with another overlay is overridden, not edited",
    {
      files: { "staging/memory.yaml": { symlink: "../prod/memory.yaml" } },
      drifts: [webDrift(`${WEB_CONTAINER}/resources/limits/memory`, "1Gi")],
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
    // Reason code: the value comes from a variable.
    "rendered",
  ],
  [
    "a live value that would be substituted",
    { drifts: [webDrift("/metadata/labels/team", "${COUNT}")] },
    "kustomize",
  ],
  ["a value that is already in Git", { drifts: [webDrift("/spec/replicas", 1)] }, "already"],
  [
    "a broken build",
    { files: appendToProdKustomization("  - path: missing.yaml\n") },
    "render-failed",
  ],
  [
    "text that ends in a line break",
    {
      drifts: [
        configMapDrift("shop-settings", "/data/colour", "a\nb\n"),
        configMapDrift("shop-settings", "/data/size", "c\n"),
      ],
    },
    expect.stringMatching(/^prod.* colour: \| a b size: \| c # [^#]*$/),
  ],
  ["a cancelled search", { isCancelled: () => true }, "search-limit"],
])("kustomize: %s", async (_, input, expected) => {
  expect(await adopt(PROD_KUSTOMIZATION, input)).toEqual(expected);
});

const RANDOM_VALUE_TEMPLATE = {
  "chart/templates/key.yaml":
    "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: key }\ndata: { key: a{{ randAlpha 20 }} }\n",
};

// Columns: title, input, and the expected result of `adopt`.
test.each<[string, Case, string]>([
  [
    "a default is overridden in a chart that also generates a random field",
    { files: RANDOM_VALUE_TEMPLATE },
    `${VALUES} replicaCount: 3`,
  ],
  [
    "the generated field itself",
    { files: RANDOM_VALUE_TEMPLATE, drifts: [configMapDrift("key", "/data/key", "mine")] },
    "generated",
  ],
  [
    "a file with only a comment",
    { files: { [VALUES]: "# Nothing yet\n" } },
    `${VALUES} replicaCount: 3`,
  ],
  [
    "an empty tag",
    { drifts: [webDrift(`${WEB_CONTAINER}/image`, "registry.example:5000/web:1.10")] },
    `${VALUES} image: tag: "1.10"`,
  ],
  [
    "part of an argument",
    { drifts: [webDrift(`${WEB_CONTAINER}/args`, ["serve", "--workers=8"])] },
    `${VALUES} workers: 8`,
  ],
  [
    "a removed default",
    { drifts: [configMapDrift("shop-settings", "/data/size", undefined)] },
    `${VALUES} settings: size: null`,
  ],
  [
    "an item of a default list",
    { drifts: [webDrift(`${WEB_CONTAINER}/env/[name=REGION]/value`, "south")] },
    `${VALUES} extraEnv: - name: REGION value: south`,
  ],
  [
    "a value with two uses",
    { drifts: [webDrift("/metadata/labels/stage", "test")] },
    "side-effects",
  ],
  [
    "a value hard-coded in the template",
    { drifts: [webDrift("/metadata/labels/team", "green")] },
    "no-value",
  ],
  ["defaults that other environments use", { valuesFiles: [] }, "no-values-file"],
  ["a values file of two stacks", { hasIdenticalStack: true }, "no-values-file"],
])("Helm: %s", async (_, input, expected) => {
  expect(await adopt("chart/Chart.yaml", input)).toEqual(expected);
});

test("Helm: a packaged dependency's default is overridden in the chart that wraps it", async () => {
  const files = {
    ...chart("app", "app", { dependencies: [{ name: "db", version: "1.0.0" }] }),
    "app/charts/db-1.0.0.tgz": await packageChart("db"),
  };
  const drifts = [configMapDrift("shop-db", "/data/value", "hi")];
  expect(await adopt("app/Chart.yaml", { files, drifts, valuesFiles: [] })).toBe(
    "app/values.yaml db: greeting: hi",
  );
});

test("polling an unchanged pull request renders nothing", async () => {
  let renderCount = 0;
  const renderers = (await openRenderStack()).renderers.map((renderer) => ({
    ...renderer,
    async prepare(...input: Parameters<typeof renderer.prepare>) {
      renderCount += 1;
      return renderer.prepare(...input);
    },
  }));
  const fixture = openFakeStack({ config: PROPOSAL_CONFIG, renderers });
  fixture.source.commit({
    "kustomization.yaml": "resources: [a.yaml]\n",
    "a.yaml": 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\ndata: { x: "1" }\n',
  });
  await pass(fixture);
  await publishReverted(fixture, "2");
  renderCount = 0;
  await fixture.clock.advance(REPORT_INTERVAL_MS);
  await fixture.reconciler.readers.pullRequests.settle();
  expect(fixture.forge.pulls[0]?.title).toMatch(/^Adopt the change of x /);
  expect(renderCount).toBe(0);
});

// Columns: kustomization file, name of the Deployment, expected edit. The image drift is rejected
// with the reason code `kustomize`, and only the replica count is adopted.
test.each([
  [PROD_KUSTOMIZATION, "shop-web", `${PROD_KUSTOMIZATION} replicas: - name: web count: 3`],
  ["plain/kustomization.yaml", "web", "plain/web.yaml replicas: 3"],
])("%s gets no edit that the stack's kustomize settings override", async (file, name, edit) => {
  const drifts = [REPLICAS_DRIFT, webDrift(`${PROXY_CONTAINER}/image`, "proxy:2.0.0")].map(
    (drift) => ({ ...drift, id: { ...drift.id, name } }),
  );
  const files = { "plain/web.yaml": OVERLAYS["base/web.yaml"] };
  const kustomize = { images: [{ name: "proxy", newTag: "1.5.0" }] };
  expect(await adopt(file, { drifts, files, kustomize })).toBe(`kustomize ${edit}`);
});

test("drift of an image that a child's declaration sets is not adopted, and the reason names the declaring file", async () => {
  const drifts = [webDrift(`${PROXY_CONTAINER}/image`, "proxy:2.0.0")];
  const kustomize = { images: [{ name: "proxy", newTag: "1.5.0" }] };
  const result = await adopt(PROD_KUSTOMIZATION, { drifts, kustomize, declaredIn: "shop.yaml" });
  expect(result).toBe("kustomize shop.yaml");
});
