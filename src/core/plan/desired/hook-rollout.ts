import { type Hook, isSideHook } from "../../manifests/hook-annotations.ts";
import { isDisposableKind } from "../../manifests/hooks/retention.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { findHookEdges } from "../../rollout/graph/hooks/order.ts";
import {
  type Edge,
  edgeKey,
  type Graph,
  type HookOrder,
  mergeEdges,
} from "../../rollout/graph/model/edge.ts";
import { assessHealth } from "../../rollout/health/health.ts";
import {
  type HookState,
  parseHookState,
  type Run,
  serializeHookState,
} from "../../rollout/hooks/state.ts";
import { belongsToRun, buildRunTask, shortTtlMsOf } from "../../rollout/hooks/task.ts";
import { failed, reservationOf, waiting } from "../../rollout/verdict.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { checkStorageEviction } from "./hook-eviction.ts";
import { findRetryTime } from "./hook-failures.ts";
import { type HookProgress } from "./hook-progress.ts";
import {
  advanceRuns,
  findStateWithoutHooks,
  hasChange,
  isReadOnly,
  isRunHeldAfterUpgrade,
  type ObjectStates,
  skipsHooks,
} from "./hook-runs.ts";
import { findTimeoutTime, hasIgnoredFailure, isTest } from "./hook-tests.ts";
import type { ObjectState } from "./object-state.ts";
import { asNeverApplied } from "./reinstall.ts";

interface HookRollout {
  /** The hooks' object states, with their progress added. */
  readonly states: readonly ObjectState[];
  /** The hooks that other objects wait for. */
  readonly unfinished: ReadonlySet<ObjectKey>;
  /**
   * The serialized hook state to store before any step is executed; `undefined` keeps the stored
   * one.
   */
  readonly state: string | undefined;
}

/** Determines which hooks are still to be applied, and which of them other objects wait for. */
export function describeHookRollout(snapshot: Snapshot, states: ObjectStates): HookRollout {
  const { graph } = snapshot.desired;
  const order = graph.hooks;
  if (order === undefined) {
    const stateWithoutHooks = findStateWithoutHooks(snapshot, states);
    const text = stateWithoutHooks === undefined ? "" : serializeHookState(stateWithoutHooks);
    return { states: states.hooks, unfinished: new Set(), state: text };
  }
  const state = advanceRuns(snapshot, states);
  const { hooks } = states;
  const progress = state ? describeHooks(hooks, snapshot, state, order) : hooks.map(asUnknown);
  const unfinished = progress.filter((item) => isUnfinished(item, snapshot)).map(({ key }) => key);
  // A pause must end even if its hook is only observed now.
  const hasPause = parseHookState(snapshot.hooks?.state ?? "")?.pause !== undefined;
  const shouldRecord = state !== undefined && (hasPause || !hooks.every(isReadOnly));
  return {
    states: progress,
    unfinished: new Set(unfinished),
    state: shouldRecord ? serializeHookState(state) : undefined,
  };
}

/** The edges to enforce while these hooks are unfinished. */
export function findGatedEdges(
  { edges, hooks: order }: Graph,
  unfinished: ReadonlySet<ObjectKey>,
): readonly Edge[] {
  if (order === undefined) return edges.filter((edge) => !edge.informational);
  const hookEdges = mergeEdges(findHookEdges(order, (key) => unfinished.has(key)));
  // A hook edge with an `exists` gate adds nothing if the two objects already have a gated edge.
  const gatedPairs = new Set(
    hookEdges.length === 0 ? [] : order.edges.filter((edge) => !edge.informational).map(edgeKey),
  );
  return [
    ...order.edges,
    ...hookEdges.filter((edge) => edge.gate.kind !== "exists" || !gatedPairs.has(edgeKey(edge))),
  ].filter((edge) => !edge.informational);
}

function findTargetsOfNonHooks({ stages, edges }: HookOrder): ReadonlySet<ObjectKey> {
  const hooks = new Set(stages.flat().flatMap(({ hook, key }) => (hook ? key : [])));
  const nonHookEdges = edges.filter(({ dependent }) => !hooks.has(objectKey(dependent)));
  return new Set(nonHookEdges.map(({ target }) => objectKey(target)));
}

