import { describeValidationError } from "../../model/base/problem.ts";
import { countText, truncate } from "../../model/base/text.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import {
  findLastingFault,
  isOpenDrift,
  isSettled,
  isTipRejected,
  withoutReady,
} from "../../state/status/status-predicates.ts";
import { assess, type StackVerdict } from "../../state/verdict/assessment.ts";
import type { StackGroup } from "../../state/verdict/effects.ts";
import { findRequiredAction, reasonOfError } from "../../state/verdict/reasons.ts";
import type { ListedStack } from "../../state/verdict/triage.ts";
import { explainCheck, findFailedCheck, findHoldingCheck } from "../../state/wording/checks.ts";
import { createObjectNamer, type ObjectNamer, PHASE_NAMES } from "../../state/wording/objects.ts";
import { explainCause } from "../../state/wording/stalls.ts";
import { explainHeld } from "./blockers.ts";
import { explainDriftWithValues } from "./drift.ts";
import { describeApiError } from "./errors.ts";
import { explainOrphan } from "./outcomes.ts";
import { explainPromotion, explainVersionPromotion } from "./promotion.ts";
import { describeState } from "./stack-state.ts";

/** With more stacks than this, the status page and `lockstep status` show an overview. */
export const DETAILED_STACKS_MAX = 8;

/** A stack as an overview shows it. */
export interface StackRow {
  readonly group: StackGroup;
  /** The stack's state in a sentence. */
  readonly state: string;
  /** The most severe finding, in one line. Empty if `state` says all that is known. */
  readonly cause: string;
}

/** Long enough for a finding that ends with a command and a full commit id. */
const CAUSE_LENGTH_MAX = 400;

/** A stack's group in the overview, its state, and the cause of that. */
export function describeStack({ status, mode }: ListedStack): StackRow {
  const verdict = assess(status, mode);
  const cause = findCause(status, verdict).replaceAll(/\s+/g, " ");
  return {
    group: verdict.group,
    state: describeState(status, verdict).text,
    cause: truncate(cause, CAUSE_LENGTH_MAX),
  };
}

function findCause(stack: StackStatus, { group }: StackVerdict): string {
  if (["in-sync", "approval", "paused", "on-hold", "waiting"].includes(group)) return "";
  const nameOf = createObjectNamer(stack);
  // With `notEnforcing`, the statuses of the objects may be out of date.
  const delay = stack.notEnforcing === undefined ? findDelay(stack, nameOf) : undefined;
  return findFault(stack, nameOf) ?? delay ?? "";
}

/** The size of a cluster: `200 stacks, 4000 objects`. */
export function describeSize(stacks: readonly StackStatus[]): string {
  const objectCount = stacks.reduce((sum, { objects }) => sum + objects.length, 0);
  return `${countText(stacks.length, "stack")}, ${countText(objectCount, "object")}`;
}

/** Describes the most severe fault: an error, stall, deadlock or other failure. */
function findFault(stack: StackStatus, nameOf: ObjectNamer): string | undefined {
  const { refusals, problems, cycles, notEnforcing } = stack;
  // An error with an empty id affects the whole stack. One in publishing stops no sync, so it comes last.
  const stackErrors = refusals.filter(({ id, code }) => id === "" && code !== "held-by-parent");
  const syncError = stackErrors.find((each) => reasonOfError(each) !== "PublishFailed");
  if (syncError !== undefined) return describeApiError(syncError);
  const [problem] = problems;
  if (problem !== undefined && isTipRejected(stack)) return describeValidationError(problem);
  const apiError = refusals.find(({ id }) => id !== "");
  if (apiError !== undefined) return describeApiError(apiError);
  const objectFault = notEnforcing === undefined ? findObjectFault(stack, nameOf) : undefined;
  if (objectFault !== undefined) return objectFault;
  const validationError = problem ?? stack.children?.rejected[0];
  if (validationError !== undefined) return describeValidationError(validationError);
  const [cycle] = cycles;
  if (cycle !== undefined) return [...cycle, ...cycle.slice(0, 1)].map(nameOf).join(" waits for ");
  const otherError = stackErrors[0] ?? refusals[0];
  return findPromotionFault(stack) ?? (otherError && describeApiError(otherError));
}

function findPromotionFault({ promotion, versionPromotion }: StackStatus): string | undefined {
  if (promotion?.state === "failed") return explainPromotion(promotion);
  return versionPromotion?.state === "failed"
    ? explainVersionPromotion(versionPromotion)
    : undefined;
}

function findObjectFault(stack: StackStatus, nameOf: ObjectNamer): string | undefined {
  const check = findFailedCheck(stack);
  if (check !== undefined) return `the metric check ${explainCheck(check, nameOf)}`;
  const unready = withoutReady(stack.objects);
  const stalled = unready.filter(({ phase }) => phase === "Stalled");
  const stalledObject = stalled.find(({ cause }) => cause !== undefined) ?? stalled[0];
  if (stalledObject !== undefined) return describeObject(stalledObject, nameOf);
  for (const object of unready) {
    const action = findRequiredAction(object);
    if (action === undefined) continue;
    const name = nameOf(object.id);
    return "to" in action ? `${name} ${explainHeld(action, nameOf)}` : `${name}: ${action.message}`;
  }
  return undefined;
}

/**
 * Describes what keeps a stack without faults out of sync. It picks the unsettled object in the
 * lowest tier, because higher tiers may be waiting for it.
 */
function findDelay(stack: StackStatus, nameOf: ObjectNamer): string | undefined {
  const check = findHoldingCheck(stack);
  if (check !== undefined) return `the metric check ${explainCheck(check, nameOf)}`;
  const [object] = withoutReady(stack.objects)
    .filter((each) => !isSettled(each))
    .toSorted((a, b) => a.tier - b.tier);
  if (object !== undefined) return describeObject(object, nameOf);
  const drift = stack.drift.find(isOpenDrift);
  if (drift !== undefined) return `${nameOf(drift.id)}: ${explainDriftWithValues(drift)}`;
  for (const each of withoutReady(stack.objects)) {
    const fault = findLastingFault(each);
    if (fault !== undefined) return `${nameOf(each.id)}: ${fault.message}`;
  }
  const orphan = stack.orphans.find(({ action }) => action !== "keep") ?? stack.orphans[0];
  return orphan && `${nameOf(orphan.id)}: ${explainOrphan(orphan, stack)}`;
}

function describeObject(object: ObjectStatus, nameOf: ObjectNamer): string {
  const { id, phase, cause, blockers, conditions } = object;
  if (cause !== undefined) return `${nameOf(id)}: ${explainCause(cause)}`;
  const [blocker] = blockers;
  if (blocker !== undefined) return `${nameOf(id)} ${explainHeld(blocker, nameOf)}`;
  if (phase === "Pending" && object.mode === "observe") {
    return `${nameOf(id)} differs from Git, and is only observed`;
  }
  // A `Hook` condition only names the hook's phase. The next one says what the hook waits for.
  const [first, second] = conditions.filter(({ message }) => message !== "");
  const detail = ((first?.type === "Hook" ? second : undefined) ?? first)?.message;
  return `${nameOf(id)} is ${PHASE_NAMES[phase].toLowerCase()}${detail === undefined ? "" : `: ${detail}`}`;
}
