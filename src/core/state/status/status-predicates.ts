import { findDifferingIndexes, memoizeScan } from "../../model/base/memoize.ts";
import { TEST_FAILED } from "../../rollout/hooks/state.ts";
import type { ConditionStatus, DriftStatus, ObjectStatus, StackStatus } from "./status-document.ts";

/** Whether every object has mode `off`, in which case the stack was not checked at all. */
export function isStackOff({ objects }: StackStatus): boolean {
  return objects.length > 0 && objects.every(({ mode }) => mode === "off");
}

/**
 * Whether a drift is unresolved. Differences in field ownership alone, objects made outside Git, changes that
 * `create-only` allows, and additions to a skipped object do not count. Nor does a change that is left in
 * place, unless it has stopped a workload.
 */
export function isOpenDrift(drift: DriftStatus): boolean {
  // A fight keeps its last round listed, although that value is no longer live.
  if (drift.ended !== undefined) return false;
  const isOwnershipOnly = drift.class === "coowned" || drift.class === "legacy";
  const isAllowed =
    drift.class === "created" ||
    (drift.leftInPlace === true && drift.leftAtZero !== true) ||
    (drift.action === "observed" && drift.mode === "create-only") ||
    (drift.action === "skipped" && drift.class === "added");
  return !isOwnershipOnly && !isAllowed && !["reverted", "ignored"].includes(drift.action);
}

export function findCondition(
  { conditions }: ObjectStatus,
  type: ConditionStatus["type"],
): ConditionStatus | undefined {
  return conditions.find((each) => each.type === type);
}

/** Whether Git has a change for the object that its skip keeps from being live. */
export function hasSkippedChange(object: ObjectStatus): boolean {
  return object.mode !== "off" && findCondition(object, "Deferred") !== undefined;
}

/** Whether the object has reached a final phase and waits for nothing. */
export function isSettled(object: ObjectStatus): boolean {
  const { phase, blockers } = object;
  const isFinalPhase = phase === "Ready" || phase === "Done" || phase === "Skipped";
  return isFinalPhase && blockers.length === 0 && !awaitsRestart(object);
}

/**
 * Whether validation errors kept the newest commit from being applied. Errors in the active
 * revision are different: they hold only the objects connected to them.
 */
export function isTipRejected({
  problems,
  revision,
  tip,
}: Pick<StackStatus, "problems" | "revision" | "tip">): boolean {
  return problems.length > 0 && (tip !== revision || revision === "");
}

/** Whether a ready object is about to restart its pods for a changed Secret or ConfigMap. */
export function awaitsRestart({
  conditions,
  mode = "enforce",
  phase,
}: Pick<ObjectStatus, "conditions" | "mode" | "phase">): boolean {
  const isDue = conditions.some(({ type }) => type === "RestartDue");
  return isDue && mode === "enforce" && phase === "Ready";
}

/**
 * The new (`changed`) and the old (`replaced`) status of each object that may have changed.
 * Statuses at the same index are compared by reference.
 */
export function findChangedObjects(
  previous: StackStatus | undefined,
  { objects }: StackStatus,
): Record<"changed" | "replaced", StackStatus["objects"]> {
  const before = previous?.objects ?? [];
  const positions = findDifferingIndexes(before, objects);
  return {
    changed: positions.flatMap((index) => objects[index] ?? []),
    replaced: positions.flatMap((index) => before[index] ?? []),
  };
}

/** Leaves out the objects that are ready and need nothing, which are nearly all of a large stack. */
export const withoutReady: (objects: readonly ObjectStatus[]) => readonly ObjectStatus[] =
  memoizeScan((objects) =>
    objects.filter((each) => each.phase !== "Ready" || !isSettled(each) || findLastingFault(each)),
  );

/** The condition that keeps even a ready object's stack out of sync, until a person acts. */
export function findLastingFault({ conditions }: ObjectStatus): ConditionStatus | undefined {
  return conditions.find(
    ({ type }) => type === "ActionRequired" || type === "VersionSkew" || type === "RestartMissed",
  );
}

/** Whether the rollout is unfinished, and every object that is left waits for a gate. */
export function isAllHeld({ objects }: StackStatus): boolean {
  const unsettled = withoutReady(objects).filter((each) => !isSettled(each));
  return unsettled.length > 0 && unsettled.every(({ blockers }) => blockers.length > 0);
}

/** Whether the object stays as the previous version of the agent left it. */
export function hasUpgradeHold({
  blockers,
}: {
  readonly blockers: readonly { readonly reason: string }[];
}): boolean {
  return blockers.some(({ reason }) => reason === "HeldAfterUpgrade");
}

export function isPruneHeldByUpgrade({ why }: StackStatus["orphans"][number]): boolean {
  return why?.code === "UpgradeHold";
}

/** Whether an upgrade of the agent holds an object, a prune or a child of the stack. */
export function isHeldByUpgrade({ children, objects, orphans }: StackStatus): boolean {
  return (
    objects.some(hasUpgradeHold) ||
    orphans.some(isPruneHeldByUpgrade) ||
    children?.onHold?.upgrade !== undefined
  );
}

/** The ids of the hooks and tests that have failed, and hold the rollout until they are retried. */
export function listFailedHooks({ objects }: Pick<StackStatus, "objects">): readonly string[] {
  return withoutReady(objects)
    .filter(({ cause }) => cause?.reason === "Failed" || cause?.reason === TEST_FAILED)
    .filter(({ conditions }) => conditions.some(({ type }) => type === "Hook"))
    .map(({ id }) => id);
}

export function isDeadlocked({ conditions }: ObjectStatus): boolean {
  return conditions.some(({ type }) => type === "Deadlock");
}

/** An object of another stack that has followed a bad version, and so holds the automatic rollback of its target. */
export interface AwaitedDependent {
  readonly id: string;
  readonly target: string;
  /** The target's stack. */
  readonly stack: string;
  /** The version that the target goes back to. */
  readonly version: string;
}

export function listAwaitedDependents({
  name,
  objects,
  rollback,
}: StackStatus): readonly AwaitedDependent[] {
  if (rollback?.automatic !== true) return [];
  return withoutReady(objects).flatMap(({ blockers, id }) =>
    blockers
      .filter(
        ({ reason, to }) => reason === "VersionAhead" && objects.every((each) => each.id !== to),
      )
      .map(({ to, want }) => ({ id: to, target: id, stack: name, version: want })),
  );
}

/** The first object that differs from Git while its reverts are rate-limited. The limit outlasts the last change. */
export function findContestedId({
  drift,
  fights,
}: Pick<StackStatus, "drift" | "fights">): string | undefined {
  return fights.find(
    ({ id, state }) =>
      state === "contested" && drift.some((each) => each.id === id && isOpenDrift(each)),
  )?.id;
}

/** Whether the agent was going to apply the object. */
export function isAwaitingApply(object: ObjectStatus): boolean {
  const { phase, blockers, appliedRevision } = object;
  if (phase === "Done" || phase === "Skipped" || hasUpgradeHold(object)) return false;
  if (blockers.some(({ reason }) => reason === "OwnedByOther")) return false;
  const isWaiting = phase === "Pending" || phase === "DelayingChanges";
  // An object that is only observed may be ready without ever having been applied.
  return isWaiting || (appliedRevision === "" && phase !== "Stalled");
}
