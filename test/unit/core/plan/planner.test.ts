import { describe, expect, test } from "vitest";
import { Memos } from "../../../../src/core/model/base/memoize.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../../src/core/model/object/observation.ts";
import { manifestAtKey, type Snapshot } from "../../../../src/core/plan/model/snapshot.ts";
import { Planner } from "../../../../src/core/plan/planner.ts";
import { emptyStatus } from "../../../../src/core/report/status/empty-status.ts";
import { StatusSummarizer } from "../../../../src/core/report/status/summary.ts";
import type { RolloutStatus } from "../../../../src/core/rollout/rollout-status.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { historyAfterPass, planPass, planWith } from "../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../support/plan/graph-builders.ts";
import { passResultOf } from "../../../support/plan/plan-builder.ts";
import { planLines } from "../../../support/plan/plan-lines.ts";
import { planWithQueryResults } from "../../../support/plan/query-results.ts";
import {
  appliedAt,
  desiredOf,
  keyFrom,
  keyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  rolloutStatusOf,
  rulesOf,
  runningAt,
  snapshotOf,
} from "../../../support/plan/snapshot-builder.ts";
import { findChangedKeys } from "../../../support/plan/snapshot-changes.ts";

// The last argument of `planWith` is the keys that changed since the previous plan, or `"all"`.

const ID = "ConfigMap/shop/a";
const a = manifest(ID, { extraFields: "data: {x: '1'}" });
const changedA = manifest(ID, { extraFields: "data: {x: '2'}" });
const live = appliedAt(a, NEW_COMMIT);

/** The snapshot of a converged object after one pass. */
function convergedSnapshot(object: JsonObject): Snapshot {
  const first = planWithQueryResults(snapshotOf({ git: [a], live: [object] }));
  const snapshot = {
    ...first.snapshot,
    history: historyAfterPass(first.plan, new Map(), first.snapshot),
  };
  return snapshot;
}

/** A later snapshot with new maps that hold the same objects. */
function laterCopy(snapshot: Snapshot): Snapshot {
  return {
    ...snapshot,
    nowMs: snapshot.nowMs + 1,
    observations: new Map(snapshot.observations),
    rollouts: new Map([...snapshot.rollouts].map(([key, each]) => [key, { ...each }])),
    history: new Map(snapshot.history),
  };
}

function withRolloutStatus(snapshot: Snapshot, overrides: Partial<RolloutStatus>): Snapshot {
  const rollout = { ...rolloutStatusOf(live, "cache"), ...overrides };
  return { ...snapshot, rollouts: new Map([...snapshot.rollouts, [keyFrom(ID), rollout]]) };
}

function withKindFacts(snapshot: Snapshot, overrides: Partial<RolloutStatus["facts"]>): Snapshot {
  const { facts } = rolloutStatusOf(live, "cache");
  return withRolloutStatus(snapshot, { facts: { ...facts, ...overrides } });
}

function withLive(snapshot: Snapshot, object: JsonObject): Snapshot {
  return {
    ...snapshot,
    observations: new Map([[keyOf(object), { kind: "present", object }]]),
    rollouts: new Map([[keyOf(object), rolloutStatusOf(object, "cache")]]),
  };
}

