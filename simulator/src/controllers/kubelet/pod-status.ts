import { createHash } from "node:crypto";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { generationOf } from "../../../../src/core/model/object/live-object.ts";
import { conditionsOf, findCondition, keepTransitionTime } from "../../base/conditions.ts";
import { omitUndefined } from "../../base/fields.ts";
import { formatTimestamp } from "../../base/timestamps.ts";

/**
 * The containers or init containers of a pod, each with the status that the pod currently reports for
 * it.
 */
export function containersOf(
  pod: JsonObject,
  field: "containers" | "initContainers",
): readonly Container[] {
  const statuses = listAt(pod, "status", statusField(field)).filter(isJsonObject);
  return listAt(pod, "spec", field).map((spec) => {
    const name = textAt(spec, "name") ?? "";
    const lastStatus = statuses.find((each) => textAt(each, "name") === name);
    return { name, image: textAt(spec, "image") ?? "", spec, lastStatus };
  });
}

export function lastStatuses(containers: readonly Container[]): readonly JsonObject[] {
  return containers.map(({ lastStatus }) => lastStatus).filter((each) => each !== undefined);
}

/** The container statuses of a pod, from which its phase and conditions follow. */
export interface ContainerStatuses {
  readonly containers: readonly JsonObject[];
  readonly initContainers: readonly JsonObject[];
  /** Set once the pod's sandbox exists. */
  readonly podIp?: string;
}

/**
 * The status of a pod on a node, as the kubelet writes it.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/
 */
export function podStatus(
  pod: JsonObject,
  { containers, initContainers, podIp }: ContainerStatuses,
  { now, hostIp }: { readonly now: number; readonly hostIp: string },
): JsonObject {
  const phase = phaseOf(pod, containers, initContainers);
  const hasEnded = phase === "Succeeded" || phase === "Failed";
  const ip = podIp ?? textAt(pod, "status", "podIP");
  return {
    ...objectAt(pod, "status"),
    ...omitUndefined({
      observedGeneration: generationOf(pod),
      phase,
      hostIP: hostIp,
      hostIPs: [{ ip: hostIp }],
      podIP: ip,
      podIPs: ip === undefined ? undefined : [{ ip }],
      startTime: textAt(pod, "status", "startTime") ?? formatTimestamp(now),
      containerStatuses: containers,
      initContainerStatuses:
        initContainers.length === 0
          ? undefined
          : initContainers.map((each) => (hasEnded ? stopSidecar(each, now) : each)),
    }),
    conditions: conditionsFor(
      pod,
      { containers, initContainers, phase, hasSandbox: ip !== undefined && !hasEnded },
      now,
    ),
  };
}

/** The kubelet stops the sidecars of a pod that has ended. Many exit with this code on SIGTERM. */
const SIGTERM_EXIT_CODE = 143;

function stopSidecar(status: JsonObject, now: number): JsonObject {
  if (valueAt(status, "state", "running") === undefined) return status;
  const [name = "", image = ""] = [textAt(status, "name"), textAt(status, "image")];
  return terminatedStatus({ name, image, spec: {}, lastStatus: status }, SIGTERM_EXIT_CODE, now);
}

function belongsToSidecar(pod: JsonObject, status: JsonObject): boolean {
  return listAt(pod, "spec", "initContainers").some(
    (spec) => isSidecar(spec) && textAt(spec, "name") === status["name"],
  );
}

export function isSidecar(spec: Json): boolean {
  return textAt(spec, "restartPolicy") === "Always";
}

interface PodObservation {
  readonly containers: readonly JsonObject[];
  readonly initContainers: readonly JsonObject[];
  readonly phase: string;
  readonly hasSandbox: boolean;
}

function phaseOf(
  pod: JsonObject,
  containers: readonly JsonObject[],
  initContainers: readonly JsonObject[],
): string {
  if (!initContainers.every(isInitialized)) {
    const hasInitFailure = initContainers.some(
      (each) =>
        exitCodeOf(each) !== undefined && exitCodeOf(each) !== 0 && !belongsToSidecar(pod, each),
    );
    return hasInitFailure && textAt(pod, "spec", "restartPolicy") === "Never"
      ? "Failed"
      : "Pending";
  }
  const exitCodes = containers.map(exitCodeOf);
  if (exitCodes.every((code) => code === 0)) return "Succeeded";
  if (exitCodes.every((code) => code !== undefined)) return "Failed";
  const hasContainerThatNeverRan = containers.some(
    (each) =>
      valueAt(each, "state", "waiting") !== undefined &&
      valueAt(each, "lastState", "terminated") === undefined,
  );
  return hasContainerThatNeverRan ? "Pending" : "Running";
}

function exitCodeOf(status: JsonObject): number | undefined {
  return numberAt(status, "state", "terminated", "exitCode");
}

/** An init container is done when it exits with 0, and a sidecar when it runs. */
export function isInitialized(status: JsonObject): boolean {
  return exitCodeOf(status) === 0 || valueAt(status, "state", "running") !== undefined;
}

