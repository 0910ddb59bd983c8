import { durationText } from "../../model/base/text.ts";
import { formatTime, parseTime } from "../../model/base/time.ts";
import type { CrashStatus } from "../../report/documents/judgement.ts";
import { describeExit } from "../pods/containers.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { failed, type StallCause, type Verdict } from "../verdict.ts";
import { type ContainerRuns, listRuns } from "./runs.ts";

/** This many crashes in a row are a loop. */
const LOOP_CRASHES = 3;
/** The least time for which a container must stay up to end a loop. */
const RECOVERY_MS_MIN = 60_000;
/** A run of this length ends any streak. */
export const LONG_RUN_MS = 3_600_000;

/** Crashes in a row, after the pod was first Ready. */
interface Streak {
  readonly count: number;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  readonly longestRunMs: number;
}

/** A container whose pod has been Ready. */
interface ContainerLog {
  readonly pod: string;
  readonly podUid: string;
  readonly container: string;
  /** Unknown after a restart of the agent. */
  readonly image?: string;
  /** How many of its ended runs are accounted for. */
  readonly exits: number;
  /** The run after those began no earlier than this. */
  readonly sinceMs: number;
  readonly runningSinceMs?: number | undefined;
  readonly lastExit?: StallCause["lastExit"] | undefined;
  /** The last streak, which the present run may have ended. */
  readonly streak?: Streak | undefined;
}

/** What earlier passes saw of an object's containers. A pod's status shows only the last exit. */
export interface CrashLog {
  readonly containers: readonly ContainerLog[];
  /** Until the first pass of a new leader: its predecessor left the pods ready, with this many recent restarts if that is known. */
  readonly leftReady?: { readonly atMs: number; readonly restarts: number | undefined };
}

/** Adds the exits that the pods show now. A container is forgotten with its pod or its image. */
export function advanceCrashLog(
  rollout: RolloutStatus,
  previous: CrashLog | undefined,
): CrashLog | undefined {
  if (rollout.owned?.unreadable !== undefined) return previous;
  const known = new Map(previous?.containers.map((each) => [keyOf(each), each]));
  const containers = listRuns(rollout).flatMap((runs) => {
    const before = known.get(keyOf(runs));
    const isKnown = before !== undefined && (before.image ?? runs.image) === runs.image;
    const log = isKnown ? before : startLog(runs, before !== undefined, previous?.leftReady);
    return log === undefined ? [] : advanceContainer(log, runs);
  });
  return containers.length === 0 ? undefined : { containers };
}

function keyOf({ podUid, container }: Pick<ContainerLog, "podUid" | "container">): string {
  return `${podUid} ${container}`;
}

/** An exit that the agent did not observe counts only if the pod is known to have been Ready before it. */
function startLog(
  runs: ContainerRuns,
  hasNewImage: boolean,
  leftReady: CrashLog["leftReady"],
): ContainerLog | undefined {
  const { pod, podUid, container, exits, runningSinceMs, podCreatedAtMs } = runs;
  const log = { pod, podUid, container, exits, sinceMs: runningSinceMs ?? podCreatedAtMs };
  // The kubelet ends the present run to start the new image.
  if (hasNewImage) return { ...log, exits: runs.restarts + 1 };
  if (leftReady !== undefined && podCreatedAtMs <= leftReady.atMs) {
    const lastRun = findLastRun(runs, podCreatedAtMs);
    if (lastRun === undefined || lastRun.toMs <= leftReady.atMs) return log;
    // An older pod may have had restarts that were no longer recent.
    const isYoung = leftReady.atMs - podCreatedAtMs < LONG_RUN_MS;
    const { restarts } = leftReady;
    const earlierExits = isYoung && restarts !== undefined ? Math.min(restarts, exits) : exits - 1;
    return { ...log, exits: earlierExits, sinceMs: leftReady.atMs };
  }
  if (runs.wasPodReady) return { ...log, exits: exits - 1 };
  return runs.isPodReady ? log : undefined;
}

function advanceContainer(log: ContainerLog, runs: ContainerRuns): ContainerLog {
  const { image, exits, lastExit, runningSinceMs } = runs;
  // A watch may lag behind an earlier fresh read. But a kubelet may also lose its count.
  if (exits < log.exits && (runningSinceMs ?? 0) <= log.sinceMs) return { ...log, image };
  const seen = { ...log, image, exits, lastExit, runningSinceMs };
  if (exits <= log.exits) return seen;
  const lastRun = findLastRun(runs, log.runningSinceMs ?? log.sinceMs);
  if (lastRun === undefined) return { ...seen, exits: log.exits };
  return { ...seen, sinceMs: lastRun.toMs, streak: extendStreak(log, exits, lastRun) };
}

/**
 * The kubelet may count a restart with an empty `lastState` (kubernetes/kubernetes#101044). That run
 * has then ended with the start of the present one.
 */