function describeHooks(
  hooks: readonly ObjectState[],
  snapshot: Snapshot,
  state: HookState,
  order: HookOrder,
): readonly ObjectState[] {
  const hasStoppedTests = hasIgnoredFailure(hooks, state, snapshot);
  const tasks = hooks
    .filter(({ manifest }) => manifest.hook?.isTask === true)
    .map((item) =>
      isRunHeldAfterUpgrade(item, state, snapshot)
        ? asDone(item, { status: "idle", isHeldAfterUpgrade: true })
        : describeTask(item, state, snapshot),
    )
    .map((item) => (hasStoppedTests && isTest(item) ? asIgnored(item) : item))
    .map((item) => (isForFailure(item) && item.jobOutcome === "failed" ? asIgnored(item) : item));
  const unfinishedTasks = tasks.filter(({ jobOutcome }) => jobOutcome !== "complete");
  const context = {
    state,
    memos: snapshot.memos,
    isSkippingHooks: skipsHooks(snapshot, state.operation),
    hasUnfinishedTask: unfinishedTasks.some(({ manifest }) => !isSideHook(manifest.hook)),
    hasUnfinishedFailureTask: unfinishedTasks.some(isForFailure),
    hasUnfinishedTest: unfinishedTasks.some(isTest),
    isInstalling: unfinishedTasks.some(
      ({ manifest }) => manifest.hook?.operations.includes("upgrade") === false,
    ),
    nonHookTargets: snapshot.memos.call(findTargetsOfNonHooks, order),
  };
  const supportHooks = hooks.flatMap((item) =>
    item.manifest.hook?.isTask === false
      ? [describeSupportHook(item, item.manifest.hook, context)]
      : [],
  );
  const isInstall =
    state.operation === "install" ||
    context.isInstalling ||
    unfinishedTasks.some(({ key }) => state.runs.get(key)?.continuesInstall === true);
  return [...tasks, ...supportHooks].map((item) =>
    item.hook === undefined ? item : { ...item, hook: { ...item.hook, isInstall } },
  );
}

function isForFailure({ manifest }: ObjectState): boolean {
  return manifest.hook?.trigger === "failure";
}

/** Adds the progress of a task (a hook Job or Pod) to its object state. */
function describeTask(item: ObjectState, state: HookState, snapshot: Snapshot): ObjectState {
  const run = state.runs.get(item.key);
  if (run === undefined) return asDone(item, { status: "idle", isNotRun: !item.isMember });
  const { status } = run;
  const deleteAtMs = findDeleteTime(item, run);
  const retryAtMs = findRetryTime(item, run, state.operation, snapshot);
  if (retryAtMs !== undefined) {
    const verdict = waiting("NotReady", "the hook has failed, and will run again");
    const hook = { status: "running", verdict, retryAtMs } as const;
    return { ...asNeverApplied(item), isPending: false, hook };
  }
  switch (status) {
    case "pending": {
      const created = buildRunTask(item.wanted.created, run, item.manifest.body);
      const wanted = { ...item.wanted, created, body: created, expected: created, hash: run.id };
      const verdict = waiting("TargetNotApplied", "the hook has not run yet");
      return { ...asNeverApplied(item), wanted, hook: { status, verdict } };
    }
    case "running": {
      const isUpToDate = belongsToRun(item.live, run) || snapshot.freshlyRead.has(item.key);
      const { query } = checkStorageEviction(item.live, snapshot);
      const queries = query === undefined ? item.queries : [...item.queries, query];
      return {
        ...asNeverApplied(item),
        isPending: false,
        queries: isUpToDate ? queries : [{ type: "object", ref: item.ref }],
        hook: {
          status,
          verdict: waiting("NotReady", "the hook has not completed"),
          timeoutAtMs: findTimeoutTime(item, run, snapshot),
        },
      };
    }
    case "complete":
      return asDone(item, { status, isNotRun: run.isSkipped === true, deleteAtMs });
    // `lost`: the task was deleted before its outcome was recorded.
    case "failed":
    case "lost": {
      const hook = {
        status,
        verdict: failed("the hook did not complete"),
        deleteAtMs,
        failure: run.failure,
        isTimedOut: run.isTimedOut,
      };
      return { ...item, jobOutcome: "failed", isPending: false, hook };
    }
  }
}

/** A failed `SyncFail` hook, or a test after an ignored failure. It holds nothing, and does not start any more. */
function asIgnored(item: ObjectState): ObjectState {
  const { verdict: _, ...hook } = item.hook ?? { status: "idle" };
  if (hook.status === "running") return item;
  return asDone(item, hook.status === "pending" ? { status: "idle", isNotRun: true } : hook);
}

/** When the task's delete policy or TTL removes it. 0 means at once. */
function findDeleteTime({ manifest, live }: ObjectState, run: Run): number | undefined {
  if (!belongsToRun(live, run)) return undefined;
  if (manifest.hook?.deleteWhen[run.status === "complete" ? "complete" : "failed"] === true) {
    return 0;
  }
  const ttlMs = shortTtlMsOf(manifest.body);
  return ttlMs === undefined ? undefined : run.endedAtMs + ttlMs;
}

