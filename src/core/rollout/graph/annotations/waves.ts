import type { Warning } from "../../../manifests/manifest.ts";
import { groupBy } from "../../../model/base/group-by.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { valueAt } from "../../../model/object/json.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
} from "../../../model/object/object-id.ts";
import { type Edge, makeEdge } from "../model/edge.ts";
import {
  crdsByKind,
  type GraphObject,
  type ObjectProblem,
  type ObjectSet,
  type ObjectSetEdges,
} from "../model/object-set.ts";
import { annotationProblem, readAnnotation } from "./annotation.ts";

const WAVE_KEY = "argocd.argoproj.io/sync-wave";

/**
 * The maximum number of edges that waves may create. Each object waits for every object of the
 * previous wave, so the number can be quadratic.
 */
const EDGES_MAX = 100_000;

/** The wave of each object that is not exempt from waves. Empty if none declares a wave. */
export type Waves = ReadonlyMap<ObjectKey, number>;

interface WaveEdges extends ObjectSetEdges {
  readonly waves: Waves;
}

/**
 * Reads the edges of `argocd.argoproj.io/sync-wave`. Each wave waits until the previous one is
 * rolled out. If any object declares a wave, the others are in wave 0. A Namespace or CRD moves to
 * an earlier wave if an object in that wave needs it.
 *
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/
 */
export function findWaveEdges(fullSet: ObjectSet): WaveEdges {
  const parsedObjects = fullSet.objects.map((object) => ({ object, ...readWave(object, fullSet) }));
  const problems = parsedObjects.flatMap(({ object, problems: objectProblems }) =>
    objectProblems.map((problem) => ({ object, problem })),
  );
  const nonExempt = parsedObjects.filter(
    ({ object }) => fullSet.exemptFromWaves?.has(objectKey(object.id)) !== true,
  );
  const set = { ...fullSet, objects: nonExempt.map(({ object }) => object) };
  const objectsDeclaringWave = nonExempt
    .filter(({ wave }) => wave !== undefined)
    .map(({ object }) => object);
  if (objectsDeclaringWave.length === 0) {
    return { edges: [], waves: new Map(), problems, warnings: [] };
  }
  const declaredWaves = new Map(
    nonExempt.map(({ object, wave }) => [objectKey(object.id), wave ?? 0]),
  );
  const waves = withPrerequisitesFirst(set, declaredWaves);
  const objectsByWave = [...groupBy(set.objects, ({ id }) => waves.get(objectKey(id)) ?? 0)]
    .toSorted(([a], [b]) => a - b)
    .map(([, members]) => members);
  const isWithinLimit = countEdges(objectsByWave) <= EDGES_MAX;
  return {
    edges: isWithinLimit ? edgesBetween(objectsByWave) : [],
    waves,
    problems: isWithinLimit
      ? problems
      : [...problems, ...objectsByWave.slice(1).flat().map(tooManyEdges)],
    warnings:
      objectsByWave.length > 1 || nonExempt.length < parsedObjects.length
        ? warnOfMovedPrerequisites(objectsDeclaringWave, { declaredWaves, waves })
        : objectsDeclaringWave.map(singleWaveWarning),
  };
}

function readWave(
  object: GraphObject,
  { waveKeys }: ObjectSet,
): {
  readonly wave: number | undefined;
  readonly problems: readonly Problem[];
} {
  const key = waveKeys.find(
    (each) => valueAt(object.body, "metadata", "annotations", each) !== undefined,
  );
  if (key === undefined) return { wave: undefined, problems: [] };
  const { text, problems } = readAnnotation(object, key);
  if (text === undefined) return { wave: undefined, problems };
  if (/^[+-]?\d{1,9}$/.test(text)) return { wave: Number(text), problems };
  // Helm and Argo CD take an invalid weight as 0.
  if (key !== WAVE_KEY) return { wave: undefined, problems };
  const error = { what: `has the value "${text}"`, expected: "an integer of at most 9 digits" };
  return { wave: undefined, problems: [annotationProblem(object, key, error)] };
}

function withPrerequisitesFirst(set: ObjectSet, declaredWaves: Waves): Waves {
  const earliestWaves = new Map(declaredWaves);
  const crds = crdsByKind(set);
  for (const { id } of set.objects) {
    const wave = declaredWaves.get(objectKey(id)) ?? 0;
    const namespace = objectKey({
      group: "",
      kind: "Namespace",
      namespace: "",
      name: id.namespace,
    });
    const crd = crds.get(kindKey(id));
    for (const key of crd === undefined ? [namespace] : [namespace, objectKey(crd)]) {
      const currentWave = earliestWaves.get(key);
      if (currentWave !== undefined) earliestWaves.set(key, Math.min(currentWave, wave));
    }
  }
  return earliestWaves;
}

function countEdges(objectsByWave: readonly (readonly GraphObject[])[]): number {
  return objectsByWave.reduce(
    (sum, members, index) => sum + members.length * (objectsByWave[index - 1]?.length ?? 0),
    0,
  );
}

function edgesBetween(objectsByWave: readonly (readonly GraphObject[])[]): readonly Edge[] {
  return objectsByWave.flatMap((members, index) =>
    members.flatMap((dependent) =>
      (objectsByWave[index - 1] ?? []).map((target) => waveEdge(dependent.id, target.id)),
    ),
  );
}

export function waveEdge(dependent: ObjectId, target: ObjectId): Edge {
  return makeEdge({
    dependent,
    target,
    gate: { kind: "rolled-out" },
    origin: `annotation:${WAVE_KEY}`,
  });
}

function tooManyEdges(object: GraphObject): ObjectProblem {
  const error = {
    what: `creates more than ${EDGES_MAX} dependencies in this stack`,
    expected: "smaller waves, or lockstep.dev/after on the objects that must wait",
  };
  return { object, problem: annotationProblem(object, WAVE_KEY, error) };
}

/** Warns about a Namespace or CRD that declares a later wave than an object that needs it. */
function warnOfMovedPrerequisites(
  objectsDeclaringWave: readonly GraphObject[],
  { declaredWaves, waves }: { readonly declaredWaves: Waves; readonly waves: Waves },
): readonly Warning[] {
  return objectsDeclaringWave.flatMap(({ id, where }) => {
    const wave = waves.get(objectKey(id));
    if (wave === declaredWaves.get(objectKey(id))) return [];
    const why = `an object that needs it is in wave ${wave}`;
    return [{ where, what: `${objectKey(id)}: ${WAVE_KEY} has no effect: ${why}` }];
  });
}

function singleWaveWarning({ id, where }: GraphObject): Warning {
  return {
    where,
    what: `${objectKey(id)}: ${WAVE_KEY} has no effect: all objects are in one wave`,
  };
}
