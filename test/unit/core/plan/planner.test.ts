import { describe, expect, test } from "vitest";
import { Memos } from "../../../../src/core/base/memoize.ts";
import type { JsonObject } from "../../../../src/core/object/json.ts";
import { type ObjectKey, objectKey } from "../../../../src/core/object/object-id.ts";
import type { Sighting } from "../../../../src/core/object/sighting.ts";
import { type Look, manifestAtKey } from "../../../../src/core/plan/model/look.ts";
import { Planner } from "../../../../src/core/plan/planner.ts";
import type { RolloutReading } from "../../../../src/core/rollout/reading.ts";
import { emptyStatus } from "../../../../src/core/status/empty-status.ts";
import { StatusSummarizer } from "../../../../src/core/status/summary.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { decide } from "../../../support/plan/decide.ts";
import { learnOutcomes, planPass, planWith } from "../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  desiredOf,
  keyFrom,
  keyOf,
  lookOf,
  NEW,
  OLD,
  readingOf,
  rulesOf,
  runningAt,
} from "../../../support/plan/look-builder.ts";
import { findChangedKeys } from "../../../support/plan/look-changes.ts";
import { passRecord } from "../../../support/plan/plan-builder.ts";
import { planLines } from "../../../support/plan/plan-lines.ts";

const ID = "ConfigMap/shop/a";
const a = manifest(ID, { rest: "data: {x: '1'}" });
const a2 = manifest(ID, { rest: "data: {x: '2'}" });
const live = appliedAt(a, NEW);

/** A look at an object at rest, decided once before. */
function restedLook(object: JsonObject): Look {
  const first = decide(lookOf({ git: [a], live: [object] }));
  const look = { ...first.look, memory: learnOutcomes(first.plan, new Map(), first.look) };
  return look;
}

/** Another look at the same cluster: other maps, the same objects in them. */
function again(look: Look): Look {
  return {
    ...look,
    nowMs: look.nowMs + 1,
    sightings: new Map(look.sightings),
    readings: new Map([...look.readings].map(([key, each]) => [key, { ...each }])),
    memory: new Map(look.memory),
  };
}

function withReading(look: Look, more: Partial<RolloutReading>): Look {
  const reading = { ...readingOf(live, "cache"), ...more };
  return { ...look, readings: new Map([...look.readings, [keyFrom(ID), reading]]) };
}

function withFacts(look: Look, more: Partial<RolloutReading["facts"]>): Look {
  const { facts } = readingOf(live, "cache");
  return withReading(look, { facts: { ...facts, ...more } });
}

function withLive(look: Look, object: JsonObject): Look {
  return {
    ...look,
    sightings: new Map([[keyOf(object), { kind: "present", object }]]),
    readings: new Map([[keyOf(object), readingOf(object, "cache")]]),
  };
}

describe("an object at rest", () => {
  test("keeps its plan while nothing that it read changes", () => {
    const look = restedLook(live);
    const planner = new Planner();
    const { objects } = planWith(planner, look, "all");
    expect(planWith(planner, again(look), new Set()).objects).toBe(objects);
    expect(planWith(planner, again(look), new Set([keyFrom(ID)])).objects).toBe(objects);
    expect(planLines(planPass(again(look)))).toEqual([`keep ${ID} [Ready]`]);
  });

  test.each<{ readonly what: string; readonly change: (look: Look) => Look }>([
    { what: "the live object", change: (look) => withLive(look, edited()) },
    { what: "Git", change: (look) => ({ ...look, desired: desiredOf([a2]) }) },
    {
      what: "the commit in force",
      change: (look) => ({
        ...look,
        desired: desiredOf([a], OLD),
        earlier: new Map([[manifestAtKey(keyFrom(ID), NEW), a]]),
      }),
    },
    { what: "the mode", change: (look) => ({ ...look, rules: rulesOf({ mode: "off" }) }) },
    { what: "the memory", change: (look) => ({ ...look, memory: new Map() }) },
    { what: "its pods", change: (look) => withReading(look, { pods: [yaml("kind: Pod")] }) },
    {
      what: "whether its kind has a status",
      change: (look) => withFacts(look, { hasStatusSubresource: true }),
    },
    {
      what: "whether its status is to name the generation",
      change: (look) => withFacts(look, { declaresObservedGeneration: true }),
    },
    {
      what: "the graph: the object is refused",
      change: (look) => {
        const { desired } = look;
        const refused = new Map([[keyFrom(ID), [{ where: ID, what: "bad", expected: "good" }]]]);
        return { ...look, desired: { ...desired, graph: { ...desired.graph, refused } } };
      },
    },
  ])("$what changed: the decision is that of a look that knows no earlier one", ({ change }) => {
    const look = restedLook(live);
    const planner = new Planner();
    planWith(planner, look, "all");
    const changed = change(look);
    const plan = planWith(planner, changed, findChangedKeys(look, changed));
    expect(plan).toEqual(planPass(changed));
    // Clones have never been decided on.
    expect(planLines(plan)).toEqual(planLines(planPass(cloned(changed))));
  });
});

function edited(): JsonObject {
  return editObject(live, "kubectl-edit", yaml("data: {x: '9'}"));
}

