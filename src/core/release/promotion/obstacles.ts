import { rolloutOf } from "../../plan/stacks/rollout.ts";
import type { CheckStatus } from "../../report/documents/judgement.ts";
import type { PromotionStatus, StackStatus } from "../../report/documents/status-document.ts";
import { isStackOff, withoutReady } from "../../report/documents/status-predicates.ts";
import { explainApproval } from "../../report/messages/incidents.ts";
import { assess, withVerdict } from "../../report/verdict/assessment.ts";
import type { Effects } from "../../report/verdict/effects.ts";
import type { KnownStack } from "./soak.ts";

export interface PromotionHealth {
  readonly state: "healthy" | "unhealthy" | "unknown";
  /** A suspension, missing approval, rollback, hot-fix or skipped object, which holds every commit. */
  readonly hold: string | undefined;
  /** A check that holds every commit. */
  readonly check: string | undefined;
  /** A stall or a failed check, which holds every commit. */
  readonly failure: string | undefined;
  /** What keeps the active commit from counting as healthy, apart from a hold. */
  readonly fault: string | undefined;
}

const FAULTS: Readonly<Partial<Record<Effects["promotion"], string>>> = {
  declaration: "rejects a declaration",
  incomplete: "is not rolled out and healthy",
  pruning: "has not finished pruning",
};

const CHECK_TEXTS: Readonly<Record<CheckStatus["state"], string>> = {
  waiting: "has no result yet",
  passing: "has not passed for long enough",
  unknown: "has no data",
  failing: "is failing",
  failed: "has failed",
};

export function assessPromotionHealth(status: StackStatus): PromotionHealth {
  const { name } = status;
  const hold = findHold(status);
  const { promotion, reasons } = assess(withVerdict(status, false));
  const fault = FAULTS[promotion];
  const holding = status.checks?.filter(({ holds }) => holds) ?? [];
  const worst = holding.find(({ state }) => state === "failed") ?? holding[0];
  // The message may quote a value, which must stay out of Git.
  const check = worst && `the check ${worst.name} of stack ${name} ${CHECK_TEXTS[worst.state]}`;
  const stall = reasons.includes("Stalled") ? `stack ${name} ${FAULTS.incomplete}` : undefined;
  const known = (hold ?? fault) === undefined ? "healthy" : "unhealthy";
  return {
    state: (hold ?? rolloutOf(status)) === undefined ? "unknown" : known,
    hold: hold && `stack ${name} ${hold}`,
    check,
    failure: worst?.state === "failed" ? check : stall,
    fault: fault && `stack ${name} ${fault}`,
  };
}

/** Whether a stack has rolled out its content, and is unready only for a routine event such as a scale-up. */
export function isOnlyPaused(
  status: StackStatus,
  { content, records: [newest] }: Pick<KnownStack, "content" | "records">,
): boolean {
  return (
    newest?.content === content &&
    newest.healthy !== undefined &&
    findHold(status) === undefined &&
    status.problems.length === 0 &&
    status.orphans.every(({ action }) => action === "keep")
  );
}

function findHold(status: StackStatus): string | undefined {
  const { approval, hotfixes = [], objects, rollback, suspended } = status;
  if (approval !== undefined) return explainApproval(approval);
  if (suspended !== undefined && suspended.manual !== true) return "is suspended";
  if (rollback !== undefined) return "is rolled back";
  if (hotfixes.length > 0) return "has a live hot-fix";
  // Skipped objects count as in sync, but the commit was not tested on them.
  const isSkipped =
    isStackOff(status) || withoutReady(objects).some(({ skip }) => skip !== undefined);
  return isSkipped ? "has skipped objects" : undefined;
}

/**
 * Why a stack does not run what the commit has for it. A child stays at the last commit that touched it.
 * @param commit `undefined` for a stack that follows another ref.
 */
export function findLag(
  { name, parent, revision, tip }: StackStatus,
  commit: string | undefined,
): string | undefined {
  if (parent !== undefined) {
    const isBehind = revision === "" || revision !== tip;
    return isBehind ? `stack ${name} has not applied its newest commit` : undefined;
  }
  return revision === (commit ?? revision) ? undefined : `stack ${name} is at another commit`;
}

/** Whether the promotion's status says that it waits for a rollout or prune that has finished. */
export function isOutdatedHold(promotion: PromotionStatus, status: StackStatus): boolean {
  const { proposal, reason, state } = promotion;
  return (
    state === "held" &&
    // An open pull request must not be forgotten in a restart.
    proposal === undefined &&
    status.rollout === "complete" &&
    [FAULTS.incomplete, FAULTS.pruning].some((each) => reason === `stack ${status.name} ${each}`) &&
    assessPromotionHealth(status).fault !== reason
  );
}
