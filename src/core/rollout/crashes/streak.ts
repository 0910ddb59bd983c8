import { durationText } from "../../model/base/text.ts";
import { formatTime, parseTime } from "../../model/base/time.ts";
import { allowsCleanExits } from "../pods/clean-exits.ts";
import { describeExit } from "../pods/containers.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { formatCause } from "../stall-reasons.ts";
import { failed, type StallCause, type Verdict } from "../verdict.ts";
import { type EndedPod, listEndedPods } from "./ended-pods.ts";
import { type ContainerRuns, identifyTemplate, listRuns } from "./runs.ts";
import type { CrashStatus } from "./status.ts";

/** This many crashes in a row are a loop. */
export const LOOP_CRASHES = 3;
/** The least time for which a container must stay up to end a loop. */
const RECOVERY_MS_MIN = 60_000;
/** A run of this length ends any streak. */
export const LONG_RUN_MS = 3_600_000;
/** The kubelet restarts a container at once, then after 10 seconds, and doubles that up to 5 minutes. */
const BACK_OFF_MS = { first: 10_000, longest: 300_000 };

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
  /** Its image and size, a change of which restarts it. Unknown after a restart of the agent. */
  readonly spec?: string;
  /** How many of its ended runs are accounted for. */
  readonly exits: number;
  /** The run after those began no earlier than this. */
  readonly sinceMs: number;
  readonly runningSinceMs?: number | undefined;
  readonly lastExit?: StallCause["lastExit"] | undefined;
  /** The last streak, which the present run may have ended. */
  readonly streak?: Streak | undefined;
}

/** Pods of which each has ended, and was created for the one before it. */
interface EndedLog extends Pick<EndedPod, "pod" | "exit"> {
  /** Unknown after a restart of the agent. */
  readonly template?: string;
  readonly streak: Streak;
}

/** What earlier passes saw of an object's containers. A pod's status shows only the last exit. */
export interface CrashLog {
  readonly containers: readonly ContainerLog[];
  readonly ended?: EndedLog;
  /** Until the first pass of a new leader: its predecessor left the pods ready, with this many recent restarts if that is known. */
  readonly leftReady?: { readonly atMs: number; readonly restarts: number | undefined };
}

/** Adds the exits that the pods show now. A container is forgotten with its pod, image or size. */
export function advanceCrashLog(
  rollout: RolloutStatus,
  previous: CrashLog | undefined,
): CrashLog | undefined {
  const mayRest = allowsCleanExits(rollout.object);
  const known = new Map(previous?.containers.map((each) => [keyOf(each), each]));
  const containers = listRuns(rollout).flatMap((runs) => {
    const before = known.get(keyOf(runs));
    const isKnown = before !== undefined && (before.spec ?? specOf(runs)) === specOf(runs);
    const log = isKnown ? before : startLog(runs, before !== undefined, previous?.leftReady);
    return log === undefined ? [] : advanceContainer(log, runs, mayRest);
  });
  const ended = advanceEnded(rollout, previous?.ended);
  if (ended !== undefined) return { containers, ended };
  return containers.length === 0 ? undefined : { containers };
}

/** Pods that ran side by side count once, so that one event does not make a loop of many replicas. */
function advanceEnded(
  rollout: RolloutStatus,
  previous: EndedLog | undefined,
): EndedLog | undefined {
  const pods = listEndedPods(rollout);
  if (pods.length === 0 && previous === undefined) return undefined;
  const template = identifyTemplate(rollout);
  let log = previous && (previous.template ?? template) === template ? previous : undefined;
  for (const { exit, pod, ...run } of pods) {
    const { streak } = log ?? {};
    if (streak && (run.fromMs < streak.lastAtMs || run.toMs <= streak.lastAtMs)) continue;
    const isLate = streak !== undefined && run.toMs >= streak.lastAtMs + runToEndMs(streak);
    const next = extendStreak({ streak: isLate ? undefined : streak, sinceMs: run.fromMs }, 0, run);
    log = { pod, ...(exit && { exit }), streak: next };
  }
  return log && { ...log, template };
}

function specOf({ image, size }: ContainerRuns): string {
  return `${image} ${size}`;
}

function keyOf({ podUid, container }: Pick<ContainerLog, "podUid" | "container">): string {
  return `${podUid} ${container}`;
}

