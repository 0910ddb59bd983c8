import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import { parseTimestamp } from "../../base/timestamps.ts";
import { PODS } from "../../kinds/model/collections.ts";
import { isFinished, nodeNameOf } from "../pods/pod-state.ts";
import { type ClusterView, NO_WRITES, type ReconcileResult } from "../runtime/controller.ts";
import { controllerOf } from "../runtime/ownership.ts";
import { backoffDelayMs } from "../runtime/timings.ts";
import { normalEvent, remove, type Write, warningEvent, writeStatus } from "../runtime/writes.ts";
import {
  findMissingReference,
  type MissingReference,
  type StartAttempt,
  type StartResult,
  startContainer,
} from "./container-start.ts";
import type { PodSync } from "./kubelet-state.ts";
import {
  type Container,
  type ContainerStatuses,
  containersOf,
  isInitialized,
  isSidecar,
  lastStatuses,
  podStatus,
  restartCount,
  restartedStatus,
  terminatedStatus,
  waitingStatus,
} from "./pod-status.ts";

/** Whether no container of a pod is waiting to start or restart. */
export function isStarted(pod: JsonObject): boolean {
  const initSpecs = containersOf(pod, "initContainers");
  return (
    initSpecs.every(({ lastStatus }) => lastStatus !== undefined && isInitialized(lastStatus)) &&
    containersOf(pod, "containers").every(
      ({ lastStatus }) =>
        lastStatus !== undefined && valueAt(lastStatus, "state", "waiting") === undefined,
    )
  );
}

/**
 * Starts the init containers and then the main containers, once the time for the next attempt has come
 * and the ConfigMaps and Secrets that the pod references exist.
 */
export function startPod(sync: PodSync): ReconcileResult {
  const { pod, view, syncState } = sync;
  if (containersOf(pod, "containers").some(hasImageChanged)) {
    syncState.failures = 0;
    syncState.nextAttemptMs = Math.min(syncState.nextAttemptMs, view.now);
  }
  if (view.now < syncState.nextAttemptMs) {
    return { writes: [], requeueAfterMs: syncState.nextAttemptMs - view.now };
  }
  const missingReference = findMissingReference(pod, view);
  if (missingReference !== undefined) return reportMissingReference(sync, missingReference);
  const initSpecs = containersOf(pod, "initContainers");
  const hasPendingInitContainers = initSpecs.some(
    ({ lastStatus }) => lastStatus === undefined || !isInitialized(lastStatus),
  );
  return hasPendingInitContainers
    ? startInitContainers(sync, initSpecs)
    : startMainContainers(sync);
}

function startMainContainers(sync: PodSync): ReconcileResult {
  const { pod } = sync;
  const startResults = containersOf(pod, "containers").map((each) =>
    isWaiting(each) ? startContainer(each, attemptOf(sync)) : unchangedResult(each),
  );
  const initContainers = lastStatuses(containersOf(pod, "initContainers"));
  return recordAttempt(sync, startResults, {
    containers: startResults.map((each) => each.status),
    initContainers,
  });
}

/** Starts the init containers in order. If one fails, the later ones keep waiting. */
function startInitContainers(sync: PodSync, initSpecs: readonly Container[]): ReconcileResult {
  const { pod, view, syncState, timings } = sync;
  const startResults: StartResult[] = [];
  for (const each of initSpecs) {
    const isBlocked = startResults.some(({ status }) => !isInitialized(status));
    startResults.push(isBlocked ? stillWaitingResult(each) : startInitContainer(each, sync));
  }
  const areAllInitialized = startResults.every(({ status }) => isInitialized(status));
  const containers = containersOf(pod, "containers").map((each) =>
    waitingStatus(each, "PodInitializing"),
  );
  const initContainers = startResults.map((each) => each.status);
  const reconcileResult = recordAttempt(sync, startResults, { containers, initContainers });
  if (!areAllInitialized) return reconcileResult;
  syncState.nextAttemptMs = view.now + timings.podStartMs / 2;
  return { ...reconcileResult, requeueAfterMs: timings.podStartMs / 2 };
}

/** An init container that starts completes at once, unless it is a sidecar. */
function startInitContainer(container: Container, sync: PodSync): StartResult {
  if (container.lastStatus !== undefined && isInitialized(container.lastStatus)) {
    return unchangedResult(container);
  }
  const startResult = startContainer(container, attemptOf(sync));
  if (valueAt(startResult.status, "state", "running") === undefined || isSidecar(container.spec)) {
    return startResult;
  }
  const status = { ...terminatedStatus(container, 0, sync.view.now), ready: true };
  return { ...startResult, status };
}

