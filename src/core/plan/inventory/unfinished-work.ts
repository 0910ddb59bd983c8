import { findReachable } from "../../model/base/collections.ts";
import type {
  ObjectStatus,
  OrphanStatus,
  StackStatus,
} from "../../report/documents/status-document.ts";
import { hasUpgradeHold } from "../../report/documents/status-predicates.ts";
import { isOrdinaryWait } from "../../rollout/messages/prune.ts";

/** With more unfinished objects than this, a rollout is under way, and nothing is held. */
export const UNFINISHED_MAX = 1_000;

/** What a stack had left to do when its status was stored, by object key. */
export interface UnfinishedWork {
  /** The objects that were going to be applied or pruned. */
  readonly pending: readonly string[];
  /** See `findRefused`. */
  readonly refused: readonly string[];
  /** The finished Jobs and idle hooks. */
  readonly done: readonly string[];
}

/** `undefined` if the status does not show which objects were unfinished. */
export function findUnfinishedWork(status: StackStatus): UnfinishedWork | undefined {
  const { objects, orphans, refusals, rollout } = status;
  // A status that is too large is stored without its objects.
  if (objects.length === 0 && rollout === "incomplete" && status.children === undefined) {
    return undefined;
  }
  // A change of an immutable field was not going to be applied. Other rejections may end.
  const rejected = new Set(refusals.flatMap(({ id, code }) => (code === "immutable" ? [] : id)));
  const refused = findRefused(status);
  const pending = [
    ...objects.filter((each) => rejected.has(each.id) || isPending(each)),
    ...orphans.filter(isPruneUnderWay),
  ].flatMap(({ id }) => (refused.has(id) ? [] : id));
  if (pending.length > UNFINISHED_MAX) return undefined;
  const done = objects.flatMap(({ id, phase }) => (phase === "Done" ? id : []));
  return { pending, refused: [...refused].slice(0, UNFINISHED_MAX), done };
}

/**
 * What Lockstep's own rules leave to a user: invalid objects and held generated values, the objects that
 * wait for those, and prunes that need a confirmation.
 */
export function findRefused({ objects, orphans, refusals }: StackStatus): ReadonlySet<string> {
  const waits = objects.flatMap(({ id, blockers }) => blockers.map(({ to }) => ({ id, to })));
  const waitsByTarget = Map.groupBy(waits, ({ to }) => to);
  return findReachable(
    [
      ...refusals.filter(({ code }) => code === "refused-component"),
      ...orphans.filter(({ confirm }) => confirm !== undefined),
    ].map(({ id }) => id),
    (target) => waitsByTarget.get(target)?.map(({ id }) => id) ?? [],
  );
}

/** What kept a change in Git from being applied. `resume` includes a manual sync. */
export function findPause(status: StackStatus): "rollback" | "window" | "resume" | undefined {
  const { objects, orphans, revision, rollback, suspended, window } = status;
  if (rollback !== undefined) return "rollback";
  if (window !== undefined) return "window";
  const hasChange =
    objects.some((each) => isPending(each) && each.appliedRevision !== revision) ||
    orphans.some(({ action }) => action === "prune");
  return suspended !== undefined && hasChange ? "resume" : undefined;
}

/**
 * The ids of the applied objects that a rollout may have changed since this status was stored. The state's commit is
 * stored before the first write, but the status only after the writes.
 */
export function listPossiblyChanged(
  status: StackStatus,
  recordedCommit: string,
): readonly string[] {
  const predatesRollout = status.revision !== recordedCommit;
  return status.objects
    .filter(({ appliedRevision }) => appliedRevision !== "")
    .filter((each) => (predatesRollout ? each.phase !== "Done" : isPending(each)))
    .map(({ id }) => id);
}

function isPending(object: ObjectStatus): boolean {
  const { phase, blockers, appliedRevision } = object;
  if (phase === "Done" || phase === "Skipped" || hasUpgradeHold(object)) return false;
  if (blockers.some(({ reason }) => reason === "OwnedByOther")) return false;
  const isWaiting = phase === "Pending" || phase === "DelayingChanges";
  // An object that is only observed may be ready without ever having been applied.
  return isWaiting || (appliedRevision === "" && phase !== "Stalled");
}

function isPruneUnderWay({ action, endsByItself, why }: OrphanStatus): boolean {
  if (action !== "hold") return action === "prune";
  return endsByItself === true || (why !== undefined && isOrdinaryWait(why));
}
