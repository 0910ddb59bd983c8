import { formatLocation, type Manifest } from "../../manifests/manifest.ts";
import { groupBy } from "../../model/base/group-by.ts";
import type { Problem } from "../../model/base/problem.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import { buildGraph, cycleProblemsOf } from "../../rollout/graph/graph.ts";
import { type Edge, formatGate, type Graph, unmergeEdge } from "../../rollout/graph/model/edge.ts";
import type { CyclicComponent } from "../../rollout/graph/order/tiers.ts";
import { type Blocker, STACK_ORIGIN } from "../../rollout/verdict.ts";
import { parseVersion } from "../../rollout/versions/version.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { ObjectPlan, Query } from "../model/plan.ts";
import type { ForeignObject, ForeignObjects } from "../model/snapshot.ts";
import { findCyclesAcrossStacks } from "../stacks/graph/cycles.ts";
import { findVersionConflict } from "../stacks/graph/versions.ts";

/** The part of a stack's graph that leads out of the stack. */
interface Exits {
  readonly targets: ReadonlySet<ObjectKey>;
  /** By dependent: the edges that lead to those targets, directly or not. */
  readonly edgesFrom: ReadonlyMap<ObjectKey, readonly Edge[]>;
}

function findExits({ edges, tiers }: Graph): Exits {
  const gated = edges.filter(({ informational }) => !informational);
  const targets = new Set(
    gated.map(({ target }) => objectKey(target)).filter((key) => !tiers.has(key)),
  );
  if (targets.size === 0) return { targets, edgesFrom: new Map() };
  const edgesTo = groupBy(gated, ({ target }) => objectKey(target));
  // The set grows while it is walked.
  const reached = new Set(targets);
  for (const key of reached) {
    for (const { dependent } of edgesTo.get(key) ?? []) reached.add(objectKey(dependent));
  }
  const edgesFrom = groupBy(
    gated.filter(({ target }) => reached.has(objectKey(target))),
    ({ dependent }) => objectKey(dependent),
  );
  return { targets, edgesFrom };
}

function findComponents(
  foreign: ForeignObjects,
  { targets, edgesFrom }: Exits,
  { tiers }: Graph,
): ReadonlyMap<ObjectKey, CyclicComponent> {
  const components = findCyclesAcrossStacks(targets, (key) =>
    tiers.has(key) ? { stack: "", edges: edgesFrom.get(key) ?? [] } : foreign.find(key),
  );
  return new Map(components.flatMap((each) => each.members.map((key) => [key, each] as const)));
}

function findComponent(key: ObjectKey, { snapshot }: PlanContext): CyclicComponent | undefined {
  const { desired, memos } = snapshot;
  const exits = memos.call(findExits, desired.graph);
  if (!exits.edgesFrom.has(key) || snapshot.foreign === undefined) return undefined;
  return memos.call(findComponents, snapshot.foreign, exits, desired.graph).get(key);
}

/**
 * The errors of an object whose change would close a cycle through other stacks. The members that
 * already run with their dependencies have none, so they keep rolling out.
 */
export function findNewCycle(item: ObjectState, context: PlanContext): Queried<readonly Problem[]> {
  const { key, live, manifest } = item;
  const { snapshot } = context;
  const exits = snapshot.memos.call(findExits, snapshot.desired.graph);
  if (!exits.edgesFrom.has(key) || snapshot.isRollback === true) return withoutQueries([]);
  const component = findComponent(key, context);
  const members = new Set(component?.members);
  const isNewcomer =
    component !== undefined &&
    (live === undefined ||
      findAddedTargets(manifest, live, component.members, context).some((each) =>
        members.has(each),
      ));
  // A stack that is still starting may have the rest of a cycle.
  const mustCheck =
    isNewcomer ||
    snapshot.foreign?.needsCheck === true ||
    (live !== undefined &&
      findAddedTargets(manifest, live, [], context).some((each) => exits.targets.has(each)));
  const where = formatLocation(manifest.location);
  const problems = isNewcomer ? cycleProblemsOf(component).filter((each) => each.key === key) : [];
  return {
    value: problems.map(({ problem }) => ({ where, ...problem })),
    queries: mustCheck ? checkOtherStacks(item, context) : [],
  };
}

/**
 * The targets that the manifest has and the live object lacks.
 * @param neighbours Objects that may be targets. Some edges are found only if their target is given.
 */
