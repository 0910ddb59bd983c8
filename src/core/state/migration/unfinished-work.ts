import { findReachable } from "../../model/base/collections.ts";
import { isOrdinaryWait } from "../../rollout/messages/prune.ts";
import { HELD_KEYS_MAX, type StoredUpgradeHold } from "../holds/upgrade-record.ts";
import type { OrphanStatus, StackStatus } from "../status/status-document.ts";
import { isAwaitingApply } from "../status/status-predicates.ts";

/**
 * What a stack had left to do when its status was stored. `undefined` if the status does not show that, or if so much
 * is unfinished that a rollout is under way.
 */
export function findUnfinishedWork(
  status: StackStatus,
): Pick<StoredUpgradeHold, "released" | "refused" | "done"> | undefined {
  const { objects, orphans, refusals, rollout } = status;
  // A status that is too large is stored without its objects.
  if (objects.length === 0 && rollout === "incomplete" && status.children === undefined) {
    return undefined;
  }
  // A change of an immutable field was not going to be applied. Other rejections may end.
  const rejected = new Set(refusals.flatMap(({ id, code }) => (code === "immutable" ? [] : id)));
  const refused = findRefused(status);
  const pending = [
    ...objects.filter((each) => rejected.has(each.id) || isAwaitingApply(each)),
    ...orphans.filter(isPruneUnderWay),
  ].flatMap(({ id }) => (refused.has(id) ? [] : id));
  if (pending.length > HELD_KEYS_MAX) return undefined;
  const done = objects.flatMap(({ id, phase }) => (phase === "Done" ? id : []));
  return { released: pending, refused: [...refused].slice(0, HELD_KEYS_MAX), done };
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

function isPruneUnderWay({ action, endsByItself, why }: OrphanStatus): boolean {
  if (action !== "hold") return action === "prune";
  return endsByItself === true || (why !== undefined && isOrdinaryWait(why));
}
