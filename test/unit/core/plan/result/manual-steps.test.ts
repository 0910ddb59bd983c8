import { expect, test } from "vitest";
import { parse } from "yaml";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyOf,
  rolloutStatusOf,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { parseTable } from "../../../../support/runner/parse-table.ts";

const POD_STATUSES: Readonly<Record<string, JsonObject>> = {
  ready: { conditions: [{ type: "Ready", status: "True" }] },
  unready: {},
  crashing: { containerStatuses: [{ state: { waiting: { reason: "CrashLoopBackOff" } } }] },
  unschedulable: { conditions: [{ type: "PodScheduled", status: "False" }] },
};

const ON_DELETE = "updateStrategy: {type: OnDelete}";

// Columns: kind, extra spec, the states of pods db-0, db-1, …, phase, and the pod to delete.
test.each([
  ["StatefulSet", "", "ready crashing", "Stalled", "db-1"],
  ["StatefulSet", "", "unschedulable ready", "Stalled", "db-0"],
  ["StatefulSet", "", "ready unready", "ApplyingChanges", "db-1"],
  ["StatefulSet", "", "ready ready", "ApplyingChanges", undefined],
  ["StatefulSet", "podManagementPolicy: Parallel", "ready crashing", "ApplyingChanges", undefined],
  [
    "StatefulSet",
    "updateStrategy: {rollingUpdate: {partition: 1}}",
    "crashing ready",
    "ApplyingChanges",
    undefined,
  ],
  [
    "StatefulSet",
    "updateStrategy: {type: Recreate}",
    "ready unready",
    "ApplyingChanges",
    undefined,
  ],
  ["StatefulSet", ON_DELETE, "ready ready", "ApplyingChanges", "db-1"],
  ["StatefulSet", ON_DELETE, "crashing ready", "ApplyingChanges", "db-0"],
  ["DaemonSet", ON_DELETE, "ready", "ApplyingChanges", "db-0"],
  ["DaemonSet", "", "crashing", "ApplyingChanges", undefined],
])("a %s {%s} whose old pods are %s has the phase %s, and the pod to delete is %s", (...row) => {
  const [kind, spec, states, phase, podToDelete] = row;
  const workloadManifest = manifest(`${kind}.apps/shop/db`, {
    annotations: { "deprecated.daemonset.template.generation": "2" },
    spec: `{replicas: 2, selector: {matchLabels: {app: db}}, ${spec}}`,
  });
  const live = withStatus(appliedAt(workloadManifest), {
    observedGeneration: 1,
    updateRevision: "new",
  });
  const pods = states.split(" ").map((state, index) => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: `db-${index}`,
      namespace: "shop",
      labels: { app: "db", "controller-revision-hash": "old", "pod-template-generation": "1" },
      ownerReferences: [{ uid: uidOf(live), controller: true }],
    },
    status: POD_STATUSES[state] ?? {},
  }));
  const snapshot = snapshotOf({
    git: [workloadManifest],
    before: [workloadManifest],
    live: [live],
  });
  const rollouts = new Map([[keyOf(live), { ...rolloutStatusOf(live, "fresh"), pods }]]);
  const [plan] = planWithQueryResults({ ...snapshot, rollouts }).plan.objects;
  const message = plan?.cause?.message ?? plan?.conditions[0]?.message ?? "";
  expect([plan?.phase, /kubectl delete pod (\S+) -n shop$/.exec(message)?.[1]]).toEqual([
    phase,
    podToDelete,
  ]);
});

test("a StatefulSet that has reached its partition waits without a deadline, and names it", () => {
  const db = manifest("StatefulSet.apps/shop/db", {
    spec: "{replicas: 2, selector: {matchLabels: {app: db}}, updateStrategy: {rollingUpdate: {partition: 1}}}",
  });
  const status = {
    observedGeneration: 1,
    updateRevision: "new",
    updatedReplicas: 1,
    readyReplicas: 2,
  };
  const snapshot = snapshotOf({
    git: [db],
    before: [db],
    live: [withStatus(appliedAt(db), status)],
  });
  const [plan] = planWithQueryResults(snapshot).plan.objects;
  expect([plan?.phase, plan?.requeueAtMs]).toEqual(["ApplyingChanges", undefined]);
  expect(plan?.conditions[0]?.message).toContain("(partition 1)");
});

const WORKLOAD = "replicas: 2, selector: {matchLabels: {app: db}}";

// Columns: kind, spec, status, and the step that is left to a person, or `deadline`.
test.each(
  parseTable(`
  StatefulSet.apps | ${WORKLOAD}, ${ON_DELETE} | updateRevision: b, readyReplicas: 2 | delete the old pods
  StatefulSet.apps | ${WORKLOAD}, ${ON_DELETE} | updateRevision: b, readyReplicas: 2, updatedReplicas: 1 | delete the old pods
  StatefulSet.apps | ${WORKLOAD}, ${ON_DELETE} | updateRevision: b, readyReplicas: 1, updatedReplicas: 1 | deadline
  StatefulSet.apps | ${WORKLOAD}, ${ON_DELETE} | updateRevision: b, readyReplicas: 2, updatedReplicas: 2 | deadline
  StatefulSet.apps | ${WORKLOAD} | updateRevision: b, readyReplicas: 2 | deadline
  DaemonSet.apps | ${WORKLOAD}, ${ON_DELETE} | desiredNumberScheduled: 3, numberReady: 3 | delete the old pods
  DaemonSet.apps | ${WORKLOAD}, ${ON_DELETE} | desiredNumberScheduled: 3, numberReady: 2 | deadline
  Deployment.apps | ${WORKLOAD}, paused: true | readyReplicas: 2 | remove spec.paused
  Deployment.apps | ${WORKLOAD} | readyReplicas: 2 | deadline
  Job.batch | suspend: true | ready: 0 | remove spec.suspend
  Job.batch | parallelism: 0 | ready: 0 | raise spec.parallelism
  Job.batch | parallelism: 1 | ready: 0 | deadline
  PersistentVolume | persistentVolumeReclaimPolicy: Retain | phase: Released | remove its spec.claimRef
  PersistentVolume | persistentVolumeReclaimPolicy: Delete | phase: Released | deadline
`),
)("a %s {%s} with the status {%s} waits for: %s", (kind, spec, status, step) => {
  const object = manifest(`${kind}/shop/db`, { spec: `{${spec}}` });
  const live = withStatus(appliedAt(object), parse(`{observedGeneration: 1, ${status}}`));
  const snapshot = snapshotOf({ git: [object], before: [object], live: [live] });
  const [plan] = planWithQueryResults(snapshot).plan.objects;
  expect(plan?.phase).toBe("ApplyingChanges");
  expect(plan?.requeueAtMs === undefined ? plan?.conditions[0]?.message : "deadline").toContain(
    step,
  );
  expect(plan?.conditions.some(({ needsPerson }) => needsPerson)).toBe(step !== "deadline");
});
