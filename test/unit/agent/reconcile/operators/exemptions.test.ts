import { expect, test } from "vitest";
import { type JsonObject, objectAt, valueAt } from "../../../../../src/core/model/object/json.ts";
import {
  annotationOf,
  generationOf,
  labelOf,
} from "../../../../../src/core/model/object/live-object.ts";
import { restore } from "../../../../support/agent/backups.ts";
import { stopEarlierVersion } from "../../../../support/agent/upgrades.ts";
import { OperatedStack, resource } from "../../../../support/drift/operated-stack.ts";
import {
  configMapManifest,
  deployment,
  service,
  withMetadata,
} from "../../../../support/manifests/kube-manifests.ts";

const OTHER = configMapManifest("other", { a: "b" });
const WEB = deployment("web");
const WEB_ID = "Deployment.apps/shop/web";
const SERVICE_ID = "Service/shop/web";
const CANARY_ID = "Canary.flagger.app/shop/web";
const TARGET = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
const CANARY = resource("Canary.flagger.app", "web", { targetRef: TARGET });
const ROLLOUT = resource("Rollout.argoproj.io", "web", { workloadRef: TARGET });
const HPA = resource("HorizontalPodAutoscaler.autoscaling", "web", { scaleTargetRef: TARGET });
const MARK = "kustomize.toolkit.fluxcd.io/reconcile";

async function scaleToZero(stack: OperatedStack, manager: string): Promise<void> {
  await stack.editAs(manager, WEB_ID, { spec: { replicas: 0 } });
  await stack.report(WEB_ID, { observedGeneration: generationOf(stack.live(WEB_ID)) ?? 0 });
}

function replicasOf(stack: OperatedStack): unknown {
  return valueAt(stack.live(WEB_ID), "spec", "replicas");
}

test.each<[string, string, JsonObject, JsonObject[]]>([
  ["a Canary", "flagger", CANARY, []],
  ["a Canary beside an autoscaler", "flagger", CANARY, [HPA]],
  ["a Rollout", "rollouts-controller", ROLLOUT, []],
])("Git's replicas return when %s is pruned", async (_, manager, owner, others) => {
  const stack = new OperatedStack();
  await stack.commit(WEB, owner, ...others);
  await scaleToZero(stack, manager);
  expect(replicasOf(stack)).toBe(0);
  await stack.commit(WEB, ...others);
  expect(replicasOf(stack)).toBe(1);
});

test.each<[string, JsonObject, string, JsonObject, JsonObject]>([
  [
    "DaemonSet.apps/shop/web",
    { ...WEB, kind: "DaemonSet" },
    "flagger",
    CANARY,
    { spec: { template: { spec: { nodeSelector: { paused: "by-operator" } } } } },
  ],
  [
    "ScaledObject.keda.sh/shop/web",
    resource("ScaledObject.keda.sh", "web"),
    "flagger",
    resource("Canary.flagger.app", "web", { autoscalerRef: { name: "web" } }),
    { metadata: { annotations: { "autoscaling.keda.sh/paused-replicas": "by-operator" } } },
  ],
  [
    SERVICE_ID,
    service("web"),
    "rollouts-controller",
    resource("Rollout.argoproj.io", "web", { strategy: { blueGreen: { activeService: "web" } } }),
    { spec: { selector: { app: "web", "rollouts-pod-template-hash": "by-operator" } } },
  ],
])("an operator's addition to %s ends with its resource", async (...row) => {
  const [id, target, manager, owner, patch] = row;
  const stack = new OperatedStack();
  await stack.commit(OTHER, target, owner);
  await stack.editAs(manager, id, patch);
  const conditions = [{ type: "Ready", status: "True" }];
  await stack.report(id, { conditions, observedGeneration: generationOf(stack.live(id)) ?? 0 });
  expect(JSON.stringify(stack.live(id))).toContain("by-operator");
  await stack.commit(OTHER, target);
  expect(JSON.stringify(stack.live(id))).not.toContain("by-operator");
});

test("a restored copy of a Canary counts, although it has the stack's marks", async () => {
  const stack = new OperatedStack();
  await stack.commit(WEB, CANARY);
  await scaleToZero(stack, "flagger");
  restore(stack.cluster, [stack.live(CANARY_ID)], { name: "restored" });
  await stack.commit(WEB);
  expect(stack.deletes.map(({ ref }) => ref.id.name)).toEqual(["web"]);
  expect(replicasOf(stack)).toBe(0);
});

