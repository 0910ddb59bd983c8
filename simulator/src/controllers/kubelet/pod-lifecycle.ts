import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { timeOf } from "../../base/time-text.ts";
import { PODS } from "../../kinds/model/collections.ts";
import { isFinished, nodeOf } from "../pods/pod-state.ts";
import { type ClusterView, type Decision, NO_WRITES } from "../runtime/controller.ts";
import { controllerOf } from "../runtime/ownership.ts";
import { backOffAfter } from "../runtime/pace.ts";
import { normalEvent, remove, type Write, warningEvent, writeStatus } from "../runtime/writes.ts";
import {
  findMissingReference,
  type MissingReference,
  type StartAttempt,
  type StartedContainer,
  startContainer,
} from "./container-start.ts";
import type { PodSync } from "./kubelet-state.ts";
import {
  type Container,
  type ContainerStatuses,
  containersOf,
  isInitialized,
  lastStatuses,
  podStatus,
  restartCount,
  terminated,
  waiting,
} from "./pod-status.ts";

/** Whether no container of a pod is waiting to start or restart. */
export function isStarted(pod: JsonObject): boolean {
  const inits = containersOf(pod, "initContainers");
  return (
    inits.every(({ last }) => last !== undefined && isInitialized(last)) &&
    containersOf(pod, "containers").every(
      ({ last }) => last !== undefined && valueAt(last, "state", "waiting") === undefined,
    )
  );
}

/** Starts the init containers and then the others, once the pod is due and its references exist. */
export function startPod(sync: PodSync): Decision {
  const { pod, view, clock } = sync;
  if (containersOf(pod, "containers").some(hasOtherImage)) {
    clock.failures = 0;
    clock.nextAttemptMs = Math.min(clock.nextAttemptMs, view.now);
  }
  if (view.now < clock.nextAttemptMs) {
    return { writes: [], requeueAfterMs: clock.nextAttemptMs - view.now };
  }
  const missing = findMissingReference(pod, view);
  if (missing !== undefined) return reportMissing(sync, missing);
  const inits = containersOf(pod, "initContainers");
  const hasInits = inits.some(({ last }) => last === undefined || !isInitialized(last));
  return hasInits ? startInits(sync, inits) : startMain(sync);
}

function startMain(sync: PodSync): Decision {
  const { pod } = sync;
  const started = containersOf(pod, "containers").map((each) =>
    isWaiting(each) ? startContainer(each, attemptOf(sync)) : unchanged(each),
  );
  const initContainers = lastStatuses(containersOf(pod, "initContainers"));
  return recordAttempt(sync, started, {
    containers: started.map((each) => each.status),
    initContainers,
  });
}

/** Starts init containers in order. One that fails blocks the rest. */
function startInits(sync: PodSync, inits: readonly Container[]): Decision {
  const { pod, view, clock, pace } = sync;
  const started: StartedContainer[] = [];
  for (const each of inits) {
    const isBlocked = started.some(({ status }) => !isInitialized(status));
    started.push(isBlocked ? waitingStill(each) : startInit(each, sync));
  }
  const isDone = started.every(({ status }) => isInitialized(status));
  const containers = containersOf(pod, "containers").map((each) =>
    waiting(each, "PodInitializing"),
  );
  const initContainers = started.map((each) => each.status);
  const decision = recordAttempt(sync, started, { containers, initContainers });
  if (!isDone) return decision;
  clock.nextAttemptMs = view.now + pace.podStartMs / 2;
  return { ...decision, requeueAfterMs: pace.podStartMs / 2 };
}

function startInit(container: Container, sync: PodSync): StartedContainer {
  if (container.last !== undefined && isInitialized(container.last)) return unchanged(container);
  const started = startContainer(container, attemptOf(sync));
  const isSidecar = textAt(container.spec, "restartPolicy") === "Always";
  if (valueAt(started.status, "state", "running") === undefined || isSidecar) return started;
  const status = { ...terminated(container, 0, sync.view.now), ready: true };
  return { ...started, status };
}