describe("a converged object", () => {
  test("keeps its plan while its inputs are unchanged", () => {
    const snapshot = convergedSnapshot(live);
    const planner = new Planner();
    const { objects } = planWith(planner, snapshot, "all");
    expect(planWith(planner, laterCopy(snapshot), new Set()).objects).toBe(objects);
    expect(planWith(planner, laterCopy(snapshot), new Set([keyFrom(ID)])).objects).toBe(objects);
    expect(planLines(planPass(laterCopy(snapshot)))).toEqual([`keep ${ID} [Ready]`]);
  });

  test.each<{ readonly what: string; readonly change: (snapshot: Snapshot) => Snapshot }>([
    { what: "the live object", change: (snapshot) => withLive(snapshot, editedObject()) },
    { what: "Git", change: (snapshot) => ({ ...snapshot, desired: desiredOf([changedA]) }) },
    {
      what: "the active commit",
      change: (snapshot) => ({
        ...snapshot,
        desired: desiredOf([a], OLD_COMMIT),
        earlierManifests: new Map([[manifestAtKey(keyFrom(ID), NEW_COMMIT), a]]),
      }),
    },
    { what: "the mode", change: (snapshot) => ({ ...snapshot, rules: rulesOf({ mode: "off" }) }) },
    { what: "the history", change: (snapshot) => ({ ...snapshot, history: new Map() }) },
    {
      what: "its pods",
      change: (snapshot) => withRolloutStatus(snapshot, { pods: [yaml("kind: Pod")] }),
    },
    {
      what: "whether its kind has a status",
      change: (snapshot) => withKindFacts(snapshot, { hasStatusSubresource: true }),
    },
    {
      what: "whether its status must have observedGeneration",
      change: (snapshot) => withKindFacts(snapshot, { declaresObservedGeneration: true }),
    },
    {
      what: "the graph's validation errors",
      change: (snapshot) => {
        const { desired } = snapshot;
        // The graph's `refused` holds the validation errors of each object.
        const refused = new Map([
          [keyFrom(ID), [{ where: ID, what: "invalid value", expected: "a valid one" }]],
        ]);
        return { ...snapshot, desired: { ...desired, graph: { ...desired.graph, refused } } };
      },
    },
  ])("after $what changed, the plan equals one made from scratch", ({ change }) => {
    const snapshot = convergedSnapshot(live);
    const planner = new Planner();
    planWith(planner, snapshot, "all");
    const changed = change(snapshot);
    const plan = planWith(planner, changed, findChangedKeys(snapshot, changed));
    expect(plan).toEqual(planPass(changed));
    // A clone shares no object identity with the original, so no memoized result applies.
    expect(planLines(plan)).toEqual(planLines(planPass(cloneSnapshot(changed))));
  });
});

function editedObject(): JsonObject {
  return editObject(live, "kubectl-edit", yaml("data: {x: '9'}"));
}

/** A deep copy with empty memos. `digest` and `otherStacks` hold functions, so they are not cloned. */
function cloneSnapshot({ digest, otherStacks, ...snapshot }: Snapshot): Snapshot {
  return { ...structuredClone(snapshot), digest, otherStacks, memos: new Memos() };
}

/** A map that records which keys are looked up. */
class LookupRecordingMap<Value> extends Map<ObjectKey, Value> {
  readonly lookups = new Set<string>();

  override get(key: ObjectKey): Value | undefined {
    this.lookups.add(key);
    return super.get(key);
  }
}

describe("in a larger stack", () => {
  const others = Array.from({ length: 20 }, (_, index) =>
    manifest(`ConfigMap/shop/other-${index}`),
  );
  const held = manifest("ConfigMap/shop/held", { after: "ConfigMap/shop/missing" });
  const orphan = manifest("ConfigMap/shop/orphan");
  const git = [a, held, ...others];

  function planOnce(): {
    planner: Planner;
    snapshot: Snapshot;
    observations: LookupRecordingMap<Observation>;
  } {
    const applied = [a, orphan, ...others].map((each) => appliedAt(each, NEW_COMMIT));
    const first = planWithQueryResults(
      snapshotOf({ git, live: applied, absent: ["ConfigMap/shop/missing"], unparsed: ["x.yaml"] }),
    );
    const observations = new LookupRecordingMap(first.snapshot.observations);
    const snapshot = {
      ...first.snapshot,
      observations,
      history: historyAfterPass(first.plan, new Map(), first.snapshot),
    };
    const planner = new Planner();
    expect(planWith(planner, snapshot, "all").active.map(({ ref }) => ref.id.name)).toEqual([
      "held",
    ]);
    observations.lookups.clear();
    return { planner, snapshot, observations };
  }

  test("an event replans neither converged nor held objects", () => {
    const { planner, snapshot, observations } = planOnce();
    observations.set(keyFrom(ID), { kind: "present", object: editedObject() });
    const plan = planWith(
      planner,
      { ...snapshot, nowMs: snapshot.nowMs + 1 },
      new Set([keyFrom(ID)]),
    );
    expect([...observations.lookups]).toEqual([ID]);
    expect(plan.queries.map(({ type }) => type)).toEqual(["dry-run"]);
  });

  test("a commit does not replan unchanged converged objects, and needs no checkout of the previous commit", () => {
    const { planner, snapshot, observations } = planOnce();
    // The objects were applied at `NEW_COMMIT`, so `OLD_COMMIT` serves as the next commit here.
    const next = { ...snapshot, desired: desiredOf([changedA, held, ...others], OLD_COMMIT) };
    const plan = planWith(planner, next, new Set());
    expect([...observations.lookups].filter((key) => key.includes("other"))).toEqual([]);
    expect(plan.queries).toEqual([]);
    const changed = plan.objects.find(({ ref }) => objectKey(ref.id) === ID);
    expect(changed?.step).toMatchObject({ why: "change", revision: OLD_COMMIT });
    expect(planWith(planner, next, new Set(observations.keys())).objects).toBe(plan.objects);
  });

  test("the status of unchanged objects is the same JavaScript object in each pass", () => {
    const { planner, snapshot } = planOnce();
    const summarizer = new StatusSummarizer();
    let previous = emptyStatus("shop");
    const [first, unchanged, changed] = [
      snapshot,
      snapshot,
      { ...snapshot, desired: desiredOf([changedA, held, ...others], OLD_COMMIT) },
    ].map((each) => {
      previous = summarizer.summarize(
        passResultOf(planWith(planner, each, new Set()), { previous }),
      ).status;
      return previous.objects;
    });
    expect(unchanged).toBe(first);
    expect(changed?.filter((each) => first?.includes(each) === false).map(({ id }) => id)).toEqual([
      ID,
    ]);
  });
});

