import type { ConditionStatus, ObjectStatus } from "../../state/status/status-document.ts";

/** The conditions that require user action and that the object's previous status did not have. */
export function findNewRequiredActions(
  { conditions }: ObjectStatus,
  before: ObjectStatus | undefined,
): readonly ConditionStatus[] {
  return conditions.filter(
    ({ type, message }) =>
      (type === "ActionRequired" || type === "Deadlock") &&
      before?.conditions.some((each) => each.message === message) !== true,
  );
}