/** Writes the result of a start attempt, and schedules a retry if it failed. */
function recordAttempt(
  sync: PodSync,
  startResults: readonly StartResult[],
  statuses: ContainerStatuses,
): ReconcileResult {
  const { pod, view, syncState, timings, pulledImages, hostIp } = sync;
  const podIp = textAt(pod, "status", "podIP") ?? choosePodIp(pod, view, hostIp);
  const status = podStatus(pod, { ...statuses, podIp }, { now: view.now, hostIp });
  for (const { status: containerStatus } of startResults) {
    if (valueAt(containerStatus, "state", "running") !== undefined) {
      pulledImages.add(textAt(containerStatus, "image") ?? "");
    }
  }
  const writes = [...writeStatus(pod, status), ...startResults.flatMap((each) => each.events)];
  const failedResult = startResults.find((each) => each.needsRetry);
  if (failedResult === undefined) {
    syncState.failures = 0;
    return { writes };
  }
  syncState.failures += 1;
  const isPullError = textAt(failedResult.status, "state", "waiting", "reason") === "ErrImagePull";
  // Failed pulls alternate between `ErrImagePull` and `ImagePullBackOff`, so the backoff doubles only
  // with every second failure.
  const backoffStep = Math.max(1, Math.ceil(syncState.failures / 2));
  const delayMs = isPullError ? timings.podStartMs : backoffDelayMs(backoffStep, timings.backOffMs);
  syncState.nextAttemptMs = view.now + delayMs;
  return { writes, requeueAfterMs: delayMs };
}

/**
 * Writes the status and one Event for a missing ConfigMap, Secret or key. The pod is requeued when
 * that object is created.
 */
function reportMissingReference(
  sync: PodSync,
  { kind, consumerName, message }: MissingReference,
): ReconcileResult {
  const { pod, view, syncState, hostIp } = sync;
  const isNewMessage = syncState.lastEventMessage !== message;
  syncState.lastEventMessage = message;
  if (kind === "volume") {
    const text = `MountVolume.SetUp failed for volume "${consumerName}" : ${message}`;
    return isNewMessage ? { writes: [warningEvent(pod, "FailedMount", text)] } : NO_WRITES;
  }
  const statuses = {
    containers: containersOf(pod, "containers").map((each) =>
      withConfigError(each, consumerName, message),
    ),
    initContainers: containersOf(pod, "initContainers").map((each) =>
      withConfigError(each, consumerName, message),
    ),
    podIp: textAt(pod, "status", "podIP") ?? choosePodIp(pod, view, hostIp),
  };
  const events: readonly Write[] = isNewMessage
    ? [warningEvent(pod, "Failed", `Error: ${message}`)]
    : [];
  return {
    writes: [...writeStatus(pod, podStatus(pod, statuses, { now: view.now, hostIp })), ...events],
  };
}

/** Sets `CreateContainerConfigError` on the affected container, and on any without a status. */
function withConfigError(container: Container, consumerName: string, message: string): JsonObject {
  return container.name === consumerName || container.lastStatus === undefined
    ? waitingStatus(container, "CreateContainerConfigError", message)
    : container.lastStatus;
}

function attemptOf({ pod, view, syncState, timings, pulledImages }: PodSync): StartAttempt {
  return {
    pod,
    now: view.now,
    failures: syncState.failures,
    backOffMs: timings.backOffMs,
    pulledImages,
  };
}

function isWaiting({ lastStatus }: Container): boolean {
  return lastStatus === undefined || valueAt(lastStatus, "state", "waiting") !== undefined;
}

function unchangedResult(container: Container): StartResult {
  return {
    status: container.lastStatus ?? waitingStatus(container, "PodInitializing"),
    events: [],
    needsRetry: false,
  };
}

function stillWaitingResult(container: Container): StartResult {
  return { status: waitingStatus(container, "PodInitializing"), events: [], needsRetry: false };
}

/** The first free address in 10.244.0.0/16, or the node's address for a `hostNetwork` pod. */
function choosePodIp(pod: JsonObject, view: ClusterView, hostIp: string): string {
  if (valueAt(pod, "spec", "hostNetwork") === true) return hostIp;
  const usedIps = new Set(
    view
      .list(PODS)
      .filter((each) => !isFinished(each))
      .map((each) => textAt(each, "status", "podIP")),
  );
  for (let index = 2; index < 65_534; index += 1) {
    const ip = `10.244.${index >> 8}.${index & 255}`;
    if (!usedIps.has(ip)) return ip;
  }
  return hostIp;
}

/**
 * Syncs a running pod. It restarts containers whose image changed or that are told to crash, and
 * completes the containers of a Job.
 */
export function syncRunningPod(sync: PodSync): ReconcileResult {
  const containers = containersOf(sync.pod, "containers");
  if (containers.some(hasImageChanged)) return restartChangedContainers(sync, containers);
  return textAt(controllerOf(sync.pod), "kind") === "Job"
    ? completeJobContainers(sync, containers)
    : crashOnRequest(sync, containers);
}

/** The pod's first container crashes until it has been restarted as often as this annotation says. */
const CRASHES_ANNOTATION = "simulator.lockstep.dev/crashes";
const CRASHES_MAX = 100;

