import type { Edge } from "../graph/edge.ts";
import { waveEdge } from "../graph/find-wave-edges.ts";
import { pairOf } from "../graph/merge-edges.ts";
import { objectKey } from "../object/object-id.ts";
import type { ObjectCase } from "./describe-case.ts";
import type { World } from "./world.ts";

/**
 * Edges to what is still rolling out in earlier sync waves. The graph joins neighbouring waves only, so without these a change
 * would overtake wave 0 whenever wave 1 has nothing to do.
 */
export function findEarlierWaveEdges({ key, manifest }: ObjectCase, world: World): readonly Edge[] {
  const { waves } = world.look.desired.graph;
  const own = waves?.byObject.get(key);
  if (waves === undefined || own === undefined) return [];
  const direct = (world.edgesFrom.get(key) ?? []).filter(
    ({ gate }) => gate.kind !== "exists" && gate.kind !== "ready",
  );
  const awaited = new Set(direct.map(({ target }) => objectKey(target)));
  const before = [...awaited].filter((target) => (waves.byObject.get(target) ?? own) < own);
  // A pending object of the previous wave holds this one, and waits for the earlier waves itself.
  if (before.every((target) => world.cases.get(target)?.isPending)) {
    return [];
  }
  const edges: Edge[] = [];
  for (const [target, { ref, phase, step }] of world.decided) {
    const isSettled = (phase === "Ready" || phase === "Done") && step === undefined;
    if (isSettled || (waves.byObject.get(target) ?? own) >= own || awaited.has(target)) continue;
    edges.push(waveEdge(manifest.id, ref.id));
  }
  return edges.filter((edge) => !waves.overridden.has(pairOf(edge)));
}
