import { parseTime } from "../../model/base/time.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { createdAt, idOf, uidOf } from "../../model/object/live-object.ts";
import { allowsCleanExits, isResting } from "../pods/clean-exits.ts";
import { type ContainerState, listContainers, START_ERRORS } from "../pods/containers.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { conditionStatus } from "../status-fields.ts";
import { listCurrentPods, readinessChangeMsOf } from "./runs.ts";
import type { OutageStatus } from "./status.ts";
import type { CrashLog, OpenStreak } from "./streak.ts";

/** The kubelet reports an exit up to this long after it has started the next run. */
const REPORT_DELAY_MS = 2_000;

/** One container or pod that is down. Times are the node's. */
export interface Lapse {
  readonly symptom: OutageStatus["symptom"];
  readonly pod: string;
  /** Empty if the whole pod has ended. */
  readonly container: string;
  readonly sinceMs: number;
  /** When it last exited or became unready. */
  readonly lastAtMs: number;
}

/** What is down among an object's current pods, oldest first. A pod that is only starting is not. */
export function listLapses(
  rollout: RolloutStatus,
  log: CrashLog | undefined,
  streak: OpenStreak | undefined,
): readonly Lapse[] {
  const unready = listCurrentPods(rollout).filter(
    (pod) => conditionStatus(pod, "Ready") !== "True",
  );
  const mayRest = allowsCleanExits(rollout.object);
  const lapses = unready.flatMap((pod) =>
    listContainers(pod)
      .filter((each) => !each.isHealthy && !(mayRest && isResting(each)))
      .flatMap((each) => readLapse(pod, each, log) ?? []),
  );
  return [...lapses, ...findUnreplaced(unready, streak)].toSorted((a, b) => a.sinceMs - b.sinceMs);
}

/** It goes by the container, because a pod is also marked as unready when its node is lost. */
function readLapse(
  pod: JsonObject,
  state: ContainerState,
  log: CrashLog | undefined,
): Lapse | undefined {
  const { lastRun, name } = state;
  const sinceMs = readinessChangeMsOf(pod) ?? parseTime(createdAt(pod));
  if (sinceMs === undefined) return undefined;
  const lapse = { pod: idOf(pod).name, container: name, sinceMs };
  const lastAtMs = Math.max(sinceMs, lastRun?.toMs ?? 0);
  const known = log?.containers.find(
    (each) => each.podUid === uidOf(pod) && each.container === name,
  );
  if (wasRunReady(state, sinceMs, known !== undefined)) {
    return { ...lapse, symptom: "unready", lastAtMs: sinceMs };
  }
  if (known === undefined) {
    const hasFailed = lastRun !== undefined || START_ERRORS.has(state.state);
    return hasFailed ? { ...lapse, symptom: "cannot-start", lastAtMs } : undefined;
  }
  const hasCrashed = lastRun !== undefined && known.streak?.lastAtMs === lastRun.toMs;
  return hasCrashed ? { ...lapse, symptom: "crashes", lastAtMs: lastRun.toMs } : undefined;
}

/** The Ready condition of a pod that has never been ready is older than the runs of its containers. */
function wasRunReady(
  { restarts, runningSinceMs }: ContainerState,
  unreadySinceMs: number,
  wasPodReady: boolean,
): boolean {
  if (runningSinceMs === undefined) return false;
  return unreadySinceMs > runningSinceMs + REPORT_DELAY_MS || (wasPodReady && restarts === 0);
}

/** A pod that has ended is down until its successor is ready. */
function findUnreplaced(
  unready: readonly JsonObject[],
  streak: OpenStreak | undefined,
): readonly Lapse[] {
  if (streak === undefined || streak.status.podUid !== undefined) return [];
  const lapse = lastLapseOf(streak);
  const isStarting = unready.some(
    (each) => (parseTime(createdAt(each)) ?? 0) >= lapse.sinceMs - REPORT_DELAY_MS,
  );
  return isStarting ? [lapse] : [];
}

/** The lapse that began with the last crash or eviction of a streak. */
export function lastLapseOf({ status: { container, lastAt, pod } }: OpenStreak): Lapse {
  const atMs = Date.parse(lastAt);
  const symptom = container === "" ? "evicted" : "crashes";
  return { symptom, pod, container, sinceMs: atMs, lastAtMs: atMs };
}
