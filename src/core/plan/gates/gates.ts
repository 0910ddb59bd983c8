import { ANY_VERSION } from "../../base/stored-phrases.ts";
import { waveEdge } from "../../graph/annotations/waves.ts";
import { declaredVersion } from "../../graph/declared-version.ts";
import { type Edge, pairOf } from "../../graph/model/edge.ts";
import { explainSkip } from "../../messages/outcomes.ts";
import { textAt } from "../../object/json.ts";
import {
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../object/object-id.ts";
import { lowersFloor, mayBeLower } from "../../rollout/gates/dependent-skew.ts";
import type { EdgeEnd, SkewWrite } from "../../rollout/gates/edge-end.ts";
import type { GateFinding, GateOverride } from "../../rollout/gates/finding.ts";
import { evaluateGate } from "../../rollout/gates/gate.ts";
import { checkSkew } from "../../rollout/gates/skew.ts";
import type { Party } from "../../rollout/party.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import { unseenBlocker } from "../context/unseen-kind.ts";
import {
  ask,
  findGitLockstepInto,
  findLockstepInto,
  findParty,
  isFresh,
  type World,
} from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import type { Desired } from "../model/look.ts";
import { originText } from "../model/mode.ts";
import type { ObjectPlan } from "../model/plan.ts";
import { findRollLimit } from "../restart/roll-limit.ts";
import { findUnreadSources } from "../restart/sources.ts";
import { withoutNeedlessWaits } from "../webhooks/repair.ts";
import { findExternal, isExternalFresh } from "./external.ts";
import { findChangeBlockers } from "./stacks.ts";

/** The write that gates are asked about. */
type GatedWrite = Pick<SkewWrite, "kind" | "body" | "isMadeAnew">;

/** What the gates say about one intended write. */
export interface GateDecision {
  readonly blockers: readonly Blocker[];
  readonly overrides: readonly GateOverride[];
  /** Open by what the cache says, but a fresh read was asked for: nothing may be written yet. */
  readonly isAsking: boolean;
  /**
   * What nothing but the order holds: the target of a revert is made again in this pass and has to be seen first, or a source of
   * a change is written and nobody knows yet what it will hold.
   */
  readonly waitsForLook: boolean;
  /** Targets with a write in this plan that must succeed first. */
  readonly after: readonly ObjectKey[];
}

/**
 * Looks at every gate of a write: those of its edges for a change, and the skew rule in both directions for any write.
 * The cache may shut a gate; only a fresh read opens one, so an open decision asks for what was not read freshly.
 */
export function decideGates(item: ObjectCase, world: World, write: GatedWrite): GateDecision {
  const stacks = write.kind === "change" ? findChangeBlockers(item, world) : [];
  if (stacks === undefined) return ASKING;
  const self = findParty(world, item.manifest.id);
  const dependents = findDependentEdges(item, world, { self, ...write }).map((edge) =>
    endOf(world, edge, edge.dependent),
  );
  const paths = world.look.rules.versionPaths;
  const isChange = write.kind === "change";
  function look(targets: readonly EdgeEnd[]): readonly GateFinding[] {
    const skew = checkSkew({ self, targets, dependents, ...write }, paths);
    if (!isChange) return [skew];
    return [...targets.map((end) => evaluateGate(end, paths)), skew];
  }
  const own = world.edgesFrom.get(item.key) ?? [];
  const edges = isChange
    ? withoutNeedlessWaits(item, [...own, ...findEarlierWaveEdges(item, world)], world)
    : own;
  const inside = edges.map((edge) => endOf(world, edge, edge.target));
  const targets = hearOutside(world, inside, look);
  const findings = look(targets);
  const seen = [
    ...stacks,
    ...findings.flatMap((each) => each.blockers),
    ...findRestartBlockers(item, world, write),
  ];
  const isStaleNow =
    seen.length === 0 &&
    movesVersion(item, write, world) &&
    isStale(item, world, targets, dependents);
  // The whole cluster is asked last: hardly any write gets that far.
  const isToAsk = seen.length === 0 && !isStaleNow;
  const outside = isToAsk ? checkOutsiders(item, world, { self, ...write }) : NOBODY;
  const found = [...seen, ...outside.blockers];
  const blockers = isChange ? found : found.filter(({ to }) => !isMadeAgain(to, world));
  return {
    blockers: blockers.map((each) => withNote(each, world)),
    overrides: findings.flatMap((each) => each.overrides),
    isAsking: isStaleNow || outside.isAsking,
    waitsForLook: isMadeFirst(found, blockers) || waitsForSource(item, write),
    after: targets.flatMap(({ party }) => (party.change === "sent" ? [objectKey(party.id)] : [])),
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

/** What holds a write that only restarts the pods. */
function findRestartBlockers(item: ObjectCase, world: World, { kind }: GatedWrite): Blocker[] {
  if (kind === "revert" || !item.restart.isDue || !item.restart.isAlone) return [];
  return [...findRollLimit(item, world), ...findUnreadSources(item, world)];
}

/** What is made anew gets the contents as well as what Git changes; a revert leaves them alone. */
function waitsForSource({ live, restart }: ObjectCase, { kind }: GatedWrite): boolean {
  return (kind === "change" || live === undefined) && restart.waitsForSource;
}

/** Only what comes back in this pass stands against it. */
function isMadeFirst(found: readonly Blocker[], left: readonly Blocker[]): boolean {
  return found.length > 0 && left.length === 0;
}

const ASKING: GateDecision = {
  blockers: [],
  overrides: [],
  isAsking: true,
  waitsForLook: true,
  after: [],
};

/** What nobody changes never opens a gate by itself: that is to be seen where somebody waits for it. */
function withNote(blocker: Blocker, world: World): Blocker {
  const item = world.cases.get(objectKey(blocker.to));
  const note = item === undefined ? undefined : explainLeft(item);
  return note === undefined ? blocker : { ...blocker, note };
}

/**
 * Whether the object is gone and comes back now: in this very pass, or in one that follows at once because its own target
 * comes back in this one. What it runs then is not known before it was seen.
 */
function isMadeAgain(id: ObjectId, world: World): boolean {
  const key = objectKey(id);
  const plan = world.decided.get(key);
  if (plan === undefined || world.cases.get(key)?.live !== undefined) return false;
  return plan.waitsForLook || plan.step !== undefined;
}

/**
 * The overrides under which an object stands whose change is applied: they are told for as long as the version stays
 * unknown, not only in the pass that let the change through.
 */
export function findOverrides(item: ObjectCase, world: World): readonly GateOverride[] {
  const targets = (world.edgesFrom.get(item.key) ?? [])
    .map((edge) => allowing(world, edge))
    .filter((edge) => edge.unknownVersion === "allow")
    .map((edge) => ({ ...endOf(world, edge, edge.target), external: findExternal(world, edge) }));
  if (targets.length === 0) return [];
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
  return [...gates, checkSkew(write, paths)].flatMap((each) => each.overrides);
}

/** A revert that leaves the version alone can neither raise a ceil nor lower a floor. */
function movesVersion(item: ObjectCase, write: GatedWrite, world: World): boolean {
  if (write.kind === "change" || item.live === undefined) return true;
  const paths = world.look.rules.versionPaths;
  return declaredVersion(write.body, paths) !== declaredVersion(item.live, paths);
}

/**
 * Everything whose reading the decision rests on: the other ends, and the object itself where versions are compared. What this
 * pass writes as well is read only where its pods count: they go on running what they ran.
 */
function refsOf(item: ObjectCase, world: World, ends: readonly EdgeEnd[]): readonly ObjectRef[] {
  const others = ends
    .filter(({ edge, party }) => party.change !== "sent" || countsItsPods(edge, party))
    .map(({ party }) => refOf(world, party.id));
  const isCompared = ends.some(({ edge }) => edge.gate.kind === "lockstep");
  return isCompared ? [...others, item.ref] : others;
}

function countsItsPods({ gate }: Edge, { reading }: Party): boolean {
  return reading !== undefined && (gate.kind === "lockstep" || gate.kind === "range");
}

function refOf(world: World, id: ObjectId): ObjectRef {
  const item = world.cases.get(objectKey(id));
  if (item !== undefined) return item.ref;
  const object = world.look.readings.get(objectKey(id))?.object;
  return { id, apiVersion: textAt(object, "apiVersion") ?? "v1" };
}

/** Asks for everything that the decision rests on and that was not read for it. */
function isStale(
  item: ObjectCase,
  world: World,
  targets: readonly EdgeEnd[],
  dependents: readonly EdgeEnd[],
): boolean {
  const isInsideFresh = isFresh(world, refsOf(item, world, [...targets, ...dependents]));
  const heard = targets.flatMap(({ edge, external }) => (external === undefined ? [] : [edge]));
  const isOutsideFresh = isExternalFresh(world, heard);
  return !isInsideFresh || !isOutsideFresh;
}

/** The targets, with the answers of those outside the cluster whose silence would hold the write: nobody else is asked. */
function hearOutside(
  world: World,
  targets: readonly EdgeEnd[],
  look: (targets: readonly EdgeEnd[]) => readonly GateFinding[],
): readonly EdgeEnd[] {
  if (targets.every(({ edge }) => edge.external === "")) return targets;
  const silent = look(targets).flatMap((each) => each.blockers);
  const holding = new Set(silent.map(({ to }) => objectKey(to)));
  return targets.map((end) =>
    // With a Secret that is about to change there is nothing to ask yet.
    end.party.change === "none" && holding.has(objectKey(end.edge.target))
      ? { ...end, external: findExternal(world, end.edge) }
      : end,
  );
}

function endOf(world: World, edge: Edge, other: ObjectId): EdgeEnd {
  return { edge: allowing(world, edge), party: findParty(world, other) };
}

/** The edge under the stack's own leave for unknown versions. */
function allowing({ look }: World, edge: Edge): Edge {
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

/** Why we do not change an object whatever Git says, in words about it; `undefined`: we do. */
function explainLeft({ live, mode, skipping }: ObjectCase): string | undefined {
  if (mode.mode === "off") return `its mode is off${originText(mode)}`;
  if (skipping.skip !== undefined) return explainSkip(skipping.skip);
  if (mode.mode === "observe") return `it is not updated in mode observe${originText(mode)}`;
  const isMade = mode.mode === "create-only" && live !== undefined;
  return isMade ? `it is not updated in mode create-only${originText(mode)}` : undefined;
}

/** What the whole cluster says about a write that lowers a version. */
type OutsiderDecision = Pick<GateDecision, "blockers" | "isAsking">;

const NOBODY: OutsiderDecision = { blockers: [], isAsking: false };

/**
 * Rule (L) for whoever is not known without asking: before a version goes down, and only then, the cluster is asked afresh who depends
 * on the object. Whom that shows counts as any other dependent (`findLockstepInto`); a kind that cannot be seen holds the write.
 */
function checkOutsiders(
  item: ObjectCase,
  world: World,
  write: GatedWrite & { readonly self: Party },
): OutsiderDecision {
  const paths = world.look.rules.versionPaths;
  if (!mayBeLower(write, paths)) return NOBODY;
  if (!isFresh(world, [item.ref])) return { blockers: [], isAsking: true };
  if (!lowersFloor(write, paths)) return NOBODY;
  const found = world.look.dependents.get(item.key);
  if (found === undefined) {
    ask(world, { ask: "dependents", ref: item.ref });
    return { blockers: [], isAsking: true };
  }
  const want = declaredVersion(write.body, paths) ?? ANY_VERSION;
  return { blockers: found.unseen.map((each) => unseenBlocker(each, want)), isAsking: false };
}