function findAddedTargets(
  manifest: Manifest,
  live: JsonObject,
  neighbours: readonly ObjectKey[],
  { snapshot: { rules }, states }: PlanContext,
): readonly ObjectKey[] {
  const key = objectKey(manifest.id);
  const others = neighbours.flatMap((each) =>
    each === key ? [] : (states.get(each)?.manifest ?? []),
  );
  const [after = [], before = []] = [manifest.body, live].map((body) =>
    buildGraph({ ...rules, manifests: [{ ...manifest, body }, ...others] })
      .edges.filter((edge) => !edge.informational && objectKey(edge.dependent) === key)
      .map(({ target }) => objectKey(target)),
  );
  return after.filter((each) => !before.includes(each));
}

/** Another stack may not have fetched the commit that resolves a finding. */
function checkOtherStacks({ key, ref }: ObjectState, { snapshot }: PlanContext): readonly Query[] {
  return snapshot.stackChecks.has(key) ? [] : [{ type: "other-stacks", ref }];
}

/** The cycles through other stacks that hold one of these objects. Each starts at a held one. */
export function findHoldingCycles(
  plans: readonly ObjectPlan[],
  context: PlanContext,
): readonly (readonly ObjectKey[])[] {
  const heldKeys = new Set(
    plans
      .filter(({ error }) => error?.code === "refused-component")
      .map(({ ref }) => objectKey(ref.id)),
  );
  const components = new Set([...heldKeys].flatMap((key) => findComponent(key, context) ?? []));
  return [...components]
    .flatMap(({ cycles }) => cycles.map(({ ids }) => ids.map(objectKey)))
    .flatMap((keys) => {
      const start = keys.findIndex((key) => heldKeys.has(key));
      return start < 0 ? [] : [[...keys.slice(start), ...keys.slice(0, start)]];
    });
}

/**
 * Explains the closed gates of a change by what other stacks have in Git. It neither opens nor
 * closes a gate.
 */
export function explainByOtherStacks(
  item: ObjectState,
  blockers: readonly Blocker[],
  context: PlanContext,
): Queried<readonly Blocker[]> {
  const { snapshot } = context;
  const outside = blockers.filter(
    ({ to, origin, denied }) =>
      !snapshot.desired.graph.tiers.has(objectKey(to)) && origin !== STACK_ORIGIN && !denied,
  );
  if (outside.length === 0 || snapshot.isRollback === true) return withoutQueries(blockers);
  const value = blockers.map((blocker) => {
    const other = outside.includes(blocker) && snapshot.foreign?.find(objectKey(blocker.to));
    return other ? explainBlocker(blocker, { item, other }, context) : blocker;
  });
  const mustCheck =
    snapshot.foreign?.needsCheck === true ||
    value.some(({ reason }, index) => reason !== blockers[index]?.reason);
  return { value, queries: mustCheck ? checkOtherStacks(item, context) : [] };
}

function explainBlocker(
  blocker: Blocker,
  { item, other }: { readonly item: ObjectState; readonly other: ForeignObject },
  { edgesFrom, snapshot }: PlanContext,
): Blocker {
  const { to, gate, origin, reason } = blocker;
  const version = parseVersion(declaredVersion(item.wanted.expected, snapshot.rules.versionPaths));
  function edgesTo(target: ObjectKey, edges: readonly Edge[] = []): readonly Edge[] {
    return edges
      .filter((edge) => objectKey(edge.target) === target)
      .flatMap(unmergeEdge)
      .filter((edge) => formatGate(edge.gate) === gate);
  }
  const [conflict] =
    reason === "VersionAhead"
      ? edgesTo(item.key, other.edges).flatMap((edge) => {
          const found = findVersionConflict(edge, other.version, version);
          return found === undefined ? [] : { want: found.have, have: found.want };
        })
      : edgesTo(objectKey(to), edgesFrom.get(item.key)).flatMap(
          (edge) => findVersionConflict(edge, version, other.version) ?? [],
        );
  if (conflict !== undefined) {
    return { to, gate, origin, reason: "VersionUnsatisfiable", ...conflict };
  }
  if (reason !== "TargetNotFound") return blocker;
  // A preview does not fail for a target that the same commit creates.
  const code = snapshot.foreign?.needsCheck === true ? "TargetNotApplied" : reason;
  return {
    ...blocker,
    reason: code,
    have: `it is in stack ${other.stack}, which has not created it`,
  };
}
