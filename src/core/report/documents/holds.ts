import type { ChildrenStatus } from "./children-status.ts";
import type { StackStatus } from "./status-document.ts";
import { hasUpgradeHold, isOpenDrift, isSettled, withoutReady } from "./status-predicates.ts";

/** The deliberate reasons for a stack to differ from Git, the most notable first. */
export const HOLDS = ["rollback", "window", "upgrade", "hotfix"] as const;
export type Hold = (typeof HOLDS)[number];

/**
 * Why a stack is out of sync on purpose. `undefined` if the stack or a child also has errors or
 * unfinished work.
 */
export function findHold(stack: StackStatus): Hold | undefined {
  if (stack.inSync) return undefined;
  const { children } = stack;
  const hold = findOwnHold(stack) ?? HOLDS.find((each) => (children?.onHold?.[each] ?? 0) > 0);
  if (hold === undefined || hasErrors(stack) || hasWorkLeft(stack)) return undefined;
  return children === undefined || children.inSync + countOnHold(children) === children.total
    ? hold
    : undefined;
}

/** Like `findHold`, but ignores children, errors and unfinished work. An inherited hold counts. */
export function findOwnHold(stack: StackStatus): Hold | undefined {
  const { hotfixes = [], rollback, window } = stack;
  if (rollback !== undefined) return "rollback";
  if (window !== undefined || waitsForOtherWindow(stack)) return "window";
  if (isHeldAfterUpgrade(stack)) return "upgrade";
  return hotfixes.length > 0 ? "hotfix" : undefined;
}

function isHeldAfterUpgrade({ heldAfterUpgrade, objects }: StackStatus): boolean {
  return heldAfterUpgrade === true || withoutReady(objects).some(hasUpgradeHold);
}

/** Whether an object is held because a stack in `dependsOn` waits for a window. */
export function waitsForOtherWindow({ objects }: StackStatus): boolean {
  return withoutReady(objects).some(({ blockers }) =>
    blockers.some(({ reason }) => reason === "WaitingForWindow"),
  );
}

export function countOnHold({ onHold }: Pick<ChildrenStatus, "onHold">): number {
  return HOLDS.reduce((sum, hold) => sum + (onHold?.[hold] ?? 0), 0);
}

function hasErrors({ children, notEnforcing, problems, refusals }: StackStatus): boolean {
  const count = problems.length + refusals.length + (children?.rejected.length ?? 0);
  return count > 0 || notEnforcing !== undefined;
}

function hasWorkLeft(stack: StackStatus): boolean {
  const { drift, healthChecks, hotfixes = [], objects, orphans, rollback } = stack;
  // The status shows a requested rollback before its commit has been planned.
  const isOwnRollback = rollback !== undefined && rollback.inheritedFrom === undefined;
  if (isOwnRollback && stack.revision !== rollback.to) return true;
  const isHeldByOtherWindow = waitsForOtherWindow(stack);
  // A rollback does not prune objects with data, and prunes wait for changes that a window holds.
  const expectsHeldOrphans =
    rollback !== undefined || isHeldByOtherWindow || isHeldAfterUpgrade(stack);
  const hotfixedIds = new Set(hotfixes.map(({ id }) => id));
  return (
    healthChecks !== undefined ||
    !withoutReady(objects).every(
      (each) =>
        isSettled(each) ||
        hasUpgradeHold(each) ||
        (isHeldByOtherWindow && each.blockers.length > 0 && each.phase !== "Stalled"),
    ) ||
    drift.some((each) => isOpenDrift(each) && !hotfixedIds.has(each.id)) ||
    orphans.some(({ action, id }) =>
      expectsHeldOrphans || hotfixedIds.has(id) ? action === "prune" : action !== "keep",
    )
  );
}

/**
 * Whether the stack's own rollback, window or upgrade hold, not an inherited one, keeps it at
 * another revision than its newest commit.
 */
export function isPinned({ heldAfterUpgrade, rollback, window }: StackStatus): boolean {
  if (heldAfterUpgrade === true) return true;
  return [rollback, window].some((each) => each !== undefined && each.inheritedFrom === undefined);
}
