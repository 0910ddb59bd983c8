import { expect, test } from "vitest";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyFrom,
  NEW_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const manifestInGit = manifest("ConfigMap/shop/kept");
const MOUNT = { volumes: [{ name: "a", configMap: { name: "old" } }] };

function liveWorkload(
  kind: string,
  spec: object,
  overrides: { metadata?: object; status?: object } = {},
) {
  const group = kind.endsWith("Job") ? "batch/" : "apps/";
  return {
    apiVersion: kind === "Pod" ? "v1" : `${group}v1`,
    kind,
    metadata: { name: "user", namespace: "shop", generation: 1, ...overrides.metadata },
    spec,
    status: { observedGeneration: 1, ...overrides.status },
  };
}

function snapshotWithOrphans(...dropped) {
  return snapshotOf({
    git: [manifestInGit],
    live: [manifestInGit, ...dropped].map((each) => appliedAt(each, NEW_COMMIT)),
  });
}

const template = { spec: MOUNT };
const TERMINATING = { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } };
const COMPLETE = { status: { conditions: [{ type: "Complete", status: "True" }] } };

test.each([
  ["a pending pod", "hold", liveWorkload("Pod", MOUNT, { status: { phase: "Pending" } })],
  ["a terminating pod", "hold", liveWorkload("Pod", MOUNT, TERMINATING)],
  ["a succeeded pod", "prune", liveWorkload("Pod", MOUNT, { status: { phase: "Succeeded" } })],
  ["a failed pod", "prune", liveWorkload("Pod", MOUNT, { status: { phase: "Failed" } })],
  ["a ReplicaSet without pods", "hold", liveWorkload("ReplicaSet", { replicas: 1, template })],
  [
    "a ReplicaSet that is scaled down",
    "prune",
    liveWorkload("ReplicaSet", { replicas: 0, template }),
  ],
  [
    "a ReplicaSet that has not observed its scale-down",
    "hold",
    liveWorkload("ReplicaSet", { replicas: 0, template }, { metadata: { generation: 2 } }),
  ],
  ["a terminating StatefulSet", "prune", liveWorkload("StatefulSet", { template }, TERMINATING)],
  ["a DaemonSet", "hold", liveWorkload("DaemonSet", { template })],
  ["a Job between two attempts", "hold", liveWorkload("Job", { template })],
  ["a complete Job", "prune", liveWorkload("Job", { template }, COMPLETE)],
  ["a CronJob", "hold", liveWorkload("CronJob", { jobTemplate: { spec: { template } } })],
  [
    "a suspended CronJob",
    "prune",
    liveWorkload("CronJob", { suspend: true, jobTemplate: { spec: { template } } }),
  ],
])("if %s mounts a dropped ConfigMap, the action is %s", (_, action, consumer) => {
  const { plan } = planWithQueryResults(snapshotWithOrphans(manifest("ConfigMap/shop/old")), {
    pods: [consumer],
  });
  expect(plan.orphans).toMatchObject([{ action }]);
});

test.each([
  ["Secret", { imagePullSecrets: [{ name: "old" }] }],
  ["Secret", { initContainers: [{ envFrom: [{ secretRef: { name: "old" } }] }] }],
  ["ServiceAccount", { serviceAccountName: "old" }],
])("a pod holds the %s that it names in %j", (kind, spec) => {
  const { lines } = planWithQueryResults(snapshotWithOrphans(manifest(`${kind}/shop/old`)), {
    pods: [liveWorkload("Pod", spec)],
  });
  expect(lines.at(-1)).toBe(`hold orphan ${kind}/shop/old: UsedByPod(Pod/shop/user)`);
});

// `forbidden` means that the agent may not list pods, and `unreadable` is any other failure.
test.each([
  ["unreadable", "hold"],
  ["forbidden", "prune"],
])("if the list of pods is %s and nothing rolls out, the action is %s", (pods, action) => {
  const { plan } = planWithQueryResults(snapshotWithOrphans(manifest("ConfigMap/shop/old")), {
    pods,
  });
  expect(plan.orphans).toMatchObject([{ action }]);
});

test("a consuming pod found in an earlier pass holds the prune without another query", () => {
  const consumer = { key: keyFrom("Pod/shop/user"), uid: "1" };
  const podUsers = new Map([[keyFrom("ConfigMap/shop/old"), consumer]]);
  const { plan, queries } = planWithQueryResults({
    ...snapshotWithOrphans(manifest("ConfigMap/shop/old")),
    podUsers,
  });
  expect(plan.orphans).toMatchObject([{ action: "hold", user: consumer }]);
  expect(queries.filter((line) => line.includes("pods"))).toEqual([]);
});

test("a pod holds a RoleBinding that is dropped with its ServiceAccount, but not one dropped alone", () => {
  const binding = manifest("RoleBinding.rbac.authorization.k8s.io/shop/read", {
    extraFields: "subjects: [{kind: ServiceAccount, name: runner}]",
  });
  const pods = [liveWorkload("Pod", { serviceAccountName: "runner" })];
  const withServiceAccount = planWithQueryResults(
    snapshotWithOrphans(binding, manifest("ServiceAccount/shop/runner")),
    {
      pods,
    },
  );
  expect(withServiceAccount.plan.orphans).toMatchObject([{ action: "hold" }, { action: "hold" }]);
  expect(planWithQueryResults(snapshotWithOrphans(binding), { pods }).plan.orphans).toMatchObject([
    { action: "prune" },
  ]);
});

test("a workload is pruned before a ConfigMap that its pods use, whatever the annotated order", () => {
  const config = manifest("ConfigMap/shop/old", { after: "Deployment.apps/web@exists" });
  const web = manifest("Deployment.apps/shop/web", { spec: JSON.stringify({ template }) });
  const { plan } = planWithQueryResults(
    { ...snapshotWithOrphans(config, web), confirmedPrune: NEW_COMMIT },
    {
      pods: [liveWorkload("Pod", MOUNT)],
    },
  );
  expect(plan.orphans).toMatchObject([
    { action: "hold" },
    { action: "prune", step: { after: [] } },
  ]);
});

test.each([
  ["cannot be listed (forbidden)", "hold", "forbidden"],
  ["do not use it", "prune", []],
])(
  "during an unrelated change, if pods %s, the action for a dropped ConfigMap is %s",
  (_, action, pods) => {
    const [before, after] = ["a", "b"].map((tag) =>
      manifest("Job.batch/shop/task", { labels: { tag } }),
    );
    const live = [appliedAt(before), appliedAt(manifest("ConfigMap/shop/old"))];
    const { plan } = planWithQueryResults(snapshotOf({ git: [after], before: [before], live }), {
      pods,
    });
    expect(plan.orphans).toMatchObject([{ action }]);
  },
);
