import { listLapses } from "../../rollout/crashes/lapses.ts";
import { assessFailing, type Failing, type PodFacts } from "../../rollout/crashes/outage.ts";
import { findLastReadyTime, hasPods, identifyTemplate } from "../../rollout/crashes/runs.ts";
import {
  advanceCrashLog,
  type CrashLog,
  findOpenStreak,
  type OpenStreak,
} from "../../rollout/crashes/streak.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Snapshot } from "../model/snapshot.ts";

interface ObservedPods extends Failing {
  readonly log: CrashLog | undefined;
  readonly streak: OpenStreak | undefined;
}

const NO_PODS: ObservedPods = {
  log: undefined,
  streak: undefined,
  outage: undefined,
  verdict: undefined,
  changesAtMs: [],
};

/** An object's crash log with what this pass sees, and whether its pods are failing now. */
export function observeCrashes(
  { key, history, observation }: ObjectState,
  { rollouts, memos, nowMs, rules }: Snapshot,
): ObservedPods {
  const rollout = rollouts.get(key);
  const { crashes: previous, outage } = observation?.kind === "absent" ? {} : history;
  if (
    rollout === undefined ||
    rollout.awaitsPodList === true ||
    rollout.owned?.unreadable !== undefined
  ) {
    const streak = findOpenStreak(previous, nowMs);
    return { log: previous, streak, outage, verdict: streak?.verdict, changesAtMs: [] };
  }
  if (!hasPods(rollout) && (outage ?? previous?.ended) === undefined) return NO_PODS;
  const log = memos.call(advanceCrashLog, rollout, previous);
  const streak = findOpenStreak(log, nowMs);
  const lapses = listLapses(rollout, log, streak);
  if (lapses.length === 0 && (outage ?? streak) === undefined) return { ...NO_PODS, log };
  const facts = { ...readPodFacts(rollout, log), lapses, streak };
  const { progressDeadlineMs } = rules;
  return { log, streak, ...assessFailing(outage, facts, { nowMs, progressDeadlineMs }) };
}

function readPodFacts(
  rollout: RolloutStatus,
  log: CrashLog | undefined,
): Omit<PodFacts, "lapses" | "streak"> {
  return {
    template: identifyTemplate(rollout),
    crashTimesMs: (log?.containers ?? []).flatMap(({ container, runningSinceMs = 0, streak }) =>
      streak ? [[container, Math.max(streak.lastAtMs, runningSinceMs)] as const] : [],
    ),
    readyAtMs: findLastReadyTime(rollout),
  };
}
