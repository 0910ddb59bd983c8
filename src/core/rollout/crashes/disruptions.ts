import { countText } from "../../model/base/text.ts";
import { formatTime } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import { allowsCleanExits } from "../pods/clean-exits.ts";
import { describeExit } from "../pods/containers.ts";
import { findAllOwnedPods, isPodFinished } from "../pods/owned-pods.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { findFatalExit } from "./ended-pods.ts";
import { isLongRunning, listRuns, listWorkloads, readinessChangeMsOf } from "./runs.ts";
import type { DisruptionStatus } from "./status.ts";
import { LONG_RUN_MS } from "./streak.ts";

/** The restarts of one container, or one eviction. */
export interface Disruption {
  readonly restarts: number;
  readonly atMs: number;
  readonly message: string;
}

/** The restarts and evictions that an object's pods still show, newest first. */
export function listDisruptions(rollout: RolloutStatus): readonly Disruption[] {
  const mayRest = allowsCleanExits(rollout.object);
  const restarts = listRuns(rollout).flatMap((runs): Disruption | [] => {
    const { pod, container, lastExit, lastRun } = runs;
    if (runs.restarts === 0 || lastExit === undefined || lastRun === undefined) return [];
    if (mayRest && lastExit.code === 0) return [];
    const message = `pod ${pod}: container ${container} ${describeExit(lastExit)}`;
    return { restarts: runs.restarts, atMs: lastRun.toMs, message };
  });
  const evictions = listWorkloads(rollout)
    .flatMap((each) => findAllOwnedPods(each))
    .flatMap((pod) => readEviction(pod) ?? []);
  return [...restarts, ...evictions].toSorted((a, b) => b.atMs - a.atMs);
}

/**
 * A long-running pod ends without being deleted if its node stops it, or a container's own restart
 * policy fails it. An evicted one that exits with 0 may have no reason.
 */
function readEviction(pod: JsonObject): Disruption | undefined {
  if (!isPodFinished(pod) || !isLongRunning(pod) || isTerminating(pod)) return undefined;
  const atMs = readinessChangeMsOf(pod);
  const exit = findFatalExit(pod);
  if (exit !== undefined && atMs !== undefined) {
    const exitText = `container ${exit.container} ${describeExit(exit.lastExit)}`;
    return { restarts: 1, atMs, message: `pod ${idOf(pod).name} failed: ${exitText}` };
  }
  const why = textAt(pod, "status", "message")?.trim();
  const message = `pod ${idOf(pod).name} was evicted${why ? `: ${why}` : ""}`;
  return atMs === undefined ? undefined : { restarts: 0, atMs, message };
}

/** Sums up the disruptions of the last hour. The summary holds until `endsAtMs`. */
export function summarizeDisruptions(
  disruptions: readonly Disruption[],
  nowMs: number,
): { readonly status: DisruptionStatus; readonly endsAtMs: number } | undefined {
  const recent = disruptions.filter(({ atMs }) => nowMs < atMs + LONG_RUN_MS);
  const [newest, oldest] = [recent[0], recent.at(-1)];
  if (newest === undefined || oldest === undefined) return undefined;
  const status = {
    restarts: recent.reduce((sum, { restarts }) => sum + restarts, 0),
    evictions: recent.filter(({ restarts }) => restarts === 0).length,
    lastAt: formatTime(newest.atMs),
    message: newest.message,
  };
  return { status, endsAtMs: oldest.atMs + LONG_RUN_MS };
}

/** The remark, with `ageText` such as `3m`: `2 restarts and 1 eviction, the last 3m ago: pod web-1 was evicted`. */
export function explainDisruptions(
  { restarts, evictions, message }: DisruptionStatus,
  ageText = "",
): string {
  const counts = [
    ...(restarts > 0 ? [countText(restarts, "restart")] : []),
    ...(evictions > 0 ? [countText(evictions, "eviction")] : []),
  ].join(" and ");
  const when = [restarts + evictions > 1 && "the last", ageText && `${ageText} ago`].filter(
    Boolean,
  );
  return `${counts}${when.length === 0 ? "" : `, ${when.join(" ")}`}: ${message}`;
}