/** The digest is a function, which cannot be cloned. */
function cloned({ digest, ...look }: Look): Look {
  return { ...structuredClone(look), digest, memos: new Memos() };
}

/** Notes which objects the planner looks up. */
class WatchedMap<Value> extends Map<ObjectKey, Value> {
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

  function settle(): { planner: Planner; look: Look; sightings: WatchedMap<Sighting> } {
    const applied = [a, orphan, ...others].map((each) => appliedAt(each, NEW));
    const first = decide(
      lookOf({ git, live: applied, absent: ["ConfigMap/shop/missing"], unparsed: ["x.yaml"] }),
    );
    const sightings = new WatchedMap(first.look.sightings);
    const look = {
      ...first.look,
      sightings,
      memory: learnOutcomes(first.plan, new Map(), first.look),
    };
    const planner = new Planner();
    expect(planWith(planner, look, "all").active.map(({ ref }) => ref.id.name)).toEqual(["held"]);
    sightings.lookups.clear();
    return { planner, look, sightings };
  }

  test("an event replans neither objects at rest nor held ones", () => {
    const { planner, look, sightings } = settle();
    sightings.set(keyFrom(ID), { kind: "present", object: edited() });
    const plan = planWith(planner, { ...look, nowMs: look.nowMs + 1 }, new Set([keyFrom(ID)]));
    expect([...sightings.lookups]).toEqual([ID]);
    expect(plan.questions.map(({ ask }) => ask)).toEqual(["dry-run"]);
  });

  test("a commit skips unchanged objects at rest, and needs no checkout of the previous one", () => {
    const { planner, look, sightings } = settle();
    const next = { ...look, desired: desiredOf([a2, held, ...others], OLD) };
    const plan = planWith(planner, next, new Set());
    expect([...sightings.lookups].filter((key) => key.includes("other"))).toEqual([]);
    expect(plan.questions).toEqual([]);
    const changed = plan.objects.find(({ ref }) => objectKey(ref.id) === ID);
    expect(changed?.step).toMatchObject({ why: "change", revision: OLD });
    expect(planWith(planner, next, new Set(sightings.keys())).objects).toBe(plan.objects);
  });

  test("the status of unchanged objects keeps its identity", () => {
    const { planner, look } = settle();
    const summarizer = new StatusSummarizer();
    let previous = emptyStatus("shop");
    const [first, same, changed] = [
      look,
      look,
      { ...look, desired: desiredOf([a2, held, ...others], OLD) },
    ].map((each) => {
      previous = summarizer.summarize(
        passRecord(planWith(planner, each, new Set()), { previous }),
      ).status;
      return previous.objects;
    });
    expect(same).toBe(first);
    expect(changed?.filter((each) => first?.includes(each) === false).map(({ id }) => id)).toEqual([
      ID,
    ]);
  });
});

describe("an unreadable object", () => {
  const seen = { [ID]: { kind: "unreadable", reason: "the request is slow" } } as const;

  test("holds only itself and its dependents", () => {
    const git = [a, manifest("ConfigMap/shop/b"), manifest("ConfigMap/shop/c", { after: ID })];
    const { plan } = decide(lookOf({ git, seen }));
    expect(plan.objects.map(({ ref, action }) => `${action} ${ref.id.name}`)).toEqual([
      "hold a",
      "apply b",
      "hold c",
    ]);
  });

  test("holds the pruning of what its live version may still use", () => {
    const web = "Deployment.apps/shop/web";
    const { plan } = decide(
      lookOf({
        git: [manifest(web)],
        live: [live, appliedAt(manifest(web), NEW)],
        seen: { [web]: seen[ID] },
      }),
    );
    expect(plan.orphans.map(({ action }) => action)).toEqual(["hold"]);
  });

  test("holds the downgrade of a target that only its live version names", () => {
    const es = "Elasticsearch.elasticsearch.k8s.elastic.co/shop/es";
    const kb = "Kibana.kibana.k8s.elastic.co/shop/kb";
    const target = manifest(es, { spec: "version: 9.1.0" });
    const dependent = appliedAt(
      manifest(kb, { spec: "{ version: 9.1.0, elasticsearchRef: { name: es } }" }),
    );
    const look = lookOf({
      git: [es, kb].map((id) => manifest(id, { spec: "version: 9.0.0" })),
      before: [target],
      live: [runningAt(target, OLD, "9.1.0")],
      seen: { [kb]: seen[ID] },
    });
    const { plan } = decide(look, { dependents: { objects: [dependent], unseen: [] } });
    expect(plan.objects[0]?.blockers).toMatchObject([{ to: { name: "kb" }, reason: "Unreadable" }]);
  });

  test("that is an orphan stays in the plan, and holds the orphans that it may depend on", () => {
    const b = manifest("ConfigMap/shop/b");
    const look = lookOf({
      git: [b],
      live: [live, appliedAt(b, NEW), appliedAt(manifest("ConfigMap/shop/c"))],
      seen,
    });
    expect(decide(look).plan.orphans.map(({ ref, action }) => `${action} ${ref.id.name}`)).toEqual([
      "hold c",
      "hold a",
    ]);
  });
});
