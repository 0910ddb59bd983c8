import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { isConditionTrue } from "../base/conditions.ts";
import { AGE_COLUMN, type Column, column, NAME_COLUMN, wideColumn } from "./cells/column.ts";
import { ageSince } from "./cells/human-duration.ts";

export const POD_COLUMNS: readonly Column[] = [
  NAME_COLUMN,
  column("Ready", readyCell),
  column("Status", (pod) => podSummary(pod).status),
  column("Restarts", restartsCell),
  AGE_COLUMN,
  wideColumn("IP", (pod) => orNone(textAt(listAt(pod, "status", "podIPs")[0], "ip"))),
  wideColumn("Node", (pod) => orNone(textAt(pod, "spec", "nodeName"))),
  wideColumn("Nominated Node", (pod) => orNone(textAt(pod, "status", "nominatedNodeName"))),
  wideColumn("Readiness Gates", readinessGatesCell),
];

function readyCell(pod: JsonObject): string {
  const { ready, containers } = podSummary(pod);
  return `${String(ready)}/${String(containers)}`;
}

function restartsCell(pod: JsonObject, now: number): string {
  const { restarts, restartedAt } = podSummary(pod);
  if (restarts === 0 || restartedAt === undefined) return String(restarts);
  return `${String(restarts)} (${ageSince(restartedAt, now)} ago)`;
}

function readinessGatesCell(pod: JsonObject): string {
  const gates = listAt(pod, "spec", "readinessGates");
  if (gates.length === 0) return "<none>";
  const passedGates = gates.filter((gate) =>
    isConditionTrue(pod, textAt(gate, "conditionType") ?? ""),
  );
  return `${String(passedGates.length)}/${String(gates.length)}`;
}

function orNone(text: string | undefined): string {
  return text === undefined || text === "" ? "<none>" : text;
}

/** One pod's values in `kubectl get pods`. `ready` and `containers` are counts of containers. */
interface PodSummary {
  readonly ready: number;
  readonly containers: number;
  /** Such as `Running`, `Init:0/1`, `ImagePullBackOff`, `Terminating`. */
  readonly status: string;
  readonly restarts: number;
  /** When a container last terminated before a restart, if any did. */
  readonly restartedAt: string | undefined;
}

/** Totals over a set of containers. */
interface ContainerTotals {
  readonly ready: number;
  readonly restarts: number;
  readonly restartedAt: string | undefined;
}

const EMPTY_TOTALS: ContainerTotals = { ready: 0, restarts: 0, restartedAt: undefined };

/** The summary of the init containers. */
interface InitSummary {
  /** The totals of the sidecars only. */
  readonly sidecars: ContainerTotals;
  /** The totals of the init containers, including sidecars, up to the first that blocks the pod. */
  readonly all: ContainerTotals;
  /** The status of a pod that is being initialized, `undefined` when it is not. */
  readonly status: string | undefined;
}

/** Summarizes a pod as the real server's table does. */
function podSummary(pod: JsonObject): PodSummary {
  const init = summarizeInitContainers(pod);
  const containers =
    listAt(pod, "spec", "containers").length +
    listAt(pod, "spec", "initContainers").filter(isSidecar).length;
  if (init.status !== undefined && !isConditionTrue(pod, "Initialized")) {
    return { ...init.all, containers, status: withTerminating(pod, init.status) };
  }
  const statuses = listAt(pod, "status", "containerStatuses");
  const runningStatuses = statuses.filter(isRunningAndReady);
  const totals = {
    ...addRestarts(init.sidecars, statuses),
    ready: init.sidecars.ready + runningStatuses.length,
  };
  const reason = firstContainerReason(statuses) ?? init.status ?? podReason(pod);
  // The pod has not completed while another container still runs.
  const status = reason === "Completed" && runningStatuses.length > 0 ? runningStatus(pod) : reason;
  return { ...totals, containers, status: withTerminating(pod, status) };
}

