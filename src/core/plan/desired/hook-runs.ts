import { isAppliedByTool } from "../../catalogue/delivery/tracking.ts";
import {
  type Hook,
  type HookOperation,
  hookEventsOf,
  isSideHook,
  phaseNameOf,
} from "../../manifests/hook-annotations.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, idOf, uidOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey } from "../../model/object/object-id.ts";
import { findFailedContainer } from "../../rollout/health/stall-cause.ts";
import { type HookState, hasFailed, parseHookState, type Run } from "../../rollout/hooks/state.ts";
import { belongsToRun, taskStatusOf } from "../../rollout/hooks/task.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { isHeldAfterUpgrade } from "../policy/upgrade.ts";
import { digestsOf, serializeManifest, shortDigest } from "./content-digests.ts";
import { markedReleaseOf } from "./helm-marks.ts";
import { isOverdue } from "./hook-deadline.ts";
import { checkStorageEviction } from "./hook-eviction.ts";
import { countDueRetry, findRejection, isDegraded } from "./hook-failures.ts";
import { isRepeatDue, isTest, judgeTestRun } from "./hook-tests.ts";
import { mayHaveOutlivedRemoval } from "./installation.ts";
import { isDesiredApplied, isLiveAsRendered, isSyncedExternally } from "./live-match.ts";
import type { ObjectState } from "./object-state.ts";
import { REINSTALLS_MAX, type Reinstall } from "./reinstall.ts";
import { wasAppliedBeforeEdit } from "./tool-content.ts";

/** The objects in Git, before the progress of hooks is added. */
export interface ObjectStates {
  readonly hooks: readonly ObjectState[];
  readonly reinstall: Reinstall;
  /** An object that is not a hook has a change to apply. */
  readonly hasNonHookChange: boolean;
  get(key: ObjectKey): ObjectState | undefined;
  some(test: (item: ObjectState) => boolean): boolean;
}

interface RunInputs {
  readonly snapshot: Snapshot;
  readonly states: ObjectStates;
  readonly recordedState: HookState | undefined;
  readonly operation: HookOperation;
  /** The content or the retry annotation has changed, so failed hooks run again. */
  readonly isRetry: boolean;
  readonly isRetryRequested: boolean;
}

/** Kinds that people create by hand before an install. */
const PREREQUISITE_KINDS: ReadonlySet<string> = new Set(["Secret", "ConfigMap", "ServiceAccount"]);

/**
 * Brings the recorded state up to date with the desired content and the live tasks (hook Jobs and
 * Pods). A hook without a run is not due. Returns `undefined` while unreadable objects hide whether
 * this is an install or an upgrade.
 */
export function advanceRuns(snapshot: Snapshot, states: ObjectStates): HookState | undefined {
  const recordedState = readState(snapshot, states);
  const contentDigest = digestsOf(snapshot).all;
  const isSameContent = recordedState?.contentDigest === contentDigest;
  const operation = isSameContent
    ? recordedState.operation
    : findOperation(snapshot, states, recordedState);
  if (operation === undefined) return undefined;
  const retryDigest = retryDigestOf(snapshot, recordedState);
  const isRetryRequested = recordedState?.retryDigest !== retryDigest;
  const isRetry = !isSameContent || isRetryRequested;
  const context = { snapshot, states, recordedState, operation, isRetry, isRetryRequested };
  const runs = findRuns(retryDigest, context);
  const { reinstallTimesMs = [], isResetting = false } = recordedState ?? {};
  return { operation, contentDigest, retryDigest, runs, reinstallTimesMs, isResetting };
}

