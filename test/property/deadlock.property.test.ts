import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Manifest } from "../../src/core/manifests/manifest.ts";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { objectKey } from "../../src/core/model/object/object-id.ts";
import type { ObjectPlan } from "../../src/core/plan/model/plan.ts";
import { withStatus } from "../support/agent/server-side-apply.ts";
import { decide } from "../support/plan/decide.ts";
import { long, manifest } from "../support/plan/graph-builders.ts";
import { appliedAt, NEW, OLD, runningAt, snapshotOf } from "../support/plan/snapshot-builder.ts";
import { runs } from "../support/runner/property-runs.ts";

const RUNS = runs(60, { sample: 20 });

/** The objects of the stack. Each may depend on those before it. */
const NAMES = [
  "Elasticsearch/shop/a",
  "Elasticsearch/shop/b",
  "ConfigMap/shop/c",
  "Kibana/shop/d",
  "ConfigMap/shop/e",
  "Kibana/shop/f",
];
const GATES = ["", "", "@exists", "@9.0 - 9.1", "@>=9.1"];
/** Every scenario settles within this many passes. */
const PASSES_MAX = 20;

interface Written {
  readonly version: string;
  /** The Elasticsearch that a Kibana refers to. */
  readonly reference: "a" | "b";
  /** For each index in `NAMES`, the gate of the edge to that object, or `undefined` for no edge. */
  readonly after: readonly (string | undefined)[];
}

function drawWritten(version: string): fc.Arbitrary<Written> {
  return fc.record({
    version: fc.oneof(
      { weight: 6, arbitrary: fc.constant(version) },
      fc.constantFrom("9.0.0", "9.1.0", "9.2.0"),
    ),
    reference: fc.constantFrom("a", "b"),
    after: fc.array(
      fc.oneof({ weight: 1, arbitrary: fc.constant(undefined) }, fc.constantFrom(...GATES)),
      { minLength: NAMES.length, maxLength: NAMES.length },
    ),
  });
}

interface Member {
  /** The manifest at the previous commit, or `undefined` for a new object. */
  readonly before: Written | undefined;
  readonly now: Written;
}

/**
 * Each object in two commits. Usually all change from one version to another, and ConfigMaps are
 * new.
 */
const members: fc.Arbitrary<readonly Member[]> = fc
  .tuple(fc.constantFrom("9.0.0", "9.2.0", "9.2.0"), fc.constantFrom("9.0.0", "9.1.0"))
  .chain(([was, is]) =>
    fc.tuple(
      ...NAMES.map((name) =>
        fc.record({
          before: fc.oneof(
            { weight: name.startsWith("Config") ? 1 : 5, arbitrary: drawWritten(was) },
            fc.constant(undefined),
          ),
          now: drawWritten(is),
        }),
      ),
    ),
  );

function manifestOf(index: number, { version, reference, after }: Written): Manifest {
  const name = NAMES[index] ?? "";
  const edges = NAMES.slice(0, index).flatMap((target, place) => {
    const gate = after[place];
    // A version range makes no sense for a ConfigMap.
    const isMeant = gate !== undefined && !(target.startsWith("Config") && /\d/.test(gate));
    return isMeant ? [`${long(target)}${gate}`] : [];
  });
  const order = edges.length === 0 ? {} : { after: edges.join(", ") };
  if (name.startsWith("Config")) {
    return manifest(name, { rest: `data: {x: '${version}'}`, ...order });
  }
  const refers = name.startsWith("Kibana") ? `, elasticsearchRef: {name: ${reference}}` : "";
  return manifest(name, { spec: `{version: ${version}${refers}}`, ...order });
}

/** The live object after its rollout. */
function liveOf(wanted: Manifest, revision: string, version: string): JsonObject {
  return wanted.id.kind === "ConfigMap"
    ? appliedAt(wanted, revision)
    : runningAt(wanted, revision, version);
}

