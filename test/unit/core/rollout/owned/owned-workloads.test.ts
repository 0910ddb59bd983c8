import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { assessHealth, isHealthUnknown } from "../../../../../src/core/rollout/health/health.ts";
import { findStallCause } from "../../../../../src/core/rollout/health/stall-cause.ts";
import {
  continueAwaitingReaction,
  expectReaction,
} from "../../../../../src/core/rollout/owned/operator-reaction.ts";
import { findRollbackPods } from "../../../../../src/core/rollout/owned/workloads.ts";
import type {
  OwnedResources,
  RolloutStatus,
} from "../../../../../src/core/rollout/rollout-status.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import {
  briefVerdict,
  liveObject,
  type PodOptions,
  rolloutStatusOf,
  workload,
} from "../../../../support/rollout/builders.ts";

const THING = liveObject("Thing.example.com/shop/thing", "status: {phase: Ready}");
const ARGO_ROLLOUT = liveObject("Rollout.argoproj.io/shop/api", "status: {phase: Healthy}");
const NEW: PodOptions = { version: "2.0.0" };
const OLD: PodOptions = { version: "1.0.0", revision: "old" };
const RUNNING = `status: {phase: Running, conditions: [{type: Ready, status: "True"}]}`;
const CRASHING =
  "{phase: Running, containerStatuses: [{name: app, state: {waiting: {reason: CrashLoopBackOff}}}]}";

function rolloutOwning(
  object: JsonObject,
  objects: readonly JsonObject[],
  overrides: Partial<OwnedResources> = {},
): RolloutStatus {
  const owned = { objects, templateWorkload: undefined, isPartial: false, unreadable: undefined };
  return rolloutStatusOf(object, { owned: { ...owned, ...overrides } });
}

function workloadObjects(
  kind: Parameters<typeof workload>[0],
  ...pods: PodOptions[]
): JsonObject[] {
  const rollout = workload(kind, "2.0.0", { pods });
  return [rollout.object, ...rollout.replicaSets, ...rollout.pods];
}

function pod(fields: string): JsonObject {
  return liveObject("Pod/shop/p", fields);
}

/** A ReplicaSet with one ready pod. */
function replicaSet(
  hash: string,
  { app = "api", replicas = 1, metadata = "{}", container = "{name: api, image: api}" } = {},
): JsonObject[] {
  const labels = `{app: ${app}, rollouts-pod-template-hash: ${hash}}`;
  const owner = `{kind: ReplicaSet, uid: uid-${hash}, controller: true}`;
  return [
    liveObject(
      `ReplicaSet.apps/shop/${hash}`,
      `{metadata: ${metadata}, spec: {replicas: ${replicas}, selector: {matchLabels: ${labels}}, template: {spec: {containers: [${container}]}}},
      status: {observedGeneration: 2, replicas: ${replicas}, fullyLabeledReplicas: 1, readyReplicas: 1, availableReplicas: 1}}`,
    ),
    liveObject(
      `Pod/shop/${hash}-0`,
      `{metadata: {labels: ${labels}, ownerReferences: [${owner}]}, ${RUNNING}}`,
    ),
  ];
}

function healthOf(rollout: RolloutStatus): string {
  return briefVerdict(assessHealth(rollout));
}

