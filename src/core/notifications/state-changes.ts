import type { ChangeLog } from "../changes/log.ts";
import { listRolloutObjects } from "../changes/rollout-objects.ts";
import type { Digest } from "../model/base/digest.ts";
import { shortCommit } from "../model/base/text.ts";
import type { Change } from "../report/documents/notification.ts";
import {
  type ChildRollout,
  changesOwnObjects,
  findChildRollouts,
  listDescendants,
  listSameSourceRollouts,
} from "../report/history/children.ts";
import { describeVersionChange } from "../report/messages/rollouts.ts";
import { findChange, findRecordedChange, nameRollout } from "../state/status/named-commit.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";
import type {
  DriftStatus,
  StackStatus,
  SuspensionStatus,
} from "../state/status/status-document.ts";
import { isStackOff, withoutReady } from "../state/status/status-predicates.ts";
import { assess } from "../state/verdict/assessment.ts";
import {
  type FindingsInput,
  findUnreportedFindings,
  lateFailureKey,
  listFindingKeys,
} from "./findings.ts";
import {
  findActionChanges,
  findHotfixChanges,
  findRollbackChange,
  findSuspensionChange,
  listInterventions,
} from "./interventions.ts";
import { FINDINGS_MAX, type Notified } from "./notified.ts";
import { type AssessedStack, assessObstacles } from "./obstacles.ts";
import { advanceOutage, describeRecovery, findBlockedEventTime } from "./outage.ts";
import { listWaits } from "./waits.ts";

const DIGEST_LENGTH = 10;

interface Settings {
  /** How long a stack may be unable to deploy before the `blocked` event is sent. */
  readonly deadlineMs: number;
  /**
   * False for a child that syncs the same commit as its parent, because the parent reports that
   * rollout, unless a receiver selects the child and not the parent.
   */
  readonly reportsRollouts: boolean;
  readonly sharesCommit?: boolean;
  readonly digest: Digest;
}

export interface StackView extends AssessedStack, FindingsInput {
  /** The stack's own suspension, not an inherited one. */
  readonly suspension: SuspensionStatus | undefined;
  /** Whether `onFailure` has acted on the stack itself, and not only on a child. */
  readonly hasOnFailureActed?: boolean;
  readonly listChildren?: (() => readonly ChildRollout[]) | undefined;
  readonly nowMs: number;
}