describe("an unreadable object", () => {
  const unreadable = { [ID]: { kind: "unreadable", reason: "the request is slow" } } as const;

  test("holds only itself and its dependents", () => {
    const git = [a, manifest("ConfigMap/shop/b"), manifest("ConfigMap/shop/c", { after: ID })];
    const { plan } = planWithQueryResults(snapshotOf({ git, observations: unreadable }));
    expect(plan.objects.map(({ ref, action }) => `${action} ${ref.id.name}`)).toEqual([
      "hold a",
      "apply b",
      "hold c",
    ]);
  });

  test("holds the prune of an orphan that it may still use", () => {
    const web = "Deployment.apps/shop/web";
    const { plan } = planWithQueryResults(
      snapshotOf({
        git: [manifest(web)],
        live: [live, appliedAt(manifest(web), NEW_COMMIT)],
        observations: { [web]: unreadable[ID] },
      }),
    );
    expect(plan.orphans.map(({ action }) => action)).toEqual(["hold"]);
  });

  test("holds the downgrade of a target that it refers to in the cluster but not in Git", () => {
    const esId = "Elasticsearch.elasticsearch.k8s.elastic.co/shop/es";
    const kibanaId = "Kibana.kibana.k8s.elastic.co/shop/kb";
    const target = manifest(esId, { spec: "version: 9.1.0" });
    const dependent = appliedAt(
      manifest(kibanaId, { spec: "{ version: 9.1.0, elasticsearchRef: { name: es } }" }),
    );
    const snapshot = snapshotOf({
      git: [esId, kibanaId].map((id) => manifest(id, { spec: "version: 9.0.0" })),
      before: [target],
      live: [runningAt(target, OLD_COMMIT, "9.1.0")],
      observations: { [kibanaId]: unreadable[ID] },
    });
    const { plan } = planWithQueryResults(snapshot, {
      dependents: { objects: [dependent], listFailed: [] },
    });
    expect(plan.objects[0]?.blockers).toMatchObject([{ to: { name: "kb" }, reason: "Unreadable" }]);
  });

  test("that is an orphan stays in the plan, and holds the orphans that it may depend on", () => {
    const b = manifest("ConfigMap/shop/b");
    const snapshot = snapshotOf({
      git: [b],
      live: [live, appliedAt(b, NEW_COMMIT), appliedAt(manifest("ConfigMap/shop/c"))],
      observations: unreadable,
    });
    expect(
      planWithQueryResults(snapshot).plan.orphans.map(
        ({ ref, action }) => `${action} ${ref.id.name}`,
      ),
    ).toEqual(["hold c", "hold a"]);
  });
});