describe("a custom resource whose operator reports ready", () => {
  const outdatedStatus = `{metadata: {managedFields: [{subresource: status}]}, status: {observedGeneration: 1}}`;
  test.each<[string, readonly JsonObject[], string]>([
    ["a complete Deployment", workloadObjects("Deployment", NEW, NEW, NEW), "ok"],
    ["a complete StatefulSet", workloadObjects("StatefulSet", NEW, NEW, NEW), "ok"],
    [
      "a terminating old pod",
      workloadObjects("Deployment", NEW, NEW, NEW, { ...OLD, isTerminating: true }),
      "RollingOut: Deployment x: 3 of 3 pods updated, 1 old pod remaining",
    ],
    [
      "a StatefulSet with old pods",
      workloadObjects("StatefulSet", NEW, OLD, OLD),
      "RollingOut: StatefulSet x: 1 of 3 pods updated, 2 old pods remaining",
    ],
    [
      "a DaemonSet whose new pod crashes",
      workloadObjects("DaemonSet", { ...NEW, status: CRASHING }, OLD, OLD),
      "failed: DaemonSet x: pod x-0 crashes (CrashLoopBackOff): container app",
    ],
    ["a ready pod", [pod(RUNNING)], "ok"],
    ["a pending pod", [pod("status: {phase: Pending}")], "RollingOut: Pod p: phase Pending"],
    ["an evicted pod", [pod("status: {phase: Failed}")], "ok"],
    [
      "a pending pod with restartPolicy: Never",
      [pod("{spec: {restartPolicy: Never}, status: {phase: Pending}}")],
      "ok",
    ],
    [
      "a resource that has not observed its change",
      [liveObject("Part.example.com/shop/part", outdatedStatus)],
      "RollingOut: part: generation 2 of the Part, observed 1",
    ],
    [
      "ReplicaSets of two templates",
      [...replicaSet("a"), ...replicaSet("b")],
      "RollingOut: pods of several templates are running (ReplicaSets a, b)",
    ],
    [
      "ReplicaSets of two different apps",
      [...replicaSet("a"), ...replicaSet("b", { app: "worker" })],
      "ok",
    ],
    [
      "an old ReplicaSet whose pod is still there",
      [...replicaSet("a", { replicas: 0 }), ...replicaSet("b")],
      "RollingOut: ReplicaSet a: 1 old pod remaining",
    ],
    [
      "an empty ReplicaSet",
      [...replicaSet("a", { replicas: 0 }).slice(0, 1), ...replicaSet("b")],
      "ok",
    ],
  ])("and that owns %s", (_, objects, expected) => {
    expect(healthOf(rolloutOwning(THING, objects))).toBe(expected);
  });

  test("does not fail for a crashing pod of a ReplicaSet that is scaled down", () => {
    const [oldReplicaSet = {}, lastPod = {}] = replicaSet("a", { replicas: 0 });
    const status = { ...objectAt(oldReplicaSet, "status"), replicas: 1 };
    const rollout = rolloutOwning(ARGO_ROLLOUT, [
      { ...oldReplicaSet, status },
      { ...lastPod, status: yaml(CRASHING) },
    ]);
    expect(healthOf(rollout)).toBe("RollingOut: ReplicaSet a: 1 old pod remaining");
    expect(findStallCause(rollout)).toBeUndefined();
  });

  test("is ready while Argo Rollouts keeps an old ReplicaSet for a rollback", () => {
    const rollbackObjects = replicaSet("a", {
      metadata: "{annotations: {scale-down-deadline: soon}}",
    });
    const rollout = rolloutOwning(ARGO_ROLLOUT, [...rollbackObjects, ...replicaSet("b")]);
    expect(healthOf(rollout)).toBe("ok");
    expect(findRollbackPods(rollout)).toEqual([rollbackObjects[1]]);
  });

  test("waits while its workloads cannot be read, unless a permission is missing", () => {
    // `isPartial` without an `unreadable` reason stands for a missing permission.
    expect(healthOf(rolloutOwning(THING, [], { isPartial: true }))).toBe("ok");
    expect(healthOf(rolloutOwning(THING, [], { isPartial: true, unreadable: "timeout" }))).toBe(
      "Unreadable: its workloads could not be read: timeout",
    );
  });

  test("is assessed by its labelled pods if listing workloads is forbidden", () => {
    const pods = [pod(`status: ${CRASHING}`)];
    expect(healthOf({ ...rolloutOwning(THING, [], { isPartial: true }), pods })).toContain(
      "CrashLoopBackOff",
    );
  });
});

test("a resource without a status has unknown health only if its pods are ready", () => {
  const withoutStatus = liveObject("Thing.example.com/shop/thing");
  expect(isHealthUnknown(rolloutOwning(withoutStatus, [pod(RUNNING)]))).toBe(true);
  expect(isHealthUnknown(rolloutOwning(withoutStatus, [pod("status: {phase: Pending}")]))).toBe(
    false,
  );
});

test("a new pod that never becomes ready is named as the cause of a stall", () => {
  const rollout = rolloutOwning(THING, workloadObjects("Deployment", OLD, NEW));
  expect(findStallCause(rollout)).toMatchObject({ pod: "x-1", reason: "NotReady" });
});

