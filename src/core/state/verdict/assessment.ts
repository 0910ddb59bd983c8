import type { Mode } from "../../model/base/mode.ts";
import { HOLDS, type Hold } from "../status/children-status.ts";
import type { StackStatus } from "../status/status-document.ts";
import { isAllHeld, isSettled, isStackOff, withoutReady } from "../status/status-predicates.ts";
import { EFFECTS, type Effects, REASONS, type Reason, type StackGroup } from "./effects.ts";
import { findReasons } from "./reasons.ts";

/** A stack's reasons for being out of sync, and the most severe value in each column of `EFFECTS`. */
export interface StackVerdict
  extends Pick<Effects, "progress" | "history" | "notifies" | "promotion"> {
  /** In the order of `EFFECTS`. Empty if the stack is in sync. */
  readonly reasons: readonly Reason[];
  readonly group: StackGroup;
  readonly tone: Effects["tone"] | "good";
  readonly exitCode: Effects["exitCode"] | 0;
  /** Set if the stack and its children differ from Git only on purpose. */
  readonly hold: Hold | undefined;
  readonly rollout: NonNullable<StackStatus["rollout"]>;
  readonly commitStatus: "failure" | "pending" | "success";
  /** Whether it will make no more progress by itself. A target outside the stack may still progress. */
  readonly isQuiescent: boolean;
}

/**
 * Judges a status. It reads only stored fields, so a status of an earlier release works too.
 * @param mode The configured mode. A status has modes only on its objects, and a parent may have none.
 */
export function assess(status: StackStatus, mode?: Mode): StackVerdict {
  const found = findReasons(status);
  const reasons = REASONS.filter((each) => found.has(each));
  const effects = reasons.map((each): Effects => EFFECTS[each]);
  /** The first of `values` that a reason has in this column. */
  function worst<Column extends keyof Effects, Value extends Effects[Column], const Default>(
    column: Column,
    values: readonly Value[],
    otherwise: Default,
  ): Value | Default {
    return values.find((value) => effects.some((each) => each[column] === value)) ?? otherwise;
  }
  const hold = worst("hold", ["prevents", ...HOLDS], findChildHold(status));
  const isPaused = isPausedWithoutFault(status, reasons);
  const { group, tone } = effects[0] ?? { group: "in-sync", tone: "good" };
  // Git suspends a stack by observing it, so such a stack can still be known to match.
  const isWaiting = isPaused && !(status.suspendedInGit !== undefined && reasons.length === 0);
  const needsApproval = status.approval && (tone !== "bad" || isEndedBySync(reasons[0], status));
  return {
    reasons,
    group: isPaused ? "paused" : chooseGroup(needsApproval ? "approval" : group, status, mode),
    tone: isWaiting || needsApproval ? "wait" : tone,
    exitCode: worst("exitCode", [3, 2, 1], 0),
    progress: worst("progress", ["stops", "continues"], "none"),
    isQuiescent: status.suspended !== undefined || worst("progress", ["continues"], "") === "",
    hold: hold === "prevents" ? undefined : hold,
    rollout: worst("rollout", ["incomplete", "pruning"], "complete"),
    commitStatus: isWaiting ? "pending" : worst("commitStatus", ["failure", "pending"], "success"),
    history: worst("history", ["failed", "in-progress"], "none"),
    notifies: worst("notifies", ["commit-rejected", "stalled", "blocked"], "none"),
    promotion: worst(
      "promotion",
      ["rollback", "declaration", "incomplete", "hotfix", "pruning"],
      "none",
    ),
  };
}

/**
 * Sets `inSync`, which nothing else may do.
 * @param isVerified Whether the last pass compared every object with the newest commit, and found no open
 * drift and nothing left to write. The status does not show that otherwise.
 */
export function withVerdict(status: Omit<StackStatus, "inSync">, isVerified: boolean): StackStatus {
  const verified = { ...status, inSync: isVerified };
  return isVerified && findReasons(verified).size > 0 ? { ...status, inSync: false } : verified;
}

/** Whether all is applied, and only watch events or the progress deadline can change the status. */
export function awaitsOnlyRollouts(status: StackStatus): boolean {
  return (
    assess(status).reasons.join() === "RollingOut" &&
    status.lints.length === 0 &&
    withoutReady(status.objects).every(
      (each) => isSettled(each) || each.phase === "ApplyingChanges",
    )
  );
}

/** A sync also reverts drift, prunes if asked, and updates declarations, which have no reason of their own. */
function isEndedBySync(reason: Reason | undefined, { approval }: StackStatus): boolean {
  if (reason === "PruneHeld") return approval?.prune === true;
  return reason === "Reverting" || reason === "Unverified";
}

/** A suspension is no reason, because a suspended stack may match Git. It hides all but these reasons. */
const REASONS_ABOVE_SUSPENSION: readonly (Reason | undefined)[] = [
  "RequestFailed",
  "Throttled",
  "PublishFailed",
  "NotEnforcing",
];

function isPausedWithoutFault(status: StackStatus, [reason]: readonly Reason[]): boolean {
  const { suspended, suspendedInGit } = status;
  if (REASONS_ABOVE_SUSPENSION.includes(reason)) return false;
  if (suspended !== undefined && suspended.manual !== true) return true;
  if (suspendedInGit !== undefined) return reason !== "TipInvalid";
  return isStackOff(status) && (reason === undefined || EFFECTS[reason].notifies === "none");
}

/** Applies what affects the overview, but not `inSync`. */
function chooseGroup(group: StackGroup, status: StackStatus, mode: Mode | undefined): StackGroup {
  if (group === "in-sync" && mode === "off") return "paused";
  return status.cycles.length > 0 || status.promotion?.state === "failed" ? "failing" : group;
}

function findChildHold({ children }: StackStatus): Hold | undefined {
  return HOLDS.find((each) => (children?.onHold?.[each] ?? 0) > 0);
}

/** Whether a stack of the group `progressing` only waits at closed gates. */
export function isHeld(status: StackStatus, { group, reasons: [reason] }: StackVerdict): boolean {
  if (group !== "progressing") return false;
  return reason === "RollingOut"
    ? status.rollback === undefined && isAllHeld(status)
    : reason === "Held";
}
