import { isHeldAfterUpgrade } from "../../policy/upgrade.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** After an upgrade of the agent, holds the prunes that only its new rules ask for. */
export function checkUpgradeHold({ orphan, context }: PruneSubject): PruneCheck {
  return isHeldAfterUpgrade(orphan.key, context.snapshot)
    ? holdFor({ code: "UpgradeHold" }, "event")
    : PASS;
}