/** An exit that the agent did not observe counts only if the pod is known to have been Ready before it. */
function startLog(
  runs: ContainerRuns,
  hasNewSpec: boolean,
  leftReady: CrashLog["leftReady"],
): ContainerLog | undefined {
  const { pod, podUid, container, exits, runningSinceMs, podCreatedAtMs } = runs;
  const log = { pod, podUid, container, exits, sinceMs: runningSinceMs ?? podCreatedAtMs };
  // The kubelet ends the present run to start the new image, or with the new size.
  if (hasNewSpec) return { ...log, exits: runs.restarts + 1 };
  if (leftReady !== undefined && podCreatedAtMs <= leftReady.atMs) {
    return { ...log, ...findSeenRuns(runs, leftReady) };
  }
  if (runs.wasPodReady && hasLikeRuns(runs)) return { ...log, exits: 0, sinceMs: podCreatedAtMs };
  if (runs.wasPodReady) return { ...log, exits: exits - 1 };
  return runs.isPodReady ? log : undefined;
}

/** The runs that the last leader has seen. `undefined` if it has missed no exit. */
function findSeenRuns(
  runs: ContainerRuns,
  { atMs, restarts }: NonNullable<CrashLog["leftReady"]>,
): Pick<ContainerLog, "exits" | "sinceMs"> | undefined {
  const { exits, podCreatedAtMs } = runs;
  const lastRun = findLastRun(runs, podCreatedAtMs);
  const hasExitedSince = lastRun !== undefined && lastRun.toMs > atMs;
  // The stored status may lag. A container that has been down since before it was not ready at that time.
  const wasDown = !hasExitedSince && exits > runs.restarts;
  if (!hasExitedSince && !wasDown) return undefined;
  // An older pod may have had restarts that were no longer recent.
  const isYoung = atMs - podCreatedAtMs < LONG_RUN_MS;
  return {
    exits: isYoung && restarts !== undefined ? Math.min(restarts, exits) : exits - 1,
    sinceMs: wasDown ? podCreatedAtMs : atMs,
  };
}

/** Whether a young pod's earlier runs were about as long as its last. Failed starts would have been shorter. */
function hasLikeRuns({ exits, lastRun, podCreatedAtMs }: ContainerRuns): boolean {
  if (lastRun === undefined || lastRun.toMs - podCreatedAtMs >= LONG_RUN_MS) return false;
  const runMs = 0.75 * (lastRun.toMs - lastRun.fromMs);
  return lastRun.fromMs - podCreatedAtMs >= runMs + lengthOfRuns(exits - 1, runMs);
}

