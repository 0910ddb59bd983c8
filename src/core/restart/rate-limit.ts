import {
  chooseRevertTime,
  type Fight,
  type FightClock,
  type FightRules,
  isContested,
  isQuiet,
  NO_FIGHTS,
  type ObjectFights,
  type Taking,
} from "../drift/fights/fight.ts";
import { noteReverts, noteTaken } from "../drift/fights/history.ts";
import type { ObjectKey } from "../object/object-id.ts";
import type { RestartRules } from "./rules.ts";

/**
 * The restart history of one workload. It reuses the fight budget, with source keys instead of
 * paths. A source that keeps changing slows its restarts down but never stops them, so the last
 * content always reaches the pods.
 */
export type RestartPace = ObjectFights;

/** The restart budget uses the same window as fights. */
export function paceRules(
  { budget }: Pick<RestartRules, "budget">,
  { windowMs }: Pick<FightRules, "windowMs">,
): FightRules {
  return { budget, windowMs, onBudget: "slow" };
}

/**
 * Records which sources currently differ from their baseline. The history is dropped after a quiet
 * window.
 */
export function noteChanged(
  pace: RestartPace,
  changed: readonly ObjectKey[],
  at: FightClock,
): RestartPace {
  const seen = noteTaken(pace, changed.map(takingOf), at);
  const isOver = seen.whole === undefined || isQuiet(seen.whole, at);
  return isOver ? NO_FIGHTS : seen;
}

/** Records a restart for these sources. */
export function noteRestart(
  pace: RestartPace,
  sources: readonly ObjectKey[],
  at: FightClock,
): RestartPace {
  return noteReverts(pace, sources.map(takingOf), at);
}

/**
 * The time until which a restart is deferred, in epoch milliseconds. Returns `undefined` if it may
 * happen now.
 */
export function findPutOff(
  pace: RestartPace,
  changed: readonly ObjectKey[],
  at: FightClock,
): number | undefined {
  const { atMs } = chooseRevertTime(pace, changed.map(takingOf), at);
  return atMs === undefined || atMs <= at.nowMs ? undefined : atMs;
}

/** A source that has restarted a workload too often. */
export interface SlowedSource extends Pick<Fight, "count" | "firstMs"> {
  /** It is empty if all sources together used up the workload's budget. */
  readonly source: string;
  /**
   * When the slowdown ends if the source stops changing. `undefined` if it has already changed
   * again.
   */
  readonly endsMs: number | undefined;
}

/** The sources whose restarts of a workload are currently rate limited. */
export function listSlowed(
  { paths, whole }: RestartPace,
  { rules, nowMs }: FightClock,
): readonly SlowedSource[] {
  const all = [...paths, ...(whole === undefined ? [] : [["", whole] as const])];
  return all.flatMap(([source, bucket]) => {
    if (!isContested(bucket, { rules, nowMs })) return [];
    const { count, firstMs, isTaken, seenMs } = bucket;
    return [{ source, count, firstMs, endsMs: isTaken ? undefined : seenMs + rules.windowMs }];
  });
}

function takingOf(source: ObjectKey): Taking {
  return { path: source, managers: [], isNeverStopped: true };
}
