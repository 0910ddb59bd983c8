import { parseTime } from "../../model/base/time.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { conditionOf, conditionStatus } from "../status-fields.ts";
import { isPodFinished } from "./owned-pods.ts";

/** The `state.waiting.reason` values of a container that cannot be created as it is specified. */
export const START_ERRORS: ReadonlySet<string> = new Set([
  "ImagePullBackOff",
  "ErrImagePull",
  "ErrImageNeverPull",
  "InvalidImageName",
  "ImageInspectError",
  "CreateContainerConfigError",
  "CreateContainerError",
]);

/** What the kubelet says about a container. None of it is text that the container wrote. */
export interface ContainerState {
  readonly name: string;
  readonly image: string;
  /** Those of its resources whose change restarts it. */
  readonly size: string;
  /** The image that it last ran, as its node knows it. Empty until it has been created. */
  readonly imageId: string;
  /** `containerd` or `cri-o`. Empty until it has been created. */
  readonly runtime: string;
  /** An `init` container runs once. A `sidecar` is listed with those, but runs beside the others. */
  readonly role: "init" | "sidecar" | "main";
  /** It is ready, or has completed successfully, or is a sidecar whose pod has ended. */
  readonly isHealthy: boolean;
  /** `Running`, or why it waits or has ended. Empty until the kubelet reports it. */
  readonly state: string;
  readonly waitingMessage: string;
  readonly restarts: number;
  readonly lastExit: { readonly reason: string; readonly code: number } | undefined;
  /** The run that `lastExit` ended, by the node's clock. */
  readonly lastRun: { readonly fromMs: number; readonly toMs: number } | undefined;
  readonly runningSinceMs: number | undefined;
  /** Its next run is created but not started: it waits without a reason, and `restarts` counts it already. */
  readonly isCreated: boolean;
}

/** A pod's containers, with the init containers first. */
export function listContainers(pod: JsonObject): readonly ContainerState[] {
  const specs = [...listAt(pod, "spec", "initContainers"), ...listAt(pod, "spec", "containers")];
  const names = new Set([...specs, ...statusesOf(pod)].map((each) => textAt(each, "name") ?? ""));
  return [...names].map((name) => readContainer(pod, name, findNamed(specs, name)));
}

function readContainer(pod: JsonObject, name: string, spec: Json | undefined): ContainerState {
  const status = findNamed(statusesOf(pod), name);
  const role = roleOf(pod, name);
  const exit = lastExitOf(status);
  const code = numberAt(exit, "exitCode");
  const isHealthy = valueAt(status, "ready") === true || isDone(pod, role, status);
  const isBackingOff = role === "sidecar" && !isHealthy && keepsPodFromStarting(pod, status);
  return {
    name,
    image: textAt(spec, "image") ?? "",
    size: sizeOf(spec),
    imageId: textAt(status, "imageID") ?? "",
    runtime: textAt(status, "containerID")?.split(":")[0] ?? "",
    role,
    isHealthy,
    state: isBackingOff ? "CrashLoopBackOff" : stateOf(status),
    waitingMessage: withoutPodId(textAt(status, "state", "waiting", "message") ?? ""),
    restarts: numberAt(status, "restartCount") ?? 0,
    lastExit: code === undefined ? undefined : { code, reason: textAt(exit, "reason") ?? "" },
    lastRun: runOf(exit),
    runningSinceMs: parseTime(textAt(status, "state", "running", "startedAt") ?? ""),
    isCreated: valueAt(status, "state", "waiting") !== undefined && stateOf(status) === "",
  };
}

/** @see https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/ */
export function restartsOnResize(container: Json | undefined): boolean {
  return sizeOf(container) !== "";
}

/** The policy holds for each resource by itself. See `computePodResizeAction` in the kubelet. */
function sizeOf(container: Json | undefined): string {
  return listAt(container, "resizePolicy")
    .filter((each) => textAt(each, "restartPolicy") === "RestartContainer")
    .map((each) => textAt(each, "resourceName") ?? "")
    .flatMap((name) =>
      ["requests", "limits"].map((bound) => textAt(container, "resources", bound, name)),
    )
    .join();
}

