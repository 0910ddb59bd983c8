import { formatLocation, type Manifest } from "../../manifests/manifest.ts";
import { findReachable } from "../../model/base/collections.ts";
import type { Problem } from "../../model/base/problem.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import { buildGraph, cycleProblemsOf } from "../../rollout/graph/graph.ts";
import { type Edge, formatGate, type Graph, unmergeEdge } from "../../rollout/graph/model/edge.ts";
import type { CyclicComponent } from "../../rollout/graph/order/tiers.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { type Blocker, STACK_ORIGIN } from "../../rollout/verdict.ts";
import { parseVersion } from "../../rollout/versions/version.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { ObjectPlan, Query } from "../model/plan.ts";
import type { ForeignObject, ForeignObjects } from "../model/snapshot.ts";
import { findCyclesAcrossStacks } from "../stacks/graph/cycles.ts";
import { findVersionConflict } from "../stacks/graph/versions.ts";

/** The part of a stack's graph that leads out of the stack. */
export interface Exits {
  readonly targets: ReadonlySet<ObjectKey>;
  /** By dependent: the edges that lead to those targets, directly or not. */
  readonly edgesFrom: ReadonlyMap<ObjectKey, readonly Edge[]>;
}

export function findExits({ edges, tiers }: Graph): Exits {
  const gated = edges.filter(({ informational }) => !informational);
  const targets = new Set(
    gated.map(({ target }) => objectKey(target)).filter((key) => !tiers.has(key)),
  );
  if (targets.size === 0) return { targets, edgesFrom: new Map() };
  const edgesTo = Map.groupBy(gated, ({ target }) => objectKey(target));
  const reached = findReachable(targets, (key) =>
    (edgesTo.get(key) ?? []).map(({ dependent }) => objectKey(dependent)),
  );
  const edgesFrom = Map.groupBy(
    gated.filter(({ target }) => reached.has(objectKey(target))),
    ({ dependent }) => objectKey(dependent),
  );
  return { targets, edgesFrom };
}

/** The cycles through other stacks that this stack's objects lead to. */
interface Walk {
  readonly components: ReadonlyMap<ObjectKey, CyclicComponent>;
  /** False if the walk ended at an object that no loaded stack has. */
  readonly isComplete: boolean;
}

function walkOtherStacks(
  foreign: ForeignObjects,
  { targets, edgesFrom }: Exits,
  { tiers }: Graph,
): Walk {
  let isComplete = true;
  const components = findCyclesAcrossStacks(targets, (key) => {
    const node = tiers.has(key)
      ? { stack: "", edges: edgesFrom.get(key) ?? [] }
      : foreign.find(key);
    // A created or shared Namespace belongs to no single stack.
    isComplete &&= node !== undefined || key.startsWith("Namespace/");
    return node;
  });
  const members = components.flatMap((each) => each.members.map((key) => [key, each] as const));
  return { components: new Map(members), isComplete };
}

/** `undefined` if none of the object's dependencies leads out of the stack. */
function walkFrom(key: ObjectKey, { snapshot }: PlanContext): Walk | undefined {
  const { desired, memos } = snapshot;
  const exits = memos.call(findExits, desired.graph);
  if (!exits.edgesFrom.has(key) || snapshot.foreign === undefined) return undefined;
  return memos.call(walkOtherStacks, snapshot.foreign, exits, desired.graph);
}

/**
 * The errors of an object whose change would close a cycle through other stacks. The members that
 * already run with their dependencies have none, so they keep rolling out. Nor has a hook, which is
 * new in every run.
 */
export function findNewCycle(item: ObjectState, context: PlanContext): Queried<readonly Problem[]> {
  const { key, lastApplied, manifest } = item;
  const { snapshot } = context;
  const isExempt = snapshot.isRollback === true || manifest.hook !== undefined;
  const walk = isExempt ? undefined : walkFrom(key, context);
  if (walk === undefined) return withoutQueries([]);
  const running = lastApplied.kind === "known" ? lastApplied.desired.body : item.live;
  const component = walk.components.get(key);
  if (component !== undefined && isNewMember(item, running, component, context)) {
    const where = formatLocation(manifest.location);
    const problems = cycleProblemsOf(component).filter((each) => each.key === key);
    const value = problems.map(({ problem }) => ({ where, ...problem }));
    return { value, queries: checkOtherStacks(item, context) };
  }
  // After a restart, the rest of a cycle may be in a stack that is still starting.
  const mustCheck =
    snapshot.foreign?.needsCheck === true ||
    (!walk.isComplete &&
      running !== undefined &&
      findAddedTargets(manifest, running, [], context).some((each) => !context.states.has(each)));
  return { value: [], queries: mustCheck ? checkOtherStacks(item, context) : [] };
}

