import { waveEdge } from "../../graph/annotations/waves.ts";
import { declaredVersion } from "../../graph/declared-version.ts";
import { type Edge, pairOf } from "../../graph/model/edge.ts";
import { type ObjectId, objectKey } from "../../object/object-id.ts";
import { lowersFloor, mayBeLower } from "../../rollout/gates/dependent-skew.ts";
import type { EdgeEnd, SkewWrite } from "../../rollout/gates/edge-end.ts";
import type { GateFinding, GateOverride } from "../../rollout/gates/finding.ts";
import { evaluateGate } from "../../rollout/gates/gate.ts";
import { checkSkew } from "../../rollout/gates/skew.ts";
import type { Party } from "../../rollout/party.ts";
import { findGitLockstepInto, findLockstepInto, findParty, type World } from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import type { Desired } from "../model/look.ts";
import type { ObjectPlan } from "../model/plan.ts";
import { withoutNeedlessWaits } from "../webhooks/repair.ts";
import { type ExternalLookup, findExternal } from "./external.ts";

/** The write whose gates are checked. */
export type GatedWrite = Pick<SkewWrite, "kind" | "body" | "isMadeAnew">;

/** The edges of one write, resolved and evaluated. */
export interface WriteEdges {
  readonly self: Party;
  readonly targets: readonly EdgeEnd[];
  /** The objects that depend on this one in lockstep. */
  readonly dependents: readonly EdgeEnd[];
  /** One finding for each target. Empty for a revert, which only has to respect version skew. */
  readonly gates: readonly GateFinding[];
  readonly skew: GateFinding;
  /** The external targets that the findings depend on. */
  readonly externals: readonly ExternalLookup[];
}

export function evaluateEdges(item: ObjectCase, world: World, write: GatedWrite): WriteEdges {
  const self = findParty(world, item.manifest.id);
  const dependents = findDependentEdges(item, world, { self, ...write }).map((edge) =>
    endOf(world, edge, edge.dependent),
  );
  const paths = world.look.rules.versionPaths;
  const isChange = write.kind === "change";
  function evaluate(targets: readonly EdgeEnd[], externals: readonly ExternalLookup[]): WriteEdges {
    const skew = checkSkew({ self, targets, dependents, ...write }, paths);
    const gates = isChange ? targets.map((end) => evaluateGate(end, paths)) : [];
    return { self, targets, dependents, gates, skew, externals };
  }
  const own = world.edgesFrom.get(item.key) ?? [];
  const edges = isChange
    ? withoutNeedlessWaits(item, [...own, ...findEarlierWaveEdges(item, world)], world)
    : own;
  const inCluster = evaluate(
    edges.map((edge) => endOf(world, edge, edge.target)),
    [],
  );
  if (edges.every(({ external }) => external === "")) return inCluster;
  // An external target is queried only if the write is held without its result, and its Secret is not about to change.
  const blockers = [...inCluster.gates, inCluster.skew].flatMap((each) => each.blockers);
  const holding = new Set(blockers.map(({ to }) => objectKey(to)));
  const { targets, externals } = withExternals(
    inCluster.targets,
    world,
    ({ edge, party }) => party.change === "none" && holding.has(objectKey(edge.target)),
  );
  return evaluate(targets, externals);
}

function withExternals(
  ends: readonly EdgeEnd[],
  world: World,
  isNeeded: (end: EdgeEnd) => boolean,
): Pick<WriteEdges, "targets" | "externals"> {
  const lookups = ends.map((end) => (isNeeded(end) ? findExternal(world, end.edge) : undefined));
  return {
    targets: ends.map((end, index) => ({ ...end, external: lookups[index]?.value })),
    externals: lookups.filter((each) => each !== undefined),
  };
}

interface Overrides extends Pick<WriteEdges, "externals"> {
  readonly overrides: readonly GateOverride[];
}

/** The gates of an applied object that are open only through `unknownVersion: allow`. They are reported until the version is known. */
export function findOverrides(item: ObjectCase, world: World): Overrides {
  const ends = (world.edgesFrom.get(item.key) ?? [])
    .filter((edge) => withUnknownVersionPolicy(world, edge).unknownVersion === "allow")
    .map((edge) => endOf(world, edge, edge.target));
  if (ends.length === 0) return { overrides: [], externals: [] };
  const { targets, externals } = withExternals(ends, world, () => true);
  const self = findParty(world, item.manifest.id);
  const write = {
    kind: "change",
    body: item.wanted.expected,
    self,
    targets,
    dependents: [],
  } as const;
  const paths = world.look.rules.versionPaths;
  const gates = targets.map((end) => evaluateGate(end, paths));
  return {
    overrides: [...gates, checkSkew(write, paths)].flatMap((each) => each.overrides),
    externals,
  };
}

/** Finding live dependents reads every other stack, which a new object or one without a version does not need. */
function findDependentEdges(
  { key }: ObjectCase,
  world: World,
  write: GatedWrite & { readonly self: Party },
): readonly Edge[] {
  const paths = world.look.rules.versionPaths;
  const hasVersion =
    write.self.sighting !== "absent" && declaredVersion(write.body, paths) !== undefined;
  const mayLower = hasVersion || mayBeLower(write, paths) || lowersFloor(write, paths);
  return mayLower ? findLockstepInto(world, key) : findGitLockstepInto(world, key);
}

function endOf(world: World, edge: Edge, other: ObjectId): EdgeEnd {
  return { edge: withUnknownVersionPolicy(world, edge), party: findParty(world, other) };
}

function withUnknownVersionPolicy({ look }: World, edge: Edge): Edge {
  return look.rules.unknownVersion === "allow" ? { ...edge, unknownVersion: "allow" } : edge;
}

/**
 * Edges to what is still rolling out in earlier sync waves. The graph joins neighbouring waves only, so without these a change
 * would overtake wave 0 whenever wave 1 has nothing to do.
 */
function findEarlierWaveEdges({ key, manifest }: ObjectCase, world: World): readonly Edge[] {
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
  return world
    .findPlans(waveIfUnsettled, own)
    .filter(({ ref }) => !awaited.has(objectKey(ref.id)))
    .map(({ ref }) => waveEdge(manifest.id, ref.id))
    .filter((edge) => !waves.overridden.has(pairOf(edge)));
}

function waveIfUnsettled(
  { ref, phase, step }: ObjectPlan,
  { graph }: Pick<Desired, "graph">,
): number | false {
  const isSettled = (phase === "Ready" || phase === "Done") && step === undefined;
  return !isSettled && (graph.waves?.byObject.get(objectKey(ref.id)) ?? false);
}
