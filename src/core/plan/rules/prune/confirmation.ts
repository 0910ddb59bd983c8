import type { ObjectKey } from "../../../model/object/object-id.ts";
import { findMissingConfirmation, isConfirmed } from "../../policy/confirmation.ts";
import { findCycleMembers, type PruneInputs } from "../../prune/inputs.ts";
import { holdWith, PASS, type Until } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/**
 * Holds a prune until the commit is confirmed, if that is needed: for example, if the prune limit
 * is exceeded or the orphan asks for confirmation.
 */
export function checkConfirmation(subject: PruneSubject): PruneCheck {
  const { orphan, inputs } = subject;
  const request =
    inputs.confirmationRequest?.text ?? explainMissingConfirmation(orphan.key, inputs);
  return request === undefined ? PASS : holdUntilConfirmed(subject, request, "event");
}

/** @param trailerRequest Why confirmation is needed, and which commit trailer gives it. */
export function holdUntilConfirmed(
  { orphan: { key, ref }, inputs, context }: PruneSubject,
  trailerRequest: string,
  until: Until,
): PruneCheck {
  const prunedTogether = findCycleMembers(key, inputs);
  if (prunedTogether.every(({ object }) => isConfirmed(object, context.snapshot))) return PASS;
  const { otherStacks, stackChecks, desired, family, isRollback, rules } = context.snapshot;
  // A removed child cannot be synced by itself, so the command names an ancestor.
  const stack = family?.removal
    ? family.confirmingStack
    : (inputs.confirmationRequest?.stack ?? rules.name);
  const command = `lockstep sync --stack ${stack} --confirm-prune ${desired.revision.slice(0, 10)}`;
  // Check the other stacks once, because an orphan that only moves to one needs no confirmation.
  const needsStackCheck = otherStacks.all().length > 0 && !stackChecks.has(key);
  // A commit trailer cannot confirm the prunes of a rollback, so only the command is offered.
  const end = family === undefined ? "with the next commit" : "when the stack changes";
  const textBeforeCommand = isRollback === true ? ". To confirm," : ` (it lapses ${end}), or`;
  const hookNote = inputs.hookConfirmationRequest
    ? `${inputs.hookConfirmationRequest}. Also, `
    : "";
  const reason = `${hookNote}${trailerRequest}${textBeforeCommand} run: ${command}`;
  const hold = { reason, trailerRequest, confirm: desired.revision };
  return holdWith(hold, until, needsStackCheck ? [{ type: "other-stacks", ref }] : []);
}

/**
 * Why a member of the orphan's dependency cycle needs confirmation. The members are deleted
 * together, so one holds them all.
 */
function explainMissingConfirmation(key: ObjectKey, inputs: PruneInputs): string | undefined {
  return findCycleMembers(key, inputs)
    .map(({ key: member, object }) => {
      const reason = findMissingConfirmation(object, inputs.context.snapshot);
      return reason && (member === key ? reason : `it is pruned with ${member}, whose ${reason}`);
    })
    .find((reason) => reason !== undefined);
}
