import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, GateSubject } from "./subject.ts";

/**
 * Defers the change or creation of a workload to the next pass if this pass writes one of its
 * Secrets or ConfigMaps, and the new content is not known yet. The workload's restart marks need
 * the digest of that content. A revert keeps the old marks, so it need not wait.
 */
export function checkPendingConfigSources({ item, write }: GateSubject): ApplyCheck {
  const { live, restart } = item;
  const isDeferred = (write.kind === "change" || live === undefined) && restart.waitsForConfigWrite;
  return isDeferred ? holdWith({ waitsForNextPass: true }, "event") : PASS;
}
