import { dryRunRecreation } from "../../apply/recreate.ts";
import { describeClaims, findClaimLoss } from "../../prune/owned-claims.ts";
import { canKeepPods } from "../../statefulsets/claims.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, RecreateSubject } from "./subject.ts";

/**
 * Holds a recreate until the API server has accepted a dry-run create of the replacement, and while a claim would be
 * deleted with the object.
 */
export function checkReplacement(subject: RecreateSubject): ApplyCheck {
  const { item, write, updateError, context } = subject;
  const { value: dryRunCreate, queries } = dryRunRecreation(item, write.desired, context);
  if (dryRunCreate === undefined) return holdWith({}, "event", queries);
  if (dryRunCreate.kind === "created") return checkOwnedClaims(subject);
  const message = `${updateError.message}; it was not recreated, because the replacement would be rejected: ${dryRunCreate.message}`;
  return holdWith(
    { error: { ...updateError, retry: dryRunCreate.retry, message, isReplacementRejected: true } },
    "backoff",
  );
}

function checkOwnedClaims({ item, updateError, context }: RecreateSubject): ApplyCheck {
  const { key, ref, live } = item;
  if (live === undefined || canKeepPods(item)) return PASS;
  const owner = { key, ref, object: live, keepReason: undefined };
  const inputs = { context, orphans: new Map([[key, owner]]) };
  const { value: loss, queries } = findClaimLoss(owner, inputs);
  if (queries.length > 0) return holdWith({}, "event", queries);
  if (loss.kind === "none") return PASS;
  const isUnknown = loss.kind === "unreadable";
  const cause = isUnknown
    ? `the claims in namespace ${loss.namespace} cannot be listed, and it may own some`
    : `${describeClaims(loss)} would be deleted with it; restore the field in Git, or back up the data and delete the object by hand`;
  const message = `${updateError.message}; it was not recreated, because ${cause}`;
  const retry = isUnknown ? "after-wait" : updateError.retry;
  return holdWith(
    { error: { ...updateError, retry, message, isReplacementRejected: true } },
    "backoff",
  );
}
