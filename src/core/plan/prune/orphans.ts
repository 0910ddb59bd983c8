import { CONTROL_KEYS } from "../../base/control-keys.ts";
import { groupBy } from "../../base/group-by.ts";
import { once } from "../../base/memoize.ts";
import { BEING_DELETED } from "../../base/stored-phrases.ts";
import { type JsonObject, listAt, textAt } from "../../object/json.ts";
import {
  annotationOf,
  idOf,
  isTerminating,
  resourceVersionOf,
  uidOf,
} from "../../object/live-object.ts";
import {
  kindKey,
  type ObjectKey,
  type ObjectRef,
  objectKey,
  parseObjectId,
} from "../../object/object-id.ts";
import { findEarlier, selectOrphan, type World } from "../context/world.ts";
import { findStackBlockers } from "../gates/stacks.ts";
import { findActiveTask, findHookHold } from "../hooks/cleanup.ts";
import { type ChosenMode, chooseMode, modeIn, originText } from "../model/mode.ts";
import { DELETE_HASH, type ObjectPlan, type OrphanPlan } from "../model/plan.ts";
import { findSkip } from "../model/skip.ts";
import { findMissingConfirmation } from "../policy/confirmation.ts";
import { findKeepReason } from "../policy/keep.ts";
import { causesOutage } from "../webhooks/repair.ts";
import { findRoomDeadlock } from "./contention.ts";
import { findKnotFirsts, findOrphanKnots, type OrphanKnot } from "./cycles.ts";
import {
  findLiveDependents,
  type Orphan,
  waitForFinalizers,
  withoutOrderOf,
} from "./dependents.ts";
import { findUnreadySuccessor } from "./handover.ts";
import { findPruneBrake } from "./limit.ts";
import { findPodUse } from "./pod-use.ts";
import { askOnce, findSiblingUse, findUnheard } from "./siblings.ts";
import { findSuccessors, withoutMoving } from "./successors.ts";
import { findHeldBehind, findUnsettled } from "./unsettled.ts";
import { findOrphanWaits, type Needs } from "./waits.ts";

interface PruneScene extends Needs {
  /** What hinders every delete. */
  readonly stop: string | undefined;
  /** A hook that has not completed. */
  readonly hook: string | undefined;
  readonly brake: string | undefined;
  /** The object in Git whose rollout may use the orphan. */
  readonly unsettled: (orphan: Orphan) => ObjectPlan | undefined;
  /** The object in Git that replaces the orphan and cannot serve yet. */
  readonly unready: (orphan: Orphan) => ObjectPlan | undefined;
  /** `findKnotFirsts`, at the first orphan that waits for somebody. */
  readonly firsts: () => ReadonlySet<ObjectKey>;
}

/**
 * Decides what becomes of the members that Git no longer has: deleted, dependents before their targets, unless something
 * protects them. Nothing is deleted while anything that may depend on it is not known.
 */
export function decidePrune(world: World): readonly OrphanPlan[] {
  const orphans = findOrphans(world);
  const plans = decideOrphans(orphans, new Set(), world);
  // A claim keeps its place in the order, because deleting it may need a storage driver that goes after it.
  const inUse = new Set(
    plans.flatMap(({ ref: { id }, user }) =>
      user === undefined || id.kind === "PersistentVolumeClaim" ? [] : objectKey(id),
    ),
  );
  const isAwaited = plans.some(
    ({ waits, step }) => (waits ?? step?.after)?.some((key) => inUse.has(key)) === true,
  );
  return [...(isAwaited ? decideOrphans(orphans, inUse, world) : plans), ...holdUnreadable(world)];
}

/** @param inUse Orphans that pods hold. */
function decideOrphans(
  orphans: readonly Orphan[],
  inUse: ReadonlySet<ObjectKey>,
  world: World,
): readonly OrphanPlan[] {
  // Graphs of all that lives are not made for claims that stay for years.
  const scene = once(() => describeScene(orphans, inUse, world));
  return orphans.map((orphan) => decideStanding(orphan, world) ?? decideFree(orphan, scene()));
}

