import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, GateSubject } from "./subject.ts";

/**
 * Defers a change or a create to the next pass if this pass writes one of its Secrets or ConfigMaps and the new content is not
 * known yet. A revert of an existing object does not record that content, so it proceeds.
 */
export function checkPendingSources({ item: { live, restart }, write }: GateSubject): ApplyCheck {
  const isDeferred = (write.kind === "change" || live === undefined) && restart.waitsForSource;
  return isDeferred ? holdWith({ waitsForNextPass: true }, "event") : PASS;
}
