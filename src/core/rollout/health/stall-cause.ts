import { type Json, type JsonObject, textAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { createdAt, idOf, isTerminating } from "../../model/object/live-object.ts";
import { findOwnedWorkloads, isOldReplicaSet } from "../owned/workloads.ts";
import {
  type ContainerState,
  describeExit,
  listContainers,
  START_ERRORS,
} from "../pods/containers.ts";
import { findAllOwnedPods } from "../pods/owned-pods.ts";
import { currentReplicaSet, findPodRevisions } from "../pods/revisions.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import type { StallCode } from "../stall-codes.ts";
import { conditionOf, conditionStatus, formatCondition } from "../status-fields.ts";
import type { FailedContainer, StallCause } from "../verdict.ts";

/** The `state.waiting.reason` values of a container that is not expected to recover by itself. */
const STUCK_CONTAINER_REASONS: ReadonlySet<string> = new Set([...START_ERRORS, "CrashLoopBackOff"]);

/**
 * Why a rollout is stuck: the first pod of the new revision that cannot start or be scheduled, or
 * else why pods cannot be created (a quota or webhook). Pods of older revisions are ignored.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#failed-deployment
 */
export function findStallCause(rollout: RolloutStatus): StallCause | undefined {
  if (workloadFamilyOf(rollout.object) === undefined) return findCauseInOwnedWorkloads(rollout);
  const pods = findPodRevisions(rollout).updated;
  return (
    pods.flatMap((pod) => stuckContainerOf(pod) ?? [])[0] ??
    pods.flatMap((pod) => schedulingFailureOf(pod) ?? [])[0] ??
    creationFailureOf(currentReplicaSet(rollout)) ??
    creationFailureOf(rollout.object)
  );
}

/**
 * Finds the cause among a custom resource's workloads. If no workload is stuck, an unready pod is
 * the cause, because the resource's own status names no pod.
 */
function findCauseInOwnedWorkloads(rollout: RolloutStatus): StallCause | undefined {
  const workloads = findOwnedWorkloads(rollout).filter((each) => !isOldReplicaSet(each));
  const causes = workloads.flatMap((each) => findStallCause(each) ?? []);
  if (causes.length > 0) return causes.find(isFailFast) ?? causes[0];
  const pod = workloads
    .flatMap((each) => findPodRevisions(each).updated)
    .find((each) => conditionStatus(each, "Ready") !== "True");
  return pod && unreadyCauseOf(pod);
}

/** A workload's first unready pod of the new revision, or for a Job its newest failed pod. */
export function findUnreadyPod(rollout: RolloutStatus): StallCause | undefined {
  const family = workloadFamilyOf(rollout.object);
  if (family === undefined) return undefined;
  const failedPods = (family === "Job" || family === "Pod" ? findAllOwnedPods(rollout) : [])
    .filter((each) => textAt(each, "status", "phase") === "Failed")
    .toSorted((a, b) => (createdAt(a) > createdAt(b) ? -1 : 1));
  const pod = [...findPodRevisions(rollout).updated, ...failedPods].find(
    (each) => conditionStatus(each, "Ready") !== "True" && !isTerminating(each),
  );
  return pod && unreadyCauseOf(pod);
}

/**
 * The container that last failed in a Job's pods, or in a Pod. An exit that ends a terminating
 * pod does not count, because the deletion may have caused it.
 */
export function findFailedContainer(rollout: RolloutStatus): FailedContainer | undefined {
  return findAllOwnedPods(rollout)
    .toSorted((a, b) => (createdAt(a) > createdAt(b) ? -1 : 1))
    .flatMap((pod) =>
      listContainers(pod).flatMap(({ name, role, state, lastExit }): FailedContainer | [] => {
        const isStopped = isTerminating(pod) && state !== "Running" && state !== "CrashLoopBackOff";
        if (role === "sidecar" || isStopped || lastExit === undefined || lastExit.code === 0) {
          return [];
        }
        return { pod: idOf(pod).name, container: name, lastExit };
      }),
    )[0];
}

const STATE_CODES: ReadonlyMap<string, StallCode> = new Map([
  ["Running", "RunsUnready"],
  ["ContainerCreating", "NotStarted"],
  ["PodInitializing", "NotStarted"],
]);

function unreadyCauseOf(pod: JsonObject): StallCause {
  const unhealthy = listContainers(pod).filter(({ isHealthy, state }) => !isHealthy && state);
  const container = unhealthy.find(({ lastExit }) => lastExit !== undefined) ?? unhealthy[0];
  // The kubelet gives the pod itself a reason if it has evicted or rejected it.
  const podText = ["reason", "message"]
    .flatMap((key) => textAt(pod, "status", key)?.trim() || [])
    .join(": ");
  const cause = {
    pod: idOf(pod).name,
    reason: "NotReady",
    message: podText || formatCondition(pod, "Ready"),
  };
  if (container === undefined) return cause;
  const { lastExit, state } = container;
  const stateText = state === "Running" ? "runs, but is not ready" : `waits (${state})`;
  const message = lastExit === undefined ? `${nameContainer(container)} ${stateText}` : "";
  const code = podText === "" && lastExit === undefined ? STATE_CODES.get(state) : undefined;
  return withContainer(
    { ...cause, message: podText || message, ...(code && { codes: [code] }) },
    container,
  );
}

/** The exit comes first in the message, because a commit status cuts it short. */
function withContainer(cause: StallCause, container: ContainerState): StallCause {
  const { lastExit, name } = container;
  const subject = nameContainer(container);
  const exitText = lastExit === undefined ? "" : `${subject} ${describeExit(lastExit)}`;
  const message = [exitText, cause.message].filter(Boolean).join("; ") || subject;
  return { ...cause, message, container: name, ...(lastExit && { lastExit }) };
}

function nameContainer({ name, role }: ContainerState): string {
  return `${role === "init" ? "init " : ""}container ${name}`;
}

/** Whether the cause fails the rollout at once, without waiting for the deadline. */
export function isFailFast(cause: StallCause): boolean {
  return STUCK_CONTAINER_REASONS.has(cause.reason);
}

function stuckContainerOf(pod: JsonObject): StallCause | undefined {
  const container = listContainers(pod).find(({ state }) => STUCK_CONTAINER_REASONS.has(state));
  if (container === undefined) return undefined;
  const { lastExit, restarts, state: reason, waitingMessage } = container;
  const hasCrashed = reason === "CrashLoopBackOff" && lastExit !== undefined;
  // The kubelet's "back-off 10s restarting failed container" only repeats the reason.
  const details = hasCrashed ? { message: "", exits: restarts + 1 } : { message: waitingMessage };
  return withContainer({ pod: idOf(pod).name, reason, ...details }, container);
}

function schedulingFailureOf(pod: JsonObject): StallCause | undefined {
  if (conditionStatus(pod, "PodScheduled") !== "False") return undefined;
  return causeOf(conditionOf(pod, "PodScheduled"), idOf(pod).name, "Unschedulable");
}

function creationFailureOf(body: JsonObject | undefined): StallCause | undefined {
  if (body === undefined || conditionStatus(body, "ReplicaFailure") !== "True") return undefined;
  return causeOf(conditionOf(body, "ReplicaFailure"), "", "ReplicaFailure");
}

/** A cause from a condition. `podName` is empty if the condition is a workload's. */
function causeOf(condition: Json | undefined, podName: string, defaultReason: string): StallCause {
  const reason = textAt(condition, "reason") ?? defaultReason;
  return { pod: podName, reason, message: textAt(condition, "message") ?? "" };
}