function describeScene(
  orphans: readonly Orphan[],
  inUse: ReadonlySet<ObjectKey>,
  world: World,
): PruneScene {
  const byKey = new Map(orphans.map((each) => [each.key, each]));
  const dependents = findLiveDependents(world, byKey);
  const going = orphans.filter(({ keep }) => keep === undefined);
  const successors = findSuccessors(going, world);
  const waitsFor = waitForFinalizers(
    withoutMoving(withoutOrderOf(inUse, dependents.of), successors, world),
    going,
  );
  const waiting = once(() => findHeldBehind(world, byKey.keys()));
  const unsettled = once(() => findUnsettled(world, waiting()));
  const needs = {
    world,
    orphans: byKey,
    dependents: waitsFor,
    uses: groupBy(findSiblingUse(world, byKey), ({ target }) => target),
    knots: findOrphanKnots(new Map(going.map(({ key, ref }) => [key, ref.id])), waitsFor),
  };
  return {
    ...needs,
    firsts: once(() => {
      const waits = going.map(
        ({ key }) => [key, findOrphanWaits(key, needs)?.waits ?? []] as const,
      );
      return findKnotFirsts(new Map(waits), world.look.siblings);
    }),
    stop: findStop(world) ?? findUnreadableHold(world) ?? dependents.problem,
    hook: findHookHold(world),
    unsettled: ({ key, object }) =>
      successors.has(key)
        ? findUnsettled(
            world,
            findHeldBehind(world, [...byKey.keys(), ...successors.values()]),
          )(object)
        : unsettled()(object),
    unready: (orphan) =>
      successors.has(orphan.key)
        ? undefined
        : findUnreadySuccessor(orphan, going, waiting(), world),
    // An orphan that waits for its own confirmation must not hold the others through the limit.
    brake: findPruneBrake(
      going.filter(({ object }) => findMissingConfirmation(object, world.look) === undefined),
      world.look,
    ),
  };
}

function findOrphans(world: World): readonly Orphan[] {
  const members = [...world.select(selectOrphan)];
  if (members.length === 0) return [];
  const wanted = world.look.memos.call(toSet, world.select(selectWantedUid));
  return members.flatMap(([key, object]) => {
    // The same object, served by another group as well.
    if (wanted.has(uidOf(object))) return [];
    const ref = { id: idOf(object), apiVersion: textAt(object, "apiVersion") ?? "" };
    const keep =
      findKeepReason(object, world.look) ?? explainKeptByMode({ key, ref, object }, world);
    return [{ key, ref, object, keep }];
  });
}

function selectWantedUid(key: ObjectKey, { cases }: World): string | undefined {
  const live = cases.get(key)?.live;
  return live && uidOf(live);
}

function toSet(uids: ReadonlyMap<ObjectKey, string>): ReadonlySet<string> {
  return new Set(uids.values());
}

/** Where something is not known. */
function findStop({ look }: World): string | undefined {
  const [unlisted] = look.unlisted;
  if (unlisted !== undefined) {
    const [kind, reason] = unlisted;
    return `${kind} cannot be listed (${reason}), so the object's dependents are unknown`;
  }
  const [unparsed] = look.unparsed;
  return unparsed === undefined
    ? undefined
    : `${unparsed} was not read and may still define this object; fix it, or list it in .lockstepignore`;
}

/** What holds an orphan, or lets it go. */
type Hold = Pick<OrphanPlan, "reason"> & Partial<Omit<OrphanPlan, "ref" | "action" | "step">>;

/** What goes already, or stays whatever happens; `undefined`: it is free to go, if nobody needs it. */
function decideStanding(orphan: Orphan, world: World): OrphanPlan | undefined {
  const { ref, object, keep } = orphan;
  const plan = { ref, behind: [], step: undefined, ...rememberOrphan(orphan, world) };
  if (isTerminating(object)) return { ...plan, action: "prune", reason: goingText(object) };
  return keep === undefined ? undefined : { ...plan, action: "keep", reason: keep };
}

function decideFree(orphan: Orphan, scene: PruneScene): OrphanPlan {
  const { key, ref, object } = orphan;
  const plan = { ref, behind: [], ...rememberOrphan(orphan, scene.world) };
  const hold = findHold(orphan, scene);
  if (hold !== undefined) return { ...plan, action: "hold", step: undefined, ...hold };
  const knot = scene.knots.get(key);
  return {
    ...plan,
    action: "prune",
    reason: ["removed from Git", ...explainKnots(orphan, scene)].join("; "),
    step: {
      ref,
      uid: uidOf(object),
      resourceVersion: resourceVersionOf(object),
      after: knot === undefined ? [] : findBefore(key, knot, scene),
    },
  };
}

