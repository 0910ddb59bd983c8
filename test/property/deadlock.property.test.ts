import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Manifest } from "../../src/core/manifests/manifest.ts";
import { type JsonObject, textAt } from "../../src/core/model/object/json.ts";
import { objectKey } from "../../src/core/model/object/object-id.ts";
import type { ObjectPlan } from "../../src/core/plan/model/plan.ts";
import { withStatus } from "../support/agent/server-side-apply.ts";
import { manifest, withElasticGroup } from "../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  runningAt,
  snapshotOf,
} from "../support/plan/snapshot-builder.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const RUNS = propertyRuns(60, { sample: 20 });

/** The objects of the stack. Each may depend on those before it. */
const NAMES = [
  "Elasticsearch/shop/a",
  "Elasticsearch/shop/b",
  "ConfigMap/shop/c",
  "Kibana/shop/d",
  "ConfigMap/shop/e",
  "Kibana/shop/f",
];
/** Suffixes of a `lockstep.dev/after` item. The empty one selects the default gate. */
const GATES = ["", "", "@exists", "@9.0 - 9.1", "@>=9.1"];
/** Every scenario settles within this many passes. */
const PASSES_MAX = 20;

interface ManifestSpec {
  readonly version: string;
  /** The Elasticsearch that a Kibana refers to. */
  readonly reference: "a" | "b";
  /** For each index in `NAMES`, the gate of the edge to that object, or `undefined` for no edge. */
  readonly after: readonly (string | undefined)[];
}