function crashOnRequest(sync: PodSync, [first, ...others]: readonly Container[]): ReconcileResult {
  const crashes = Math.min(Number(annotationOf(sync.pod, CRASHES_ANNOTATION)) || 0, CRASHES_MAX);
  if (first === undefined || restartCount(first) >= crashes) return NO_WRITES;
  const statuses = [restartedStatus(first, sync.view.now), ...lastStatuses(others)];
  return { writes: writeContainerStatuses(sync, statuses) };
}

function hasImageChanged({ image, lastStatus }: Container): boolean {
  return lastStatus !== undefined && textAt(lastStatus, "image") !== image;
}

/**
 * Sets the containers whose image changed back to waiting. The next sync of the pod starts them again.
 */
function restartChangedContainers(
  sync: PodSync,
  containers: readonly Container[],
): ReconcileResult {
  const { pod, view, syncState } = sync;
  syncState.failures = 0;
  syncState.nextAttemptMs = view.now;
  const changedContainers = containers.filter(hasImageChanged);
  const statuses = containers.map((each) =>
    hasImageChanged(each)
      ? { ...waitingStatus(each, "ContainerCreating"), restartCount: restartCount(each) + 1 }
      : (each.lastStatus ?? waitingStatus(each, "ContainerCreating")),
  );
  const events = changedContainers.map(({ name }) =>
    normalEvent(pod, "Killing", `Container ${name} definition changed, will be restarted`),
  );
  return { writes: [...writeContainerStatuses(sync, statuses), ...events], requeueAfterMs: 0 };
}

function completeJobContainers(sync: PodSync, containers: readonly Container[]): ReconcileResult {
  const { view, syncState, timings } = sync;
  const startedAtMs = Math.max(
    ...containers.map(
      ({ lastStatus }) => parseTimestamp(textAt(lastStatus, "state", "running", "startedAt")) ?? 0,
    ),
  );
  // `startedAt` is rounded down to whole seconds, which would shorten the run. Count from at most one
  // second ago instead.
  const finishAtMs =
    syncState.finishAtMs ?? Math.max(startedAtMs, view.now - 1_000) + timings.jobRunMs;
  syncState.finishAtMs = finishAtMs;
  if (view.now < finishAtMs) return { writes: [], requeueAfterMs: finishAtMs - view.now };
  const statuses = containers.map((each) =>
    valueAt(each.lastStatus, "state", "terminated") === undefined
      ? terminatedStatus(each, 0, view.now)
      : (each.lastStatus ?? {}),
  );
  return { writes: writeContainerStatuses(sync, statuses) };
}

function writeContainerStatuses(
  { pod, view, hostIp }: PodSync,
  containers: readonly JsonObject[],
): readonly Write[] {
  const initContainers = lastStatuses(containersOf(pod, "initContainers"));
  return writeStatus(
    pod,
    podStatus(pod, { containers, initContainers }, { now: view.now, hostIp }),
  );
}

/** Exit code of a container that was killed. */
const KILLED_EXIT_CODE = 137;

/**
 * Stops a terminating pod within its grace period, and then deletes it. A pod with finalizers
 * remains, in the phase `Failed`.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-termination
 */
export function stopPod(sync: PodSync): ReconcileResult {
  const { pod, view, syncState } = sync;
  const isNotRunning = isFinished(pod) || nodeNameOf(pod) === "";
  const events = syncState.stopAtMs === undefined && !isNotRunning ? killingEvents(sync) : [];
  syncState.stopAtMs ??= view.now + (isNotRunning ? 0 : stopDurationMs(sync));
  if (view.now < syncState.stopAtMs) {
    return { writes: events, requeueAfterMs: syncState.stopAtMs - view.now };
  }
  const hasFinalizers = listAt(pod, "metadata", "finalizers").length > 0;
  if (!hasFinalizers) return { writes: [...events, remove(pod, { gracePeriodSeconds: 0 })] };
  return isNotRunning ? NO_WRITES : { writes: [...events, ...writeKilledStatus(sync)] };
}

function stopDurationMs({ pod, timings }: PodSync): number {
  const seconds = numberAt(pod, "metadata", "deletionGracePeriodSeconds") ?? 0;
  return Math.min(timings.podStopMs, seconds * 1000);
}

function killingEvents({ pod }: PodSync): readonly Write[] {
  return containersOf(pod, "containers")
    .filter(({ lastStatus }) => lastStatus?.["started"] === true)
    .map(({ name }) => normalEvent(pod, "Killing", `Stopping container ${name}`));
}

function writeKilledStatus(sync: PodSync): readonly Write[] {
  const { pod, view } = sync;
  const containers = containersOf(pod, "containers").map((each) =>
    terminatedStatus(each, KILLED_EXIT_CODE, view.now),
  );
  return writeContainerStatuses(sync, containers);
}
