import { probeRecreation } from "../../apply/recreate.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, RecreateSubject } from "./subject.ts";

/** Holds a recreate until the API server has accepted a dry-run create of the replacement. */
export function checkReplacement({
  item,
  write,
  updateError,
  context,
}: RecreateSubject): ApplyCheck {
  const { value: probe, queries } = probeRecreation(item, write.desired, context);
  if (probe === undefined) return holdWith({}, "event", queries);
  if (probe.kind === "created") return PASS;
  const message = `${updateError.message}; it was not recreated, because the replacement would be rejected: ${probe.message}`;
  return holdWith(
    { error: { ...updateError, retry: probe.retry, message, isReplacementRejected: true } },
    "backoff",
  );
}
