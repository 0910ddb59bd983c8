import { dryRunRecreation } from "../../apply/recreate.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, RecreateSubject } from "./subject.ts";

/** Holds a recreate until the API server has accepted a dry-run create of the replacement. */
export function checkReplacement(subject: RecreateSubject): ApplyCheck {
  const { item, write, updateError, context } = subject;
  const { value: dryRunCreate, queries } = dryRunRecreation(item, write.desired, context);
  if (dryRunCreate === undefined) return holdWith({}, "event", queries);
  if (dryRunCreate.kind === "created") return PASS;
  const message = `${updateError.message}; it was not recreated, because the replacement would be rejected: ${dryRunCreate.message}`;
  return holdWith(
    { error: { ...updateError, retry: dryRunCreate.retry, message, isReplacementRejected: true } },
    "backoff",
  );
}
