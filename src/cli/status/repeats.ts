import { describeState } from "../../core/report/messages/stack-state.ts";
import { reasonLabel } from "../../core/rollout/stall-reasons.ts";
import { CHECK_FAILED, isSelfBlocker } from "../../core/rollout/verdict.ts";
import type {
  BlockerStatus,
  ObjectStatus,
  StackStatus,
} from "../../core/state/status/status-document.ts";
import { listFailedHooks } from "../../core/state/status/status-predicates.ts";
import { explainCheck, findFailedCheck } from "../../core/state/wording/checks.ts";
import { createObjectNamer, withoutListedConditions } from "../../core/state/wording/objects.ts";
import { DRIFTS_MAX, FIGHTS_MAX } from "./findings.ts";
import { withoutRepeatedErrors } from "./summary.ts";

/** Puts the objects in rollout order, and leaves out what another line of the stack's full status says. */
export function withoutRepeats(stack: StackStatus): StackStatus {
  const causes = new Map(stack.objects.map(({ id, cause }) => [id, cause]));
  const listed = {
    drift: stack.drift.slice(0, DRIFTS_MAX),
    fights: stack.fights.slice(0, FIGHTS_MAX),
  };
  const hasRetryNote = listFailedHooks(stack).length > 0;
  function shortenMessage({
    finding,
    message,
    reason,
  }: NonNullable<ObjectStatus["cause"]>): string {
    if (reason === CHECK_FAILED && findFailedCheck(stack) !== undefined) return "";
    return hasRetryNote ? (finding ?? message) : message;
  }
  const quotedErrors = new Set<string>();
  function shortenBlocker(blocker: BlockerStatus): BlockerStatus {
    const { have, reason, to } = blocker;
    if (!["Stalled", "Refused", "Unreadable"].includes(reason) || isSelfBlocker(blocker)) {
      return blocker;
    }
    const cause = reason === "Unreadable" ? undefined : causes.get(to);
    if (cause !== undefined) return { ...blocker, have: `it ${reasonLabel(cause.reason)}` };
    if (quotedErrors.has(`${to} ${have}`)) return { ...blocker, have: "it is explained above" };
    quotedErrors.add(`${to} ${have}`);
    return blocker;
  }
  const sorted = withoutRepeatedErrors(stack).objects.toSorted((a, b) => a.tier - b.tier);
  const objects = sorted.map((object): ObjectStatus => {
    const { cause, warning, ...rest } = withoutListedConditions(object, listed);
    return {
      ...rest,
      ...(cause && { cause: { ...cause, message: shortenMessage(cause) } }),
      ...(warning && !repeatsCause(warning, object) && { warning }),
      blockers: object.blockers.map(shortenBlocker),
    };
  });
  const state = describeState(stack).text;
  const name = createObjectNamer(stack);
  const checks = (stack.checks ?? []).filter((each) => !state.includes(explainCheck(each, name)));
  return { ...stack, objects, checks };
}

/** The kubelet and the scheduler write most failures into both the pod's status and an Event. */
function repeatsCause(
  { message, reason }: NonNullable<ObjectStatus["warning"]>,
  { cause, conditions }: ObjectStatus,
): boolean {
  if (reason === "BackOff" && cause?.lastExit !== undefined) return true;
  const texts = [cause?.reason, cause?.message, ...conditions.map((each) => each.message)];
  const quote = message.replace(/^Error: /, "");
  return quote !== "" && texts.some((each) => each?.includes(quote));
}
