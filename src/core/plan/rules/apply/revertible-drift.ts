import { needsRevert } from "../../drift/detection.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, RecreateSubject } from "./subject.ts";

/**
 * Holds a recreate while the object has drift that can be reverted, because drift is never a reason
 * to delete. After the revert, a later pass checks whether Git's change is still rejected.
 */
export function checkRevertibleDrift({ item, drift }: RecreateSubject): ApplyCheck {
  const hasForeignFields = drift.transfers.length > 0 && drift.found.some(needsRevert);
  const canRevert = item.lastApplied.kind === "known" && drift.dryRunError?.code !== "immutable";
  return hasForeignFields && canRevert ? holdWith({}, "event") : PASS;
}