describe("a resource that takes its template from a Deployment", () => {
  const templateWorkload = liveObject(
    "Deployment.apps/shop/api",
    "spec: {template: {spec: {containers: [{name: api, image: api, envFrom: [{configMapRef: {name: c2}}]}]}}}",
  );
  const canary = liveObject("Canary.flagger.app/shop/api", "status: {phase: Succeeded}");
  const olderTemplateVerdict = "RollingOut: ReplicaSet a has an older template than Deployment api";
  // The Deployment uses the ConfigMap `c2`. When Flagger copies a template for a Canary, it appends
  // `-primary` to the names of ConfigMaps.
  test.each([
    ["Thing", "c2", "ok"],
    ["Thing", "c1", olderTemplateVerdict],
    ["Thing", "c2-primary", olderTemplateVerdict],
    ["Canary", "c2-primary", "ok"],
    ["Canary", "c1-primary", olderTemplateVerdict],
  ])(
    "the verdict for a %s whose copy of the template uses the ConfigMap %s",
    (kind, name, expected) => {
      const object = kind === "Canary" ? canary : THING;
      const container = `{name: api, image: api, tty: true, envFrom: [{configMapRef: {name: ${name}}}]}`;
      expect(
        healthOf(rolloutOwning(object, replicaSet("a", { container }), { templateWorkload })),
      ).toBe(expected);
    },
  );

  test.each([
    ["1", "NotObserved: generation 2 of Deployment api, observed 1"],
    ["2", "ok"],
  ])(
    "is ready only if it has observed the Deployment's generation 2 (observed: %s)",
    (workloadObservedGeneration, expected) => {
      const status = { phase: "Healthy", workloadObservedGeneration };
      expect(healthOf(rolloutOwning({ ...ARGO_ROLLOUT, status }, [], { templateWorkload }))).toBe(
        expected,
      );
    },
  );
});

describe("after a change of the spec", () => {
  const before = rolloutOwning(THING, replicaSet("a"));
  const updated = { ...THING, metadata: { ...objectAt(THING, "metadata"), generation: 3 } };

  test("the operator has ten seconds to update a workload", () => {
    const reaction = continueAwaitingReaction(expectReaction(before, updated), before, 0);
    expect(continueAwaitingReaction(reaction, before, 9_999)?.untilMs).toBe(10_000);
    expect(continueAwaitingReaction(reaction, before, 10_000)).toBeUndefined();
    expect(
      continueAwaitingReaction(reaction, rolloutOwning(THING, replicaSet("b")), 1),
    ).toBeUndefined();
  });

  test.each([
    ["annotations", "eck.k8s.elastic.co/restart-trigger", true],
    ["labels", "team", true],
    ["annotations", "lockstep.dev/rendered", false],
  ])("whether new %s such as %s start that wait too: %s", (field, key, isAwaited) => {
    const metadata = { ...objectAt(THING, "metadata"), [field]: { [key]: "1" } };
    expect(expectReaction(before, { ...THING, metadata }) !== undefined).toBe(isAwaited);
  });

  test("there is no wait if the resource has no workloads, or nothing changed", () => {
    expect(expectReaction(rolloutStatusOf(THING), updated)).toBeUndefined();
    expect(expectReaction(before, THING)).toBeUndefined();
  });
});

/**
 * A resource at generation 2 whose status has observed only generation 1. Its spec was written at
 * second 5, and its status at `statusSecond`.
 */
function failedResource(kind: string, status: string, statusSecond: number): JsonObject {
  const managedFields = [
    { time: "2026-01-01T00:00:05Z", fieldsV1: { "f:spec": {} } },
    { time: `2026-01-01T00:00:0${statusSecond}Z`, fieldsV1: { "f:status": {} } },
  ];
  const fields = {
    metadata: { managedFields },
    status: yaml(`{observedGeneration: 1, ${status}}`),
  };
  return liveObject(`${kind}/shop/x`, JSON.stringify(fields));
}

function failedRabbitmq(reason: string): JsonObject {
  const conditions = `conditions: [{type: ReconcileSuccess, status: "False", reason: ${reason}}]`;
  return failedResource("RabbitmqCluster.rabbitmq.com", conditions, 1);
}

describe("a failure in a status with an old generation", () => {
  test.each([
    [5, 'failed: status.phase is "Failed"'],
    [
      4,
      'NotObserved: generation 2 of the Thing, observed 1; status of 2026-01-01 00:00:04 UTC: status.phase is "Failed"',
    ],
  ])(
    "counts only if it is not older than the spec (spec written at second 5, status at second %i)",
    (second, expected) => {
      expect(
        healthOf(rolloutStatusOf(failedResource("Thing.example.com", "phase: Failed", second))),
      ).toBe(expected);
    },
  );

  // RabbitMQ's operator does not advance `observedGeneration` when a reconciliation fails.
  test.each(["FailedReconcilePVC", "UnsupportedOperation", "TLSError"])(
    "counts for RabbitMQ's %s, unless its pods are being replaced",
    (reason) => {
      expect(healthOf(rolloutStatusOf(failedRabbitmq(reason)))).toBe(
        `failed: ReconcileSuccess is False: ${reason}`,
      );
      expect(
        healthOf(rolloutOwning(failedRabbitmq(reason), workloadObjects("StatefulSet", NEW, OLD))),
      ).toMatch(/^NotObserved/);
    },
  );
});