/** Compares the passes of one stack, and produces one notification for each state that begins or ends. */
export class StateChanges {
  readonly #settings: Settings;
  #notified: Notified = {};
  /** When the rollout in progress last advanced. `key` is its commit and its number of unready objects. */
  #progress: { readonly key: string; readonly atMs: number } | undefined;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  get notified(): Notified {
    return this.#notified;
  }

  /** When the `blocked` event is due, unless the stack recovers first. */
  get dueAtMs(): number | undefined {
    return findBlockedEventTime(this.#notified.outage, this.#settings.deadlineMs);
  }

  /**
   * Continues from what an earlier run or another leader stored.
   * @param storedView The stored status. If `notified` is missing, as after an upgrade, everything in this
   * status counts as reported.
   */
  restore(notified: Notified | undefined, storedView?: StackView): void {
    this.#notified = notified ?? {};
    if (storedView === undefined) return;
    // A wait that is already in the stored status is no news.
    this.#reportWaits(storedView);
    if (notified !== undefined && (notified.findings?.length ?? 0) < FINDINGS_MAX) return;
    // The stored findings are missing or may be truncated, so rebuild them from the status. Only
    // `Stalled` objects count as reported stalls here, not every unready object.
    const findings = listFindingKeys(storedView, true).map(this.#digest);
    this.#notified = {
      ...this.#notified,
      ...(notified === undefined && this.#assumeReported(storedView)),
      findings,
    };
  }

  #assumeReported(storedView: StackView): Notified {
    const { status, suspension, rollouts, nowMs } = storedView;
    // A status without `rollout` or errors was stored during a pass, and does not show whether the stack
    // was blocked.
    const isAssessed =
      status.rollout !== undefined || status.refusals.length + status.problems.length > 0;
    const isBlocked = isAssessed && assessObstacles(storedView).kind === "blocked";
    const statusHasSuspension = status.suspended?.since === suspension?.since;
    return {
      ...listInterventions(status, statusHasSuspension ? suspension : undefined),
      outage: isBlocked ? { sinceMs: nowMs, sent: "new" } : undefined,
      rolledOut: this.#settings.reportsRollouts ? findRolledOut(status, rollouts) : undefined,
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
    const interventions = listInterventions(status, suspension, before.hotfixes);
    const hasCompletePlan = drift !== undefined;
    this.#notified = {
      ...before,
      ...(hasCompletePlan ? interventions : { suspension: interventions.suspension }),
    };
    const rollbackChange = hasCompletePlan ? findRollbackChange(before.rollback, status) : [];
    const changes = [
      ...(hasCompletePlan ? findActionChanges(before.actionAt, status) : []),
      ...findSuspensionChange(before.suspension, suspension, { status, nowMs }),
      // Causes come first: the end of a rollback can cause a stall, and a stall can start a rollback.
      ...rollbackChange.filter(({ event }) => event === "resumed"),
      ...this.#reportFindings(view, drift),
      ...rollbackChange.filter(({ event }) => event !== "resumed"),
      ...(hasCompletePlan ? findHotfixChanges(before.hotfixes, status) : []),
      ...this.trackOutage(view),
      ...this.#reportRevertPullRequest(view),
      ...this.#reportWaits(view),
    ];
    const rollbackEnd = hasCompletePlan ? this.#reportRollbackEnd(view, changes) : [];
    const recovery = hasCompletePlan ? this.#findLateRecovery(view, before, changes) : [];
    return [...changes, ...rollbackEnd, ...recovery, ...this.#reportRollout(view, changes)];
  }

  /** Nothing else reports that a rollout which failed late is good again, unless `blocked` was sent. */
  #findLateRecovery(
    { rollouts: [newest] }: StackView,
    { findings = [] }: Notified,
    otherChanges: readonly Change[],
  ): readonly Change[] {
    const hasRecovered =
      newest?.outcome === "succeeded" &&
      findings.length > 0 &&
      findings.includes(this.#digest(lateFailureKey(newest)));
    if (!hasRecovered || otherChanges.some(({ event }) => event === "recovered")) return [];
    const summary = `recovered: commit ${nameRollout(newest)} runs healthy again`;
    return [{ event: "recovered", commit: newest.commit, summary, details: [] }];
  }

  /**
   * Returns only the `blocked` and `recovered` notifications. `next` includes them. Call this
   * method instead for a pass that threw, was incomplete or had no Lease.
   */
  trackOutage(view: StackView): readonly Change[] {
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
    const isProgressingOrBlocked =
      assessment.kind === "progressing" || assessment.kind === "blocked";
    if (!isProgressingOrBlocked || key !== this.#progress?.key) {
      this.#progress = assessment.kind === "progressing" ? { key, atMs: nowMs } : undefined;
    }
    return changes;
  }

  #reportFindings(view: StackView, drift: readonly DriftStatus[] | undefined): readonly Change[] {
    const reportedDigests = new Set(this.#notified.findings);
    const changes = findUnreportedFindings(view, drift ?? [], (key) => {
      const digest = this.#digest(key);
      // Adds the digest, and returns true only if it was new.
      return !reportedDigests.has(digest) && reportedDigests.add(digest).has(digest);
    });
    const mayForgetEndedFindings = drift !== undefined && reportedDigests.size > 0;
    const digestsToKeep = mayForgetEndedFindings
      ? new Set(listFindingKeys(view).map(this.#digest))
      : reportedDigests;
    const findings = [...reportedDigests].filter((each) => digestsToKeep.has(each));
    this.#notified = { ...this.#notified, findings };
    return changes;
  }

  /**
   * Reports the end of an automatic rollback as `recovered`. Nothing else would report that end: no
   * user is waiting for a command, and the rollback may finish before the `blocked` event is due.
   */
  #reportRollbackEnd(
    { status, rollouts, nowMs }: StackView,
    otherChanges: readonly Change[],
  ): readonly Change[] {
    const { rollback } = status;
    const events = new Set(otherChanges.map(({ event }) => event));
    const wasStartReported = this.#notified.isRollingBack === true || events.has("rollback");
    const isEndUnreported =
      wasStartReported && rollback?.automatic === true && !events.has("recovered");
    const isFinished =
      assess(status).hold === "rollback" && this.#notified.outage?.sent === undefined;
    this.#notified = {
      ...this.#notified,
      isRollingBack: isEndUnreported && !isFinished ? true : undefined,
    };
    if (!isEndUnreported || !isFinished) return [];
    const failedRollout = rollouts.find(({ trigger }) => trigger !== "rollback");
    return [describeRecovery(status, nowMs - Date.parse(failedRollout?.start ?? rollback.since))];
  }

  /**
   * A wait is not forgotten when it ends, because it is also missing for a moment after a restart. Only "in sync"
   * shows that an approval is no longer needed.
   */
  #reportWaits({ status }: StackView): readonly Change[] {
    const waits = new Map(Object.entries(this.#notified.waits ?? {}));
    const unreported = listWaits(status).filter(({ key, value }) => waits.get(key) !== value);
    for (const { key, value } of unreported) waits.set(key, value);
    if (status.inSync) waits.delete("approval");
    const stored = waits.size === 0 ? undefined : Object.fromEntries(waits);
    this.#notified = { ...this.#notified, waits: stored };
    return unreported.map(({ change }) => change);
  }

  #reportRevertPullRequest({ status, hasOnFailureActed }: StackView): readonly Change[] {
    const { url } = status.revertPullRequest ?? {};
    if (hasOnFailureActed !== true || url === undefined || url === this.#notified.revert) return [];
    this.#notified = { ...this.#notified, revert: url };
    const summary = "has failed, and a pull request restores its last good files";
    return [
      { event: "revert-proposed", summary, details: [], url, next: "merge it, or push a fix" },
    ];
  }

  #reportRollout(view: StackView, otherChanges: readonly Change[]): readonly Change[] {
    const { status, rollouts } = view;
    if (!this.#settings.reportsRollouts || isStackOff(status)) return [];
    const before = this.#notified.rolledOut;
    if (status.rollback !== undefined && before !== undefined) {
      // Forget the commit that was rolled back, so that it is reported if it rolls out again.
      this.#notified = { ...this.#notified, rolledOut: { ...before, commit: "" } };
    }
    const rolledOut = findRolledOut(status, rollouts);
    if (rolledOut === undefined) return [];
    const change = describeRollout(rolledOut, before, view);
    // While the stack is out of sync, `rolledOut` comes from the newest rollout record. Keep
    // `before`, which may be newer, because a commit that changes nothing has no record.
    if (status.inSync || change !== undefined) this.#notified = { ...this.#notified, rolledOut };
    if (change === undefined) return [];
    const hasRecovered = otherChanges.some(({ event }) => event === "recovered");
    const own: Change =
      this.#settings.sharesCommit === true ? { ...change, inherited: true } : change;
    return [hasRecovered ? { ...own, repeats: ["recovered"] } : own];
  }

  readonly #digest = (key: string): string => this.#settings.digest(key).slice(0, DIGEST_LENGTH);
}

type RolledOut = NonNullable<Notified["rolledOut"]>;

/**
 * The commit that counts as rolled out. If the stack is in sync, this is the active commit.
 * Otherwise the newest rollout must have succeeded, or be waiting only for children's windows.
 */
function findRolledOut(
  status: StackStatus,
  [newest]: readonly RolloutRecord[],
): RolledOut | undefined {
  if (status.inSync) return { commit: status.revision, rollout: newest?.number ?? 0 };
  if (newest === undefined || newest.trigger === "rollback") return undefined;
  // A rollout can succeed although declarations were rejected, but then the commit is only partly applied.
  const hasRejected = (status.children?.rejected.length ?? 0) > 0;
  if (hasRejected && changesOwnObjects(status, [newest.commit])) return undefined;
  if (assess(status).hold === "skip") return undefined;
  const rolledOut = { commit: newest.commit, rollout: newest.number };
  if (newest.outcome === "succeeded") return rolledOut;
  const isPartial = newest.outcome === "in-progress" && waitsOnlyForChildWindows(status);
  return isPartial ? { ...rolledOut, isPartial } : undefined;
}

function waitsOnlyForChildWindows(status: StackStatus): boolean {
  const { children, reconciling } = status;
  if (children === undefined || children.rolledOut === children.total) return false;
  const { hold, reasons } = assess(status);
  return (
    hold === "window" &&
    children.onHold?.rollback === undefined &&
    !reasons.includes("HeldByDependencyWindow") &&
    reconciling !== true
  );
}

/** Without a change, the notification only says that the stack has reached the commit. */
function nameRolledOut(
  { status, rollouts }: Pick<StackView, "status" | "rollouts">,
  commit: string,
  hasChanged: boolean,
): string {
  const change = findRecordedChange(rollouts, commit) ?? findChange(status, commit);
  return shortCommit(hasChanged && change ? change.commit : commit);
}

/** The `rolled-out` notification, or `undefined` if it would repeat the one about `before`. */
function describeRollout(
  { commit, isPartial, rollout }: RolledOut,
  before: RolledOut = { commit: "", rollout: 0 },
  { status, rollouts, log, listChildren }: StackView,
): Change | undefined {
  const completesPartialRollout = before.isPartial === true && isPartial === undefined;
  const isNew = commit !== before.commit && (status.inSync || rollout > before.rollout);
  if (!isNew && !completesPartialRollout) return undefined;
  // A record with the trigger `found` only notes that the stack was already in sync.
  const hasChangedObjects =
    completesPartialRollout ||
    rollouts.some(({ number, trigger }) => trigger !== "found" && number > before.rollout);
  const exception = isPartial ? ", except for the children that wait for a deployment window" : "";
  return {
    event: "rolled-out",
    commit,
    summary: `rolled out commit ${nameRolledOut({ status, rollouts }, commit, hasChangedObjects)}${exception}`,
    details: [
      ...(hasChangedObjects ? listChanges(rollouts, log, listChildren?.()) : []),
      ...(isPartial ? (status.children?.notInSync ?? []) : []).map(
        ({ name }) => `not in sync: ${name}`,
      ),
    ],
    ...(!hasChangedObjects && { unchanged: true }),
  };
}

/** What the newest rollout changed in the stack, and in each child. */
function listChanges(
  rollouts: readonly RolloutRecord[],
  ownLog: ChangeLog | undefined,
  children: readonly ChildRollout[] = [],
): readonly string[] {
  const [newest, previous] = rollouts;
  if (newest === undefined) return [];
  const descendants = listDescendants(children);
  const caused = new Set(findChildRollouts(listSameSourceRollouts(descendants), newest, previous));
  const childLines = descendants.flatMap(({ name, log, records }) =>
    records[0]?.outcome === "succeeded" && caused.has(records[0])
      ? [[`child ${name}`, listOwnChanges(records, log).join(", ")].filter(Boolean).join(": ")]
      : [],
  );
  const ownLines = listOwnChanges(rollouts, ownLog);
  // Details are limited, so a long list of objects must not push the children out.
  return newest.versions.length > 0 ? [...ownLines, ...childLines] : [...childLines, ...ownLines];
}

/** The versions that the newest rollout moved or, if there are none, the objects that it changed. */
function listOwnChanges(
  records: readonly RolloutRecord[],
  log: ChangeLog | undefined,
): readonly string[] {
  const { versions = [] } = records[0] ?? {};
  return versions.length > 0
    ? versions.map((each) => `${each.id} ${describeVersionChange(each)}`)
    : listRolloutObjects(records, log).map(({ id, change }) => `${id} ${change}`);
}
