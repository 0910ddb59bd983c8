import { formatTime, timeText } from "../../model/base/time.ts";
import { allowsCleanExits } from "../pods/clean-exits.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { type ContainerRuns, hasPods, listRuns } from "./runs.ts";

const RESTARTS_MIN = 2;
const STAY_UP_MS = { least: 60_000, most: 600_000 };

export interface Recovery {
  readonly message: string;
  readonly endsAtMs: number;
}

/** A container has recovered once it has stayed up for twice its last run, within limits. */
export function stayUpMsOf({ lastRun }: { readonly lastRun?: ContainerRuns["lastRun"] }): number {
  const lastRunMs = lastRun === undefined ? 0 : lastRun.toMs - lastRun.fromMs;
  return Math.min(Math.max(2 * lastRunMs, STAY_UP_MS.least), STAY_UP_MS.most);
}

/**
 * A container that has restarted repeatedly must stay up for a while. Only the pods' status
 * is read, so the answer is the same at first sight and for a new leader.
 */
export function findRecovery(rollout: RolloutStatus, nowMs: number): Recovery | undefined {
  if (!hasPods(rollout)) return undefined;
  const mayRest = allowsCleanExits(rollout.object);
  return listRuns(rollout)
    .flatMap(({ container, lastExit, lastRun, pod, restarts, runningSinceMs }): Recovery | [] => {
      if (restarts < RESTARTS_MIN || runningSinceMs === undefined) return [];
      const endsAtMs = runningSinceMs + stayUpMsOf({ lastRun });
      if (nowMs >= endsAtMs || (mayRest && lastExit?.code === 0)) return [];
      const message = `pod ${pod}: container ${container} has restarted ${restarts} times, and must stay up until ${timeText(formatTime(endsAtMs))}`;
      return { message, endsAtMs };
    })
    .toSorted((a, b) => b.endsAtMs - a.endsAtMs)[0];
}
