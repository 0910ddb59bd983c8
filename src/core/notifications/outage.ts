import type { Change } from "../report/documents/notification.ts";
import { adviseOnDenials } from "../report/messages/permissions.ts";
import { nameChange } from "../state/status/named-commit.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import type { Outage } from "./notified.ts";
import type { Obstacle, ObstacleAssessment } from "./obstacles.ts";

interface Observation {
  readonly status: StackStatus;
  readonly assessment: ObstacleAssessment;
  readonly nowMs: number;
  readonly deadlineMs: number;
  /** When the rollout last advanced, if it was in progress until this pass. */
  readonly progressedAtMs: number | undefined;
}

interface OutageStep {
  readonly outage: Outage | undefined;
  readonly changes: readonly Change[];
}

/** Starts, reports or ends the period in which a stack cannot deploy. */
export function advanceOutage(before: Outage | undefined, observation: Observation): OutageStep {
  const { assessment, deadlineMs, nowMs, status } = observation;
  if (assessment.kind !== "blocked") {
    if (before?.sent === undefined) {
      // After a restart, a child or parent that is still starting hides the obstacle for a moment. Keep the
      // outage's start time.
      const keepsOutage =
        assessment.kind === "waiting" && nowMs < (findBlockedEventTime(before, deadlineMs) ?? 0);
      return { outage: keepsOutage ? before : undefined, changes: [] };
    }
    // Progress alone does not end a reported outage, because a crash-looping object seems to progress after
    // each restart.
    if (assessment.kind !== "unblocked") {
      return { outage: { sinceMs: before.sinceMs, sent: before.sent }, changes: [] };
    }
    return { outage: undefined, changes: [describeRecovery(status, nowMs - before.sinceMs)] };
  }
  const { obstacles } = assessment;
  const outage = continueOutage(before, obstacles, observation);
  if (nowMs < (findBlockedEventTime(outage, deadlineMs) ?? Infinity)) {
    return { outage, changes: [] };
  }
  return reportOutage(outage, obstacles, observation);
}

function reportOutage(
  outage: Outage,
  obstacles: readonly Obstacle[],
  { nowMs, status }: Observation,
): OutageStep {
  const repeatsOtherEvents = outage.unreportedSinceMs === undefined;
  const isUrgent = nowMs >= (outage.urgentAtMs ?? Infinity);
  const urgentFirst = obstacles.toSorted(
    (a, b) => Number(a.patienceMs === undefined) - Number(b.patienceMs === undefined),
  );
  const change: Change = {
    event: "blocked",
    commit: status.tip || status.revision,
    summary: isUrgent
      ? "cannot deploy until someone acts"
      : `has not been able to deploy for ${durationText(nowMs - outage.sinceMs)}`,
    details: [...new Set(urgentFirst.map(({ text }) => text))],
    next: adviseOnDenials(status.refusals) ?? `lockstep status ${status.name}`,
    ...(repeatsOtherEvents && {
      repeats: [...new Set(obstacles.flatMap((each) => each.reportedAs ?? []))],
    }),
  };
  return { outage: { ...outage, sent: repeatsOtherEvents ? "repeat" : "new" }, changes: [change] };
}

function continueOutage(
  before: Outage | undefined,
  obstacles: readonly Obstacle[],
  { nowMs, progressedAtMs }: Observation,
): Outage {
  // An object that stalls has been stuck since the rollout last advanced.
  const isStalled = obstacles.some(({ reportedAs }) => reportedAs === "stalled");
  const hasUnreportedObstacle = obstacles.some(({ reportedAs }) => reportedAs === undefined);
  const patienceMs = obstacles.reduce(
    (least, each) => Math.min(least, each.patienceMs ?? Infinity),
    Infinity,
  );
  return {
    ...(patienceMs < Infinity && {
      urgentAtMs: Math.min(before?.urgentAtMs ?? Infinity, nowMs + patienceMs),
    }),
    sinceMs: before?.sinceMs ?? (isStalled ? progressedAtMs : undefined) ?? nowMs,
    unreportedSinceMs: hasUnreportedObstacle ? (before?.unreportedSinceMs ?? nowMs) : undefined,
    sent: before?.sent,
  };
}

/**
 * When the `blocked` event is due. It is sent a second time only if the first one merely repeated other
 * events, and an unreported obstacle has appeared since.
 */
export function findBlockedEventTime(
  outage: Outage | undefined,
  deadlineMs: number,
): number | undefined {
  if (outage === undefined || outage.sent === "new") return undefined;
  const sinceMs = outage.sent === "repeat" ? outage.unreportedSinceMs : outage.sinceMs;
  if (sinceMs === undefined) return undefined;
  return Math.min(sinceMs + deadlineMs, outage.urgentAtMs ?? Infinity);
}

export function describeRecovery(status: StackStatus, lastedMs: number): Change {
  const state = status.rollback === undefined ? "is at" : "is rolled back to";
  const summary = `recovered after ${durationText(lastedMs)}, and ${state} commit ${nameChange(status)}`;
  return { event: "recovered", summary, details: [] };
}

function durationText(durationMs: number): string {
  const minutes = Math.floor(durationMs / 60_000);
  if (minutes < 1) return `${Math.floor(durationMs / 1_000)}s`;
  return minutes < 60 ? `${minutes}m` : `${Math.floor(minutes / 60)}h${minutes % 60}m`;
}
