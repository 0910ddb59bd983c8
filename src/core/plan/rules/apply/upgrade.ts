import { isSideHook } from "../../../manifests/hook-annotations.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { isDesiredApplied } from "../../desired/live-match.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { type Snapshot } from "../../model/snapshot.ts";
import { isHeldAfterUpgrade } from "../../policy/upgrade.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, selfBlocker, type WriteSubject } from "./subject.ts";

/**
 * After an upgrade of the agent, holds the changes that only its new rules ask for. Reverts,
 * restarts and renewals of certificates go on. Whether a hook Job or Pod runs is decided with its run.
 */
export function checkUpgradeHold({ item, write, context }: WriteSubject): ApplyCheck {
  const { snapshot } = context;
  if (!isHeldAfterUpgrade(item.key, snapshot) || item.manifest.hook?.isTask === true) return PASS;
  // Such an object is written only while a hook that needs it is due.
  if (isSideHook(item.manifest.hook) || item.manifest.isRenewal === true) return PASS;
  if (item.live === undefined) return checkCreate(item, write.kind, snapshot);
  // Taking back what a former operator has set is a change, although it looks like a revert.
  if ((item.unmanaged.exemptions?.formerOperators ?? []).length > 0) {
    return blockWith([upgradeBlocker(item, "change it")], "event");
  }
  // After a pre-hook, drift is undone by applying the unchanged manifest.
  if (write.kind === "revert" || write.why === "restart" || isDesiredApplied(item)) return PASS;
  return blockWith([upgradeBlocker(item, "change it")], "event");
}

function checkCreate(
  item: ObjectState,
  kind: WriteSubject["write"]["kind"],
  { upgrade }: Snapshot,
): ApplyCheck {
  if (kind === "change" && item.lastApplied.kind === "known" && !isDesiredApplied(item)) {
    // The revert that is tried next restores it from its stored revision.
    return blockWith([upgradeBlocker(item, "change it")], "event");
  }
  const wasDone = upgrade?.done.has(item.key) === true;
  // A deleted object is restored even if only the new rules can render it.
  const isReinstalled = item.hook?.isInstall === true && upgrade?.isAhead !== true;
  const isRestored = item.lastApplied.kind !== "none" || isReinstalled;
  return isRestored && !wasDone ? PASS : blockWith([upgradeBlocker(item, "create it")], "event");
}

/** @param action What the new rules would do: "change it". */
export function upgradeBlocker(item: ObjectState, action: string): Blocker {
  return selfBlocker(item, { reason: "HeldAfterUpgrade", want: "a sync", have: action });
}