function findRuns(retryDigest: string, context: RunInputs): HookState["runs"] {
  const { recordedState, snapshot, states } = context;
  // A removed child keeps its other runs, in case it is declared again.
  const runs = new Map<string, Run>(snapshot.deleteHooks && recordedState?.runs);
  for (const item of states.hooks) {
    const { hook } = item.manifest;
    const run = hook && hook.trigger !== "failure" && findRunOfPhase(item, hook, context);
    if (run) runs.set(item.key, run);
  }
  for (const item of states.hooks) {
    const { trigger, isTask } = item.manifest.hook ?? {};
    const run =
      trigger === "failure" && isTask && findFailureRun(item, { runs, retryDigest }, context);
    if (run) runs.set(item.key, run);
  }
  return runs;
}

/** A digest of the retry annotation, or "-" if it was never set. */
function retryDigestOf(snapshot: Snapshot, recordedState: HookState | undefined): string {
  const annotation = snapshot.hooks?.retry;
  if (annotation === undefined) return recordedState?.retryDigest ?? "-";
  return shortDigest(snapshot, annotation);
}

/**
 * The hook state to record for a revision without hooks. A record without runs is kept, to show
 * that the stack once had hooks. That matters because a chart may render its install hooks only
 * for an install, and a reinstall must still run them.
 */
export function findStateWithoutHooks(
  snapshot: Snapshot,
  states: ObjectStates,
): HookState | undefined {
  const recordedState = readState(snapshot, states);
  if (recordedState === undefined || snapshot.desired.manifests.length === 0) return undefined;
  return { ...recordedState, contentDigest: "-", runs: new Map() };
}

/** The recorded hook state. Starting a reinstall resets it to an install without runs. */
function readState(snapshot: Snapshot, { reinstall }: ObjectStates): HookState | undefined {
  const state = parseHookState(snapshot.hooks?.state ?? "");
  if (reinstall.kind !== "starting") {
    return state && { ...state, isResetting: reinstall.kind === "resetting" };
  }
  return {
    operation: "install",
    contentDigest: digestsOf(snapshot).all,
    retryDigest: state?.retryDigest ?? "-",
    runs: new Map(),
    reinstallTimesMs: [...(state?.reinstallTimesMs ?? []), snapshot.nowMs].slice(-REINSTALLS_MAX),
    isResetting: true,
  };
}

/** Whether the object has a desired change to apply, as opposed to drift. */
export function hasChange(item: ObjectState, memos: Memos): boolean {
  return item.isPending && !isDesiredApplied(item) && !isSyncedExternally(item, memos);
}

export function isReadOnly({ mode }: ObjectState): boolean {
  return mode.mode === "observe" || mode.mode === "off";
}

function findOperation(
  snapshot: Snapshot,
  states: ObjectStates,
  recordedState: HookState | undefined,
): HookOperation | undefined {
  // Without self-healing, only new content starts a reinstall (see `staysDeleted`). So the content
  // is not recorded until it is known whether the stack was removed.
  if (states.reinstall.kind === "unknown" && snapshot.rules.selfHeals === false) return undefined;
  const runs = [...(recordedState?.runs.values() ?? [])];
  const isInstalled =
    recordedState?.operation === "upgrade" ||
    (runs.length > 0 && runs.every(({ status }) => status === "complete")) ||
    states.some(({ key }) => provesInstall(key, snapshot)) ||
    [...snapshot.members].some((key) => provesInstall(key, snapshot));
  if (isInstalled) return "upgrade";
  return states.some(
    ({ manifest, observation }) => observation?.kind === "unreadable" && !isSideHook(manifest.hook),
  )
    ? undefined
    : "install";
}

/**
 * Whether a live object shows that the stack was installed before. Namespaces, CRDs and volumes do
 * not, because they outlive an uninstall. Nor do hooks, or objects that precede install hooks.
 */
