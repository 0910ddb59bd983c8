import { valueAt } from "../../../model/object/json.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
} from "../../../model/object/object-id.ts";
import type { Edge } from "../model/edge.ts";
import type { Findings } from "../model/findings.ts";
import { crdsByKind, type GraphObject, namespaceId, type ObjectSet } from "../model/object-set.ts";
import { annotationEdge, EDGES_MAX, readAnnotation, tooManyEdges } from "./annotation.ts";

const WAVE_KEY = "argocd.argoproj.io/sync-wave";

/** The wave of each object that is not exempt from waves. Empty if none declares a wave. */
export type Waves = ReadonlyMap<ObjectKey, number>;

/**
 * Reads the edges of `argocd.argoproj.io/sync-wave`. Each wave waits until the previous one is
 * rolled out. If any object declares a wave, the others are in wave 0. A Namespace or CRD moves to
 * an earlier wave if an object in that wave needs it.
 *
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/
 */
export function findWaveEdges(
  fullSet: ObjectSet,
  findings: Findings,
): { readonly edges: readonly Edge[]; readonly waves: Waves } {
  const nonExempt = fullSet.objects
    .map((object) => ({ object, wave: readWave(object, fullSet, findings) }))
    .filter(({ object }) => fullSet.exemptFromWaves?.has(objectKey(object.id)) !== true);
  const declaring = nonExempt.filter(({ wave }) => wave !== undefined);
  if (declaring.length === 0) return { edges: [], waves: new Map() };
  const set = { ...fullSet, objects: nonExempt.map(({ object }) => object) };
  const waves = withPrerequisitesFirst(
    set,
    new Map(nonExempt.map(({ object, wave }) => [objectKey(object.id), wave ?? 0])),
  );
  const objectsByWave = [...Map.groupBy(set.objects, ({ id }) => waves.get(objectKey(id)) ?? 0)]
    .toSorted(([a], [b]) => a - b)
    .map(([, members]) => members);

  const isSingleWave = objectsByWave.length === 1 && nonExempt.length === fullSet.objects.length;
  for (const { object, wave: declaredWave } of declaring) {
    // A Namespace or CRD may declare a later wave than an object that needs it.
    const wave = waves.get(objectKey(object.id));
    if (wave === declaredWave && !isSingleWave) continue;
    const why = isSingleWave
      ? "all objects are in one sync wave"
      : `an object that needs it is in sync wave ${wave}`;
    findings.warn(object, `${WAVE_KEY} has no effect: ${why}`);
  }

  const waits = objectsByWave
    .flatMap((members, index) =>
      members.map((object) => ({ object, targets: objectsByWave[index - 1] ?? [] })),
    )
    .filter(({ targets }) => targets.length > 0);
  if (waits.reduce((sum, { targets }) => sum + targets.length, 0) > EDGES_MAX) {
    for (const { object } of waits) findings.reject(object, WAVE_KEY, tooManyEdges("waves"));
    return { edges: [], waves };
  }
  const edges = waits.flatMap(({ object, targets }) =>
    targets.map(({ id }) => waveEdge(object.id, id)),
  );
  return { edges, waves };
}

function readWave(
  object: GraphObject,
  { waveKeys }: ObjectSet,
  findings: Findings,
): number | undefined {
  const key = waveKeys.find(
    (each) => valueAt(object.body, "metadata", "annotations", each) !== undefined,
  );
  const text = key === undefined ? undefined : readAnnotation(object, key, findings);
  if (text === undefined) return undefined;
  if (/^[+-]?\d{1,9}$/.test(text)) return Number(text);
  const error = { what: `has the value "${text}"`, expected: "an integer of at most 9 digits" };
  // Helm and Argo CD take an invalid weight as 0.
  if (key === WAVE_KEY) findings.reject(object, key, error);
  return undefined;
}

function withPrerequisitesFirst(set: ObjectSet, declaredWaves: Waves): Waves {
  const earliestWaves = new Map(declaredWaves);
  const crds = crdsByKind(set);
  for (const { id } of set.objects) {
    const wave = declaredWaves.get(objectKey(id)) ?? 0;
    const namespace = objectKey(namespaceId(id.namespace));
    const crd = crds.get(kindKey(id));
    for (const key of crd === undefined ? [namespace] : [namespace, objectKey(crd)]) {
      const currentWave = earliestWaves.get(key);
      if (currentWave !== undefined) earliestWaves.set(key, Math.min(currentWave, wave));
    }
  }
  return earliestWaves;
}

export function waveEdge(dependent: ObjectId, target: ObjectId): Edge {
  return annotationEdge(dependent, target, WAVE_KEY);
}