function manifestSpec(version: string): fc.Arbitrary<ManifestSpec> {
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

interface ObjectRevisions {
  /** The manifest at the previous commit, or `undefined` for a new object. */
  readonly before: ManifestSpec | undefined;
  readonly current: ManifestSpec;
}

/**
 * Each object's manifest at two commits. Usually all objects change from one version to another, and
 * the ConfigMaps are new in the second commit.
 */
const objectRevisions: fc.Arbitrary<readonly ObjectRevisions[]> = fc
  .tuple(fc.constantFrom("9.0.0", "9.2.0", "9.2.0"), fc.constantFrom("9.0.0", "9.1.0"))
  .chain(([previousVersion, nextVersion]) =>
    fc.tuple(
      ...NAMES.map((name) =>
        fc.record({
          before: fc.oneof(
            { weight: name.startsWith("Config") ? 1 : 5, arbitrary: manifestSpec(previousVersion) },
            fc.constant(undefined),
          ),
          current: manifestSpec(nextVersion),
        }),
      ),
    ),
  );

function manifestOf(index: number, { version, reference, after }: ManifestSpec): Manifest {
  const name = NAMES[index] ?? "";
  const edges = NAMES.slice(0, index).flatMap((target, targetIndex) => {
    const gate = after[targetIndex];
    // A version range makes no sense for a ConfigMap.
    const hasEdge = gate !== undefined && !(target.startsWith("Config") && /\d/.test(gate));
    return hasEdge ? [`${withElasticGroup(target)}${gate}`] : [];
  });
  const afterOption = edges.length === 0 ? {} : { after: edges.join(", ") };
  if (name.startsWith("Config")) {
    return manifest(name, { extraFields: `data: {x: '${version}'}`, ...afterOption });
  }
  const referenceField = name.startsWith("Kibana")
    ? `, elasticsearchRef: {name: ${reference}}`
    : "";
  return manifest(name, { spec: `{version: ${version}${referenceField}}`, ...afterOption });
}

/** The live object after its rollout. */
function liveAfterRollout(desired: Manifest, revision: string, version: string): JsonObject {
  return desired.id.kind === "ConfigMap"
    ? appliedAt(desired, revision)
    : runningAt(desired, revision, version);
}

/** The live object right after a write, still reporting its previous version, if any. */
function liveDuringRollout(desired: Manifest, previous: JsonObject | undefined): JsonObject {
  if (desired.id.kind === "ConfigMap") return appliedAt(desired, NEW_COMMIT);
  const version = textAt(previous, "status", "version");
  return withStatus(appliedAt(desired, NEW_COMMIT), {
    observedGeneration: 1,
    health: "yellow",
    ...(version === undefined ? {} : { version }),
  });
}

/** Creates a model cluster in which a write is rolled out two passes later. */
function openModelCluster(stackObjects: readonly ObjectRevisions[]): {
  readonly snapshot: () => ReturnType<typeof snapshotOf>;
  /** Ends a pass: finishes the running rollouts, and starts those of the objects in `keys`. */
  readonly write: (keys: readonly string[]) => void;
  readonly isRollingOut: () => boolean;
} {
  const gitManifests = stackObjects.map(({ current }, index) => manifestOf(index, current));
  const before = stackObjects.map(({ before: previous, current }, index) =>
    manifestOf(index, previous ?? current),
  );
  const live = new Map<string, JsonObject>();
  for (const [index, desired] of before.entries()) {
    const previous = stackObjects[index]?.before;
    if (previous !== undefined) {
      live.set(objectKey(desired.id), liveAfterRollout(desired, OLD_COMMIT, previous.version));
    }
  }
  let rollingKeys = new Set<string>();
  return {
    snapshot: () => {
      const absent = gitManifests.map(({ id }) => objectKey(id)).filter((key) => !live.has(key));
      return snapshotOf({ git: gitManifests, before, live: [...live.values()], absent });
    },
    write: (keys) => {
      for (const [index, desired] of gitManifests.entries()) {
        const key = objectKey(desired.id);
        if (rollingKeys.has(key)) {
          live.set(
            key,
            liveAfterRollout(desired, NEW_COMMIT, stackObjects[index]?.current.version ?? ""),
          );
        }
        if (keys.includes(key)) live.set(key, liveDuringRollout(desired, live.get(key)));
      }
      rollingKeys = new Set(keys);
    },
    isRollingOut: () => rollingKeys.size > 0,
  };
}

test("an object reported as deadlocked is never written, and every permanent hold traces back to a deadlock or to a target that is not held", async () => {
  await fc.assert(
    fc.property(objectRevisions, (stackObjects) => {
      expect(runScenario(stackObjects)).toEqual({ falseDeadlocks: [], unexplained: [] });
    }),
    RUNS,
  );
});

/** Runs passes until nothing changes. */
function runScenario(stackObjects: readonly ObjectRevisions[]): {
  /** Reported as deadlocked, but written later. */
  readonly falseDeadlocks: readonly string[];
  /** Held forever without an explanation. */
  readonly unexplained: readonly string[];
} {
  const cluster = openModelCluster(stackObjects);
  const deadlockedKeys = new Set<string>();
  const falseDeadlocks: string[] = [];
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    const { objects } = planWithQueryResults(cluster.snapshot()).plan;
    const writtenKeys = objects.flatMap(({ ref, step }) => (step ? [objectKey(ref.id)] : []));
    falseDeadlocks.push(...writtenKeys.filter((key) => deadlockedKeys.has(key)));
    for (const { conditions, ref } of objects) {
      if (conditions.some(({ type }) => type === "Deadlock")) deadlockedKeys.add(objectKey(ref.id));
    }
    if (writtenKeys.length === 0 && !cluster.isRollingOut()) {
      return { falseDeadlocks, unexplained: findUnexplained(objects, deadlockedKeys) };
    }
    cluster.write(writtenKeys);
  }
  throw new Error("the scenario never settles");
}

/**
 * Finds held objects whose chain of blockers leads neither to a deadlock nor to an object that is
 * not held.
 */
function findUnexplained(
  objects: readonly ObjectPlan[],
  deadlockedKeys: ReadonlySet<string>,
): readonly string[] {
  const unexplainedHolds = new Map(
    objects.flatMap((each) =>
      each.blockers.length === 0 || deadlockedKeys.has(objectKey(each.ref.id))
        ? []
        : [[objectKey(each.ref.id) as string, each.blockers] as const],
    ),
  );
  // Removes explained holds until no more can be removed.
  for (let previousSize = -1; previousSize !== unexplainedHolds.size;) {
    previousSize = unexplainedHolds.size;
    for (const [key, blockers] of unexplainedHolds) {
      const isExplained = blockers.some(
        ({ reason, to }) =>
          reason === "VersionUnsatisfiable" || !unexplainedHolds.has(objectKey(to)),
      );
      if (isExplained) unexplainedHolds.delete(key);
    }
  }
  return [...unexplainedHolds.keys()];
}
