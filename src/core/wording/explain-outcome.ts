import type { DriftStatus, ObjectStatus, StackStatus } from "../report/status-document.ts";
import { describeRefusal } from "./describe-refusal.ts";
import { explainHeld } from "./explain-held.ts";
import { explainSkip } from "./explain-skip.ts";
import { nameObjects } from "./name-objects.ts";

/** What is done about a difference that is there now, or why nothing is, in words. */
export function explainOutcome(drift: DriftStatus, stack: StackStatus): string {
  const object = stack.objects.find(({ id }) => id === drift.id);
  switch (drift.action) {
    case "reverted":
      return stack.suspended === undefined
        ? "the next sync reverts it"
        : "it is reverted when the stack is resumed";
    case "contested":
      return "the next sync reverts it, with increasing delay: another client keeps changing it";
    case "skipped":
      return `not reverted: ${object?.skip === undefined ? "the object is skipped" : explainSkip(object.skip)}`;
    case "ignored":
      return drift.rule === undefined
        ? "not reverted: a rule allows this field manager"
        : `not reverted: ignored by a rule (${drift.rule})`;
    case "observed":
      return `not reverted: ${reasonOf(drift)}`;
    default:
      return `not reverted yet: ${obstacleOf(drift, { stack, object })}`;
  }
}

/** Why nobody takes back what is only looked at. */
function reasonOf({ class: kind, manager, mode }: DriftStatus): string {
  if (mode !== undefined) return `mode ${mode}`;
  if (kind === "coowned") {
    return "the value matches Git; Lockstep takes over the field when it is removed from Git";
  }
  if (kind === "legacy") return "the value matches Git; the next apply takes over the field";
  if (manager === "ancient-changes") {
    return "this managedFields entry may include fields of allowed managers; add the path to ownership.revert to revert it anyway";
  }
  return "its field manager used another API version, or this stack does not manage the object";
}

function obstacleOf(
  { id }: DriftStatus,
  at: { readonly stack: StackStatus; readonly object: ObjectStatus | undefined },
): string {
  const refusal = at.stack.refusals.find((each) => each.id === id);
  if (refusal !== undefined) return describeRefusal(refusal);
  const [blocker] = at.object?.blockers ?? [];
  return blocker === undefined
    ? "it waits for another write of the same sync"
    : explainHeld(blocker, nameObjects(at.stack));
}
