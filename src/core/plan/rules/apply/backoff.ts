import { explainImmutable, mayRecreate } from "../../apply/recreate.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { CandidateWrite } from "../../desired/desired-object.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { type WriteError, wasOrphanRemovedSince } from "../../model/snapshot.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, WriteSubject } from "./subject.ts";

/**
 * After the API server has rejected a write, holds it until its retry time, unless the object can
 * be recreated instead.
 */
export function checkWriteBackoff(subject: WriteSubject): ApplyCheck {
  const { item, write, earlierError, context } = subject;
  const { rules } = context.snapshot;
  const lastError = findBackoff(item, write, context);
  if (lastError === undefined || (recreateMayFix(lastError) && mayRecreate(item, write, rules))) {
    return PASS;
  }
  const error = earlierError ?? explainImmutable(item, write, lastError, rules);
  return holdWith({ error }, "backoff");
}

/**
 * The error of the last write, until its retry time. A change of the desired object or the removal
 * of an orphan ends the wait, and so does deleting an object whose immutable field was the cause.
 */
export function findBackoff(
  item: ObjectState,
  write: CandidateWrite,
  context: PlanContext,
): WriteError | undefined {
  const { refused } = item.history;
  const isWaiting =
    refused?.desiredHash === write.desired.hash &&
    context.snapshot.nowMs < refused.retryAtMs &&
    !(refused.error.code === "immutable" && item.observation?.kind === "absent") &&
    !wasOrphanRemovedSince(refused, context.snapshot);
  return isWaiting ? refused.error : undefined;
}

/** Whether the update changes an immutable field, and the replacement was not rejected too. */
function recreateMayFix({ code, isReplacementRejected }: WriteError): boolean {
  return code === "immutable" && isReplacementRejected !== true;
}