/** The inputs for planning support hooks: those that are not tasks (Jobs or Pods). */
interface SupportContext {
  readonly state: HookState;
  readonly memos: Snapshot["memos"];
  /**
   * The rollout is a rollback, which runs no hook Job or Pod. Support hooks are not deleted
   * meanwhile, because a Job or Pod of the commit that is rolled back may still need them.
   */
  readonly isSkippingHooks: boolean;
  /** Those of `isSideHook` do not count. */
  readonly hasUnfinishedTask: boolean;
  readonly hasUnfinishedTest: boolean;
  readonly hasUnfinishedFailureTask: boolean;
  /** An install-only task has yet to complete. */
  readonly isInstalling: boolean;
  /** The objects that non-hook objects depend on. */
  readonly nonHookTargets: ReadonlySet<ObjectKey>;
}

/** It has no delete policy, because the next stage of the removal prunes it. */
function describeSupportOfRemoval(item: ObjectState, context: SupportContext): ObjectState {
  if (item.live === undefined) return { ...asNeverApplied(item), hook: { status: "managed" } };
  // What exists already may hold data or a generated value.
  return !isDisposableKind(item.ref.id) && hasChange(item, context.memos)
    ? asDone(item, { status: "idle" })
    : { ...item, hook: { status: "managed" } };
}

function describeSupportHook(item: ObjectState, hook: Hook, context: SupportContext): ObjectState {
  if (hook.trigger === "delete") return describeSupportOfRemoval(item, context);
  const isUsedByMainObject = context.nonHookTargets.has(item.key);
  const servesOnlyTasks = hook.deleteWhen.complete && !isUsedByMainObject;
  const isDisposable = servesOnlyTasks && isDisposableKind(item.ref.id);
  // A rollback runs no task, and a workload such as an image puller could not start without the
  // disposable hooks, which are gone.
  if (context.isSkippingHooks ? servesOnlyTasks : isDisposable && !isNeededByTask(hook, context)) {
    return asDone(item, { status: "idle", ...(!context.isSkippingHooks && { deleteAtMs: 0 }) });
  }
  const isMissing = item.live === undefined || isTerminating(item.live);
  const isDue = isMissing
    ? isUsedByMainObject || isCreateDue(item, hook, context)
    : isSupportDue(item, hook, context);
  if (!isDue) return asDone(item, { status: "idle" });
  return {
    ...((isDisposable || isSideHook(hook)) && isMissing ? asNeverApplied(item) : item),
    hook: { status: "managed" },
  };
}

function isNeededByTest(
  { isTest: isOnlyForTests, servesTests }: Hook,
  context: SupportContext,
): boolean {
  return context.hasUnfinishedTest && (isOnlyForTests ?? servesTests) === true;
}

function isNeededByTask(hook: Hook, context: SupportContext): boolean {
  if (hook.trigger === "failure") return context.hasUnfinishedFailureTask;
  return isNeededByTest(hook, context) || (context.hasUnfinishedTask && !hook.isTest);
}

function isCreateDue(item: ObjectState, hook: Hook, context: SupportContext): boolean {
  if (isNeededByTest(hook, context)) return true;
  return !context.isSkippingHooks && isSupportDue(item, hook, context);
}

function isSupportDue(
  { key }: ObjectState,
  hook: Hook,
  { state, isInstalling, hasUnfinishedTest, hasUnfinishedFailureTask }: SupportContext,
): boolean {
  if (hook.isTest) return hasUnfinishedTest;
  if (hook.trigger === "failure") return hasUnfinishedFailureTask;
  const { operations } = hook;
  if (operations.includes(state.operation) || state.runs.get(key)?.status === "pending") {
    return true;
  }
  return isInstalling && operations.includes("install");
}

function isUnfinished(item: ObjectState, { rollouts, memos }: Snapshot): boolean {
  if (item.hook?.status !== "managed") return item.jobOutcome !== "complete";
  if (hasChange(item, memos)) return true;
  const rollout = rollouts.get(item.key);
  const mustBeHealthy =
    item.manifest.hook?.tool === "argo" && kindKey(item.ref.id) !== "PersistentVolumeClaim";
  if (!mustBeHealthy || rollout === undefined) return false;
  const isSuspended = reservationOf(rollout.scriptVerdict)?.isSuspended === true;
  return isSuspended || memos.call(assessHealth, rollout).kind !== "ok";
}

/** Marks a hook of any kind as having nothing left to apply or wait for. */
function asDone(item: ObjectState, hook: HookProgress): ObjectState {
  return { ...item, jobOutcome: "complete", isPending: false, hook };
}

function asUnknown(item: ObjectState): ObjectState {
  const verdict = waiting(
    "Unreadable",
    "cannot tell an install from an upgrade while objects of the stack are unreadable",
  );
  return { ...asNeverApplied(item), hook: { status: "unknown", verdict } };
}