export function provesInstall(key: ObjectKey, snapshot: Snapshot): boolean {
  const object = findLive(key, snapshot);
  if (object === undefined) return false;
  if (isProtectedKind(idOf(object))) return false;
  if (hookEventsOf(object, snapshot.rules.profile).length > 0) return false;
  if (mayHaveOutlivedRemoval(idOf(object), snapshot)) return false;
  // For a recorded release, Lockstep sets Helm's release-name annotation itself, so on a member it is
  // not evidence of an earlier install.
  const isAnnotatedByLockstep =
    markedReleaseOf(snapshot.rules) !== undefined && snapshot.members.has(key);
  if (annotationOf(object, "meta.helm.sh/release-name") !== undefined && !isAnnotatedByLockstep) {
    return true;
  }
  if (snapshot.desired.graph.hooks?.hookPrerequisites.has(key) === true) return false;
  if (snapshot.members.has(key) || !PREREQUISITE_KINDS.has(kindKey(idOf(object)))) return true;
  return snapshot.rules.tools !== undefined && isAppliedByTool(object);
}

function findRunOfPhase(item: ObjectState, hook: Hook, context: RunInputs): Run | undefined {
  if (hook.trigger === "delete") return keepOrAddRun(item, findLastRun(item, context), context);
  return hook.isTest ? findTestRun(item, context) : findRun(item, hook, context);
}

/** A `SyncFail` hook runs once for each content, and for each retry that a user asks for. */
function findFailureRun(
  item: ObjectState,
  { runs, retryDigest }: Pick<HookState, "runs" | "retryDigest">,
  context: RunInputs,
): Run | undefined {
  const { snapshot } = context;
  const lastRun = findLastRun(item, context);
  const { status, id: lastId = uidOf(item.live ?? {}), contentDigest: lastDigest } = lastRun ?? {};
  const contentDigest = shortDigest(snapshot, digestsOf(snapshot).all + retryDigest);
  const mayStart =
    !snapshot.isRollback && !isHeldAfterUpgrade(item.key, snapshot) && !isReadOnly(item);
  if (lastDigest === contentDigest && (mayStart || status !== "pending")) return lastRun;
  if (!mayStart || !hasSyncFailed(runs, context)) {
    return status === "running" || status === "complete" ? lastRun : undefined;
  }
  const id = shortDigest(snapshot, `${lastId} ${contentDigest}`);
  return { status: "pending", id, contentDigest, endedAtMs: 0 };
}

/**
 * Whether a hook has failed, a change was rejected, or an object has failed while later steps are due.
 * Source: `Sync` in gitops-engine/pkg/sync/sync_context.go in github.com/argoproj/argo-cd.
 */
function hasSyncFailed(runs: HookState["runs"], { snapshot, states }: RunInputs): boolean {
  const rolloutRuns = states.hooks.flatMap(({ key, manifest }) =>
    isSideHook(manifest.hook) ? [] : (runs.get(key) ?? []),
  );
  const hasLaterSteps =
    states.hasNonHookChange || rolloutRuns.some(({ status }) => status === "pending");
  // A pre-hook may yet repair what is wrong.
  const awaitsPreHook = states.hooks.some((each) => {
    const [{ hook }, run] = [each.manifest, runs.get(each.key)];
    const isOpen = run?.status === "pending" || run?.status === "running";
    return hook?.isTask === true && hook.phase === "pre" && isOpen && !findRejection(each, run);
  });
  if (rolloutRuns.some((each) => hasFailed(each))) return true;
  return (
    hasLaterSteps &&
    !awaitsPreHook &&
    states.some((each) => {
      const run = runs.get(each.key);
      const isDue = run?.status === "pending" || hasChange(each, snapshot.memos);
      const isRejected = isDue && findRejection(each, run) !== undefined;
      return (isRejected && !isSideHook(each.manifest.hook)) || isDegraded(each, snapshot);
    })
  );
}

function findRun(item: ObjectState, hook: Hook, context: RunInputs): Run | undefined {
  const lastRun = findLastRun(item, context);
  // An install hook that never completed is still due after the next commit.
  const isUnfinishedInstallHook =
    lastRun !== undefined && lastRun.status !== "complete" && hook.operations.includes("install");
  if (!hook.operations.includes(context.operation) && !isUnfinishedInstallHook) {
    return lastRun?.status === "complete" ? lastRun : undefined;
  }
  if (skipsHooks(context.snapshot, context.operation)) return skipRun(item, lastRun, context);
  const run = findRunByOtherTool(item, lastRun, context) ?? keepOrAddRun(item, lastRun, context);
  // Without recorded runs, only a Job shows that its hook has run.
  const hasRunUnrecorded = context.recordedState === undefined && run?.status !== "pending";
  return !hasRunUnrecorded && keepsRunAfterUpgrade(item, lastRun, context) ? lastRun : run;
}

