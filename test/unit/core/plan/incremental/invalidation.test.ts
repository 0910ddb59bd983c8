import { expect, test } from "vitest";
import { contentKeys } from "../../../../../src/adapters/digest/digests.ts";
import { readHooks } from "../../../../../src/core/manifests/hook-annotations.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { Planner } from "../../../../../src/core/plan/planner.ts";
import {
  applyObject,
  editObject,
  withStatus,
} from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass, planWith } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { checkedPlanner, planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  desiredOf,
  NEW_COMMIT,
  OLD_COMMIT,
  runningAt,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `checkedPlanner` plans each snapshot incrementally, and throws if a full plan would differ.

/** The snapshot after a pass that wrote nothing. */
function afterIdlePass(snapshot: Snapshot): Snapshot {
  const result = planWithQueryResults(snapshot);
  return { ...result.snapshot, history: historyAfterPass(result.plan, new Map(), result.snapshot) };
}

test("a held downgrade notices a new live dependent that it has never read", () => {
  const esId = "Elasticsearch.elasticsearch.k8s.elastic.co/shop/es";
  const before = manifest(esId, { spec: "version: 9.1.0" });
  const kibana = manifest("Kibana.kibana.k8s.elastic.co/shop/kb", {
    spec: "{ version: 9.1.0, elasticsearchRef: { name: es } }",
  });
  const git = [manifest(esId, { spec: "version: 9.0.0", after: "ConfigMap/shop/none" })];
  const live = [before, kibana].map((each) => runningAt(each, OLD_COMMIT, "9.1.0"));
  const replan = checkedPlanner();
  const snapshot = afterIdlePass(snapshotOf({ git, before: [before], live: live.slice(0, 1) }));
  replan(snapshot);
  const { observations, rollouts } = snapshotOf({ git, live });
  const plan = replan({ ...snapshot, observations, rollouts });
  expect(plan.objects[0]?.blockers.map(({ to }) => to.name)).toEqual(["none", "kb"]);
});

test("a restart is stamped with the active revision, although no commit changed the workload", () => {
  const web = manifest("Deployment.apps/shop/web", {
    spec: "{ replicas: 0, template: { spec: { containers: [{ name: web, envFrom: [{ secretRef: { name: db } }] }] } } }",
  });
  // The key for the digests of Secret contents, as 44 characters of base64.
  const keys = contentKeys.open({ data: { k1: "a".repeat(44) } });
  function withSecret(snapshot: Snapshot, secretValue: string, revision: string): Snapshot {
    const { id, body } = manifest("Secret/shop/db", {
      labels: { "lockstep.dev/watched-by": "lockstep" },
      extraFields: `data: { pin: ${secretValue} }`,
    });
    const watched = new Map([[objectKey(id), body]]);
    const sources = {
      keys,
      reason: "",
      watched,
      lists: new Map(),
      read: new Map(),
      unwatchedCount: 0,
    };
    return { ...snapshot, isSinglePass: true, sources, desired: desiredOf([web], revision) };
  }
  const createStep = planWithQueryResults(
    withSecret(snapshotOf({ git: [web] }), "aaaa", OLD_COMMIT),
  ).plan.objects[0]?.step;
  const live = withStatus(applyObject(undefined, createStep?.desired ?? {}), {
    observedGeneration: 1,
    conditions: [{ type: "Available", status: "True" }],
  });
  const baseSnapshot = afterIdlePass(
    withSecret(snapshotOf({ git: [web], before: [web], live: [live] }), "aaaa", OLD_COMMIT),
  );
  const replan = checkedPlanner();
  expect(replan(baseSnapshot).active).toEqual([]);
  for (const revision of [NEW_COMMIT, "3".repeat(40)]) {
    expect(replan(withSecret(baseSnapshot, "bbbb", revision)).objects[0]?.step).toMatchObject({
      why: "restart",
      revision,
    });
  }
});

test("a fight's last activity time advances while its next revert is not due", () => {
  const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: { x: '1' }" });
  const live = editObject(appliedAt(settings, NEW_COMMIT), "tuner", { data: { x: "9" } });
  const fights = { budget: 1, windowMs: 600_000, onBudget: "slow" } as const;
  const first = planWithQueryResults(
    snapshotOf({ git: [settings], live: [live], rules: { fights } }),
  );
  const results = new Map([[objectKey(settings.id), { kind: "written" } as const]]);
  const snapshot = afterIdlePass({
    ...first.snapshot,
    history: historyAfterPass(first.plan, results, first.snapshot),
  });
  const replan = checkedPlanner();
  replan(snapshot);
  const nowMs = snapshot.nowMs + 1_000;
  expect(replan({ ...snapshot, nowMs }).objects[0]?.nextHistory.fights.whole?.lastActivityMs).toBe(
    nowMs,
  );
});

test("an object that becomes a hook no longer counts as a change that triggers hooks", () => {
  const job = manifest("Job.batch/shop/migrate");
  const annotated = manifest("Job.batch/shop/migrate", {
    annotations: { "argocd.argoproj.io/hook": "PostSync" },
  });
  const hooks = readHooks(annotated.body).map((hook) => ({ hook, ...annotated }));
  const snapshot = afterIdlePass(snapshotOf({ git: [job], rules: { mode: "observe" } }));
  const replan = checkedPlanner();
  replan(snapshot);
  expect(replan({ ...snapshot, desired: desiredOf(hooks, OLD_COMMIT) }).objects[0]?.action).toBe(
    "keep",
  );
});

test("a held object with a timer is replanned when the timer ends, and not before", () => {
  const git = [manifest("ConfigMap/shop/settings")];
  const until = "2030-01-01T00:00:00Z";
  const metadata = {
    name: "settings",
    namespace: "shop",
    deletionTimestamp: "2020-01-01T00:00:00Z",
    labels: { "lockstep.dev/skip-reconciliation": "true" },
    annotations: { "lockstep.dev/skip-until": until },
  };
  const live = [{ apiVersion: "v1", kind: "ConfigMap", metadata }];
  const snapshot = afterIdlePass(snapshotOf({ git, live }));
  const planner = new Planner();
  const endsAtMs = Date.parse(until);
  expect(planWith(planner, snapshot, "all").objects).toMatchObject([
    { action: "hold", requeueAtMs: endsAtMs },
  ]);
  // The planner yields once per replanned object, so an empty list means that nothing was replanned.
  expect([...planner.planInSteps({ ...snapshot, nowMs: endsAtMs - 1 }, new Set())]).toEqual([]);
  const expired = planWith(planner, { ...snapshot, nowMs: endsAtMs }, new Set());
  expect(expired.objects[0]?.skip).toBeUndefined();
});

test("a passed dry run of a Namespace replans only the Namespace, and not the objects in it", () => {
  const ids = ["Namespace/shop", "ConfigMap/shop/a", "ConfigMap/shop/b"];
  const git = ids.map((id) => manifest(id));
  const { snapshot } = planWithQueryResults(snapshotOf({ git, rules: { isPreflighted: true } }));
  const planner = new Planner();
  expect(planWith(planner, { ...snapshot, dryRuns: new Map() }, "all").queries).toHaveLength(1);
  // The planner yields once for each state that it builds, and once for each decision.
  expect([...planner.planInSteps(snapshot, new Set())]).toHaveLength(1);
});
