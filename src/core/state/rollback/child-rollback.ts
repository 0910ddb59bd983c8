import type { StoredRollback } from "../holds/stored-rollback.ts";
import { findLastGood } from "../records/rollout-history.ts";
import { findMigration, isGoodRollout, type RolloutRecord } from "../status/rollout-record.ts";

/** The rollouts of a parent that its rollback undoes, newest first, and the one that it returns to. */
interface UndoneInParent {
  readonly target: RolloutRecord;
  readonly undone: readonly RolloutRecord[];
  readonly rollback: Pick<StoredRollback, "automatic" | "oneStep">;
}

/**
 * The rollouts of a child that its parent's rollback undoes, newest first.
 * @param child.hasOwnSource Its own commits are no part of the parent's rollouts, but a new declaration is.
 */
export function listUndoneInChild(
  records: readonly RolloutRecord[],
  parent: UndoneInParent,
  child: { readonly hasOwnSource?: boolean; readonly isDeclarationChanged?: boolean } = {},
): readonly RolloutRecord[] {
  const { rollback } = parent;
  // The child has taken its one step back already. Undoing that would bring back the release that it left.
  if (rollback.oneStep && records[0]?.trigger === "rollback") return [];
  const changedAt = child.isDeclarationChanged ? findDeclarationTime(records, parent) : undefined;
  return records.filter(
    (each) =>
      (changedAt !== undefined && each.start >= changedAt && each.trigger !== "rollback") ||
      (child.hasOwnSource !== true && isUndone(each, parent)),
  );
}

/** When a child got its new declaration. If that was approved alone, it was before the parent's rollout. */
function findDeclarationTime(
  records: readonly RolloutRecord[],
  { rollback, target, undone }: UndoneInParent,
): string | undefined {
  const own = records.filter(
    ({ start, trigger }) =>
      !rollback.automatic && trigger === "inputs" && start > (target.end ?? target.start),
  );
  return [...undone.slice(-1), ...own].map(({ start }) => start).toSorted()[0];
}

/**
 * Whether a child's rollout brought a change that came after its parent's `target`. The parent need not have
 * a rollout of that change, so it does not matter who let the child begin, or when.
 */
function isUndone(
  { commit, end, removedBy, start, trigger, waitedSince }: RolloutRecord,
  { rollback, target, undone }: UndoneInParent,
): boolean {
  // A sibling may still have been rolling out the target.
  const joins = undone.some(
    (each) => each.childrenOnly && each.commit === commit && each.start <= start,
  );
  if (start <= (target.end ?? target.start) && !joins) return false;
  if (removedBy !== undefined) return undone.some((each) => each.commit === removedBy);
  if (trigger === "commit" && followsChildrenOnly(start, target, undone)) return true;
  if (waitedSince !== undefined && wasDueAt(target, waitedSince)) return false;
  if (undone.some((each) => each.commit === commit)) return true;
  if (trigger === "inputs") return undone.some(({ inputs }) => inputs !== target.inputs);
  if (trigger !== "commit" || commit === target.commit) return false;
  // `onFailure` has looked for migrations only in the rollouts of the parent, so an earlier release stays.
  return !rollback.automatic || end === undefined || undone.some((each) => each.start <= end);
}

/** Only some children ran such a target, so it vouches for nothing that the parent has deployed since. */
function followsChildrenOnly(
  time: string,
  target: RolloutRecord,
  undone: readonly RolloutRecord[],
): boolean {
  const own = undone.filter(({ childrenOnly, trigger }) => !childrenOnly && trigger !== "rollback");
  return target.childrenOnly === true && own.some(({ start }) => start <= time);
}

/** Whether a rollout has what its children had got by `time`. With the other triggers, it may be of an old commit. */
function wasDueAt({ start, trigger }: RolloutRecord, time: string): boolean {
  return ["commit", "found"].includes(trigger) && Date.parse(time) <= Date.parse(start);
}

/**
 * The field for a child's new rollout, if an ancestor has finished one without it since it got the change.
 * @param seenAt When it got the change.
 */
export function waitedSinceField(
  seenAt: string | undefined,
  ancestorRollouts: readonly RolloutRecord[],
): Pick<RolloutRecord, "waitedSince"> {
  if (seenAt === undefined) return {};
  const hasWaited = ancestorRollouts.some((each) => each.end && wasDueAt(each, seenAt));
  return hasWaited ? { waitedSince: seenAt } : {};
}

/**
 * The rollout that a child returns to: its last good one before `undone`. With nothing to undo, or a
 * migration in the way, it stays at the newest. `undefined` if it ran nothing earlier.
 */
export function findChildTarget(
  records: readonly RolloutRecord[],
  undone: readonly RolloutRecord[],
  { automatic, oneStep }: Pick<StoredRollback, "automatic" | "oneStep">,
): RolloutRecord | undefined {
  const oldest = undone.at(oneStep ? 0 : -1);
  if (oldest === undefined) return records[0];
  const earlier = records.slice(records.indexOf(oldest) + 1);
  const [ranThen] = earlier;
  const inPlace = earlier.filter(
    ({ location }) => location?.namespace === ranThen?.location?.namespace,
  );
  const good = findLastGood(inPlace, { rollback: "requested" });
  // The parent has only checked the rollouts that it undoes itself.
  const skipped = earlier.filter(({ number }) => number > (good?.number ?? 0));
  if (good === undefined) return ranThen;
  return automatic && skipped.some(findMigration) ? records[0] : good;
}

/**
 * Whether a child that the parent's target lacks has worked before the undone commit. Failures of its
 * siblings have then made the parent go further back than the child would alone.
 */
export function hasWorkedSinceTarget(
  records: readonly RolloutRecord[],
  {
    kept: [target],
    undone: [newest],
  }: Readonly<Record<"kept" | "undone", readonly RolloutRecord[]>>,
): boolean {
  if (target === undefined) return false;
  return records.some(
    (each) =>
      isGoodRollout(each) &&
      each.commit !== newest?.commit &&
      each.removedBy === undefined &&
      each.start > (target.end ?? target.start),
  );
}
