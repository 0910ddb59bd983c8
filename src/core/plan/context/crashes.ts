import { hasPods } from "../../rollout/crashes/runs.ts";
import {
  advanceCrashLog,
  type CrashLog,
  findOpenStreak,
  type OpenStreak,
} from "../../rollout/crashes/streak.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Snapshot } from "../model/snapshot.ts";

/** An object's crash log with what this pass sees, and the streak that is open now. */
export function observeCrashes(
  { key, history, observation }: ObjectState,
  { rollouts, memos, nowMs }: Snapshot,
): { readonly log: CrashLog | undefined; readonly streak: OpenStreak | undefined } {
  const rollout = rollouts.get(key);
  const previous = observation?.kind === "absent" ? undefined : history.crashes;
  if (rollout === undefined) return { log: previous, streak: findOpenStreak(previous, nowMs) };
  const log = hasPods(rollout) ? memos.call(advanceCrashLog, rollout, previous) : undefined;
  return { log, streak: findOpenStreak(log, nowMs) };
}
