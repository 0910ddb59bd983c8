import {
  findMigration,
  isGoodRollout,
  type RolloutRecord,
} from "../../report/documents/rollout-record.ts";
import { findLastGood } from "./rollout-history.ts";
import type { StoredRollback } from "./stored-rollback.ts";

/** The rollouts of a parent that its rollback undoes, newest first, and the one that it returns to. */
interface UndoneInParent {
  readonly target: RolloutRecord;
  readonly undone: readonly RolloutRecord[];
  readonly rollback: Pick<StoredRollback, "oneStep">;
}

/**
 * The rollouts of a child that its parent's rollback undoes, newest first.
 * @param child.hasOwnSource Its own commits are no part of the parent's rollouts, but a new declaration is.
 */
export function listUndoneInChild(
  records: readonly RolloutRecord[],
  { rollback, target, undone }: UndoneInParent,
  child: { readonly hasOwnSource?: boolean; readonly isDeclarationChanged?: boolean } = {},
): readonly RolloutRecord[] {
  // The child has taken its one step back already. Undoing that would bring back the release that it left.
  if (rollback.oneStep && records[0]?.trigger === "rollback") return [];
  const changedAt = child.isDeclarationChanged === true ? undone.at(-1)?.start : undefined;
  return records.filter(
    (each) =>
      (changedAt !== undefined && each.start >= changedAt && each.trigger !== "rollback") ||
      (child.hasOwnSource !== true && isUndone(each, target, undone)),
  );
}

/**
 * Whether a child's rollout goes back with its parent's `undone` rollouts. A child stays at the last commit
 * that changed it, and the parent has no rollout of a commit that was held, so the times decide too.
 */
function isUndone(
  { commit, end, overrodeWindow, removedBy, start, trigger }: RolloutRecord,
  target: RolloutRecord,
  undone: readonly RolloutRecord[],
): boolean {
  // A sibling may still have been rolling out the target.
  const joins = undone.some(
    (each) => each.childrenOnly && each.commit === commit && each.start <= start,
  );
  if (start <= (target.end ?? target.start) && !joins) return false;
  if (removedBy !== undefined) return undone.some((each) => each.commit === removedBy);
  if (undone.some((each) => each.commit === commit)) return true;
  if (trigger === "inputs") return undone.some(({ inputs }) => inputs !== target.inputs);
  if (trigger !== "commit" || commit === target.commit) return false;
  // One that ended before the parent moved on only caught up with the target, as after a suspension.
  return overrodeWindow === true || end === undefined || undone.some((each) => each.start <= end);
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