function summarizeInitContainers(pod: JsonObject): InitSummary {
  const initContainers = listAt(pod, "spec", "initContainers");
  const sidecarNames = new Set(
    initContainers.filter(isSidecar).map((each) => textAt(each, "name")),
  );
  let all = EMPTY_TOTALS;
  let sidecars = EMPTY_TOTALS;
  for (const [index, status] of listAt(pod, "status", "initContainerStatuses").entries()) {
    const isSidecarStatus = sidecarNames.has(textAt(status, "name"));
    const isStarted = isSidecarStatus && valueAt(status, "started") === true;
    const readyCount = isStarted && valueAt(status, "ready") === true ? 1 : 0;
    all = { ...addRestarts(all, [status]), ready: all.ready + readyCount };
    if (isSidecarStatus) sidecars = { ...addRestarts(sidecars, [status]), ready: all.ready };
    const hasSucceeded = numberAt(status, "state", "terminated", "exitCode") === 0;
    if (hasSucceeded || isStarted) continue;
    const progress = `${String(index)}/${String(initContainers.length)}`;
    return { all, sidecars, status: `Init:${initReason(status) ?? progress}` };
  }
  return { all, sidecars, status: undefined };
}

/** Why an init container is blocked, or `undefined` if it is running or waiting its turn. */
function initReason(status: Json): string | undefined {
  const terminated = terminationReason(status);
  if (terminated !== undefined) return terminated;
  const waiting = waitingReason(status);
  return waiting === "PodInitializing" ? undefined : waiting;
}

/** The waiting or termination reason of the first container that has one. */
function firstContainerReason(statuses: readonly Json[]): string | undefined {
  return statuses
    .map((status) => waitingReason(status) ?? terminationReason(status))
    .find((reason) => reason !== undefined);
}

function waitingReason(status: Json): string | undefined {
  const reason = textAt(status, "state", "waiting", "reason");
  return reason === "" ? undefined : reason;
}

/** Why a container terminated, or `undefined` if it has not. */
function terminationReason(status: Json): string | undefined {
  const terminated = objectAt(status, "state", "terminated");
  if (terminated === undefined) return undefined;
  const reason = textAt(terminated, "reason") ?? "";
  if (reason !== "") return reason;
  const signal = numberAt(terminated, "signal") ?? 0;
  return signal === 0
    ? `ExitCode:${String(numberAt(terminated, "exitCode") ?? 0)}`
    : `Signal:${String(signal)}`;
}

function isRunningAndReady(status: Json): boolean {
  const reason = waitingReason(status) ?? terminationReason(status);
  const hasRunningState = objectAt(status, "state", "running") !== undefined;
  return reason === undefined && hasRunningState && valueAt(status, "ready") === true;
}

function addRestarts(totals: ContainerTotals, statuses: readonly Json[]): ContainerTotals {
  let { restarts, restartedAt } = totals;
  for (const status of statuses) {
    restarts += numberAt(status, "restartCount") ?? 0;
    const finishedAt = textAt(status, "lastState", "terminated", "finishedAt");
    if (
      finishedAt !== undefined &&
      Date.parse(finishedAt) > Date.parse(restartedAt ?? "1970-01-01")
    ) {
      restartedAt = finishedAt;
    }
  }
  return { ...totals, restarts, restartedAt };
}

function isSidecar(container: Json): boolean {
  return textAt(container, "restartPolicy") === "Always";
}

function podReason(pod: JsonObject): string {
  const hasSchedulingGates = listAt(pod, "status", "conditions").some(
    (condition) =>
      textAt(condition, "type") === "PodScheduled" &&
      textAt(condition, "reason") === "SchedulingGated",
  );
  if (hasSchedulingGates) return "SchedulingGated";
  const reason = textAt(pod, "status", "reason") ?? "";
  return reason === "" ? (textAt(pod, "status", "phase") ?? "") : reason;
}

function runningStatus(pod: JsonObject): string {
  return isConditionTrue(pod, "Ready") ? "Running" : "NotReady";
}

function withTerminating(pod: JsonObject, status: string): string {
  if (valueAt(pod, "metadata", "deletionTimestamp") === undefined) return status;
  if (textAt(pod, "status", "reason") === "NodeLost") return "Unknown";
  const phase = textAt(pod, "status", "phase") ?? "";
  return phase === "Failed" || phase === "Succeeded" ? status : "Terminating";
}
