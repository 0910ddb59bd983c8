import { assessLiveRollout } from "../context/endpoints.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { hasGitValues, isDesiredApplied, matchesManifest } from "../desired/live-match.ts";
import { isTreatedAsExternal, type ObjectState } from "../desired/object-state.ts";
import type { Condition } from "../model/plan.ts";

/**
 * Reports a change from Git that a skip, or the mode `off` of the whole stack, keeps from being live. The mode of
 * an object or a kind is different: it says that the change is not meant to be applied.
 */
export function describeDeferral(item: ObjectState, context: PlanContext): readonly Condition[] {
  const { mode, origin } = item.mode;
  const isStackOff = mode === "off" && origin === "stack";
  const isSkipped = item.skipStatus.skip !== undefined && !isTreatedAsExternal(item);
  if (!(isStackOff || isSkipped) || hasLastChange(item, context)) return [];
  const cause = isStackOff ? "the stack is off" : "it is skipped";
  return [{ type: "Deferred", message: `Git's last change is not live, because ${cause}` }];
}

function hasLastChange(item: ObjectState, context: PlanContext): boolean {
  const { jobOutcome, live, manifest, restart, sharing } = item;
  if (jobOutcome !== undefined || sharing?.isReadOnly === true) return true;
  if (live === undefined || restart.changedSources.length > 0) return false;
  if (manifest.isImplicit === true) return true;
  const { memos } = context.snapshot;
  // Mode `off` has no drift check that would report an edit.
  if (isDesiredApplied(item)) {
    return (
      item.mode.mode !== "off" || memos.call(matchesManifest, live, item.wanted.expected, true)
    );
  }
  // Someone may have made the change by hand.
  return hasGitValues(item, memos) && assessLiveRollout(manifest.id, context).kind === "ok";
}
