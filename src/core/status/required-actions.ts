import type { ConditionStatus, ObjectStatus } from "../documents/status-document.ts";

/** The conditions that ask a person to do something, and that the earlier status of the object did not have. */
export function findNewActions(
  { conditions }: ObjectStatus,
  before: ObjectStatus | undefined,
): readonly ConditionStatus[] {
  return conditions.filter(
    ({ type, message }) =>
      (type === "ActionRequired" || type === "Deadlock") &&
      before?.conditions.some((each) => each.message === message) !== true,
  );
}