function findLastRun(item: ObjectState, { recordedState, snapshot }: RunInputs): Run | undefined {
  const recordedRun = recordedState?.runs.get(item.key);
  return recordedRun && observeRun(recordedRun, item, snapshot);
}

function findTestRun(item: ObjectState, context: RunInputs): Run | undefined {
  const lastRun = findLastRun(item, context);
  if (context.snapshot.isRollback === true || (lastRun === undefined && staysUntested(context))) {
    return skipRun(item, lastRun, context);
  }
  if (keepsRunAfterUpgrade(item, lastRun, context)) {
    return lastRun && lastRun.status !== "complete" ? lastRun : skipRun(item, lastRun, context);
  }
  return findRunByOtherTool(item, lastRun, context) ?? keepOrAddRun(item, lastRun, context);
}

/** Whether the release was rolled out without its tests, and has not changed since. */
function staysUntested({ snapshot, states, recordedState }: RunInputs): boolean {
  return (
    snapshot.hooks?.isUntested === true &&
    !states.hooks.some((each) => isTest(each) && recordedState?.runs.has(each.key) === true) &&
    !states.some(
      (each) =>
        each.manifest.hook === undefined &&
        hasChange(each, snapshot.memos) &&
        !isHeldAfterUpgrade(each.key, snapshot),
    )
  );
}

/** An upgrade of the agent starts no run. A reinstall does, and so does a retry of a failed run. */
function keepsRunAfterUpgrade(
  { key }: ObjectState,
  lastRun: Run | undefined,
  { snapshot, recordedState, isRetryRequested }: RunInputs,
): boolean {
  if (!isHeldAfterUpgrade(key, snapshot) || recordedState?.isResetting === true) return false;
  return !(isRetryRequested && hasFailed(lastRun));
}

/** Whether a hook would run now, if the agent had not just been upgraded. */
export function isRunHeldAfterUpgrade(
  item: ObjectState,
  { operation, runs }: HookState,
  snapshot: Snapshot,
): boolean {
  if (!isHeldAfterUpgrade(item.key, snapshot) || isReadOnly(item)) return false;
  if (isSideHook(item.manifest.hook)) return false;
  const run = runs.get(item.key);
  return (
    item.manifest.hook?.operations.includes(operation) === true &&
    (run === undefined || run.status === "complete") &&
    run?.contentDigest !== contentDigestOf(item.manifest, snapshot)
  );
}

/** Whether hooks are skipped. A rollback skips them, unless it has to install the stack. */
export function skipsHooks({ isRollback }: Snapshot, operation: HookOperation): boolean {
  return isRollback === true && operation === "upgrade";
}

/**
 * Records a skipped hook as a complete run of the current content, so that no run is due when Git
 * returns to that content. The run gets a new id, so that no delete policy removes the Job or Pod
 * of another commit.
 */
function skipRun(
  { manifest }: ObjectState,
  lastRun: Run | undefined,
  { snapshot }: RunInputs,
): Run {
  const contentDigest = contentDigestOf(manifest, snapshot);
  if (lastRun?.status === "complete" && lastRun.contentDigest === contentDigest) return lastRun;
  const id = shortDigest(snapshot, `skipped ${lastRun?.id} ${contentDigest}`);
  return { status: "complete", id, contentDigest, endedAtMs: snapshot.nowMs, isSkipped: true };
}

