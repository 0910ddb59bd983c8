import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import { type ChangeLog, isRejected, type LoggedChange } from "./log.ts";

// A parent's log also has what commits did to its children, and to their declarations.

/** Whether the change concerns the stack's own objects or settings, or may. */
export function changesItself({ more, objects = [], only }: LoggedChange, stack: string): boolean {
  if (only === "children") return false;
  if (objects.length === 0 || more !== undefined) return true;
  return objects.some(({ id }) => id === STACK_PREFIX + stack || !id.startsWith(STACK_PREFIX));
}

/** Whether the change only makes the stack valid again. */
export function isMereRepair(change: LoggedChange, changes: readonly LoggedChange[]): boolean {
  const previous = changes[changes.indexOf(change) + 1];
  return change.objects?.length === 0 && previous !== undefined && isRejected(previous);
}

/** The newest of these changes that gave the stack itself something to roll out. */
export function findOwnChange(
  changes: readonly LoggedChange[],
  stack: string,
): LoggedChange | undefined {
  return changes.find(
    (each) =>
      !each.only && !isRejected(each) && changesItself(each, stack) && !isMereRepair(each, changes),
  );
}

/** Whether the push that brought the log's tip has left the stack itself, and its errors, as they were. */
export function leavesItselfAlone({ changes, through }: ChangeLog, stack: string): boolean {
  return changes
    .filter(({ only }) => only !== "children")
    .every((each, index, all) => {
      const isOfTip = through === each.commit || through === each.arrival;
      const hasNewError = isRejected(each) && each.error !== all[index + 1]?.error;
      return !isOfTip || !(hasNewError || changesItself(each, stack));
    });
}
