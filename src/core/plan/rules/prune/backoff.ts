import { DELETE_HASH } from "../../model/plan.ts";
import { findCycleMembers } from "../../prune/inputs.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds a prune until the retry time, if the API server rejected the delete of the orphan or of
 * another orphan in its dependency cycle.
 */
export function checkDeleteBackoff({ orphan, inputs, context }: PruneSubject): PruneCheck {
  for (const { key } of findCycleMembers(orphan.key, inputs)) {
    const refused = context.snapshot.history.get(key)?.refused;
    if (refused?.desiredHash === DELETE_HASH && context.snapshot.nowMs < refused.retryAtMs) {
      return holdFor({ code: "DeleteRefused", quote: refused.error.message }, "backoff");
    }
  }
  return PASS;
}
