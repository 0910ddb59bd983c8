import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import {
  type HookState,
  parseHookState,
  type RecordedPause,
  serializeHookState,
} from "../../rollout/hooks/state.ts";
import { belongsToRun, taskStatusOf } from "../../rollout/hooks/task.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { earliest, type ObjectPlan } from "../model/plan.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { listHooks } from "./cleanup.ts";

/** The maximum number of drifted objects that stay paused after the hooks. The state has a size limit. */
const DRIFTED_MAX = 500;

/**
 * A stack's pause of reverts, which keeps the work of its pre-hooks from being undone as drift. It
 * lasts while they run, and then for each object until that is applied.
 */
export interface Pause {
  /** What to store; `undefined` if there is no pause, or if it ends in this pass. */
  readonly record: RecordedPause | undefined;
  /** `hooks`: nothing is restored. `apply`: the objects are applied in order. `ended`: it ends in this pass. */
  readonly stage: "none" | "hooks" | "apply" | "ended";
  /** The objects that it covers, besides those with a pending change. */
  readonly objects: "all" | ReadonlySet<string>;
  readonly endsAtMs: number | undefined;
}

export const NO_PAUSE: Pause = {
  record: undefined,
  stage: "none",
  objects: "all",
  endsAtMs: undefined,
};

/** Brings the recorded pause up to date with the hooks and the time. */
export function findPause(context: PlanContext): Pause {
  const { hooks, nowMs, rules } = context.snapshot;
  const state = parseHookState(hooks?.state ?? "");
  const before = state?.pause;
  const record = advancePause(state, context);
  const startedAtMs = (before ?? record)?.startedAtMs;
  if (startedAtMs === undefined) return NO_PAUSE;
  const limitMs = rules.pauseMaxMs === undefined ? undefined : startedAtMs + rules.pauseMaxMs;
  // The record outlasts the limit, so that the next hook of a chain of commits starts no new pause.
  if (nowMs >= (limitMs ?? Infinity)) return { ...NO_PAUSE, record };
  const objects = findCoveredObjects(before, record);
  if (record === undefined) return { ...NO_PAUSE, stage: "ended", objects };
  return {
    record,
    stage: record.stage === "apply" ? "apply" : "hooks",
    objects,
    endsAtMs: earliest([limitMs, findDeadline(record, context.snapshot)]),
  };
}

/** The pass that sees the last hook complete still covers all objects, and records the drifted ones. */
function findCoveredObjects(
  before: RecordedPause | undefined,
  record: RecordedPause | undefined,
): Pause["objects"] {
  const isNarrowed = before?.stage === "apply" && (record ?? before) === before;
  return isNarrowed ? new Set(before.keys) : "all";
}

function advancePause(
  state: HookState | undefined,
  context: PlanContext,
): RecordedPause | undefined {
  const { snapshot } = context;
  const hasFailedHook = listHooks(context).some(({ jobOutcome }) => jobOutcome === "failed");
  if (snapshot.isRollback === true || hasFailedHook) return undefined;
  const before = state?.pause;
  const key = findStartedHook(state, context);
  const status = key && observeTask(key, snapshot);
  if (status === "failed") return undefined;
  const startedAtMs = before?.startedAtMs ?? snapshot.nowMs;
  if (key !== undefined && status === "running") {
    return { stage: "hook", startedAtMs, hookEndedAtMs: 0, keys: [key] };
  }
  if (key === undefined) return before && advanceAfterHook(before, context);
  const hookEndedAtMs = findEndTime(key, snapshot);
  return advanceAfterHook({ stage: "between", startedAtMs, hookEndedAtMs, keys: [] }, context);
}

function advanceAfterHook(record: RecordedPause, context: PlanContext): RecordedPause | undefined {
  const { snapshot } = context;
  if (snapshot.nowMs >= (findDeadline(record, snapshot) ?? 0)) return undefined;
  const wasLastHook = record.stage === "between" && listDuePreHooks(context).length === 0;
  return wasLastHook ? { ...record, stage: "apply" } : record;
}

function findDeadline(
  { stage, hookEndedAtMs }: RecordedPause,
  { rules }: Snapshot,
): number | undefined {
  return stage === "hook" ? undefined : hookEndedAtMs + rules.progressDeadlineMs;
}

/**
 * The pre-hook that runs, or has ended since the state was stored. The pause remembers it, because a
 * newer commit may replace its run or remove it from Git.
 */
function findStartedHook(
  state: HookState | undefined,
  context: PlanContext,
): ObjectKey | undefined {
  const started = listHooks(context).find((item) => {
    if (!isPreHookTask(item)) return false;
    const run = state?.runs.get(item.key);
    const wasOpen = run?.status === "pending" || run?.status === "running";
    return (
      item.hook?.status === "running" ||
      (wasOpen && belongsToRun(findTask(item.key, context.snapshot), run))
    );
  });
  return started?.key ?? (state?.pause?.stage === "hook" ? state.pause.keys[0] : undefined);
}

function observeTask(key: ObjectKey, snapshot: Snapshot): "running" | "failed" | "ended" {
  const observation = snapshot.observations.get(key);
  if (observation?.kind === "unreadable") return "running";
  const task = findTask(key, snapshot);
  const status = task && taskStatusOf(task);
  if (status === "failed") return status;
  return status === "running" && observation?.kind === "present" ? status : "ended";
}

function findTask(key: ObjectKey, snapshot: Snapshot): JsonObject | undefined {
  return findLive(key, snapshot) ?? snapshot.deletedJobs.get(key);
}

/** A Job may have completed long before an agent sees it. */
function findEndTime(key: ObjectKey, snapshot: Snapshot): number {
  const text = textAt(findTask(key, snapshot), "status", "completionTime");
  return Math.min(parseTime(text ?? "") ?? Infinity, snapshot.nowMs);
}

function isPreHookTask({ manifest: { hook } }: ObjectState): boolean {
  return hook?.isTask === true && hook.phase === "pre" && hook.trigger === undefined;
}

function listDuePreHooks(context: PlanContext): readonly ObjectState[] {
  return listHooks(context).filter((item) => isPreHookTask(item) && item.jobOutcome === undefined);
}

/** Whether a pre-hook is running or is about to run. */
export function isPreHookDue(context: PlanContext): boolean {
  return listDuePreHooks(context).some(({ mode }) => mode.mode === "enforce");
}

/**
 * Adds the pause to the serialized hook state. After the hooks, it is kept while an object is still
 * to be applied. A drifted object leaves it with its write, so that a fight cannot avoid the rate limit.
 */
export function withPauseRecord(
  hookState: string | undefined,
  { record }: Pause,
  plans: readonly ObjectPlan[],
): string | undefined {
  const state = parseHookState(hookState ?? "");
  if (state === undefined) return hookState;
  if (record?.stage !== "apply") return serializeHookState({ ...state, pause: record });
  const paused = plans.filter(({ hookPause }) => hookPause !== undefined);
  const keys = paused
    .filter(
      ({ hookPause, step }) =>
        hookPause === "drifted" && step?.why !== "change" && step?.why !== "create",
    )
    .slice(0, DRIFTED_MAX)
    .map(({ ref }) => objectKey(ref.id));
  const pause = paused.length > 0 ? { ...record, keys } : undefined;
  return serializeHookState({ ...state, pause });
}
