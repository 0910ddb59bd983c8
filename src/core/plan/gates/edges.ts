import { idOf } from "../../model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import type { EdgeEndpoint } from "../../rollout/edge-endpoint.ts";
import { mayLowerMaxVersion, mayLowerMinVersion } from "../../rollout/gates/dependent-skew.ts";
import { evaluateGate } from "../../rollout/gates/gate.ts";
import type { ResolvedEdge, SkewWrite } from "../../rollout/gates/resolved-edge.ts";
import type { GateOverride, GateResult } from "../../rollout/gates/result.ts";
import { assessPresence } from "../../rollout/gates/rolled-out.ts";
import { checkSkew } from "../../rollout/gates/skew.ts";
import { waveEdge } from "../../rollout/graph/annotations/waves.ts";
import { declaredVersion, withVersionContainerOf } from "../../rollout/graph/declared-version.ts";
import { type Edge, edgeKey, isReversible, unmergeEdge } from "../../rollout/graph/model/edge.ts";
import { findStatusQueries, resolveEndpoint } from "../context/endpoints.ts";
import { findGitLockstepEdgesTo, findLockstepEdgesTo } from "../context/live-edges.ts";
import { type PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { withoutReadinessWaits } from "../hooks/readiness.ts";
import { isReturning } from "../images/change.ts";
import { earliest, type ObjectPlan, type Query } from "../model/plan.ts";
import { withoutRepairBlockingEdges } from "../webhooks/repair.ts";
import { type ExternalLookup, findExternal } from "./external.ts";
import { withProducerWaits } from "./produced-secrets.ts";
import { findEditDeadline } from "./undone-edits.ts";

/** The write whose gates are checked. */
export type GatedWrite = Pick<SkewWrite, "kind" | "body" | "isRecreate">;

/** The dependency edges of one write, resolved and evaluated. */
export interface WriteEdges {
  readonly self: EdgeEndpoint;
  readonly targets: readonly ResolvedEdge[];
  /** The edges from objects that depend on `self` through a `lockstep` gate. */
  readonly dependents: readonly ResolvedEdge[];
  /** One result for each target. Empty for a revert, which only has to respect version skew. */
  readonly gates: readonly GateResult[];
  readonly skew: GateResult;
  /** The targets outside the cluster that the results depend on. */
  readonly externals: readonly ExternalLookup[];
  /** Reads of the rollout statuses that the endpoints lack. */
  readonly queries: readonly Query[];
  /** When a closed gate may open without an event. */
  readonly untilMs: number | undefined;
}

export function evaluateEdges(
  item: ObjectState,
  context: PlanContext,
  write: GatedWrite,
): WriteEdges {
  const self = withComparableVersions(resolveEndpoint(context, item.manifest.id));
  const dependents = findDependentEdges(item, context, { self, ...write }).map((edge) =>
    resolveEdge(context, edge, edge.dependent),
  );
  const versionPaths = context.snapshot.rules.versionPaths;
  const isChange = write.kind === "change";
  function evaluate(
    targets: readonly ResolvedEdge[],
    externals: readonly ExternalLookup[],
  ): WriteEdges {
    const skew = checkSkew({ self, targets, dependents, ...write }, versionPaths);
    const gates = isChange
      ? targets.map((resolvedEdge) => evaluateGate(resolvedEdge, versionPaths))
      : [];
    const ids = [...dependents, ...targets].map(({ endpoint }) => endpoint.id);
    const queries = findStatusQueries(context, [self.id, ...ids]);
    const untilMs = earliest(
      targets
        .map(({ edge }) => findEditDeadline(objectKey(edge.target), context))
        .filter((each) => each !== Infinity),
    );
    return { self, targets, dependents, gates, skew, externals, queries, untilMs };
  }
  const gitEdges = withProducerWaits(context.edgesFrom.get(item.key) ?? [], context);
  const edges = isChange
    ? withoutRepairBlockingEdges(
        item,
        [...withoutReadinessWaits(item, gitEdges, context), ...findEarlierWaveEdges(item, context)],
        context,
      )
    : gitEdges;
  const resolvedEdges = edges.map((edge) => resolveTarget(item, edge, context));
  const withoutExternalResults = evaluate(resolvedEdges, []);
  if (edges.every(({ externalKind }) => externalKind === "")) return withoutExternalResults;
  // An edge to a target outside the cluster points at the Secret that says how to reach it. Query
  // the target only if its gate is closed without the result, and that Secret is not about to
  // change.
  const blockers = [...withoutExternalResults.gates, withoutExternalResults.skew].flatMap(
    (each) => each.blockers,
  );
  const blockingKeys = new Set(blockers.map(({ to }) => objectKey(to)));
  const { targets, externals } = withExternals(
    withoutExternalResults.targets,
    context,
    ({ edge, endpoint }) => endpoint.change === "none" && blockingKeys.has(objectKey(edge.target)),
  );
  return evaluate(targets, externals);
}

function withExternals(
  resolvedEdges: readonly ResolvedEdge[],
  context: PlanContext,
  isNeeded: (resolvedEdge: ResolvedEdge) => boolean,
): Pick<WriteEdges, "targets" | "externals"> {
  const lookups = resolvedEdges.map((resolvedEdge) =>
    isNeeded(resolvedEdge) ? findExternal(context, resolvedEdge.edge) : undefined,
  );
  return {
    targets: resolvedEdges.map((resolvedEdge, index) => ({
      ...resolvedEdge,
      external: lookups[index]?.value,
    })),
    externals: lookups.filter((each) => each !== undefined),
  };
}

interface Overrides extends Pick<WriteEdges, "externals" | "queries"> {
  readonly overrides: readonly GateOverride[];
}

/**
 * The gates that are open only because of `unknownVersion: allow`. They are still reported after
 * the object is applied, until the version is known.
 */
export function findUnknownVersionOverrides(item: ObjectState, context: PlanContext): Overrides {
  const resolvedEdges = (item.isPending ? [] : (context.edgesFrom.get(item.key) ?? []))
    .filter((edge) => withUnknownVersionPolicy(context, edge).unknownVersion === "allow")
    .map((edge) => resolveEdge(context, edge, edge.target));
  if (resolvedEdges.length === 0) return { overrides: [], externals: [], queries: [] };
  const { targets, externals } = withExternals(resolvedEdges, context, () => true);
  const self = resolveEndpoint(context, item.manifest.id);
  const body = item.wanted.expected;
  const write = { kind: "change", body, self, targets, dependents: [] } as const;
  const versionPaths = context.snapshot.rules.versionPaths;
  const gates = targets.map((resolvedEdge) => evaluateGate(resolvedEdge, versionPaths));
  return {
    overrides: [...gates, checkSkew(write, versionPaths)].flatMap((each) => each.overrides),
    externals,
    queries: findStatusQueries(context, [...targets.map(({ endpoint }) => endpoint.id), self.id]),
  };
}

/**
 * The `lockstep` edges to the object. Finding live dependents reads every other stack, so they are
 * included only if the write sets or may lower an existing object's version. A hook Job or Pod
 * never waits for its dependents: it does not keep running, and holding it would let the rollout go
 * ahead without it.
 */
function findDependentEdges(
  { key, manifest }: ObjectState,
  context: PlanContext,
  write: GatedWrite & { readonly self: EdgeEndpoint },
): readonly Edge[] {
  if (manifest.hook?.isTask === true) return [];
  const versionPaths = context.snapshot.rules.versionPaths;
  const isVersionedUpdate =
    write.self.observation !== "absent" && declaredVersion(write.body, versionPaths) !== undefined;
  const needsLiveEdges =
    isVersionedUpdate ||
    mayLowerMaxVersion(write, versionPaths) ||
    mayLowerMinVersion(write, versionPaths);
  return needsLiveEdges ? findLockstepEdgesTo(context, key) : findGitLockstepEdgesTo(context, key);
}

/** Resolves an edge of the item, and decides whether its target goes back after it. */
function resolveTarget(item: ObjectState, edge: Edge, context: PlanContext): ResolvedEdge {
  const { snapshot, states } = context;
  const resolved = resolveEdge(context, edge, edge.target);
  const key = objectKey(edge.target);
  const { endpoint } = resolved;
  // A target that goes back without waiting, because it is stalled, must not hold the item at its later version.
  const goBackTogether =
    snapshot.isRollback !== true &&
    isReversible(edge) &&
    [item, states.get(key)].every((each) => isReturning(each, snapshot)) &&
    endpoint.rollout !== undefined &&
    assessPresence(endpoint).kind === "ok";
  const isDowngradeHeld =
    endpoint.isDowngradeHeld === true
      ? findEditDeadline(key, context) === undefined
      : goBackTogether;
  return { ...resolved, endpoint: { ...endpoint, isDowngradeHeld } };
}

function resolveEdge(context: PlanContext, edge: Edge, endpointId: ObjectId): ResolvedEdge {
  return {
    edge: withUnknownVersionPolicy(context, edge),
    endpoint: asSeenBy(
      edge.dependent,
      withComparableVersions(resolveEndpoint(context, endpointId)),
    ),
  };
}

function withComparableVersions(endpoint: EdgeEndpoint): EdgeEndpoint {
  const { applied, change, desired, rollout } = endpoint;
  if (change === "none" || desired === undefined || rollout === undefined) return endpoint;
  const object = withVersionContainerOf(desired, rollout.object);
  return {
    ...endpoint,
    rollout: object === rollout.object ? rollout : { ...rollout, object },
    applied: typeof applied === "object" ? withVersionContainerOf(desired, applied) : applied,
  };
}

/** A Canary that waits for its own target does not wait for itself, because its change may be the fix. */
function asSeenBy(dependent: ObjectId, endpoint: EdgeEndpoint): EdgeEndpoint {
  const { rollout } = endpoint;
  if (!rollout?.servedBy || objectKey(idOf(rollout.servedBy.object)) !== objectKey(dependent)) {
    return endpoint;
  }
  return { ...endpoint, rollout: { ...rollout, servedBy: undefined }, stall: undefined };
}

function withUnknownVersionPolicy(context: PlanContext, edge: Edge): Edge {
  if (context.snapshot.rules.unknownVersion !== "allow") return edge;
  const extraEdges = edge.extraEdges?.map((each) => withUnknownVersionPolicy(context, each));
  return { ...edge, unknownVersion: "allow", ...(extraEdges && { extraEdges }) };
}

/**
 * Edges to the objects that are still rolling out in earlier sync waves. The graph joins only
 * neighbouring waves, so without these a change in wave 2 would overtake wave 0 whenever wave 1 has
 * nothing to do.
 */
function findEarlierWaveEdges(item: ObjectState, context: PlanContext): readonly Edge[] {
  const { key, manifest } = item;
  const { waves } = context.snapshot.desired.graph;
  const objectWave = waves?.byObject.get(key);
  if (waves === undefined || objectWave === undefined) return [];
  const directEdges = (context.edgesFrom.get(key) ?? []).filter(
    ({ gate }) => gate.kind !== "exists" && gate.kind !== "ready",
  );
  const awaitedKeys = new Set(
    directEdges
      .flatMap(unmergeEdge)
      .filter(({ gate }) => gate.kind === "rolled-out" || gate.kind === "lockstep")
      .map(({ target }) => objectKey(target)),
  );
  const earlierWaveEdges = directEdges.filter(
    ({ target }) => (waves.byObject.get(objectKey(target)) ?? objectWave) < objectWave,
  );
  if (earlierWaveEdges.length === 0) return [];
  if (isHeldByPendingTargets(item, earlierWaveEdges, context)) return [];
  return context
    .findPlans(waveIfUnsettled, objectWave)
    .filter(({ ref }) => !awaitedKeys.has(objectKey(ref.id)))
    .map(({ ref }) => waveEdge(manifest.id, ref.id))
    .filter((edge) => !waves.overridden.has(edgeKey(edge)));
}

/**
 * Whether all targets have pending changes and at least one gate is closed. The dependent then
 * needs no extra edges. A pending change alone does not close a gate: the target may be only
 * observed, and already match Git.
 */
function isHeldByPendingTargets(
  item: ObjectState,
  edges: readonly Edge[],
  context: PlanContext,
): boolean {
  const { versionPaths } = context.snapshot.rules;
  return (
    edges.every(({ target }) => context.states.get(objectKey(target))?.isPending) &&
    edges.some(
      (edge) => evaluateGate(resolveTarget(item, edge, context), versionPaths).blockers.length > 0,
    )
  );
}

/** The object's sync wave if it is not ready or is about to be written; otherwise `false`. */
function waveIfUnsettled(
  { ref, phase, step }: ObjectPlan,
  { graph }: Pick<DesiredState, "graph">,
): number | false {
  const isSettled = (phase === "Ready" || phase === "Done") && step === undefined;
  return !isSettled && (graph.waves?.byObject.get(objectKey(ref.id)) ?? false);
}