/** Writes the result of a start attempt, and schedules a retry if it failed. */
function recordAttempt(
  sync: PodSync,
  started: readonly StartedContainer[],
  observed: ContainerStatuses,
): Decision {
  const { pod, view, clock, pace, pulled, hostIp } = sync;
  const podIp = textAt(pod, "status", "podIP") ?? choosePodIp(pod, view, hostIp);
  const status = podStatus(pod, { ...observed, podIp }, { now: view.now, hostIp });
  for (const { status: each } of started) {
    if (valueAt(each, "state", "running") !== undefined) pulled.add(textAt(each, "image") ?? "");
  }
  const writes = [...writeStatus(pod, status), ...started.flatMap((each) => each.events)];
  const stuck = started.find((each) => each.isStuck);
  if (stuck === undefined) {
    clock.failures = 0;
    return { writes };
  }
  clock.failures += 1;
  const isPulling = textAt(stuck.status, "state", "waiting", "reason") === "ErrImagePull";
  const rounds = Math.max(1, Math.ceil(clock.failures / 2));
  const wait = isPulling ? pace.podStartMs : backOffAfter(rounds, pace.backOffMs);
  clock.nextAttemptMs = view.now + wait;
  return { writes, requeueAfterMs: wait };
}

/** Reports a missing reference once. Creating the object requeues the pod. */
function reportMissing(sync: PodSync, { kind, of, message }: MissingReference): Decision {
  const { pod, view, clock, hostIp } = sync;
  const isNewMessage = clock.lastMessage !== message;
  clock.lastMessage = message;
  if (kind === "volume") {
    const text = `MountVolume.SetUp failed for volume "${of}" : ${message}`;
    return isNewMessage ? { writes: [warningEvent(pod, "FailedMount", text)] } : NO_WRITES;
  }
  const observed = {
    containers: containersOf(pod, "containers").map((each) => withConfigError(each, of, message)),
    initContainers: containersOf(pod, "initContainers").map((each) =>
      withConfigError(each, of, message),
    ),
    podIp: textAt(pod, "status", "podIP") ?? choosePodIp(pod, view, hostIp),
  };
  const events: readonly Write[] = isNewMessage
    ? [warningEvent(pod, "Failed", `Error: ${message}`)]
    : [];
  return {
    writes: [...writeStatus(pod, podStatus(pod, observed, { now: view.now, hostIp })), ...events],
  };
}

/** Sets `CreateContainerConfigError` on the affected container, and on any without a status. */
function withConfigError(container: Container, of: string, message: string): JsonObject {
  return container.name === of || container.last === undefined
    ? waiting(container, "CreateContainerConfigError", message)
    : container.last;
}

function attemptOf({ pod, view, clock, pace, pulled }: PodSync): StartAttempt {
  return { pod, now: view.now, failures: clock.failures, backOffMs: pace.backOffMs, pulled };
}

function isWaiting({ last }: Container): boolean {
  return last === undefined || valueAt(last, "state", "waiting") !== undefined;
}

function unchanged(container: Container): StartedContainer {
  return {
    status: container.last ?? waiting(container, "PodInitializing"),
    events: [],
    isStuck: false,
  };
}

function waitingStill(container: Container): StartedContainer {
  return { status: waiting(container, "PodInitializing"), events: [], isStuck: false };
}

/** The first free address in 10.244.0.0/16, or the node's address for a `hostNetwork` pod. */
function choosePodIp(pod: JsonObject, view: ClusterView, hostIp: string): string {
  if (valueAt(pod, "spec", "hostNetwork") === true) return hostIp;
  const used = new Set(
    view
      .list(PODS)
      .filter((each) => !isFinished(each))
      .map((each) => textAt(each, "status", "podIP")),
  );
  for (let index = 2; index < 65_534; index += 1) {
    const ip = `10.244.${index >> 8}.${index & 255}`;
    if (!used.has(ip)) return ip;
  }
  return hostIp;
}