function keepOrAddRun(
  item: ObjectState,
  lastRun: Run | undefined,
  context: RunInputs,
): Run | undefined {
  const { snapshot } = context;
  const contentDigest = contentDigestOf(item.manifest, snapshot);
  const isRepeat = isRepeatDue(item, lastRun, contentDigest);
  const sameRun = lastRun?.contentDigest === contentDigest ? lastRun : undefined;
  const retryCount = sameRun && countDueRetry(item, sameRun, context.operation, snapshot);
  const mayKeep = sameRun !== undefined && !isRepeat && retryCount === undefined;
  const keptRun = mayKeep ? keepRunUnlessRetried(sameRun, item, context) : undefined;
  if (keptRun !== undefined) return keptRun;
  if (isReadOnly(item) && !context.states.hasNonHookChange) return undefined;
  return addRun(item, lastRun, { contentDigest, isRepeat, retryCount }, context);
}

function addRun(
  item: ObjectState,
  lastRun: Run | undefined,
  fields: Pick<Run, "contentDigest" | "isRepeat" | "retryCount">,
  context: RunInputs,
): Run {
  const { snapshot } = context;
  // The id depends on the previous run's id, so that a return to earlier content gets a new one. If
  // no run is recorded, as after a reinstall, the uid of the previous Job or Pod is used instead.
  const task = context.recordedState && (item.live ?? snapshot.deletedJobs.get(item.key));
  const previousRunId = lastRun?.id ?? (task && uidOf(task));
  const id = shortDigest(snapshot, `${previousRunId} ${fields.contentDigest}`);
  const run: Run = {
    ...fields,
    status: "pending",
    id,
    endedAtMs: 0,
    continuesInstall: !isTest(item) && continuesInstall(lastRun, context),
  };
  const mayReuse = context.recordedState === undefined && !item.manifest.hook?.trigger;
  const newRun = mayReuse ? reuseAppliedTask(run, item, context) : run;
  return observeRun(newRun, item, snapshot);
}

/** A complete run, if Flux, Argo CD or Helm has applied the current content and run its hooks. */
function findRunByOtherTool(
  item: ObjectState,
  lastRun: Run | undefined,
  context: RunInputs,
): Run | undefined {
  const isTrackedByLockstep = lastRun !== undefined && !isReadOnly(item);
  if (isTrackedByLockstep || !wasRolledOutByOtherTool(context)) return undefined;
  const contentDigest = contentDigestOf(item.manifest, context.snapshot);
  const endedAtMs = lastRun?.endedAtMs || context.snapshot.nowMs;
  return { status: "complete", id: contentDigest, contentDigest, endedAtMs, isSkipped: true };
}

function wasRolledOutByOtherTool({ snapshot, states, operation }: RunInputs): boolean {
  const { members, rules } = snapshot;
  if (rules.tools === undefined || operation === "install" || members.size > 0) return false;
  return (
    states.some(canShowRollout) &&
    !states.some(
      (each) =>
        canShowRollout(each) &&
        !isLiveAsRendered(each) &&
        !wasAppliedBeforeEdit(each.manifest, snapshot),
    )
  );
}

/**
 * Whether the object can show that another tool has applied the current content. Hooks and the
 * Namespace of `createNamespace` cannot. Nor can a chart's `crds/`, which Helm never updates, or
 * a Namespace that another stack owns.
 */
function canShowRollout({ manifest, sharing }: ObjectState): boolean {
  const { hook, isImplicit, rendering } = manifest;
  if (sharing?.isReadOnly === true) return false;
  return hook === undefined && isImplicit !== true && rendering?.isChartCrd !== true;
}

/** Keeps the run, or returns `undefined` if it has failed or is overdue and a retry replaces it. */
function keepRunUnlessRetried(
  run: Run,
  { live }: ObjectState,
  { snapshot, isRetry }: RunInputs,
): Run | undefined {
  // A retry is remembered in `isSuperseded`, until the running task fails or is overdue.
  const isRetryDue = isRetry || run.isSuperseded === true;
  if (isRetryDue && hasFailed(run)) return undefined;
  const isSuperseded = run.status === "running" && isRetryDue;
  return isSuperseded && live !== undefined && isOverdue(live, snapshot)
    ? undefined
    : { ...run, isSuperseded };
}

