import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { stringify } from "yaml";
import { type CheckOutOptions, checkOut, readManifests } from "../../src/agent/source/checkout.ts";
import { openSourceCache } from "../../src/agent/source/render/source-cache.ts";
import type { DesiredState } from "../../src/core/revisions/desired-state.ts";
import { FakeSource } from "../support/agent/fake-source.ts";
import { PLAIN_RENDERERS } from "../support/agent/plain-renderers.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

/**
 * The inputs that a commit or the cluster can change, with their possible values. The first value
 * is the initial one.
 */
const CHOICES = {
  data: ["one", "two", "two\nlines\n", "${SECRET}"],
  image: ["web:1.0.0", "web:2.0.0", "web"],
  configMapRefName: ["settings", "other"],
  podLabel: ["web", "api"],
  budgetSelects: ["web", "api"],
  serviceSelects: ["web", "api"],
  secondConfigMapName: ["other", "renamed", "settings"],
  secondConfigMapFile: ["other.yaml", "moved/other.yml", "other.txt"],
  secondConfigMapAnnotations: [
    {},
    { "lockstep.dev/after": "Deployment.apps/web" },
    { "lockstep.dev/after": "nonsense" },
    { "lockstep.dev/after": "Service/web@none" },
    { "argocd.argoproj.io/sync-wave": "1" },
    { "argocd.argoproj.io/hook": "Skip" },
    { "argocd.argoproj.io/hook": "PreSync" },
  ],
  filePrefix: ["", "# moves the lines\n", "kind: [\n---\n"],
  hook: [undefined, "PreSync", "PreSync,PostSync"],
  jobImage: ["job:1", "job:2"],
  crdScope: ["Cluster", "Namespaced"],
  widgetSize: [1, 2],
  widgetGroup: ["one", "two"],
  widgetNamespace: [undefined, "elsewhere"],
  elasticsearch: ["one", "two"],
  ignoreFileText: ["", "service.yaml"],
  // The scope that the cluster reports for the kind Gadget, whose CRD is not in Git.
  servedScope: [undefined, "cluster"],
  secret: ["first-password", "second-password"],
  digestKey: ["first", "second"],
} as const;

type State = { -readonly [Name in keyof typeof CHOICES]: (typeof CHOICES)[Name][number] };

const INITIAL: State = Object.fromEntries(
  Object.entries(CHOICES).map(([name, [first]]) => [name, first]),
);

function manifestYaml(apiVersionAndKind: string, metadata: object, fields: object = {}): string {
  const [apiVersion, kind] = apiVersionAndKind.split(" ");
  return `${stringify({ apiVersion, kind, metadata, ...fields })}---\n`;
}

function filesOf(state: State): Record<string, string> {
  const name = "web";
  const containers = [
    { name, image: state.image, envFrom: [{ configMapRef: { name: state.configMapRefName } }] },
  ];
  const template = { metadata: { labels: { app: state.podLabel } }, spec: { containers } };
  return {
    ".lockstepignore": state.ignoreFileText,
    "web.yaml":
      manifestYaml("v1 ConfigMap", { name: "settings" }, { data: { value: state.data } }) +
      manifestYaml("apps/v1 Deployment", { name }, { spec: { template } }),
    [state.secondConfigMapFile]:
      state.filePrefix +
      manifestYaml("v1 ConfigMap", {
        name: state.secondConfigMapName,
        annotations: state.secondConfigMapAnnotations,
      }),
    "secret.yaml": manifestYaml("v1 Secret", { name }, { stringData: { password: "${SECRET}" } }),
    "budget.yaml": manifestYaml(
      "policy/v1 PodDisruptionBudget",
      { name },
      { spec: { selector: { matchLabels: { app: state.budgetSelects } } } },
    ),
    "service.yaml": manifestYaml(
      "v1 Service",
      { name },
      { spec: { selector: { app: state.serviceSelects } } },
    ),
    "api.yaml": manifestYaml(
      "apiregistration.k8s.io/v1 APIService",
      { name },
      { spec: { service: { name, namespace: "shop" } } },
    ),
    "job.yaml": manifestYaml(
      "batch/v1 Job",
      { name, annotations: { "argocd.argoproj.io/hook": state.hook } },
      { spec: { template: { spec: { containers: [{ name, image: state.jobImage }] } } } },
    ),
    "crd.yaml": manifestYaml(
      "apiextensions.k8s.io/v1 CustomResourceDefinition",
      { name },
      { spec: { group: "a.example", names: { kind: "Widget" }, scope: state.crdScope } },
    ),
    "widget.yaml": manifestYaml(
      "a.example/v1 Widget",
      {
        name,
        namespace: state.widgetNamespace,
        annotations: { "kapp.k14s.io/change-group": "{crd-group}" },
      },
      { spec: { size: state.widgetSize, group: state.widgetGroup } },
    ),
    "gadget.yaml": manifestYaml("a.example/v1 Gadget", {
      name,
      annotations: {
        "lockstep.dev/after": "Deployment.apps/shop/web@rolled-out",
        "kapp.k14s.io/change-rule": "upsert after upserting one",
      },
    }),
    "kibana.yaml": manifestYaml(
      "kibana.k8s.elastic.co/v1 Kibana",
      { name },
      { spec: { elasticsearchRef: { name: state.elasticsearch } } },
    ),
  };
}

