import { describe, expect, test } from "vitest";
import { objectAt } from "../../../../../src/core/model/object/json.ts";
import { assessHealth } from "../../../../../src/core/rollout/health/health.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { briefVerdict, type PodOptions, workload } from "../../../../support/rollout/builders.ts";

// `workload` builds a healthy workload with three replicas at generation 2. A row gives its pods,
// and may override fields of its `spec` and `status`.

const NEW: PodOptions = { version: "9.1.0" };
const OLD: PodOptions = { version: "8.19.2", revision: "old" };
const TERMINATING_OLD: PodOptions = { ...OLD, isTerminating: true };

function healthOf(rollout: RolloutStatus): string {
  return briefVerdict(assessHealth(rollout));
}

describe("Deployment health", () => {
  const threeNewPods = [NEW, NEW, NEW];
  test.each([
    ["all updated and available", { pods: threeNewPods }, "ok"],
    [
      "the status counts all pods as updated, but an old pod still runs",
      { pods: [...threeNewPods, OLD] },
      "RollingOut: 3 of 3 pods updated, 1 old pod remaining",
    ],
    [
      "old pods terminating",
      { pods: [...threeNewPods, TERMINATING_OLD, TERMINATING_OLD] },
      "RollingOut: 3 of 3 pods updated, 2 old pods remaining",
    ],
    [
      "in the middle of a rollout",
      { pods: [NEW, NEW, OLD], status: "{updatedReplicas: 2}" },
      "RollingOut: 2 of 3 pods updated, 1 old pod remaining",
    ],
    [
      "a new pod terminating after scaling down",
      { pods: [...threeNewPods, { ...NEW, isTerminating: true }] },
      "ok",
    ],
    [
      "the status counts more pods than are visible",
      { pods: [NEW, NEW] },
      "RollingOut: 2 of 3 pods updated",
    ],
    [
      "scaled up by an autoscaler during a rollout",
      { pods: threeNewPods, spec: "{replicas: 5}" },
      "RollingOut: 3 of 5 pods updated",
    ],
    [
      "all pods updated, but the status lags",
      { pods: threeNewPods, status: "{updatedReplicas: 2}" },
      "RollingOut: 2 of 3 pods updated",
    ],
    [
      "a surge pod of the new revision",
      { pods: [...threeNewPods, NEW], status: "{replicas: 4}" },
      "RollingOut: 1 pod more than the desired 3",
    ],
    [
      "ready, not available for minReadySeconds yet",
      { pods: threeNewPods, status: "{availableReplicas: 1}" },
      "NotReady: 1 of 3 pods available",
    ],
    [
      "all pods available, but one not ready",
      { pods: threeNewPods, status: "{readyReplicas: 2}" },
      "NotReady: 2 of 3 pods ready",
    ],
    [
      "paused, with nothing left to roll out",
      {
        pods: threeNewPods,
        spec: "{paused: true, progressDeadlineSeconds: 600}",
        status: `{conditions: [{type: Available, status: "True"}, {type: Progressing, status: Unknown}]}`,
      },
      "ok",
    ],
    [
      "paused, with pods to update",
      { pods: threeNewPods, spec: "{paused: true}", status: "{updatedReplicas: 2}" },
      "RollingOut: it is paused (spec.paused)",
    ],
    [
      "replicas 0",
      {
        pods: [],
        spec: "{replicas: 0}",
        status: "{replicas: 0, updatedReplicas: 0, readyReplicas: 0, availableReplicas: 0}",
      },
      "ok",
    ],
    [
      "generation not observed",
      { pods: threeNewPods, status: "{observedGeneration: 1}" },
      "NotObserved: generation 2 of the Deployment, observed 1",
    ],
    [
      "no condition yet",
      { pods: threeNewPods, status: "{conditions: []}", spec: "{progressDeadlineSeconds: 600}" },
      "RollingOut: Progressing is missing",
    ],
    [
      "no condition needed without a deadline",
      { pods: threeNewPods, status: `{conditions: [{type: Available, status: "True"}]}` },
      "ok",
    ],
    [
      "not available",
      {
        pods: threeNewPods,
        status: `{conditions: [{type: Available, status: "False", reason: MinimumReplicasUnavailable}]}`,
      },
      "NotReady: Available is False: MinimumReplicasUnavailable",
    ],
    [
      "progressDeadlineSeconds exceeded",
      {
        pods: [NEW, OLD],
        status: `{conditions: [{type: Progressing, status: "False", reason: ProgressDeadlineExceeded, message: timed out}]}`,
      },
      "failed: Progressing is False: ProgressDeadlineExceeded: timed out",
    ],
    [
      "the deadline was that of a revision which has been undone",
      {
        pods: [NEW, OLD],
        status: `{conditions: [{type: Progressing, status: "False", reason: ProgressDeadlineExceeded, message: 'ReplicaSet "undone" has timed out progressing.'}]}`,
      },
      "RollingOut: 1 of 3 pods updated, 1 old pod remaining",
    ],
  ])("%s", (_name, workloadOptions, expected) => {
    expect(healthOf(workload("Deployment", "9.1.0", workloadOptions))).toBe(expected);
  });

  test("an empty status counts as not observed", () => {
    const rollout = workload("Deployment", "9.1.0", { pods: threeNewPods });
    const object = { ...rollout.object, status: {} };
    expect(healthOf({ ...rollout, object })).toBe(
      "NotObserved: generation 2 of the Deployment, observed none",
    );
  });

  test("all pods are old if no ReplicaSet has the current template", () => {
    const rollout = workload("Deployment", "9.1.0", { pods: threeNewPods });
    const replicaSets = rollout.replicaSets.filter(
      (each) => objectAt(each, "metadata")?.["name"] === "x-old",
    );
    expect(healthOf({ ...rollout, replicaSets })).toBe(
      "RollingOut: 0 of 3 pods updated, 3 old pods remaining",
    );
  });
});

