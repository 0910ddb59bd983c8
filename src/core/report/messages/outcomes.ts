import { countText } from "../../model/base/text.ts";
import { explainSkip } from "../../plan/model/skip.ts";
import { wordsOf } from "../../rollout/messages/message.ts";
import type {
  DriftStatus,
  ObjectStatus,
  OrphanStatus,
  RestartStatus,
  StackStatus,
} from "../../state/status/status-document.ts";
import { createObjectNamer } from "../../state/wording/objects.ts";
import { explainHeld } from "./blockers.ts";
import { explainAction } from "./drift.ts";
import { describeApiError } from "./errors.ts";

/** Explains what Lockstep will do about present drift, or why it will do nothing. */
export function explainOutcome(drift: DriftStatus, stack: StackStatus): string {
  const object = stack.objects.find(({ id }) => id === drift.id);
  const isImmutable = stack.refusals.some(
    ({ code, id }) => id === drift.id && code === "immutable",
  );
  switch (drift.action) {
    case "reverted":
      if (isImmutable) return "it cannot be reverted, because an immutable field differs";
      return stack.suspended === undefined || stack.suspended.manual === true
        ? "the next sync reverts it"
        : "it is reverted when the stack is resumed";
    case "contested":
      return explainAction(drift);
    case "skipped":
      return `not reverted: ${object?.skip === undefined ? "the object is skipped" : explainSkip(object.skip)}`;
    case "hotfix":
      return "not reverted: a hot-fix keeps it";
    case "ignored":
      return drift.rule === undefined
        ? "not reverted: a rule allows this field manager"
        : `not reverted: ignored by a rule (${drift.rule})`;
    case "observed":
      if (drift.class === "created") return "Lockstep never deletes it: commit it or delete it";
      return `not reverted: ${drift.rule ?? explainObserved(drift)}`;
    default:
      return `not reverted yet: ${explainPendingRevert(drift.id, stack, object)}`;
  }
}

function explainObserved({ class: driftClass, manager, mode }: DriftStatus): string {
  if (mode !== undefined) return `mode ${mode}`;
  if (driftClass === "coowned") {
    return "the value matches Git; Lockstep takes over the field when it is removed from Git";
  }
  // `legacy`: field ownership that predates Lockstep.
  if (driftClass === "legacy") return "the value matches Git; the next apply takes over the field";
  // The name under which the API server merges its oldest `managedFields` entries.
  if (manager === "ancient-changes") {
    return "this managedFields entry may include fields of allowed managers; add the path to ownership.revert to revert it anyway";
  }
  return "its field manager used another API version, or this stack does not manage the object";
}

function explainPendingRevert(
  id: string,
  stack: StackStatus,
  object: ObjectStatus | undefined,
): string {
  const error = stack.refusals.find((each) => each.id === id);
  if (error !== undefined) return describeApiError(error);
  const [blocker] = object?.blockers ?? [];
  return blocker === undefined
    ? "it waits for another write of the same sync"
    : explainHeld(blocker, createObjectNamer(stack));
}

const CLEANUP_ORIGINS = {
  hook: "finished hook",
  "expired-job": "finished Job",
  "stuck-pod": "pod of the failed release that never became ready",
} as const;

/** Describes what happens to an orphan: `no longer in Git, but kept: pruning is off`. */
export function explainOrphan(
  orphan: Pick<OrphanStatus, "hook" | "cleanup" | "action" | "reason" | "terminating" | "dataLoss">,
  stack: Pick<StackStatus, "rollback" | "suspended"> = {},
  tense: "done" | "planned" = "done",
): string {
  const action = explainOrphanAction(
    orphan,
    tense === "planned" ? "would be deleted" : describeDelete(stack),
  );
  return `${explainOrphanOrigin(orphan, stack.rollback !== undefined)}, ${action}${explainDataLoss(orphan)}`;
}

/** A status lists an orphan for as long as it exists, so it never calls one deleted. */
function describeDelete({ suspended }: Pick<StackStatus, "suspended">): string {
  if (suspended === undefined) return "being deleted";
  return `to be deleted once the stack is ${suspended.manual === true ? "approved" : "resumed"}`;
}

const CONFIRMATION_ADVICE = /^(?:LimitCounts|AddTrailer\w*|LapsesWith\w+|ToConfirm|RunConfirm)$/;

/**
 * For a user who is confirming. The counts go too, because a stack that is planned alone lacks its family's.
 * The rest of a reason stays: it may warn of data loss, or ask for a delete hook's own confirmation.
 */
export function withoutConfirmationAdvice(stack: StackStatus): StackStatus {
  const orphans = stack.orphans.map((each) => {
    if (each.why?.code !== "NeedsConfirmation") return each;
    const { parts = [] } = each.why;
    const isOverLimit = parts.some(({ code }) => code === "LimitExceeded");
    const rest = parts.filter(({ code }) =>
      code === "Covers" ? !isOverLimit : !CONFIRMATION_ADVICE.test(code),
    );
    const why = { ...each.why, parts: rest };
    return { ...each, why, reason: wordsOf(why) };
  });
  return { ...stack, orphans };
}

/** Why an object is to be deleted. */
export function explainOrphanOrigin(
  { cleanup, hook }: Pick<OrphanStatus, "hook" | "cleanup">,
  isRollback: boolean,
): string {
  if (hook === true) return CLEANUP_ORIGINS[cleanup ?? "hook"];
  return isRollback ? "not in the commit rolled back to" : "no longer in Git";
}

/** The warning to append to an orphan's description; empty if its deletion loses no data. */
export function explainDataLoss({ dataLoss }: Pick<OrphanStatus, "dataLoss">): string {
  return dataLoss === undefined ? "" : `; this deletes data: ${dataLoss}`;
}

function explainOrphanAction(
  { action, reason, terminating }: Pick<OrphanStatus, "action" | "reason" | "terminating">,
  deletion: string,
): string {
  if (action === "hold") return `but not deleted yet: ${reason}`;
  if (action !== "prune") return `but kept: ${reason}`;
  return terminating ? reason : deletion;
}

/** Describes a restart: `restarted 2 consumers because Secret/shop/db changed`. */
export function explainRestart({ source, consumers }: RestartStatus): string {
  return `restarted ${countText(consumers.length, "consumer")} because ${source} changed`;
}
