import { OTHER_TEAM } from "../../state/status/other-team.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { withoutReady } from "../../state/status/status-predicates.ts";
import { assess } from "../../state/verdict/assessment.ts";
import { findRollbackTime, isUpAgain } from "../../state/verdict/concerns.ts";
import type { Reason } from "../../state/verdict/effects.ts";
import { isRecovering } from "../../state/verdict/stuck-objects.ts";
import type { Triaged } from "../../state/verdict/triage.ts";
import { deadlineText } from "../messages/incidents.ts";
import { type Advice, joinAdvice } from "./advice.ts";
import { adviseOnFailure } from "./failures.ts";
import { adviseOnErrors, adviseOnFinalizer, adviseOnHolds } from "./holds.ts";

/**
 * A stack's next step, for the list, its page and `lockstep status`. It follows from who must act, so it
 * cannot contradict the list's heading. An ordinary rollout has none. Nor has an error, whose own message
 * gives the remedy.
 * @param nowMs If given, a deadline also shows the time left.
 */
export function findNextStep(
  { cause, need, stack: { status } }: Triaged,
  nowMs?: number,
): Advice | undefined {
  if (cause !== undefined) {
    return { parts: ["see stack ", { stack: cause }, ", which is the cause"] };
  }
  switch (need) {
    case "needs-person":
      return advise(status) ?? adviseOnReason(status);
    case "affected":
      return pointToOtherTeam(status) ?? advise(status);
    case "automatic":
      return predict(status, nowMs);
    case "left-alone":
      return adviseOnHolds(status);
    case "in-sync":
      return undefined;
  }
}

function advise(status: StackStatus): Advice | undefined {
  return joinAdvice([adviseOnFailure(status), adviseOnHolds(status)]);
}

function pointToOtherTeam({ faults = [], objects }: StackStatus): Advice | undefined {
  const isHidden =
    faults.some(({ object }) => object === OTHER_TEAM) ||
    withoutReady(objects).some(({ blockers }) => blockers.some(({ to }) => to === OTHER_TEAM));
  return isHidden
    ? { parts: [`the cause is in ${OTHER_TEAM}. Ask that team if this lasts`] }
    : undefined;
}

const REASON_STEPS: Readonly<Partial<Record<Reason, (status: StackStatus) => string>>> = {
  ManifestInvalid: adviseOnErrors,
  DeclarationRejected: adviseOnErrors,
  Unobserved: () => "check that an agent runs the stack",
};

function adviseOnReason(status: StackStatus): Advice | undefined {
  const [reason] = assess(status).reasons;
  const step = reason && REASON_STEPS[reason]?.(status);
  return step === undefined ? undefined : { parts: [step] };
}

function predict(status: StackStatus, nowMs?: number): Advice | undefined {
  const { hotfixes = [], suspended, window } = status;
  const deadlines = [
    ["it resumes", suspended?.until],
    ["if it still fails, it rolls back", findRollbackTime(status)],
    ["the change is deployed", window?.opensAt],
    ["the hot-fix ends", hotfixes.map(({ until }) => until).toSorted()[0]],
  ] as const;
  const [what, at] = deadlines.find(([, time]) => time) ?? [];
  const outlook = at ? `${what} at ${deadlineText(at, nowMs)}` : describeRecovery(status);
  const parts =
    outlook === undefined ? adviseOnFinalizer(status) : [`nothing to do yet: ${outlook}`];
  return parts && { parts };
}

function describeRecovery({
  faults = [],
  objects,
  unobserved,
  watch,
}: StackStatus): string | undefined {
  if (unobserved) {
    return watch?.state === "watched" ? "a new leader is about to check it" : undefined;
  }
  const unready = withoutReady(objects);
  if (unready.some(isUpAgain)) return "its pods are ready again, and must now stay up";
  // That is the kubelet's longest back-off.
  if (faults.some(({ recoveredAt }) => recoveredAt)) return "its pods try again within 5 minutes";
  return unready.some(isRecovering) ? "its pods have exited, and may still recover" : undefined;
}