test("a Canary outside Git counts until it names another target, also across a restart", async () => {
  const stack = new OperatedStack();
  stack.put(CANARY);
  await stack.commit(WEB);
  await scaleToZero(stack, "flagger");
  await stack.restartAgent();
  await stack.settle();
  const requestCount = stack.cluster.requests.length;
  await stack.settle();
  expect([replicasOf(stack), stack.cluster.requests.length]).toEqual([0, requestCount]);
  await stack.editAs("kubectl", CANARY_ID, { spec: { targetRef: { name: "api" } } });
  expect(replicasOf(stack)).toBe(1);
});

test.each([
  ["unlistableKinds", 0],
  ["unservedKinds", 1],
] as const)("with Canary in %s, the Deployment has %i replicas", async (kinds, expected) => {
  const stack = new OperatedStack();
  stack.cluster[kinds].add("Canary.flagger.app");
  await stack.commit(WEB);
  await scaleToZero(stack, "flagger");
  expect(replicasOf(stack)).toBe(expected);
});

test("after an upgrade, replicas that an earlier version left at zero wait for a change of the workload", async () => {
  const stack = new OperatedStack();
  stack.put(CANARY);
  await stack.commit(WEB);
  await scaleToZero(stack, "flagger");
  await stopEarlierVersion({ cluster: stack.cluster, uninstall: async () => stack.restartAgent() });
  stack.cluster.remove(CANARY_ID);
  await stack.settle();
  expect([replicasOf(stack), stack.status.inSync]).toEqual([0, false]);
  await stack.commit(WEB, OTHER);
  expect(replicasOf(stack)).toBe(0);
  await stack.commit({ ...WEB, metadata: { name: "web", labels: { changed: "yes" } } }, OTHER);
  expect(replicasOf(stack)).toBe(1);
});

async function openWithService(markedBy = "flagger"): Promise<OperatedStack> {
  const stack = new OperatedStack();
  await stack.commit(OTHER, service("web"), CANARY);
  await stack.report(CANARY_ID, { phase: "Initialized" });
  await stack.editAs(markedBy, SERVICE_ID, { metadata: { annotations: { [MARK]: "disabled" } } });
  await stack.editAs("flagger", SERVICE_ID, { spec: { selector: { app: "web-primary" } } });
  return stack;
}

const CHANGED = withMetadata(service("web", { selector: { app: "shop" } }), { labels: { a: "b" } });

test("a Service that Flagger marked follows Git, and its selector does once the Canary is gone", async () => {
  const stack = await openWithService();
  await stack.commit(OTHER, CHANGED, CANARY);
  expect(stack.live(SERVICE_ID)).toMatchObject({
    metadata: { labels: { a: "b" }, annotations: { [MARK]: "disabled" } },
    spec: { selector: { app: "web-primary" } },
  });
  expect([stack.status.inSync, stack.status.warnings]).toEqual([true, undefined]);
  await stack.commit(OTHER, CHANGED);
  expect(objectAt(stack.live(SERVICE_ID), "spec", "selector")).toEqual({ app: "shop" });
  expect(annotationOf(stack.live(SERVICE_ID), MARK)).toBeUndefined();
});

test("the same annotation from a person skips the Service", async () => {
  const stack = await openWithService("kubectl-annotate");
  await stack.commit(OTHER, CHANGED, CANARY);
  expect(labelOf(stack.live(SERVICE_ID), "a")).toBeUndefined();
});

test("a Service that leaves Git stays for its Canary, and is pruned after it", async () => {
  const stack = await openWithService();
  await stack.commit(OTHER, CANARY);
  expect([stack.deletes, stack.status.inSync]).toEqual([[], true]);
  await stack.commit(OTHER);
  expect(stack.deletes.map(({ ref }) => ref.id.kind)).toEqual(["Canary", "Service"]);
});

test.each([
  ["Cache.example.org", ["example.org/drain"], true],
  ["Cache.example.org", [], undefined],
  ["Rollout.argoproj.io", [], undefined],
  ["Canary.flagger.app", [], true],
])(
  "a %s with the finalizers %j is deleted before what it owns: %s",
  async (kind, finalizers, expected) => {
    const stack = new OperatedStack();
    await stack.commit(OTHER, resource(kind, "web"));
    const live = stack.live(`${kind}/shop/web`);
    stack.cluster.put({ ...live, metadata: { ...objectAt(live, "metadata"), finalizers } });
    await stack.report(`${kind}/shop/web`, { phase: "Succeeded" });
    await stack.commit(OTHER);
    await stack.confirmPrune();
    expect(stack.deletes.map(({ isBackground }) => isBackground)).toEqual([expected]);
  },
);