/**
 * Syncs a running pod. It restarts containers whose image changed, and completes the containers of
 * a Job.
 */
export function keepRunning(sync: PodSync): Decision {
  const containers = containersOf(sync.pod, "containers");
  if (containers.some(hasOtherImage)) return restart(sync, containers);
  return textAt(controllerOf(sync.pod), "kind") === "Job" ? finish(sync, containers) : NO_WRITES;
}

function hasOtherImage({ image, last }: Container): boolean {
  return last !== undefined && textAt(last, "image") !== image;
}

/** Sets the changed containers back to waiting. The next sync starts them. */
function restart(sync: PodSync, containers: readonly Container[]): Decision {
  const { pod, view, clock } = sync;
  clock.failures = 0;
  clock.nextAttemptMs = view.now;
  const changed = containers.filter(hasOtherImage);
  const statuses = containers.map((each) =>
    hasOtherImage(each)
      ? { ...waiting(each, "ContainerCreating"), restartCount: restartCount(each) + 1 }
      : (each.last ?? waiting(each, "ContainerCreating")),
  );
  const events = changed.map(({ name }) =>
    normalEvent(pod, "Killing", `Container ${name} definition changed, will be restarted`),
  );
  return { writes: [...writeContainers(sync, statuses), ...events], requeueAfterMs: 0 };
}

function finish(sync: PodSync, containers: readonly Container[]): Decision {
  const { view, clock, pace } = sync;
  const started = Math.max(
    ...containers.map(({ last }) => timeOf(textAt(last, "state", "running", "startedAt")) ?? 0),
  );
  const finishAt = clock.finishAt ?? Math.max(started, view.now - 1_000) + pace.jobRunMs;
  clock.finishAt = finishAt;
  if (view.now < finishAt) return { writes: [], requeueAfterMs: finishAt - view.now };
  const statuses = containers.map((each) =>
    valueAt(each.last, "state", "terminated") === undefined
      ? terminated(each, 0, view.now)
      : (each.last ?? {}),
  );
  return { writes: writeContainers(sync, statuses) };
}

function writeContainers(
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
const KILLED = 137;

/**
 * Stops a terminating pod within its grace period, and then deletes it. A pod with finalizers
 * remains, in the phase `Failed`.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-termination
 */
export function stopPod(sync: PodSync): Decision {
  const { pod, view, clock } = sync;
  const isOver = isFinished(pod) || nodeOf(pod) === "";
  const events = clock.stopAt === undefined && !isOver ? killing(sync) : [];
  clock.stopAt ??= view.now + (isOver ? 0 : stopTimeMs(sync));
  if (view.now < clock.stopAt) return { writes: events, requeueAfterMs: clock.stopAt - view.now };
  const isHeld = listAt(pod, "metadata", "finalizers").length > 0;
  if (!isHeld) return { writes: [...events, remove(pod, { gracePeriodSeconds: 0 })] };
  return isOver ? NO_WRITES : { writes: [...events, ...end(sync)] };
}

function stopTimeMs({ pod, pace }: PodSync): number {
  const seconds = numberAt(pod, "metadata", "deletionGracePeriodSeconds") ?? 0;
  return Math.min(pace.podStopMs, seconds * 1000);
}

function killing({ pod }: PodSync): readonly Write[] {
  return containersOf(pod, "containers")
    .filter(({ last }) => last?.["started"] === true)
    .map(({ name }) => normalEvent(pod, "Killing", `Stopping container ${name}`));
}

function end(sync: PodSync): readonly Write[] {
  const { pod, view } = sync;
  const containers = containersOf(pod, "containers").map((each) =>
    terminated(each, KILLED, view.now),
  );
  return writeContainers(sync, containers);
}