function hash(value: string): string {
  return createHash("sha256").update(value).digest("hex");
}

function optionsOf(state: State, source: FakeSource, cache = openSourceCache()): CheckOutOptions {
  return {
    source,
    cache,
    renderers: PLAIN_RENDERERS,
    helm: { releaseName: "shop", valuesFiles: [], values: {} },
    capabilities: async () => undefined,
    now: () => 0,
    path: ".",
    reportsPath: "drift-reports",
    defaultNamespace: "shop",
    associations: [],
    ownObjects: new Set(),
    variables: { ok: true, value: { values: { SECRET: state.secret }, secretNames: ["SECRET"] } },
    digests: async () => ({ plain: hash, keyed: (value) => hash(state.digestKey + value) }),
    findScopes:
      async () =>
      ({ kind }) =>
        kind === "Gadget" ? state.servedScope : undefined,
  };
}

const change = fc.noBias(
  fc.constantFrom(
    ...Object.entries(CHOICES).flatMap(([name, values]) =>
      values.map((value) => ({ [name]: value })),
    ),
  ),
);

it("a cached checkout equals an uncached one after any sequence of changes, and reuses unchanged manifest objects", async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 25, size: "max" }), async (changes) => {
      const source = new FakeSource();
      const cache = openSourceCache();
      let state = INITIAL;
      let activeDesiredState: DesiredState | undefined;
      for (const stateChange of [{}, ...changes]) {
        const next = { ...state, ...stateChange };
        const commit = source.commit(filesOf(next));
        const cachedCheckout = await checkOut(commit, optionsOf(next, source, cache));
        expect(cachedCheckout).toEqual(await checkOut(commit, optionsOf(next, source)));
        if (!cachedCheckout.ok) continue;
        const { desired } = cachedCheckout.value;
        // An unchanged manifest must be the same JavaScript object as before, not an equal copy.
        const copiedManifests = desired.manifests.filter((manifest) =>
          activeDesiredState?.manifests.some(
            (old) => old !== manifest && isDeepStrictEqual(old, manifest),
          ),
        );
        expect(copiedManifests).toEqual([]);
        // The previous revision must also read the same with and without the cache.
        const cachedActiveManifests =
          activeDesiredState &&
          (await readManifests(
            activeDesiredState.revision,
            optionsOf({ ...state, digestKey: next.digestKey }, source, cache),
          ));
        const uncachedActiveCheckout =
          activeDesiredState &&
          (await checkOut(
            activeDesiredState.revision,
            optionsOf({ ...state, digestKey: next.digestKey }, source),
          ));
        expect(cachedActiveManifests).toEqual(uncachedActiveCheckout?.value.desired.manifests);
        [state, activeDesiredState] = [next, desired];
      }
    }),
    propertyRuns(40, { sample: 8 }),
  );
});

it.each([
  [{ data: "two\nlines\n" }, true],
  [{ image: "web:2.0.0" }, true],
  [{ widgetSize: 2 }, true],
  [{ image: "web" }, false],
  [{ configMapRefName: "other" }, false],
  [{ podLabel: "api" }, false],
  [{ serviceSelects: "api" }, false],
  [{ elasticsearch: "two" }, false],
])(
  "a checkout after the change %j reads only one manifest file (graph reused: %s)",
  async (edit, isGraphReused) => {
    const source = new FakeSource();
    const options = optionsOf(INITIAL, source);
    const before = await checkOut(source.commit(filesOf(INITIAL)), options);
    source.requests.length = 0;
    const after = await checkOut(source.commit(filesOf({ ...INITIAL, ...edit })), options);
    expect(after.value.desired.graph === before.value.desired.graph).toBe(isGraphReused);
    // The second blob is .lockstepignore.
    expect(source.requests.filter((line) => line === "blob")).toHaveLength(2);
  },
);
