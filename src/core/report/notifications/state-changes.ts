import type { Digest } from "../../model/base/digest.ts";
import { shortCommit } from "../../model/base/text.ts";
import { findHold } from "../documents/holds.ts";
import type { Change } from "../documents/notification.ts";
import type { RolloutRecord } from "../documents/rollout-record.ts";
import type { DriftStatus, StackStatus, SuspensionStatus } from "../documents/status-document.ts";
import { isStackOff, withoutReady } from "../documents/status-predicates.ts";
import { type AdviceInput, findUnreportedFindings, listFindingKeys } from "./findings.ts";
import {
  findHotfixChanges,
  findRollbackChange,
  findSuspensionChange,
  listInterventions,
} from "./interventions.ts";
import { FINDINGS_MAX, type Notified } from "./notified.ts";
import { type AssessedStack, assessObstacles } from "./obstacles.ts";
import { advanceOutage, describeRecovery, findDueTime } from "./outage.ts";

const DIGEST_LENGTH = 10;

interface Settings {
  readonly deadlineMs: number;
  /** False for a child at its parent's commit, whose rollout the parent reports. */
  readonly reportsRollouts: boolean;
  readonly digest: Digest;
}

export interface StackView extends AssessedStack, AdviceInput {
  /** The stack's own suspension, not an inherited one. */
  readonly suspension: SuspensionStatus | undefined;
  /** Whether `onFailure` has acted on the stack itself, and not only on a child. */
  readonly hasFailed?: boolean;
  readonly nowMs: number;
}

