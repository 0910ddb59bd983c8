import type { ObjectKey } from "../../model/object/object-id.ts";
import { mayExceed, parseVersion } from "../../rollout/versions/version.ts";
import { findHoldingDependents, waitsForRollback } from "../context/endpoints.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { imagesOf } from "../images/change.ts";

/**
 * A gate does not wait for a target that waits for its dependents, because that could deadlock. But if
 * these are ahead only because of manual edits, their reverts free the target, and the gate stays closed.
 *
 * @returns Until when the reverts may take, in epoch milliseconds. After that a change from Git may be
 * what they need. `undefined` if the target waits for anything else.
 */
export function findEditDeadline(key: ObjectKey, context: PlanContext): number | undefined {
  const [target, plan] = [context.states.get(key), context.decided.get(key)];
  if (target === undefined || plan === undefined || waitsForRollback(plan)) return undefined;
  const deadlinesMs = findHoldingDependents(context, plan).map((each) => {
    const dependent = context.states.get(each);
    return dependent === undefined ? 0 : findRevertDeadline(dependent, target, context);
  });
  const deadlineMs = Math.min(...deadlinesMs);
  return deadlinesMs.length > 0 && deadlineMs > context.snapshot.nowMs ? deadlineMs : undefined;
}

/** 0 if no revert of a manual edit takes the dependent down to the target's version in Git. */
function findRevertDeadline(
  { history, lastApplied, live, mode, selfHeals, skipStatus }: ObjectState,
  target: ObjectState,
  { snapshot }: PlanContext,
): number {
  const isEnforced = mode.mode === "enforce" && selfHeals !== false && !skipStatus.skip;
  if (!isEnforced || live === undefined || lastApplied.kind !== "known") return 0;
  const [appliedText, liveText, allowedText] = [
    lastApplied.desired.expected,
    live,
    target.wanted.expected,
  ].map((body) => imagesOf(body, snapshot).version);
  const [applied, allowed] = [parseVersion(appliedText), parseVersion(allowedText)];
  if (!applied || !allowed || mayExceed(applied, allowed, "full")) return 0;
  if (liveText !== appliedText) return Infinity;
  const revertedAtMs = history.fights.whole?.lastMs;
  return revertedAtMs === undefined ? 0 : revertedAtMs + snapshot.rules.progressDeadlineMs;
}