describe("StatefulSet health", () => {
  const threeNewPods = [NEW, NEW, NEW];
  test.each([
    ["all updated", { pods: threeNewPods }, "ok"],
    [
      "in the middle of a rollout",
      { pods: [OLD, NEW, NEW], status: "{updatedReplicas: 2}" },
      "RollingOut: 2 of 3 pods updated, 1 old pod remaining",
    ],
    [
      "the last old pod is terminating",
      { pods: [TERMINATING_OLD, NEW, NEW], status: "{updatedReplicas: 2}" },
      "RollingOut: 2 of 3 pods updated, 1 old pod remaining",
    ],
    // kstatus reports Current here, because the partition is reached.
    [
      "partition reached",
      {
        pods: [OLD, OLD, NEW],
        spec: "{updateStrategy: {rollingUpdate: {partition: 2}}}",
        status: "{updatedReplicas: 1}",
      },
      "RollingOut: 1 of 3 pods updated, 2 old pods remaining (partition 2)",
    ],
    [
      "a partition, with all pods updated",
      { pods: threeNewPods, spec: "{updateStrategy: {rollingUpdate: {partition: 2}}}" },
      "ok",
    ],
    // kstatus reports Current at once for OnDelete.
    [
      "OnDelete",
      {
        pods: [OLD, OLD, OLD],
        spec: "{updateStrategy: {type: OnDelete}}",
        status: "{updatedReplicas: 0}",
      },
      "RollingOut: 0 of 3 pods updated, 3 old pods remaining (update strategy OnDelete)",
    ],
    [
      "OnDelete, all old pods deleted",
      { pods: threeNewPods, spec: "{updateStrategy: {type: OnDelete}}" },
      "ok",
    ],
    [
      "not available",
      { pods: threeNewPods, status: "{availableReplicas: 2}" },
      "NotReady: 2 of 3 pods available",
    ],
    [
      "the status counts too many pods",
      { pods: threeNewPods, status: "{replicas: 4}" },
      "RollingOut: 4 pods, 3 wanted",
    ],
    [
      "a pod that the status does not count yet",
      { pods: [...threeNewPods, NEW] },
      "RollingOut: 4 pods, 3 wanted",
    ],
    [
      "no update revision",
      { pods: threeNewPods, status: "{updateRevision: null}" },
      "NotObserved: its status has no update revision",
    ],
  ])("%s", (_name, workloadOptions, expected) => {
    expect(healthOf(workload("StatefulSet", "9.1.0", workloadOptions))).toBe(expected);
  });
});

describe("DaemonSet health", () => {
  const threeNewPods = [NEW, NEW, NEW];
  test.each([
    ["all updated", { pods: threeNewPods }, "ok"],
    [
      "the status counts all pods as updated, but an old pod is terminating",
      { pods: [...threeNewPods, TERMINATING_OLD] },
      "RollingOut: 3 of 3 pods updated, 1 old pod remaining",
    ],
    [
      "OnDelete",
      {
        pods: [OLD, OLD, OLD],
        spec: "{updateStrategy: {type: OnDelete}}",
        status: "{updatedNumberScheduled: 0}",
      },
      "RollingOut: 0 of 3 pods updated (update strategy OnDelete)",
    ],
    [
      "OnDelete, some old pods deleted",
      {
        pods: [NEW, NEW, OLD],
        spec: "{updateStrategy: {type: OnDelete}}",
        status: "{updatedNumberScheduled: 2}",
      },
      "RollingOut: 2 of 3 pods updated, 1 old pod remaining (update strategy OnDelete)",
    ],
    [
      "a surge: the old pod of a node beside its new one",
      {
        pods: [...threeNewPods, OLD],
        spec: "{updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}",
      },
      "RollingOut: 3 of 3 pods updated, 1 old pod remaining",
    ],
    ["no eligible nodes", { pods: [], status: "{desiredNumberScheduled: 0}" }, "ok"],
    [
      "no node count in the status yet",
      { pods: [], status: "{desiredNumberScheduled: null}" },
      "NotObserved: its status has no node count yet",
    ],
    [
      "pods not created on every node",
      { pods: threeNewPods, status: "{desiredNumberScheduled: 4}" },
      "RollingOut: 3 of 4 pods created",
    ],
    [
      "not available",
      { pods: threeNewPods, status: "{numberAvailable: 1}" },
      "NotReady: 1 of 3 pods available",
    ],
  ])("%s", (_name, workloadOptions, expected) => {
    expect(healthOf(workload("DaemonSet", "9.1.0", workloadOptions))).toBe(expected);
  });
});
