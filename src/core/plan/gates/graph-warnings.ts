import { formatLocation, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { indexOfKey } from "../../manifests/parsing/reassembly.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { explainProblem } from "../../model/base/problem.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { indexManifests } from "../../rollout/graph/input.ts";
import type { Edge, Graph } from "../../rollout/graph/model/edge.ts";
import type { ObjectSet } from "../../rollout/graph/model/object-set.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { isBlocked, type ObjectPlan } from "../model/plan.ts";
import type { ForeignObjects, Snapshot } from "../model/snapshot.ts";
import { findCyclesAcrossStacks } from "../stacks/graph/cycles.ts";
import { findMisspelledTarget } from "../stacks/graph/targets.ts";
import { type Exits, findExits } from "./other-stacks.ts";

/** Each needs a search among the objects of all stacks. */
const MISSING_TARGETS_MAX = 10;

/**
 * The mistakes in the graph of all stacks that no error of an object names. A preview gets them from
 * `joinGraphs` instead.
 */
export function findGraphWarnings(context: PlanContext): readonly Warning[] {
  const { desired, foreign, memos } = context.snapshot;
  if (context.queries.size > 0) return [];
  const all = context.findPlans(hasSkew).flatMap(({ skewWarnings = [] }) => skewWarnings);
  const skews = uniqueBy(all, ({ what }) => what);
  if (foreign?.needsCheck === true) return skews.filter(({ objects }) => objects !== undefined);
  const { graph, manifests } = desired;
  const cycles = foreign && memos.call(findCycles, foreign, memos.call(findExits, graph), graph);
  const cycleWarnings = (cycles ?? []).flatMap(({ ids, text }): Warning | [] => {
    const keys = ids.map(objectKey).filter((key) => graph.tiers.has(key));
    const isRejected = keys.some((key) => context.decided.get(key)?.error !== undefined);
    const [key] = keys;
    const manifest = key && manifests[indexOfKey(manifests, key)];
    if (!manifest || isRejected) return [];
    const what = `${key} is in a dependency cycle: ${text}; a new cluster gets none of them, so remove one of these references`;
    return { where: formatLocation(manifest.location), what };
  });
  return [...skews, ...cycleWarnings, ...findTargetWarnings(context)];
}

function hasSkew({ skewWarnings }: ObjectPlan): boolean {
  return skewWarnings !== undefined;
}

/** Nearly every stack waits for a Namespace. Following those would requeue all stacks for each commit. */
function findCycles(
  foreign: ForeignObjects,
  { targets, edgesFrom }: Exits,
  { tiers }: Graph,
): Graph["cycles"] {
  return findCyclesAcrossStacks(targets, (key) => {
    if (tiers.has(key)) return { stack: "", edges: edgesFrom.get(key) ?? [] };
    return key.startsWith("Namespace/") ? undefined : foreign.find(key);
  }).flatMap(({ cycles }) => cycles);
}

function findTargetWarnings(context: PlanContext): readonly Warning[] {
  const { snapshot } = context;
  const missing = listMissingTargets(context).slice(0, MISSING_TARGETS_MAX);
  const objects = missing.length === 0 ? undefined : indexCandidates(missing, snapshot);
  if (objects === undefined) return [];
  const known = new Set(snapshot.desired.graph.warnings.map(({ what }) => what));
  return missing
    .filter(({ edge }) => !objects.byKey.has(objectKey(edge.target)))
    .flatMap(({ edge, manifest }) => findMisspelledTarget(edge, manifest, objects))
    .map(({ problem }) => ({ where: problem.where, what: explainProblem(problem) }))
    .filter(({ what }) => !known.has(what));
}

interface MissingTarget {
  readonly edge: Edge;
  readonly manifest: Manifest;
}

/** The annotations that hold an object for a target that does not exist. */
function listMissingTargets(context: PlanContext): readonly MissingTarget[] {
  const { edgesFrom, snapshot, states } = context;
  return context.findPlans(isBlocked).flatMap(({ blockers, ref }) => {
    const targets = blockers
      .filter(({ reason }) => reason === "TargetNotFound" || reason === "NotServed")
      .map(({ to }) => objectKey(to))
      .filter((key) => !states.has(key) && snapshot.foreign?.find(key) === undefined);
    const key = objectKey(ref.id);
    const manifest = states.get(key)?.manifest;
    if (manifest === undefined || targets.length === 0) return [];
    return (edgesFrom.get(key) ?? [])
      .filter(
        ({ origin, target }) =>
          origin.includes("annotation:") && targets.includes(objectKey(target)),
      )
      .map((edge) => ({ edge, manifest }));
  });
}

/** The objects that the targets may stand for; `undefined` while an unread stack may have a target. */
function indexCandidates(
  missing: readonly MissingTarget[],
  { desired, otherStacks }: Snapshot,
): ObjectSet | undefined {
  const others = otherStacks.all();
  if (others.some(({ keys, manifests }) => keys === undefined && manifests.length === 0)) {
    return undefined;
  }
  function mayBeMeant({ kind, name }: ObjectId): boolean {
    return missing.some(({ edge: { target } }) => target.kind === kind || target.name === name);
  }
  const manifests = [desired, ...others].flatMap((each) =>
    each.manifests.filter(({ id }) => mayBeMeant(id)),
  );
  return indexManifests({ manifests, associations: [] });
}
