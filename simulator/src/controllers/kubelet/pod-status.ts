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
import { conditionsOf, findCondition, keepTransition } from "../../base/conditions.ts";
import { definedOnly } from "../../base/fields.ts";
import { timeText } from "../../base/time-text.ts";

/** The containers of a pod, each with its last status. */
export function containersOf(
  pod: JsonObject,
  field: "containers" | "initContainers",
): readonly Container[] {
  const statuses = listAt(pod, "status", statusField(field)).filter(isJsonObject);
  return listAt(pod, "spec", field).map((spec) => {
    const name = textAt(spec, "name") ?? "";
    const last = statuses.find((each) => textAt(each, "name") === name);
    return { name, image: textAt(spec, "image") ?? "", spec, last };
  });
}

export function lastStatuses(containers: readonly Container[]): readonly JsonObject[] {
  return containers.map(({ last }) => last).filter((each) => each !== undefined);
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
  const ip = podIp ?? textAt(pod, "status", "podIP");
  return {
    ...objectAt(pod, "status"),
    ...definedOnly({
      observedGeneration: generationOf(pod),
      phase,
      hostIP: hostIp,
      hostIPs: [{ ip: hostIp }],
      podIP: ip,
      podIPs: ip === undefined ? undefined : [{ ip }],
      startTime: textAt(pod, "status", "startTime") ?? timeText(now),
      containerStatuses: containers,
      initContainerStatuses: initContainers.length === 0 ? undefined : initContainers,
    }),
    conditions: conditionsFor(
      pod,
      { containers, initContainers, phase, hasIp: ip !== undefined },
      now,
    ),
  };
}

interface PodObservation {
  readonly containers: readonly JsonObject[];
  readonly initContainers: readonly JsonObject[];
  readonly phase: string;
  readonly hasIp: boolean;
}

function phaseOf(
  pod: JsonObject,
  containers: readonly JsonObject[],
  initContainers: readonly JsonObject[],
): string {
  if (!initContainers.every(isInitialized)) {
    const isOver = initContainers.some(
      (each) => exitCodeOf(each) !== undefined && exitCodeOf(each) !== 0,
    );
    return isOver && textAt(pod, "spec", "restartPolicy") === "Never" ? "Failed" : "Pending";
  }
  const codes = containers.map(exitCodeOf);
  if (codes.every((code) => code === 0)) return "Succeeded";
  if (codes.every((code) => code !== undefined)) return "Failed";
  const neverRan = containers.some(
    (each) =>
      valueAt(each, "state", "waiting") !== undefined &&
      valueAt(each, "lastState", "terminated") === undefined,
  );
  return neverRan ? "Pending" : "Running";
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
  observed: PodObservation,
  now: number,
): readonly JsonObject[] {
  const unready = namesOf(observed.containers.filter((each) => each["ready"] !== true));
  const incomplete = namesOf(observed.initContainers.filter((each) => !isInitialized(each)));
  const ready = readiness(observed.phase, unready);
  const wanted: readonly JsonObject[] = [
    { type: "PodReadyToStartContainers", status: observed.hasIp ? "True" : "False" },
    incomplete === ""
      ? { type: "Initialized", status: "True" }
      : {
          type: "Initialized",
          status: "False",
          reason: "ContainersNotInitialized",
          message: `containers with incomplete status: [${incomplete}]`,
        },
    { type: "Ready", ...ready },
    { type: "ContainersReady", ...ready },
    { type: "PodScheduled", status: "True" },
  ];
  const old = conditionsOf(pod);
  const kept = old.filter(
    (each) => findCondition(wanted, textAt(each, "type") ?? "") === undefined,
  );
  return [...kept, ...wanted.map((each) => written(each, { pod, old, now }))];
}

function readiness(phase: string, unready: string): JsonObject {
  if (phase === "Succeeded") return { status: "False", reason: "PodCompleted" };
  if (phase === "Failed") return { status: "False", reason: "PodFailed" };
  if (unready === "") return { status: "True" };
  const message = `containers with unready status: [${unready}]`;
  return { status: "False", reason: "ContainersNotReady", message };
}

function written(
  condition: JsonObject,
  {
    pod,
    old,
    now,
  }: { readonly pod: JsonObject; readonly old: readonly JsonObject[]; readonly now: number },
): JsonObject {
  const whole = {
    ...condition,
    observedGeneration: generationOf(pod) ?? 1,
    lastProbeTime: null,
    lastTransitionTime: timeText(now),
  };
  return keepTransition(findCondition(old, textAt(condition, "type") ?? ""), whole);
}

function namesOf(statuses: readonly JsonObject[]): string {
  return statuses.map((each) => textAt(each, "name") ?? "").join(" ");
}

function statusField(field: "containers" | "initContainers"): string {
  return field === "containers" ? "containerStatuses" : "initContainerStatuses";
}

/** One container of a pod, with its last status. */
export interface Container {
  readonly name: string;
  readonly image: string;
  readonly spec: Json;
  readonly last: JsonObject | undefined;
}

/** The status of a waiting container. Its `lastState` is kept. */
export function waiting(container: Container, reason: string, message?: string): JsonObject {
  const text = message === undefined ? { reason } : { message, reason };
  return { ...common(container), started: false, state: { waiting: text } };
}

export function running(container: Container, now: number): JsonObject {
  return {
    ...common(container),
    ...identity(container),
    ready: true,
    started: true,
    state: { running: { startedAt: timeText(now) } },
  };
}

export function terminated(container: Container, exitCode: number, now: number): JsonObject {
  return {
    ...common(container),
    ...identity(container),
    started: false,
    state: { terminated: ending(container, exitCode, now) },
  };
}

/** The status of a container in `CrashLoopBackOff`. */
export function crashed(
  container: Container,
  {
    message,
    restarts,
    now,
  }: { readonly message: string; readonly restarts: number; readonly now: number },
): JsonObject {
  return {
    ...common(container),
    ...identity(container),
    lastState: { terminated: ending(container, 1, now) },
    restartCount: restarts,
    started: false,
    state: { waiting: { message, reason: "CrashLoopBackOff" } },
  };
}

export function restartCount(container: Container): number {
  return numberAt(container.last, "restartCount") ?? 0;
}

function common(container: Container): JsonObject {
  return {
    image: container.image,
    imageID: "",
    lastState: container.last?.["lastState"] ?? {},
    name: container.name,
    ready: false,
    restartCount: restartCount(container),
  };
}

/** Fake ids in containerd's format, derived from the names. */
function identity(container: Container): JsonObject {
  const { name, image } = container;
  return {
    containerID: `containerd://${sha256(`${name} ${image} ${restartCount(container)}`)}`,
    imageID: `${image.split("@")[0] ?? image}@sha256:${sha256(image)}`,
  };
}

function ending(container: Container, exitCode: number, now: number): JsonObject {
  const startedAt = textAt(container.last, "state", "running", "startedAt") ?? timeText(now);
  return {
    containerID: `containerd://${sha256(`${container.name} ${container.image} ended`)}`,
    exitCode,
    finishedAt: timeText(now),
    reason: exitCode === 0 ? "Completed" : "Error",
    startedAt,
  };
}

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
