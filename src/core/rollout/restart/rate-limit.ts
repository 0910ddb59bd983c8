import {
  chooseRevertTime,
  type Fight,
  type FightContext,
  type FightRules,
  type ForeignChange,
  isContested,
  isQuiet,
  NO_FIGHTS,
  type ObjectFights,
} from "../../drift/fights/fight.ts";
import { recordForeignChanges, recordReverts } from "../../drift/fights/history.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import type { RestartRules } from "./rules.ts";

/**
 * The restart history of one workload. It has the type of a fight history, because restarts are
 * rate-limited like reverts. `paths` has one history for each Secret or ConfigMap ("source"), by
 * object key, and `whole` has one for all sources together. Restarts are delayed but never stopped,
 * so a source's latest content always reaches the pods.
 */
export type RestartRateLimit = ObjectFights;

/** The rate limit for restarts, which uses the same window as the one for reverts. */
export function rateLimitRules(
  { budget }: Pick<RestartRules, "budget">,
  { windowMs }: Pick<FightRules, "windowMs">,
): FightRules {
  return { budget, windowMs, onBudget: "slow" };
}

/**
 * Records which sources currently differ from the content that the pods have. The history is
 * dropped after a window without changes.
 */
export function recordChangedSources(
  history: RestartRateLimit,
  changedSources: readonly ObjectKey[],
  rulesAndTime: FightContext,
): RestartRateLimit {
  const updated = recordForeignChanges(history, changedSources.map(asForeignChange), rulesAndTime);
  return updated.whole === undefined || isQuiet(updated.whole, rulesAndTime) ? NO_FIGHTS : updated;
}

/** Records a restart for these sources. */
export function recordRestart(
  history: RestartRateLimit,
  sources: readonly ObjectKey[],
  rulesAndTime: FightContext,
): RestartRateLimit {
  return recordReverts(history, sources.map(asForeignChange), rulesAndTime);
}

/**
 * The time until which a restart is deferred, in epoch milliseconds. Returns `undefined` if it may
 * happen now.
 */
export function findDeferredUntil(
  history: RestartRateLimit,
  changedSources: readonly ObjectKey[],
  rulesAndTime: FightContext,
): number | undefined {
  const { atMs } = chooseRevertTime(history, changedSources.map(asForeignChange), rulesAndTime);
  return atMs === undefined || atMs <= rulesAndTime.nowMs ? undefined : atMs;
}

/** A source that has restarted a workload too often. */
export interface RateLimitedSource extends Pick<Fight, "count" | "firstMs"> {
  /** The source's key. Empty if all sources together used up the workload's budget. */
  readonly source: string;
  /** When the rate limit ends if nothing changes. `undefined` if the source has changed again. */
  readonly endsMs: number | undefined;
}

/** The sources whose restarts of a workload are currently rate limited. */
export function listRateLimitedSources(
  { paths, whole }: RestartRateLimit,
  { rules, nowMs }: FightContext,
): readonly RateLimitedSource[] {
  const allHistories = [...paths, ...(whole === undefined ? [] : [["", whole] as const])];
  return allHistories.flatMap(([source, sourceHistory]) => {
    if (!isContested(sourceHistory, { rules, nowMs })) return [];
    const { count, firstMs, isDrifted, lastActivityMs } = sourceHistory;
    return [
      { source, count, firstMs, endsMs: isDrifted ? undefined : lastActivityMs + rules.windowMs },
    ];
  });
}

/** Presents a changed source to the fight logic as a drifted field, whose path is the source's key. */
function asForeignChange(source: ObjectKey): ForeignChange {
  return { path: source, managers: [], isNeverStopped: true };
}
