import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  runningAt,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Drift is shown with its outcome, as in
// `changed <path> by <manager> reverted`. `refused <code>` is a rejected write or dry run.

const workloads = ["a", "b", "c"].map((name) =>
  manifest(`Kibana/shop/${name}`, { spec: "version: 9.1.0" }),
);
const slow = manifest("Kibana/shop/slow", { spec: "version: 9.1.0" });
const orphan = appliedAt(manifest("ConfigMap/shop/settings"), NEW_COMMIT);

/**
 * The rollout queries and the orphan's plan line, when `live` is the state of the Kibana `slow`.
 */
function queriesAndOrphanLine(live: JsonObject): readonly string[] {
  const running = workloads.map((each) => runningAt(each, NEW_COMMIT, "9.1.0"));
  const snapshot = snapshotOf({ git: [...workloads, slow], live: [...running, live, orphan] });
  const { queries, lines } = planWithQueryResults(snapshot);
  return [...queries.filter((line) => line.startsWith("query rollout")), lines.at(-1) ?? ""];
}

test("while the cache shows an unfinished rollout, no workload is read", () => {
  const status = { observedGeneration: 1, health: "red", version: "9.0.0" };
  expect(queriesAndOrphanLine(withStatus(appliedAt(slow, NEW_COMMIT), status))).toEqual([
    "hold orphan ConfigMap/shop/settings: UsedByRollout(Kibana/shop/slow)",
  ]);
});

test("once the cache shows no unfinished rollout, all workloads that this commit changed are read before the prune", () => {
  expect(queriesAndOrphanLine(runningAt(slow, NEW_COMMIT, "9.1.0"))).toEqual([
    ...["a", "b", "c", "slow"].map((name) => `query rollout Kibana/shop/${name}`),
    "delete orphan ConfigMap/shop/settings: removed from Git",
  ]);
});

test("an object that is restored from an earlier commit holds the orphans that it used then", () => {
  const web = "Kibana/shop/web";
  const settings = manifest("ConfigMap/shop/settings");
  const before = manifest(web, { after: "ConfigMap/shop/settings@exists", spec: "version: 9.1.0" });
  const after = manifest(web, { spec: "version: 9.2.0" });
  const refused = {
    desiredHash: hashOf(after),
    error: { code: "invalid", message: "no", retry: "after-change" },
    attempts: 1,
    retryAtMs: NOW_MS + 1,
  } as const;
  const snapshot = snapshotOf({
    git: [after],
    before: [before, settings],
    live: [appliedAt(settings, OLD_COMMIT)],
    absent: [web],
    history: historyOf({ [web]: { appliedRevision: OLD_COMMIT, refused } }),
  });
  expect(planWithQueryResults(snapshot).lines).toEqual([
    `apply ${web} create: refused invalid + missing reverted [Stalled]`,
    `hold orphan ConfigMap/shop/settings: UsedByRollout(${web})`,
  ]);
});

function pod(name: string, spec: JsonObject = {}, phase = "Running"): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: "shop" },
    spec,
    status: { phase },
  };
}

const MOUNT = { volumes: [{ name: "a", configMap: { name: "old" } }] };

test.each([
  ["no pods", "ConfigMap", "prune", {}],
  ["a pod that mounts it", "ConfigMap", "hold", { pods: [pod("any", MOUNT)] }],
  [
    "a finished pod that mounted it",
    "ConfigMap",
    "prune",
    { pods: [pod("any", MOUNT, "Succeeded")] },
  ],
  ["pods that cannot be listed", "ConfigMap", "hold", { pods: "unreadable" }],
  [
    "a running version but no visible pods",
    "ConfigMap",
    "hold",
    { spec: "version: 1.0.0", status: { version: "1.0.0" } },
  ],
  ["an unobserved change", "ConfigMap", "hold", { status: { observedGeneration: 1 } }],
  [
    "an unobserved change",
    "Ingress.networking.k8s.io",
    "prune",
    { status: { observedGeneration: 1 } },
  ],
  ["a pod of its own", "Service", "hold", { pods: [pod("orders-0")] }],
  ["only other pods", "Service", "prune", { pods: [pod("web-0")] }],
  ["a URL that names it", "Service", "hold", { spec: "url: 'amqp://old.shop:5672'" }],
])(
  "while a custom resource is unready with %s, the action for a dropped %s is %s",
  (...[, kind, action, scenario]) => {
    // The group is an Elastic one, because the snapshot builder gives no other custom kind a status
    // subresource.
    const queue = manifest("Queue.queue.k8s.elastic.co/shop/orders", {
      spec: scenario.spec ?? "size: 2",
    });
    const applied = withStatus(appliedAt(queue, NEW_COMMIT), {
      observedGeneration: 2,
      phase: "Pending",
      ...scenario.status,
    });
    const live = [
      { ...applied, metadata: { ...objectAt(applied, "metadata"), generation: 2 } },
      appliedAt(manifest(`${kind}/shop/old`), OLD_COMMIT),
    ];
    expect(
      planWithQueryResults(snapshotOf({ git: [queue], live }), { pods: scenario.pods }).plan
        .orphans,
    ).toMatchObject([{ action }]);
  },
);