/** Compares the passes of one stack, and produces one notification for each state that begins or ends. */
export class StateChanges {
  readonly #settings: Settings;
  #notified: Notified = {};
  /** How far the rollout in progress has come, and since when. */
  #progress: { readonly key: string; readonly atMs: number } | undefined;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  get notified(): Notified {
    return this.#notified;
  }

  /** When a `blocked` is due unless the stack recovers. */
  get dueAtMs(): number | undefined {
    return findDueTime(this.#notified.outage, this.#settings.deadlineMs);
  }

  /**
   * Continues from what an earlier run or another leader stored.
   * @param stored The stored status. If `notified` is missing, as after an upgrade, everything in this
   * status counts as reported.
   */
  restore(notified: Notified | undefined, stored?: StackView): void {
    this.#notified = notified ?? {};
    if (stored === undefined) return;
    if (notified !== undefined && (notified.findings?.length ?? 0) < FINDINGS_MAX) return;
    const findings = listFindingKeys(stored.status, true).map(this.#digest);
    this.#notified = { ...(notified ?? this.#assumeReported(stored)), findings };
  }

  #assumeReported(stored: StackView): Notified {
    const { status, suspension, rollouts, nowMs } = stored;
    // A status without `rollout` or errors was stored during a pass, and does not show whether the stack
    // was blocked.
    const isAssessed =
      status.rollout !== undefined || status.refusals.length + status.problems.length > 0;
    const isBlocked = isAssessed && assessObstacles(stored).kind === "blocked";
    const isRolledOut = this.#settings.reportsRollouts && status.inSync;
    const wasSuspended = status.suspended?.since === suspension?.since;
    return {
      ...listInterventions(status, wasSuspended ? suspension : undefined),
      outage: isBlocked ? { sinceMs: nowMs, sent: "new" } : undefined,
      rolledOut: isRolledOut ? rolledOutAt(status, rollouts) : undefined,
    };
  }

  /**
   * Returns the notifications for a pass.
   * @param drift What the pass found. It is `undefined` if the pass had no complete plan, and so cannot
   * show that anything has ended.
   */
  next(view: StackView, drift: readonly DriftStatus[] | undefined): readonly Change[] {
    const { status, suspension, nowMs } = view;
    const before = this.#notified;
    const interventions = listInterventions(status, suspension);
    const isComplete = drift !== undefined;
    this.#notified = {
      ...before,
      ...(isComplete ? interventions : { suspension: interventions.suspension }),
    };
    const changes = [
      ...findSuspensionChange(before.suspension, suspension, { name: status.name, nowMs }),
      ...this.#findUnreported(view, drift),
      ...(isComplete ? findRollbackChange(before.rollback, status) : []),
      ...(isComplete ? findHotfixChanges(before.hotfixes, status) : []),
      ...this.nextOutage(view),
      ...this.#findRevert(view),
    ];
    const end = isComplete ? this.#findRollbackEnd(view, changes) : [];
    return [...changes, ...end, ...this.#findRollout(view, changes)];
  }

  /** Like `next`, for a pass that could not read the stack's state. */
  nextOutage(view: StackView): readonly Change[] {
    const { status, nowMs } = view;
    const assessment = assessObstacles(view);
    const { outage, changes } = advanceOutage(this.#notified.outage, {
      status,
      assessment,
      nowMs,
      deadlineMs: this.#settings.deadlineMs,
      progressedAtMs: this.#progress?.atMs,
    });
    this.#notified = { ...this.#notified, outage };
    const key = `${status.revision} ${withoutReady(status.objects).length}`;
    const isUnderWay = assessment.kind === "progressing" || assessment.kind === "blocked";
    if (!isUnderWay || key !== this.#progress?.key) {
      this.#progress = assessment.kind === "progressing" ? { key, atMs: nowMs } : undefined;
    }
    return changes;
  }

  #findUnreported(view: StackView, drift: readonly DriftStatus[] | undefined): readonly Change[] {
    const reported = new Set(this.#notified.findings);
    const changes = findUnreportedFindings(view, drift ?? [], (key) => {
      const digest = this.#digest(key);
      return !reported.has(digest) && reported.add(digest).has(digest);
    });
    const mayForgetEnded = drift !== undefined && reported.size > 0;
    const present = mayForgetEnded
      ? new Set(listFindingKeys(view.status).map(this.#digest))
      : reported;
    const findings = [...reported].filter((each) => present.has(each));
    this.#notified = { ...this.#notified, findings };
    return changes;
  }

  /**
   * Reports the end of an automatic rollback as `recovered`. No command waits for it, and it may finish
   * before `blocked` is due, so nothing else would report it.
   */
  #findRollbackEnd(
    { status, rollouts, nowMs }: StackView,
    others: readonly Change[],
  ): readonly Change[] {
    const { rollback } = status;
    const events = new Set(others.map(({ event }) => event));
    const isBegun = this.#notified.isRollingBack === true || events.has("rollback");
    const isDue = isBegun && rollback?.automatic === true && !events.has("recovered");
    const isDone = findHold(status) === "rollback" && this.#notified.outage?.sent === undefined;
    this.#notified = { ...this.#notified, isRollingBack: isDue && !isDone ? true : undefined };
    if (!isDue || !isDone) return [];
    const failed = rollouts.find(({ trigger }) => trigger !== "rollback");
    return [describeRecovery(status, nowMs - Date.parse(failed?.start ?? rollback.since))];
  }

  #findRevert({ status, hasFailed }: StackView): readonly Change[] {
    const { url } = status.revertPullRequest ?? {};
    if (hasFailed !== true || url === undefined || url === this.#notified.revert) return [];
    this.#notified = { ...this.#notified, revert: url };
    const summary = "has failed, and a pull request restores its last good files";
    return [
      { event: "revert-proposed", summary, details: [], url, next: "merge it, or push a fix" },
    ];
  }

  #findRollout({ status, rollouts }: StackView, others: readonly Change[]): readonly Change[] {
    if (!this.#settings.reportsRollouts || isStackOff(status)) return [];
    const before = this.#notified.rolledOut;
    if (status.rollback !== undefined && before !== undefined) {
      // Forget the commit that was rolled back, so that it is reported if it rolls out again.
      this.#notified = { ...this.#notified, rolledOut: { ...before, commit: "" } };
    }
    if (!status.inSync && !differsOnlyByHotfixes(status, rollouts)) return [];
    this.#notified = { ...this.#notified, rolledOut: rolledOutAt(status, rollouts) };
    if (status.revision === before?.commit) return [];
    const hasChanged = rollouts.some(
      ({ number, trigger }) => trigger !== "found" && number > (before?.rollout ?? 0),
    );
    const change: Change = {
      event: "rolled-out",
      summary: `rolled out commit ${shortCommit(status.revision)}`,
      details: [],
      ...(!hasChanged && { unchanged: true }),
      ...(others.some(({ event }) => event === "recovered") && { repeats: ["recovered"] }),
    };
    return [change];
  }

  readonly #digest = (key: string): string => this.#settings.digest(key).slice(0, DIGEST_LENGTH);
}

/** Whether the newest commit has rolled out, and only hot-fixes keep the stack or its children out of sync. */
function differsOnlyByHotfixes(status: StackStatus, [newest]: readonly RolloutRecord[]): boolean {
  const { rollback = 0, window = 0 } = status.children?.onHold ?? {};
  return (
    findHold(status) === "hotfix" &&
    rollback + window === 0 &&
    status.revision === status.tip &&
    status.reconciling !== true &&
    newest?.outcome === "succeeded"
  );
}

function rolledOutAt(
  { revision }: StackStatus,
  [newest]: readonly RolloutRecord[],
): Notified["rolledOut"] {
  return { commit: revision, rollout: newest?.number ?? 0 };
}