function conditionsFor(
  pod: JsonObject,
  observation: PodObservation,
  now: number,
): readonly JsonObject[] {
  const sidecars = observation.initContainers.filter((each) => belongsToSidecar(pod, each));
  const unreadyNames = namesOf(
    [...sidecars, ...observation.containers].filter((each) => each["ready"] !== true),
  );
  const incompleteNames = namesOf(
    observation.initContainers.filter((each) => !isInitialized(each)),
  );
  const readinessFields = readiness(observation.phase, unreadyNames);
  const desiredConditions: readonly JsonObject[] = [
    { type: "PodReadyToStartContainers", status: observation.hasSandbox ? "True" : "False" },
    incompleteNames === ""
      ? {
          type: "Initialized",
          status: "True",
          ...(observation.phase === "Succeeded" && { reason: "PodCompleted" }),
        }
      : {
          type: "Initialized",
          status: "False",
          reason: "ContainersNotInitialized",
          message: `containers with incomplete status: [${incompleteNames}]`,
        },
    { type: "Ready", ...readinessFields },
    { type: "ContainersReady", ...readinessFields },
    { type: "PodScheduled", status: "True" },
  ];
  const oldConditions = conditionsOf(pod);
  const otherConditions = oldConditions.filter(
    (each) => findCondition(desiredConditions, textAt(each, "type") ?? "") === undefined,
  );
  return [
    ...otherConditions,
    ...desiredConditions.map((each) => withTimesAndGeneration(each, { pod, oldConditions, now })),
  ];
}

function readiness(phase: string, unreadyNames: string): JsonObject {
  if (phase === "Succeeded") return { status: "False", reason: "PodCompleted" };
  if (phase === "Failed") return { status: "False", reason: "PodFailed" };
  if (unreadyNames === "") return { status: "True" };
  const message = `containers with unready status: [${unreadyNames}]`;
  return { status: "False", reason: "ContainersNotReady", message };
}

function withTimesAndGeneration(
  condition: JsonObject,
  {
    pod,
    oldConditions,
    now,
  }: {
    readonly pod: JsonObject;
    readonly oldConditions: readonly JsonObject[];
    readonly now: number;
  },
): JsonObject {
  const timestampedCondition = {
    ...condition,
    observedGeneration: generationOf(pod) ?? 1,
    lastProbeTime: null,
    lastTransitionTime: formatTimestamp(now),
  };
  return keepTransitionTime(
    findCondition(oldConditions, textAt(condition, "type") ?? ""),
    timestampedCondition,
  );
}

function namesOf(statuses: readonly JsonObject[]): string {
  return statuses.map((each) => textAt(each, "name") ?? "").join(" ");
}

function statusField(field: "containers" | "initContainers"): string {
  return field === "containers" ? "containerStatuses" : "initContainerStatuses";
}

/** One container of a pod, with the status that the pod currently reports for it. */
export interface Container {
  readonly name: string;
  readonly image: string;
  readonly spec: Json;
  readonly lastStatus: JsonObject | undefined;
}

/** The status of a waiting container. Its `lastState` is kept. */
export function waitingStatus(container: Container, reason: string, message?: string): JsonObject {
  return {
    ...baseStatus(container),
    started: false,
    state: { waiting: message === undefined ? { reason } : { message, reason } },
  };
}

export function runningStatus(container: Container, now: number): JsonObject {
  return {
    ...baseStatus(container),
    ...containerIds(container),
    ready: true,
    started: true,
    state: { running: { startedAt: formatTimestamp(now) } },
  };
}

/** The status of a container that has exited with an error, and already runs again. */
export function restartedStatus(container: Container, now: number): JsonObject {
  return {
    ...runningStatus(container, now),
    lastState: { terminated: terminatedState(container, 1, now) },
    restartCount: restartCount(container) + 1,
  };
}

export function terminatedStatus(container: Container, exitCode: number, now: number): JsonObject {
  return {
    ...baseStatus(container),
    ...containerIds(container),
    started: false,
    state: { terminated: terminatedState(container, exitCode, now) },
  };
}

/** The status of a container in `CrashLoopBackOff`. */
export function crashLoopStatus(
  container: Container,
  {
    message,
    restarts,
    now,
  }: { readonly message: string; readonly restarts: number; readonly now: number },
): JsonObject {
  return {
    ...baseStatus(container),
    ...containerIds(container),
    lastState: { terminated: terminatedState(container, 1, now) },
    restartCount: restarts,
    started: false,
    state: { waiting: { message, reason: "CrashLoopBackOff" } },
  };
}

export function restartCount(container: Container): number {
  return numberAt(container.lastStatus, "restartCount") ?? 0;
}

function baseStatus(container: Container): JsonObject {
  return {
    image: container.image,
    imageID: "",
    lastState: container.lastStatus?.["lastState"] ?? {},
    name: container.name,
    ready: false,
    restartCount: restartCount(container),
  };
}

/** Fake ids in containerd's format, derived from the container's name and image. */
function containerIds(container: Container): JsonObject {
  const { name, image } = container;
  return {
    containerID: `containerd://${sha256(`${name} ${image} ${restartCount(container)}`)}`,
    imageID: `${image.replace(/(?::[^/@]*)?(?:@.*)?$/, "")}@sha256:${sha256(image)}`,
  };
}

function terminatedState(container: Container, exitCode: number, now: number): JsonObject {
  const startedAt =
    textAt(container.lastStatus, "state", "running", "startedAt") ?? formatTimestamp(now);
  return {
    containerID: `containerd://${sha256(`${container.name} ${container.image} ended`)}`,
    exitCode,
    finishedAt: formatTimestamp(now),
    reason: exitCode === 0 ? "Completed" : "Error",
    startedAt,
  };
}

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
