import type { Message } from "../../rollout/messages/message.ts";
import type { PromotionStatus, StackStatus } from "../../state/status/status-document.ts";
import { isStackOff, withoutReady } from "../../state/status/status-predicates.ts";
import { assess, withVerdict } from "../../state/verdict/assessment.ts";
import type { Effects, Reason } from "../../state/verdict/effects.ts";
import type { KnownStack } from "./soak.ts";

export interface PromotionHealth {
  readonly state: "healthy" | "unhealthy" | "unknown";
  /** A suspension, missing approval, rollback, hot-fix or skipped object, which holds every commit. */
  readonly hold: Message | undefined;
  /** A check that holds every commit. */
  readonly check: Message | undefined;
  /** A stall or a failed check, which holds every commit. */
  readonly failure: Message | undefined;
  /** What keeps the active commit from counting as healthy, apart from a hold. */
  readonly fault: Message | undefined;
}

const FAULTS: Readonly<
  Partial<Record<Effects["promotion"], "StackRejectsChild" | "StackIncomplete" | "StackPruning">>
> = {
  declaration: "StackRejectsChild",
  incomplete: "StackIncomplete",
  pruning: "StackPruning",
};

const CHECK_CODES = {
  waiting: "CheckWaiting",
  passing: "CheckTooShort",
  unknown: "CheckUnknown",
  failing: "CheckFailing",
  failed: "CheckHasFailed",
} as const;

export function assessPromotionHealth(status: StackStatus): PromotionHealth {
  const { name: stack } = status;
  const hold = findHold(status);
  const { promotion, reasons } = assess(withVerdict(status, false));
  const fault = FAULTS[promotion];
  const holding = status.checks?.filter(({ holds }) => holds) ?? [];
  const worst = holding.find(({ state }) => state === "failed") ?? holding[0];
  // The message may quote a value, which must stay out of Git.
  const check = worst && { code: CHECK_CODES[worst.state], name: worst.name, stack };
  const stall = reasons.includes("Stalled")
    ? ({ code: "StackIncomplete", stack } as const)
    : undefined;
  const known = (hold ?? fault) === undefined ? "healthy" : "unhealthy";
  return {
    state: (hold ?? status.rollout) === undefined ? "unknown" : known,
    hold,
    check,
    failure: worst?.state === "failed" ? check : stall,
    fault: fault && { code: fault, stack },
  };
}

/** The objects are ready despite these, and waiting ends none of them. */
const LASTING_REASONS: ReadonlySet<Reason> = new Set([
  "ScaledToZero",
  "VersionSkew",
  "PruneSkipped",
]);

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
    status.orphans.every(({ action }) => action === "keep") &&
    !assess(status).reasons.some((each) => LASTING_REASONS.has(each))
  );
}

function findHold(status: StackStatus): Message | undefined {
  const { approval, hotfixes = [], name: stack, objects, rollback, suspended } = status;
  if (approval !== undefined) return { code: "StackUnapproved", stack, count: approval.changes };
  if (suspended !== undefined && suspended.manual !== true) {
    return { code: "StackSuspended", stack };
  }
  if (rollback !== undefined) return { code: "StackRolledBack", stack };
  if (hotfixes.length > 0) return { code: "StackHotfixed", stack };
  // Even if a skipped object has the commit, nothing has judged its health.
  const isSkipped =
    isStackOff(status) || withoutReady(objects).some(({ skip }) => skip !== undefined);
  return isSkipped ? { code: "StackSkips", stack } : undefined;
}

/**
 * Why a stack does not run what the commit has for it. A child stays at the last commit that touched it.
 * @param commit `undefined` for a stack that follows another ref.
 */
export function findLag(
  { name: stack, parent, revision, tip }: StackStatus,
  commit: string | undefined,
): Message | undefined {
  if (parent !== undefined) {
    const isBehind = revision === "" || revision !== tip;
    return isBehind ? { code: "StackBehind", stack } : undefined;
  }
  return revision === (commit ?? revision) ? undefined : { code: "StackElsewhere", stack };
}

/** Whether the promotion's status says that it waits for a rollout or prune that has finished. */
export function isOutdatedHold(promotion: PromotionStatus, status: StackStatus): boolean {
  const { proposal, state, why } = promotion;
  return (
    state === "held" &&
    // An open pull request must not be forgotten in a restart.
    proposal === undefined &&
    promotion.failureNotified === undefined &&
    status.rollout === "complete" &&
    (why?.code === "StackIncomplete" || why?.code === "StackPruning") &&
    why.stack === status.name &&
    assessPromotionHealth(status).fault?.code !== why.code
  );
}
