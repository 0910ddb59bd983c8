import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, GateSubject } from "./subject.ts";

/**
 * Defers a change or a create to the next pass if this pass writes one of its Secrets or ConfigMaps and the new content is not
 * known yet. Those writes store a digest of the content in an annotation. A revert keeps the old digest, so it need not wait.
 */
export function checkPendingSources({ item: { live, restart }, write }: GateSubject): ApplyCheck {
  const isDeferred = (write.kind === "change" || live === undefined) && restart.waitsForConfigWrite;
  return isDeferred ? holdWith({ waitsForNextPass: true }, "event") : PASS;
}