/** The live object right after a write, still reporting its previous version, if any. */
function rollingOf(wanted: Manifest, was: JsonObject | undefined): JsonObject {
  if (wanted.id.kind === "ConfigMap") return appliedAt(wanted, NEW);
  const version = textAt(was, "status", "version");
  return withStatus(appliedAt(wanted, NEW), {
    observedGeneration: 1,
    health: "yellow",
    ...(version === undefined ? {} : { version }),
  });
}

/** Creates a model cluster in which a write is rolled out two passes later. */
function openFixture(drawn: readonly Member[]): {
  readonly snapshot: () => ReturnType<typeof snapshotOf>;
  readonly write: (keys: readonly string[]) => void;
  readonly isMoving: () => boolean;
} {
  const git = drawn.map(({ now }, index) => manifestOf(index, now));
  const before = drawn.map(({ before: was, now }, index) => manifestOf(index, was ?? now));
  const live = new Map<string, JsonObject>();
  for (const [index, wanted] of before.entries()) {
    const was = drawn[index]?.before;
    if (was !== undefined) live.set(objectKey(wanted.id), liveOf(wanted, OLD, was.version));
  }
  let moving = new Set<string>();
  return {
    snapshot: () => {
      const absent = git.map(({ id }) => objectKey(id)).filter((key) => !live.has(key));
      return snapshotOf({ git, before, live: [...live.values()], absent });
    },
    write: (keys) => {
      for (const [index, wanted] of git.entries()) {
        const key = objectKey(wanted.id);
        if (moving.has(key)) live.set(key, liveOf(wanted, NEW, drawn[index]?.now.version ?? ""));
        if (keys.includes(key)) live.set(key, rollingOf(wanted, live.get(key)));
      }
      moving = new Set(keys);
    },
    isMoving: () => moving.size > 0,
  };
}

test("an object reported as deadlocked is never written, and every permanent hold leads to a deadlock or to an object that is not held", () => {
  fc.assert(
    fc.property(members, (drawn) => {
      expect(runScenario(drawn)).toEqual({ belied: [], unexplained: [] });
    }),
    RUNS,
  );
});

/** Runs passes until nothing changes. */
function runScenario(drawn: readonly Member[]): {
  /** Reported as deadlocked, but written later. */
  readonly belied: readonly string[];
  /** Held forever without an explanation. */
  readonly unexplained: readonly string[];
} {
  const context = openFixture(drawn);
  const told = new Set<string>();
  const belied: string[] = [];
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    const { objects } = decide(context.snapshot()).plan;
    const steps = objects.flatMap(({ ref, step }) => (step ? [objectKey(ref.id)] : []));
    belied.push(...steps.filter((key) => told.has(key)));
    for (const { conditions, ref } of objects) {
      if (conditions.some(({ type }) => type === "Deadlock")) told.add(objectKey(ref.id));
    }
    if (steps.length === 0 && !context.isMoving()) {
      return { belied, unexplained: findUnexplained(objects, told) };
    }
    context.write(steps);
  }
  throw new Error("the scenario never settles");
}

/**
 * Finds held objects whose chain of blockers leads neither to a deadlock nor to an object that is
 * not held.
 */
function findUnexplained(
  objects: readonly ObjectPlan[],
  told: ReadonlySet<string>,
): readonly string[] {
  const open = new Map(
    objects.flatMap((each) =>
      each.blockers.length === 0 || told.has(objectKey(each.ref.id))
        ? []
        : [[objectKey(each.ref.id) as string, each.blockers] as const],
    ),
  );
  for (let size = -1; size !== open.size; ) {
    size = open.size;
    for (const [key, blockers] of open) {
      const isExplained = blockers.some(
        ({ reason, to }) => reason === "VersionUnsatisfiable" || !open.has(objectKey(to)),
      );
      if (isExplained) open.delete(key);
    }
  }
  return [...open.keys()];
}