function findLastRun(
  { lastRun, restarts, runningSinceMs }: ContainerRuns,
  sinceMs: number,
): ContainerRuns["lastRun"] {
  if (lastRun !== undefined || restarts === 0 || runningSinceMs === undefined) return lastRun;
  return { fromMs: Math.min(sinceMs, runningSinceMs), toMs: runningSinceMs };
}

function extendStreak(
  log: ContainerLog,
  exits: number,
  { fromMs, toMs }: NonNullable<ContainerRuns["lastRun"]>,
): Streak {
  const runMs = toMs - fromMs;
  const missed = exits - log.exits - 1;
  const wereMissedRunsLong = missed > 0 && (fromMs - log.sinceMs) / missed >= LONG_RUN_MS;
  if (wereMissedRunsLong || runMs >= runToEndMs(log.streak)) {
    const longestRunMs = runMs < LONG_RUN_MS ? runMs : 0;
    return { count: 1, firstAtMs: toMs, lastAtMs: toMs, longestRunMs };
  }
  return {
    count: (log.streak?.count ?? 0) + missed + 1,
    firstAtMs: log.streak?.firstAtMs ?? (missed > 0 ? fromMs : toMs),
    lastAtMs: toMs,
    longestRunMs: Math.max(log.streak?.longestRunMs ?? 0, runMs),
  };
}

/** For how long a container must stay up to end its streak. */
function runToEndMs(streak: Streak | undefined): number {
  if (streak === undefined || streak.count < LOOP_CRASHES) return LONG_RUN_MS;
  return recoveryMsOf(streak);
}

/** For how long a container must stay up to end a loop. */
export function recoveryMsOf({ longestRunMs }: Pick<Streak, "longestRunMs">): number {
  return Math.min(LONG_RUN_MS, Math.max(RECOVERY_MS_MIN, 2 * longestRunMs));
}

/** The longest streak that is still open. */
export interface OpenStreak {
  readonly status: CrashStatus;
  /** Set for a loop. */
  readonly verdict: Verdict | undefined;
  /** When it ends, unless the container crashes first. `undefined` while the container is down. */
  readonly endsAtMs: number | undefined;
}

export function findOpenStreak(log: CrashLog | undefined, nowMs: number): OpenStreak | undefined {
  return log?.containers
    .flatMap((each) => (each.streak === undefined ? [] : describeStreak(each, each.streak)))
    .filter(({ endsAtMs = Infinity }) => nowMs < endsAtMs)
    .toSorted((a, b) => b.status.count - a.status.count)[0];
}

function describeStreak(log: ContainerLog, streak: Streak): OpenStreak {
  const { pod, podUid, container, exits, runningSinceMs } = log;
  const { count, longestRunMs } = streak;
  const isLoop = count >= LOOP_CRASHES;
  const [firstAt, lastAt] = [formatTime(streak.firstAtMs), formatTime(streak.lastAtMs)];
  return {
    status: {
      pod,
      container,
      count,
      firstAt,
      lastAt,
      longestRunMs,
      ...(isLoop && { isLoop }),
      podUid,
      exits,
    },
    verdict: isLoop ? loopVerdict(log, streak) : undefined,
    endsAtMs: runningSinceMs === undefined ? undefined : runningSinceMs + runToEndMs(streak),
  };
}

function loopVerdict({ pod, container, lastExit }: ContainerLog, streak: Streak): Verdict {
  const exitText = lastExit === undefined ? "exited" : describeExit(lastExit);
  // `durationText` rounds down to a minute.
  const runText = durationText(Math.ceil(runToEndMs(streak) / 60_000) * 60_000);
  const message = `container ${container} ${exitText}; it has crashed ${streak.count} times in a row, and counts as ready once it has stayed up for ${runText}`;
  const cause = { pod, reason: "CrashLoop", message, container, ...(lastExit && { lastExit }) };
  return failed(`pod ${pod}: ${cause.reason}: ${message}`, cause);
}

/** The log with which a new leader continues, from the streak that its predecessor published. */
export function restoreCrashLog(
  status: CrashStatus | undefined,
  leftReady: CrashLog["leftReady"],
): CrashLog | undefined {
  const containers = status === undefined ? [] : restoreContainer(status);
  if (leftReady !== undefined) return { containers, leftReady };
  return containers.length === 0 ? undefined : { containers };
}

function restoreContainer(status: CrashStatus): readonly ContainerLog[] {
  const { pod, podUid, container, exits, count, longestRunMs } = status;
  const [firstAtMs, lastAtMs] = [parseTime(status.firstAt), parseTime(status.lastAt)];
  if (podUid === undefined || exits === undefined) return [];
  if (firstAtMs === undefined || lastAtMs === undefined) return [];
  const streak = { count, firstAtMs, lastAtMs, longestRunMs };
  return [{ pod, podUid, container, exits, sinceMs: lastAtMs, streak }];
}