function advanceContainer(log: ContainerLog, runs: ContainerRuns, mayRest: boolean): ContainerLog {
  const { exits, lastExit, runningSinceMs } = runs;
  const spec = specOf(runs);
  // A watch may lag behind an earlier fresh read. But a kubelet may also lose its count.
  if (exits < log.exits && (runningSinceMs ?? 0) <= log.sinceMs) return { ...log, spec };
  const seen = { ...log, spec, exits, lastExit, runningSinceMs };
  if (exits <= log.exits) return seen;
  const lastRun = findLastRun(runs, log.runningSinceMs ?? log.sinceMs);
  if (lastRun === undefined) return { ...seen, exits: log.exits };
  const isClean = mayRest && lastExit?.code === 0;
  const streak = isClean ? undefined : extendStreak(log, exits - log.exits - 1, lastRun);
  return { ...seen, sinceMs: lastRun.toMs, streak };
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

/** @param missed The number of exits before this one that no pass has seen. */
function extendStreak(
  log: Pick<ContainerLog, "sinceMs" | "streak">,
  missed: number,
  { fromMs, toMs }: NonNullable<ContainerRuns["lastRun"]>,
): Streak {
  const runMs = toMs - fromMs;
  const wereMissedRunsLong = missed > 0 && (fromMs - log.sinceMs) / missed >= LONG_RUN_MS;
  if (wereMissedRunsLong || runMs >= runToEndMs(log.streak)) {
    const longestRunMs = runMs < LONG_RUN_MS ? runMs : 0;
    return { count: 1, firstAtMs: toMs, lastAtMs: toMs, longestRunMs };
  }
  const { count = 0, firstAtMs, longestRunMs = 0 } = log.streak ?? {};
  return {
    count: count + missed + 1,
    firstAtMs:
      firstAtMs ??
      (missed > 0 ? Math.max(log.sinceMs, fromMs - lengthOfRuns(missed, runMs)) : toMs),
    lastAtMs: toMs,
    // The run before the first crash says nothing about how long the container lasts now.
    longestRunMs: Math.max(count > 1 ? longestRunMs : 0, runMs),
  };
}

/** The time from the first of some exits to the start after the last, if all runs are alike. */
function lengthOfRuns(exits: number, runMs: number): number {
  const backOffsMs = Array.from({ length: Math.min(exits - 1, 100) }, (_, index) =>
    Math.min(BACK_OFF_MS.first * 2 ** index, BACK_OFF_MS.longest),
  );
  return backOffsMs.reduce((sum, each) => sum + each + runMs, 0);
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
  if (log === undefined) return undefined;
  return log.containers
    .flatMap((each) => (each.streak === undefined ? [] : describeStreak(each, each.streak)))
    .concat(log.ended ? describeEnded(log.ended) : [])
    .filter(({ endsAtMs = Infinity }) => nowMs < endsAtMs)
    .toSorted((a, b) => b.status.count - a.status.count)[0];
}

function describeStreak(log: ContainerLog, streak: Streak): OpenStreak {
  const { pod, podUid, container, exits, lastExit, runningSinceMs } = log;
  const exitText = lastExit === undefined ? "exited" : describeExit(lastExit);
  const what = `container ${container} ${exitText}. It has crashed ${streak.count} times in a row`;
  const cause = { pod, reason: "CrashLoop", container, ...(lastExit && { lastExit }) };
  return {
    status: { pod, container, ...statusOf(streak), podUid, exits },
    verdict: loopVerdict(streak, what, cause),
    endsAtMs: runningSinceMs === undefined ? undefined : runningSinceMs + runToEndMs(streak),
  };
}

function describeEnded({ exit, pod, streak }: EndedLog): OpenStreak {
  const what = exit
    ? `container ${exit.container} ${describeExit(exit.lastExit)}; it has lost ${streak.count} pods in a row`
    : `it has lost ${streak.count} pods in a row to evictions for their own storage limits`;
  return {
    status: { pod, container: exit?.container ?? "", ...statusOf(streak) },
    verdict: loopVerdict(streak, what, { pod, reason: exit ? "CrashLoop" : "Evicted", ...exit }),
    endsAtMs: streak.lastAtMs + runToEndMs(streak),
  };
}

function statusOf(streak: Streak): Omit<CrashStatus, "pod" | "container"> {
  const { count, longestRunMs } = streak;
  const [firstAt, lastAt] = [formatTime(streak.firstAtMs), formatTime(streak.lastAtMs)];
  return { count, firstAt, lastAt, longestRunMs, ...(count >= LOOP_CRASHES && { isLoop: true }) };
}

function loopVerdict(
  streak: Streak,
  what: string,
  cause: Omit<StallCause, "message">,
): Verdict | undefined {
  if (streak.count < LOOP_CRASHES) return undefined;
  // `durationText` rounds down to a minute.
  const runText = durationText(Math.ceil(runToEndMs(streak) / 60_000) * 60_000);
  const message = `${what}, and counts as ready once it has stayed up for ${runText}`;
  return failed(formatCause({ ...cause, message }), { ...cause, message });
}

/** The log with which a new leader continues, from the streak that its predecessor published. */
export function restoreCrashLog(
  status: CrashStatus | undefined,
  leftReady: CrashLog["leftReady"],
): CrashLog | undefined {
  const log = status && restoreStreak(status);
  return leftReady === undefined ? log : { containers: [], ...log, leftReady };
}

function restoreStreak(status: CrashStatus): CrashLog | undefined {
  const { pod, podUid, container, exits, count, longestRunMs } = status;
  const [firstAtMs, lastAtMs] = [parseTime(status.firstAt), parseTime(status.lastAt)];
  if (firstAtMs === undefined || lastAtMs === undefined) return undefined;
  const streak = { count, firstAtMs, lastAtMs, longestRunMs };
  if (container === "") return { containers: [], ended: { pod, streak } };
  if (podUid === undefined || exits === undefined) return undefined;
  return { containers: [{ pod, podUid, container, exits, sinceMs: lastAtMs, streak }] };
}