function isNewMember(
  { manifest }: ObjectState,
  running: JsonObject | undefined,
  { members }: CyclicComponent,
  context: PlanContext,
): boolean {
  return (
    running === undefined ||
    findAddedTargets(manifest, running, members, context).some((each) => members.includes(each))
  );
}

/**
 * The targets that the manifest has and the running object lacks.
 * @param neighbours Objects that may be targets. Some edges are found only if their target is given.
 */
function findAddedTargets(
  manifest: Manifest,
  running: JsonObject,
  neighbours: readonly ObjectKey[],
  { edgesFrom, snapshot: { rules }, states }: PlanContext,
): readonly ObjectKey[] {
  const key = objectKey(manifest.id);
  const others = neighbours.flatMap((each) =>
    each === key ? [] : (states.get(each)?.manifest ?? []),
  );
  const clusterKinds = new Set(
    edgesFrom.get(key)?.flatMap(({ target }) => (target.namespace === "" ? kindKey(target) : [])),
  );
  const [after = [], before = []] = [manifest.body, running].map((body) =>
    buildGraph({
      ...rules,
      manifests: [{ ...manifest, body }, ...others],
      scopeOf: (kind) => (clusterKinds.has(kindKey(kind)) ? "cluster" : undefined),
    })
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
  const components = new Set(
    [...heldKeys].flatMap((key) => walkFrom(key, context)?.components.get(key) ?? []),
  );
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
    return other ? explainBlocker(blocker, item, other, context) : blocker;
  });
  const mustCheck =
    snapshot.foreign?.needsCheck === true ||
    value.some(
      ({ reason, to }, index) =>
        reason !== blockers[index]?.reason &&
        snapshot.foreign?.find(objectKey(to))?.sharesCommit !== true,
    );
  return { value, queries: mustCheck ? checkOtherStacks(item, context) : [] };
}

type Explanation = Pick<Blocker, "reason" | "want" | "have">;

/** A held stack does not run what Git declares, so only the end of its hold opens the gate. */
function explainHold({ hold, stack }: ForeignObject): Explanation | undefined {
  if (hold === "window") return { reason: "WaitingForWindow", want: "", have: "" };
  return hold && { reason: "RolledBack", want: "", have: `its stack ${stack} is rolled back` };
}

/** As within one stack, waiting for a rejected or stalled target does not help. */
function explainFault(
  { reason }: Blocker,
  { fault, stack }: ForeignObject,
): Explanation | undefined {
  const { becomesStalled, endsBy, needsTargetChange } = reasonInfo(reason);
  if (fault === "rejected" && (endsBy === "write" || needsTargetChange)) {
    return { reason: "Refused", want: "applied", have: `its change is rejected in stack ${stack}` };
  }
  if (fault !== "stalled" || !becomesStalled) return undefined;
  return { reason: "Stalled", want: "", have: `it is stalled in stack ${stack}` };
}

function explainBlocker(
  blocker: Blocker,
  item: ObjectState,
  other: ForeignObject,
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
    const unsatisfiable = { reason: "VersionUnsatisfiable", ...conflict } as const;
    return { to, gate, origin, ...(explainHold(other) ?? unsatisfiable) };
  }
  const failed = explainFault(blocker, other);
  if (failed !== undefined) return { to, gate, origin, ...failed };
  if (reason !== "TargetNotFound") return blocker;
  // A preview does not fail for a target that the same commit creates.
  const code = snapshot.foreign?.needsCheck === true ? "TargetNotApplied" : reason;
  const have = `it is in stack ${other.stack}, which has not created it`;
  return { ...blocker, reason: code, have };
}