function explainKnots({ key }: Orphan, scene: PruneScene): readonly string[] {
  const knot = scene.knots.get(key);
  const needing = findOrphanWaits(key, scene)?.waits ?? [];
  return [
    ...(knot === undefined
      ? []
      : [`it is pruned with the rest of the dependency cycle ${knot.text}`]),
    ...(needing.length === 0
      ? []
      : [`it is pruned before ${needing.join(", ")}, which wait for it`]),
  ];
}

/** In a knot one goes after the other, in text order. */
function findBefore(key: ObjectKey, { keys }: OrphanKnot, scene: PruneScene): readonly ObjectKey[] {
  return keys.slice(0, keys.indexOf(key)).filter((each) => {
    const object = scene.orphans.get(each)?.object;
    return object !== undefined && !isTerminating(object);
  });
}

function findHold(orphan: Orphan, scene: PruneScene): Hold | undefined {
  const { key, ref } = orphan;
  const { brake, world } = scene;
  // Hooks and rollouts may be unable to complete until a dead webhook or API is gone.
  const isCure = causesOutage(orphan.object, world);
  const stop = scene.stop ?? (isCure ? undefined : scene.hook);
  if (stop !== undefined) return { reason: stop };
  if (findActiveTask(key, world) !== undefined) return { reason: "the hook is still running" };
  const unconfirmed = brake ?? findUnconfirmed(key, scene);
  if (unconfirmed !== undefined) {
    askOnce(ref, world);
    return { reason: unconfirmed, confirm: world.look.desired.revision };
  }
  const waits = findOrphanWaits(key, scene);
  if (waits !== undefined && !scene.firsts().has(key)) return waits;
  const reason = findUnlistable(key, scene) ?? findBackOff(key, scene) ?? findStackHold(ref, world);
  if (reason !== undefined) return { reason };
  return (
    findPodUse(orphan, scene.orphans, world) ??
    (isCure ? undefined : findRolloutHold(key, scene)) ??
    findUnheard(ref, world)
  );
}

/** The members of a cycle are deleted together, so one that needs confirmation holds them all. */
function findUnconfirmed(key: ObjectKey, scene: PruneScene): string | undefined {
  return membersOf(key, scene)
    .map(({ key: member, object }) => {
      const reason = findMissingConfirmation(object, scene.world.look);
      return reason && (member === key ? reason : `it is pruned with ${member}, whose ${reason}`);
    })
    .find((reason) => reason !== undefined);
}

function findStackHold(ref: ObjectRef, world: World): string | undefined {
  const blockers = findStackBlockers(ref, world);
  if (blockers === undefined) return "checking the stacks that it depends on";
  const [first] = blockers;
  return first && `waits for Stack/${first.to.name}: ${first.have}`;
}

/** The members of a cycle are deleted together, so a use of one holds them all. */
function findRolloutHold(key: ObjectKey, scene: PruneScene): Hold | undefined {
  return membersOf(key, scene)
    .map((orphan): Hold | undefined => {
      const successor = scene.unready(orphan);
      const plan = successor ?? scene.unsettled(orphan);
      if (plan === undefined) return undefined;
      const id = objectKey(plan.ref.id);
      const reason =
        successor === undefined
          ? `waits for ${id}, which may use it until its rollout completes`
          : `waits for its successor ${id} to become ready`;
      const deadlock = findRoomDeadlock(plan, orphan.object, scene.world);
      return deadlock === undefined ? { reason } : { reason: deadlock.message, deadlock };
    })
    .find((hold) => hold !== undefined);
}

/** What was known of a kind before its lists were refused is good for holding alone: it, and those that go together with it. */
function findUnlistable(key: ObjectKey, scene: PruneScene): string | undefined {
  for (const { ref } of membersOf(key, scene)) {
    const kind = kindKey(ref.id);
    const reason = scene.world.look.unlistable.get(kind);
    if (reason !== undefined) return `no permission to list ${kind} (${reason})`;
  }
  return undefined;
}

/** It and those that go together with it. */
function membersOf(key: ObjectKey, { knots, orphans }: PruneScene): readonly Orphan[] {
  return (knots.get(key)?.keys ?? [key]).flatMap((each) => orphans.get(each) ?? []);
}