/** Whether a new run during an upgrade repeats a run of the install that never completed. */
function continuesInstall(
  lastRun: Run | undefined,
  { recordedState, operation }: RunInputs,
): boolean {
  if (operation === "install" || lastRun === undefined || lastRun.status === "complete") {
    return false;
  }
  return recordedState?.operation === "install" || lastRun.continuesInstall === true;
}

/** Uses a hook already applied for this content as the new run, when no state is recorded. */
function reuseAppliedTask(run: Run, item: ObjectState, { states, snapshot }: RunInputs): Run {
  // If Lockstep renamed the hook, the task was applied under its name in Git.
  const appliedItem = states.get(item.manifest.hook?.keyInGit ?? item.key) ?? item;
  const { lastApplied, live, jobOutcome } = appliedItem;
  const isFromActiveRevision =
    lastApplied.kind === "known" && lastApplied.desired.revision === snapshot.desired.revision;
  if (appliedItem.isPending || (states.hasNonHookChange && !isFromActiveRevision)) return run;
  return live !== undefined && appliedItem === item
    ? { ...run, id: uidOf(live) }
    : { ...run, status: jobOutcome ?? "complete", endedAtMs: snapshot.nowMs };
}

function observeRun(run: Run, item: ObjectState, snapshot: Snapshot): Run {
  if (run.status !== "pending" && run.status !== "running") return run;
  const status = observeStatus(run, item, snapshot);
  const isOpen = status === "pending" || status === "running";
  const rollout = belongsToRun(item.live, run) ? snapshot.rollouts.get(item.key) : undefined;
  const failure =
    status === "complete" ? undefined : ((rollout && findFailedContainer(rollout)) ?? run.failure);
  const observed = { ...run, status, endedAtMs: isOpen ? 0 : snapshot.nowMs, failure };
  return isTest(item) ? judgeTestRun(observed, item, snapshot) : observed;
}

/** The status of a run. `lost`: its task was deleted before its outcome was recorded. */
function observeStatus(run: Run, item: ObjectState, snapshot: Snapshot): Run["status"] {
  const { key, live, manifest } = item;
  if (manifest.hook?.isTask === false) return item.isPending ? "pending" : "complete";
  if (live !== undefined && belongsToRun(live, run)) return liveStatusOf(live, snapshot);
  const deletedJob = snapshot.deletedJobs.get(key);
  if (deletedJob !== undefined && belongsToRun(deletedJob, run)) {
    return taskStatusOf(deletedJob) === "running" ? "lost" : taskStatusOf(deletedJob);
  }
  const isCertainlyGone = snapshot.freshlyRead.has(key) && item.observation?.kind !== "unreadable";
  return run.status === "running" && isCertainlyGone ? "lost" : run.status;
}

function liveStatusOf(task: JsonObject, snapshot: Snapshot): Run["status"] {
  const status = taskStatusOf(task);
  if (status !== "complete") return status;
  const { isEvicted, query } = checkStorageEviction(task, snapshot);
  if (query !== undefined) return "running";
  return isEvicted ? "failed" : status;
}

/**
 * The digest that makes a hook run again when it changes. For an install-only hook it omits the
 * other objects, so the hook runs once however often they change during the install.
 */
function contentDigestOf(manifest: Manifest, snapshot: Snapshot): string {
  if (manifest.hook?.isTest) return digestsOf(snapshot).withTests;
  // The same Job may have run in an earlier phase.
  if (manifest.hook?.trigger) return shortDigest(snapshot, phaseNameOf(manifest.hook));
  const nonTaskDigest =
    manifest.hook?.operations.includes("upgrade") === true ? digestsOf(snapshot).nonTask : "";
  return shortDigest(snapshot, nonTaskDigest + serializeManifest(manifest));
}
