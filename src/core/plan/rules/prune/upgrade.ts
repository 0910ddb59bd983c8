import { isHeldAfterUpgrade } from "../../policy/upgrade.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** After an upgrade of the agent, holds the prunes that only its new rules ask for. */
export function checkUpgradeHold({ orphan, context }: PruneSubject): PruneCheck {
  const { confirmedPrune, desired, upgrade } = context.snapshot;
  // The previous version had asked for this confirmation.
  if (upgrade?.refused.has(orphan.key) === true && confirmedPrune === desired.revision) return PASS;
  return isHeldAfterUpgrade(orphan.key, context.snapshot)
    ? holdFor({ code: "UpgradeHold" }, "event")
    : PASS;
}