function runOf(exit: Json | undefined): ContainerState["lastRun"] {
  const toMs = parseTime(textAt(exit, "finishedAt") ?? "");
  if (toMs === undefined) return undefined;
  // A container that could not be started has no start time, or that of the epoch.
  return { fromMs: Math.min(toMs, parseTime(textAt(exit, "startedAt") ?? "") || toMs), toMs };
}

/**
 * Whether an item of `initContainers` is a native sidecar.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/pods/sidecar-containers/
 */
export function isSidecar(initContainer: Json | undefined): boolean {
  return textAt(initContainer, "restartPolicy") === "Always";
}

function roleOf(pod: JsonObject, name: string): ContainerState["role"] {
  const spec = findNamed(listAt(pod, "spec", "initContainers"), name);
  if (isSidecar(spec)) return "sidecar";
  return (spec ?? findNamed(listAt(pod, "status", "initContainerStatuses"), name))
    ? "init"
    : "main";
}

function stateOf(status: Json | undefined): string {
  if (valueAt(status, "state", "running") !== undefined) return "Running";
  return (
    textAt(status, "state", "waiting", "reason") ??
    textAt(status, "state", "terminated", "reason") ??
    ""
  );
}

/** Whether a sidecar has exited again before its pod could start. The kubelet then backs off without saying so. */
function keepsPodFromStarting(pod: JsonObject, status: Json | undefined): boolean {
  return (
    valueAt(status, "state", "terminated") !== undefined &&
    (numberAt(status, "restartCount") ?? 0) > 0 &&
    conditionStatus(pod, "Initialized") === "False"
  );
}

/** Whether the container has ended as it should, and will not be restarted. */
function isDone(pod: JsonObject, role: ContainerState["role"], status: Json | undefined): boolean {
  // The kubelet stops sidecars last, with any exit code. It sets the final phase seconds later.
  const readyReason = textAt(conditionOf(pod, "Ready"), "reason");
  const hasEnded =
    isPodFinished(pod) || readyReason === "PodFailed" || readyReason === "PodCompleted";
  if (role === "sidecar") return hasEnded;
  // A server also exits with 0 when it is killed for a failed liveness probe.
  const runsOnce = role === "init" || hasEnded || textAt(pod, "spec", "restartPolicy") !== "Always";
  return runsOnce && numberAt(status, "state", "terminated", "exitCode") === 0;
}

/** `last exited with code 137 (OOMKilled)`. */
export function describeExit({ code, reason }: NonNullable<ContainerState["lastExit"]>): string {
  return `last exited with code ${code}${reason === "" ? "" : ` (${reason})`}`;
}

/** What a container wrote when it last exited. It is as private as the container's log. */
export function terminationMessageOf(pod: JsonObject, container: string): string {
  return textAt(lastExitOf(findNamed(statusesOf(pod), container)), "message") ?? "";
}

/** One of the node's names for the image that a container last ran. It may be another tag than the spec has. */
export function reportedImageOf(pod: JsonObject, container: string): string {
  return textAt(findNamed(statusesOf(pod), container), "image") ?? "";
}

/** Removes the kubelet's `pod=<name>_<namespace>(<uid>)` from a message about a known pod. */
export function withoutPodId(message: string): string {
  return message.replace(/ (?:in pod |pod=)[\w.-]{1,320}\([\da-f-]{36}\)$/, "");
}

function statusesOf(pod: JsonObject): readonly Json[] {
  return ["initContainerStatuses", "containerStatuses"].flatMap((key) =>
    listAt(pod, "status", key),
  );
}

function findNamed(items: readonly Json[], name: string): Json | undefined {
  return items.find((each) => (textAt(each, "name") ?? "") === name);
}

function lastExitOf(status: Json | undefined): Json | undefined {
  return valueAt(status, "state", "terminated") ?? valueAt(status, "lastState", "terminated");
}
