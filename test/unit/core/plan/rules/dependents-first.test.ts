import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { type JsonObject, objectAt, valueAt } from "../../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { mergeEdges, parseGate } from "../../../../../src/core/rollout/graph/model/edge.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass } from "../../../../support/plan/full-pass.ts";
import { type ManifestOptions, manifest } from "../../../../support/plan/graph-builders.ts";
import { checkedPlanner, planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const READY = {
  replicas: 1,
  updatedReplicas: 1,
  readyReplicas: 1,
  availableReplicas: 1,
  conditions: [{ type: "Available", status: "True" }],
};
const STALLED = {
  conditions: [{ type: "Progressing", status: "False", reason: "ProgressDeadlineExceeded" }],
};

type StackAtVersion = (version: string) => readonly Manifest[];

function app(name: string, version: string, options: ManifestOptions = {}): Manifest {
  const spec = `{selector: {matchLabels: {a: b}}, template: {spec: {containers: [{name: main, image: "${name}:${version}"}]}}}`;
  return manifest(`Deployment.apps/shop/${name}`, { spec, ...options });
}

function after(target: string): ManifestOptions {
  return { after: `Deployment.apps/shop/${target}` };
}

function wave(number: number): ManifestOptions {
  return { annotations: { "argocd.argoproj.io/sync-wave": String(number) } };
}

/**
 * Adds one ready pod to a Deployment. Until the controller has observed the Deployment, the pod has
 * the template from before the rollback (2.0.0). After that, it has the current template.
 */
function withPod(rollout: RolloutStatus): RolloutStatus {
  const { object } = rollout;
  const { name } = idOf(object);
  const isObserved = valueAt(object, "status", "observedGeneration") === 1;
  const template = objectAt(isObserved ? object : app(name, "2.0.0").body, "spec", "template");
  const replicaSet = {
    ...ownedObject(uidOf(object), "ReplicaSet"),
    spec: { template: template ?? {} },
  };
  const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
  const replicaSetUid = "ReplicaSet";
  const pod = { ...template, ...ownedObject(replicaSetUid, "Pod"), status };
  return { ...rollout, replicaSets: [replicaSet], pods: [pod] };
}

/** An object with a controller reference to `ownerUid`. For brevity, `kind` is also its uid. */
function ownedObject(ownerUid: string, kind: string): JsonObject {
  const ownerReferences = [{ uid: ownerUid, controller: true }];
  return {
    apiVersion: "v1",
    kind,
    metadata: { name: "a", uid: kind, labels: { a: "b" }, ownerReferences },
  };
}

function liveWithStatus(
  source: Manifest,
  revision: string,
  status: JsonObject = READY,
): JsonObject {
  return withStatus(appliedAt(source, revision), { observedGeneration: 1, ...status });
}

/**
 * Takes a stack from 2.0.0 to 1.0.0, and returns the order of the writes. `a+b . c` means that the
 * first pass writes `a` and `b`, the second nothing, and the third `c`. Passes after the last write
 * are left out. With `isRollback: false`, the same change is planned as an ordinary commit.
 *
 * A workload starts with the status in `initialStatuses`. It is rolling out in the pass after its
 * write, and then gets the status in `finalStatuses`. Both default to ready.
 */
function rollBack(
  stack: StackAtVersion,
  {
    isRollback = true,
    addsRanges = false,
    initialStatuses = {},
    finalStatuses = {},
  }: {
    readonly isRollback?: boolean;
    /** Gives each edge an open version range as a second gate. */
    readonly addsRanges?: boolean;
    readonly initialStatuses?: Readonly<Record<string, JsonObject>>;
    readonly finalStatuses?: Readonly<Record<string, JsonObject>>;
  } = {},
): string {
  // `git` is the state to return to, and `before` is the last applied state.
  const [git, before] = [stack("1.0.0"), stack("2.0.0")];
  const live = new Map(
    before.map((each) => [
      objectKey(each.id),
      liveWithStatus(each, OLD_COMMIT, initialStatuses[each.id.name]),
    ]),
  );
  const planner = checkedPlanner();
  const { memos } = snapshotOf({ git });
  const passes: string[] = [];
  let history: Snapshot["history"] = new Map();
  let written: readonly Manifest[] = [];
  for (let pass = 0; pass < 10; pass += 1) {
    const current = snapshotOf({
      git,
      before,
      live: [...live.values()],
      history,
      fresh: [...live.keys()],
    });
    const rollouts = new Map([...current.rollouts].map(([key, each]) => [key, withPod(each)]));
    const desired = addsRanges ? withRanges(current.desired) : current.desired;
    const input = { ...current, desired, rollouts, memos, isRollback };
    const { plan, snapshot } = planWithQueryResults(input, {}, planner);
    history = historyAfterPass(plan, new Map(), snapshot);
    // The objects that the previous pass wrote finish rolling out.
    for (const each of written) {
      live.set(keyOf(each.body), liveWithStatus(each, NEW_COMMIT, finalStatuses[each.id.name]));
    }
    const writtenKeys = plan.objects.flatMap(({ step }) => (step ? objectKey(step.ref.id) : []));
    written = git.filter(({ id }) => writtenKeys.includes(objectKey(id)));
    // The objects that this pass writes start rolling out: no controller has observed them yet.
    for (const each of written) {
      live.set(keyOf(each.body), liveWithStatus(each, NEW_COMMIT, { observedGeneration: 0 }));
    }
    passes.push(written.map(({ id }) => id.name).join("+") || ".");
  }
  return passes.join(" ").replace(/( \.)+$/, "");
}

function withRanges(desired: Snapshot["desired"]): Snapshot["desired"] {
  const { edges } = desired.graph;
  const rangeEdges = edges.map((edge) => ({ ...edge, gate: parseGate(">=1") }));
  return { ...desired, graph: { ...desired.graph, edges: mergeEdges([...edges, ...rangeEdges]) } };
}

function threeTiers(v: string): readonly Manifest[] {
  return [app("db", v), app("api", v, after("db")), app("web", v, after("api"))];
}

function withUnchangedApi(v: string): readonly Manifest[] {
  return [app("db", v), app("api", "1.0.0", after("db")), app("web", v, after("api"))];
}

describe("a rollback", () => {
  test("rolls back dependents first, each after the previous one has rolled out", () => {
    expect(rollBack(threeTiers)).toBe("web . api . db");
    expect(rollBack(threeTiers, { isRollback: false })).toBe("db . api . web");
  });

  test("rolls back dependents first if their edges also have a version range", () => {
    expect(rollBack(threeTiers, { addsRanges: true })).toBe("web . api . db");
  });

  test("restores a custom resource without pods before the workload of a later wave", () => {
    const synced = { login: { conditions: [{ type: "Synced", status: "True" }] } };
    const passes = rollBack(
      (v) => [
        manifest("SealedSecret.bitnami.com/shop/login", { ...wave(0), spec: `{data: "${v}"}` }),
        app("web", v, wave(1)),
      ],
      { initialStatuses: synced, finalStatuses: synced },
    );
    expect(passes).toBe("login . web");
  });

  test.each<[string, StackAtVersion, string]>([
    [
      "rolls back dependents first across an @lockstep gate",
      (v) => [app("db", v), app("api", v, after("db@lockstep")), app("web", v, after("api"))],
      "web . api . db",
    ],
    [
      "rolls back an @lockstep dependent first even if its version does not change",
      (v) => [app("api", v), app("web", "1.0.0", { ...after("api@lockstep"), labels: { v } })],
      "web . api",
    ],
    [
      "reverses sync waves, even across a wave without a workload",
      (v) => [
        app("db", v, wave(0)),
        manifest("ConfigMap/shop/settings", { ...wave(1), extraFields: `data: {v: "${v}"}` }),
        app("web", v, wave(2)),
      ],
      "settings web . db",
    ],
    [
      "does not wait for a dependent that the rollback leaves unchanged",
      (v) => [app("db", v), app("api", "1.0.0", after("db"))],
      "db",
    ],
    [
      "does not wait for a dependent in observe mode",
      (v) => [
        app("db", v),
        app("api", v, { ...after("db"), annotations: { "lockstep.dev/mode": "observe" } }),
      ],
      "db",
    ],
    // `db` waits for `web`, which waits for `flags`, which waits for `db` to run a version below 2.
    // The first pass finds that `web` is blocked, and `db` then stops waiting for it.
    [
      "does not deadlock with a gate on a version range",
      (v) => [
        app("db", v),
        manifest("ConfigMap/shop/flags", { ...after("db@<2"), extraFields: `data: {v: "${v}"}` }),
        app("web", v, { after: "Deployment.apps/shop/db, ConfigMap/shop/flags" }),
      ],
      ". db . flags web",
    ],
  ])("%s", (_title, stack, order) => {
    expect(rollBack(stack)).toBe(order);
  });

  test("waits for a dependent that was already stalled before the rollback", () => {
    expect(rollBack(threeTiers, { initialStatuses: { web: STALLED } })).toBe("web . api . db");
  });

  test("continues if a dependent stalls during the rollback", () => {
    expect(rollBack(threeTiers, { finalStatuses: { web: STALLED } })).toBe("web . api . db");
  });

  test("rolls back a stalled target first", () => {
    expect(rollBack((v) => threeTiers(v).slice(0, 2), { initialStatuses: { db: STALLED } })).toBe(
      "db . api",
    );
  });

  test("does not wait for an indirect dependent if a stalled workload holds it", () => {
    // The first pass finds that `api` holds `web`, and `db` then stops waiting for `web`.
    expect(rollBack(withUnchangedApi, { initialStatuses: { api: STALLED } })).toBe(". db");
  });
});
