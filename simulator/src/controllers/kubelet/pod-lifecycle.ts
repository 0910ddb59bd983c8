import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../../src/core/object/json.ts";
import { timeOf } from "../../base/time-text.ts";
import { PODS } from "../../kinds/model/collections.ts";
import { isFinished, nodeOf } from "../pods/pod-facts.ts";
import { type ClusterView, type Decision, SETTLED } from "../runtime/controller.ts";
import { controllerOf } from "../runtime/ownership.ts";
import { backOffAfter } from "../runtime/pace.ts";
import { remove, tell, type Write, warn, writeStatus } from "../runtime/writes.ts";
import {
  findMissingReference,
  type MissingReference,
  type StartedContainer,
  type StartTry,
  startContainer,
} from "./container-start.ts";
import type { KubeletDesk } from "./kubelet-state.ts";
import {
  type Container,
  containersOf,
  isInitialized,
  lastStatuses,
  type PodFindings,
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
export function startPod(desk: KubeletDesk): Decision {
  const { pod, view, clock } = desk;
  if (containersOf(pod, "containers").some(hasOtherImage)) {
    clock.failures = 0;
    clock.tryAt = Math.min(clock.tryAt, view.now);
  }
  if (view.now < clock.tryAt) return { writes: [], againMs: clock.tryAt - view.now };
  const missing = findMissingReference(pod, view);
  if (missing !== undefined) return reportMissing(desk, missing);
  const inits = containersOf(pod, "initContainers");
  const hasInits = inits.some(({ last }) => last === undefined || !isInitialized(last));
  return hasInits ? startInits(desk, inits) : startMain(desk);
}

function startMain(desk: KubeletDesk): Decision {
  const { pod } = desk;
  const started = containersOf(pod, "containers").map((each) =>
    isWaiting(each) ? startContainer(each, attemptOf(desk)) : unchanged(each),
  );
  const initContainers = lastStatuses(containersOf(pod, "initContainers"));
  return conclude(desk, started, {
    containers: started.map((each) => each.status),
    initContainers,
  });
}

/** Starts init containers in order. One that fails blocks the rest. */
function startInits(desk: KubeletDesk, inits: readonly Container[]): Decision {
  const { pod, view, clock, pace } = desk;
  const started: StartedContainer[] = [];
  for (const each of inits) {
    const isBlocked = started.some(({ status }) => !isInitialized(status));
    started.push(isBlocked ? waitingStill(each) : startInit(each, desk));
  }
  const isDone = started.every(({ status }) => isInitialized(status));
  const containers = containersOf(pod, "containers").map((each) =>
    waiting(each, "PodInitializing"),
  );
  const initContainers = started.map((each) => each.status);
  const decision = conclude(desk, started, { containers, initContainers });
  if (!isDone) return decision;
  clock.tryAt = view.now + pace.podStartMs / 2;
  return { ...decision, againMs: pace.podStartMs / 2 };
}

function startInit(container: Container, desk: KubeletDesk): StartedContainer {
  if (container.last !== undefined && isInitialized(container.last)) return unchanged(container);
  const started = startContainer(container, attemptOf(desk));
  const isSidecar = textAt(container.spec, "restartPolicy") === "Always";
  if (valueAt(started.status, "state", "running") === undefined || isSidecar) return started;
  const status = { ...terminated(container, 0, desk.view.now), ready: true };
  return { ...started, status };
}

/** Writes the result of a start attempt, and schedules a retry if it failed. */
function conclude(
  desk: KubeletDesk,
  started: readonly StartedContainer[],
  findings: PodFindings,
): Decision {
  const { pod, view, clock, pace, pulled, hostIp } = desk;
  const podIp = textAt(pod, "status", "podIP") ?? choosePodIp(pod, view, hostIp);
  const status = podStatus(pod, { ...findings, podIp }, { now: view.now, hostIp });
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
  clock.tryAt = view.now + wait;
  return { writes, againMs: wait };
}

/** Reports a missing reference once. Creating the object requeues the pod. */
function reportMissing(desk: KubeletDesk, { kind, of, message }: MissingReference): Decision {
  const { pod, view, clock, hostIp } = desk;
  const isNews = clock.told !== message;
  clock.told = message;
  if (kind === "volume") {
    const text = `MountVolume.SetUp failed for volume "${of}" : ${message}`;
    return isNews ? { writes: [warn(pod, "FailedMount", text)] } : SETTLED;
  }
  const findings = {
    containers: containersOf(pod, "containers").map((each) => mark(each, of, message)),
    initContainers: containersOf(pod, "initContainers").map((each) => mark(each, of, message)),
    podIp: textAt(pod, "status", "podIP") ?? choosePodIp(pod, view, hostIp),
  };
  const told: readonly Write[] = isNews ? [warn(pod, "Failed", `Error: ${message}`)] : [];
  return {
    writes: [...writeStatus(pod, podStatus(pod, findings, { now: view.now, hostIp })), ...told],
  };
}

/** Sets `CreateContainerConfigError` on the affected container, and on any without a status. */
function mark(container: Container, of: string, message: string): JsonObject {
  return container.name === of || container.last === undefined
    ? waiting(container, "CreateContainerConfigError", message)
    : container.last;
}

function attemptOf({ pod, view, clock, pace, pulled }: KubeletDesk): StartTry {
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
export function keepRunning(desk: KubeletDesk): Decision {
  const containers = containersOf(desk.pod, "containers");
  if (containers.some(hasOtherImage)) return restart(desk, containers);
  return textAt(controllerOf(desk.pod), "kind") === "Job" ? finish(desk, containers) : SETTLED;
}

function hasOtherImage({ image, last }: Container): boolean {
  return last !== undefined && textAt(last, "image") !== image;
}

/** Sets the changed containers back to waiting. The next sync starts them. */
function restart(desk: KubeletDesk, containers: readonly Container[]): Decision {
  const { pod, view, clock } = desk;
  clock.failures = 0;
  clock.tryAt = view.now;
  const changed = containers.filter(hasOtherImage);
  const statuses = containers.map((each) =>
    hasOtherImage(each)
      ? { ...waiting(each, "ContainerCreating"), restartCount: restartCount(each) + 1 }
      : (each.last ?? waiting(each, "ContainerCreating")),
  );
  const told = changed.map(({ name }) =>
    tell(pod, "Killing", `Container ${name} definition changed, will be restarted`),
  );
  return { writes: [...writeContainers(desk, statuses), ...told], againMs: 0 };
}

function finish(desk: KubeletDesk, containers: readonly Container[]): Decision {
  const { view, clock, pace } = desk;
  const started = Math.max(
    ...containers.map(({ last }) => timeOf(textAt(last, "state", "running", "startedAt")) ?? 0),
  );
  const finishAt = clock.finishAt ?? Math.max(started, view.now - 1_000) + pace.jobRunMs;
  clock.finishAt = finishAt;
  if (view.now < finishAt) return { writes: [], againMs: finishAt - view.now };
  const statuses = containers.map((each) =>
    valueAt(each.last, "state", "terminated") === undefined
      ? terminated(each, 0, view.now)
      : (each.last ?? {}),
  );
  return { writes: writeContainers(desk, statuses) };
}

function writeContainers(
  { pod, view, hostIp }: KubeletDesk,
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
 * Stops a terminating pod within its grace period, and then deletes it. A pod that finalizers keep
 * ends as `Failed`.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-termination
 */
export function stopPod(desk: KubeletDesk): Decision {
  const { pod, view, clock } = desk;
  const isOver = isFinished(pod) || nodeOf(pod) === "";
  const told = clock.stopAt === undefined && !isOver ? killing(desk) : [];
  clock.stopAt ??= view.now + (isOver ? 0 : stopTimeMs(desk));
  if (view.now < clock.stopAt) return { writes: told, againMs: clock.stopAt - view.now };
  const isHeld = listAt(pod, "metadata", "finalizers").length > 0;
  if (!isHeld) return { writes: [...told, remove(pod, { gracePeriodSeconds: 0 })] };
  return isOver ? SETTLED : { writes: [...told, ...end(desk)] };
}

function stopTimeMs({ pod, pace }: KubeletDesk): number {
  const seconds = numberAt(pod, "metadata", "deletionGracePeriodSeconds") ?? 0;
  return Math.min(pace.podStopMs, seconds * 1000);
}

function killing({ pod }: KubeletDesk): readonly Write[] {
  return containersOf(pod, "containers")
    .filter(({ last }) => last?.["started"] === true)
    .map(({ name }) => tell(pod, "Killing", `Stopping container ${name}`));
}

function end(desk: KubeletDesk): readonly Write[] {
  const { pod, view } = desk;
  const containers = containersOf(pod, "containers").map((each) =>
    terminated(each, KILLED, view.now),
  );
  return writeContainers(desk, containers);
}