function rememberOrphan(
  { key, object }: Orphan,
  { look }: World,
): Pick<OrphanPlan, "lookAgainAtMs" | "ownMode" | "unappliedMark"> {
  const { ownMode, unappliedMark } = look.memory.get(key) ?? {};
  return {
    ...(unappliedMark === undefined ? {} : { unappliedMark }),
    ...(ownMode === undefined ? {} : { ownMode }),
    lookAgainAtMs: findSkip(object, look.rules, look.nowMs).skip?.endsAtMs,
  };
}

function goingText(object: JsonObject): string {
  const finalizers = listAt(object, "metadata", "finalizers").map(String).join(", ");
  return finalizers === ""
    ? BEING_DELETED
    : `${BEING_DELETED} and waits for finalizers: ${finalizers}`;
}

/** A refused delete is not tried again before its time, nor are those that go together with it. */
function findBackOff(key: ObjectKey, scene: PruneScene): string | undefined {
  const { memory, nowMs } = scene.world.look;
  for (const each of membersOf(key, scene)) {
    const refused = memory.get(each.key)?.refused;
    const isDelete = refused?.intentHash === DELETE_HASH;
    if (isDelete && nowMs < refused.retryAtMs) return refused.refusal.message;
  }
  return undefined;
}

/**
 * Why the mode keeps an orphan from being deleted; `undefined`: it is enforced. Git no longer has its annotation: what it said is
 * remembered, or read from the commit at which the object was last applied. Where nobody knows, kind and stack decide.
 */
function explainKeptByMode(orphan: Omit<Orphan, "keep">, world: World): string | undefined {
  const { memory, rules } = world.look;
  const { id } = orphan.ref;
  const known = memory.get(orphan.key)?.ownMode;
  if (known !== undefined) {
    return keptBy(chooseMode(id, known === "none" ? undefined : known, rules));
  }
  const byRules = chooseMode(id, undefined, rules);
  if (byRules.mode !== "enforce") return keptBy(byRules);
  return keptByCommit(orphan, world);
}

function keptByCommit({ ref, object }: Omit<Orphan, "keep">, world: World): string | undefined {
  const commit = annotationOf(object, CONTROL_KEYS.revision);
  if (commit === undefined) return undefined;
  const manifest = findEarlier(ref, commit, world);
  if (manifest === undefined || manifest === "unreachable") {
    return `its mode at commit ${commit.slice(0, 10)} cannot be read from the repository`;
  }
  if (manifest === "lost") return undefined;
  return keptBy(chooseMode(ref.id, modeIn(manifest.body), world.look.rules));
}

function keptBy(chosen: ChosenMode): string | undefined {
  if (chosen.mode === "enforce") return undefined;
  return `mode ${chosen.mode}${originText(chosen)} disables pruning`;
}

/** Why nothing may be pruned: an applied object cannot be read, so what it depends on is unknown. */
function findUnreadableHold(world: World): string | undefined {
  const [first] = world.select(selectUnreadable);
  return first && `waits for ${first[0]}, which cannot be read (${first[1]}) and may depend on it`;
}

/** An orphan that cannot be read is not gone: it keeps its place in the status, and what is remembered about it. */
function holdUnreadable(world: World): readonly OrphanPlan[] {
  return [...world.select(selectUnreadable)].flatMap(([key, cause]): OrphanPlan[] => {
    const id = world.cases.has(key) ? undefined : parseObjectId(key);
    if (id === undefined) return [];
    const ownMode = world.look.memory.get(key)?.ownMode;
    return [
      {
        // The API version is unknown, and only a step would need it.
        ref: { id, apiVersion: "" },
        action: "hold",
        reason: `it cannot be read (${cause})`,
        ...(ownMode === undefined ? {} : { ownMode }),
        behind: [],
        lookAgainAtMs: undefined,
        step: undefined,
      },
    ];
  });
}

function selectUnreadable(key: ObjectKey, { cases, look }: World): string | undefined {
  const sighting = look.sightings.get(key);
  if (sighting?.kind !== "unreadable") return undefined;
  const wasApplied = look.members.has(key) || (cases.get(key)?.memory.uid ?? "") !== "";
  return wasApplied ? sighting.reason : undefined;
}
