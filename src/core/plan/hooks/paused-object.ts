import { isSecurityKind } from "../../drift/fights/security-fields.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { hasChange } from "../desired/hook-runs.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { DriftDecision } from "../drift/detection.ts";
import { decideHotfix } from "../drift/hotfix.ts";
import { findDriftToRevert, isWritable } from "../drift/revert.ts";
import { modeOf, NO_SELF_HEAL } from "../model/mode.ts";
import { isHeldAfterUpgrade } from "../policy/upgrade.ts";
import { findPause } from "./pause.ts";

/**
 * Marks an object that the stack's pause covers. An object that matches Git needs no mark, and does
 * not read the pause, so it is not replanned when that changes.
 *
 * @param drift `undefined` if a hold prevents the drift check.
 */
export function withHookPause(
  item: ObjectState,
  drift: DriftDecision | undefined,
  context: PlanContext,
): ObjectState {
  const isDrifted = mayBeDrifted(item, drift);
  if (!(isDrifted || item.isPending) || isAlwaysEnforced(item)) return item;
  const { stage, objects, endsAtMs } = context.computeOncePerPlan(findPause);
  if (stage === "none") return item;
  const isChanged = hasChange(item, context.snapshot.memos);
  if (objects !== "all" && !objects.has(item.key) && !isChanged) return item;
  const hookPause = { stage, isDrifted, endsAtMs };
  if (stage !== "apply") return { ...item, hookPause };
  const applied = withSelfHeal(item, context);
  const driftToRestore = drift && decideHotfix(item, drift, context.snapshot).drift;
  const needsApply =
    isChanged || (applied.selfHeals !== false && mayBeDrifted(item, driftToRestore));
  return needsApply && mayBeApplied(applied, context) ? { ...applied, hookPause } : item;
}

/** No apply follows the hooks for an object that an upgrade holds, so a revert must undo its drift. */
function mayBeApplied(item: ObjectState, { snapshot }: PlanContext): boolean {
  const isSkipped = item.skipStatus.skip !== undefined;
  return isWritable(item) && !isSkipped && !isHeldAfterUpgrade(item.key, snapshot);
}

function mayBeDrifted(item: ObjectState, drift: DriftDecision | undefined): boolean {
  if (item.lastApplied.kind === "none") return false;
  if (item.live === undefined || drift === undefined || drift.isDriftUnknown) return true;
  return findDriftToRevert(drift, "all").length > 0;
}

function isAlwaysEnforced({ manifest }: ObjectState): boolean {
  return isSecurityKind(manifest.id) || manifest.hook?.isTask === true;
}

/** Restores what a hook changed despite `apply.selfHeal: false`, if the stack's tool would. */
function withSelfHeal(item: ObjectState, { snapshot: { rules } }: PlanContext): ObjectState {
  if (item.selfHeals !== false || !rules.profile.appliesAllAfterHooks) return item;
  const mode = item.mode.mark === NO_SELF_HEAL ? modeOf(item.manifest, rules) : item.mode;
  return { ...item, selfHeals: true, mode };
}
