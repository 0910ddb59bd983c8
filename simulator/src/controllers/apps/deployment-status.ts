import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import {
  conditionOf,
  conditionsOf,
  findCondition,
  keepTransitionTime,
} from "../../base/conditions.ts";
import { omitUndefined } from "../../base/fields.ts";
import { formatTimestamp, parseTimestamp } from "../../base/timestamps.ts";
import { omitZero } from "../runtime/writes.ts";
import {
  type DeploymentSpec,
  type ReplicaSets,
  replicasOf,
  statusCount,
  sum,
} from "./deployment-replica-sets.ts";

/** The inputs for reconciling one Deployment. */
export interface DeploymentState {
  readonly deployment: JsonObject;
  readonly spec: DeploymentSpec;
  readonly replicaSets: ReplicaSets;
  readonly now: number;
  /**
   * When the cluster started. Time while it was stopped does not count towards the progress
   * deadline.
   */
  readonly clusterStartMs: number;
}

type Conditions = readonly JsonObject[];

/**
 * Computes a Deployment's replica counts and conditions.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#deployment-status
 */
export function deploymentStatus(state: DeploymentState): JsonObject {
  const counts = replicaCounts(state);
  const conditions = [
    updatePausedCondition,
    updateAvailableCondition,
    updateProgressingCondition,
    updateFailureCondition,
  ].reduce<Conditions>(
    (conditionsSoFar, step) => step(conditionsSoFar, state, counts),
    conditionsOf(state.deployment),
  );
  return { ...counts, ...(conditions.length === 0 ? {} : { conditions }) };
}

/** Whether all replicas run the current template and are available. */
export function isComplete({ deployment, spec, replicaSets }: DeploymentState): boolean {
  const replicaSetList = allReplicaSets(replicaSets);
  return (
    numberAt(deployment, "status", "observedGeneration") ===
      numberAt(deployment, "metadata", "generation") &&
    statusCount(replicaSets.current, "replicas") === spec.replicas &&
    sum(replicaSetList.map((each) => statusCount(each, "replicas"))) === spec.replicas &&
    sum(replicaSetList.map((each) => statusCount(each, "availableReplicas"))) === spec.replicas
  );
}

/**
 * Sets the `Progressing` condition with the reason `NewReplicaSetCreated`, which starts the
 * progress deadline.
 */
export function withCreatedCondition(state: DeploymentState, replicaSetName: string): Conditions {
  const conditions = conditionsOf(state.deployment);
  if (state.spec.deadlineSeconds === undefined) return conditions;
  return setDeploymentCondition(
    conditions,
    progressingCondition(state.now, "True", {
      reason: "NewReplicaSetCreated",
      message: `Created new replica set "${replicaSetName}"`,
    }),
  );
}

/**
 * The milliseconds until the progress deadline. Returns `undefined` if the rollout is complete, paused,
 * already past its deadline, or has no deadline.
 */
export function msUntilDeadline(state: DeploymentState): number | undefined {
  const { deployment, spec, now } = state;
  const condition = conditionOf(deployment, "Progressing");
  const reason = textAt(condition, "reason");
  const deadlineStartMs = deadlineStart(condition, state);
  if (spec.deadlineSeconds === undefined || deadlineStartMs === undefined || spec.isPaused) {
    return undefined;
  }
  if (reason === "NewReplicaSetAvailable" || reason === "ProgressDeadlineExceeded") {
    return undefined;
  }
  // The extra second ensures that the deadline has passed at the next reconcile.
  return Math.max(0, deadlineStartMs + spec.deadlineSeconds * 1000 - now) + 1_000;
}

function replicaCounts({ deployment, replicaSets }: DeploymentState): JsonObject {
  const replicaSetList = allReplicaSets(replicaSets);
  const available = sum(replicaSetList.map((each) => statusCount(each, "availableReplicas")));
  const desired = sum(replicaSetList.map(replicasOf));
  return omitUndefined({
    observedGeneration: numberAt(deployment, "metadata", "generation"),
    replicas: omitZero(sum(replicaSetList.map((each) => statusCount(each, "replicas")))),
    updatedReplicas: omitZero(statusCount(replicaSets.current, "replicas")),
    readyReplicas: omitZero(sum(replicaSetList.map((each) => statusCount(each, "readyReplicas")))),
    availableReplicas: omitZero(available),
    unavailableReplicas: omitZero(Math.max(0, desired - available)),
    collisionCount: numberAt(deployment, "status", "collisionCount"),
  });
}

function updatePausedCondition(conditions: Conditions, { spec, now }: DeploymentState): Conditions {
  const reason = textAt(findCondition(conditions, "Progressing"), "reason");
  if (spec.deadlineSeconds === undefined || reason === "ProgressDeadlineExceeded") {
    return conditions;
  }
  if (spec.isPaused && reason !== "DeploymentPaused") {
    const reasonAndMessage = { reason: "DeploymentPaused", message: "Deployment is paused" };
    return setDeploymentCondition(
      conditions,
      progressingCondition(now, "Unknown", reasonAndMessage),
    );
  }
  if (!spec.isPaused && reason === "DeploymentPaused") {
    const reasonAndMessage = { reason: "DeploymentResumed", message: "Deployment is resumed" };
    return setDeploymentCondition(
      conditions,
      progressingCondition(now, "Unknown", reasonAndMessage),
    );
  }
  return conditions;
}

function updateAvailableCondition(
  conditions: Conditions,
  { spec, now }: DeploymentState,
  counts: JsonObject,
): Conditions {
  const hasMinimumAvailability =
    (numberAt(counts, "availableReplicas") ?? 0) >= spec.replicas - spec.maxUnavailable;
  return setDeploymentCondition(conditions, {
    type: "Available",
    status: hasMinimumAvailability ? "True" : "False",
    lastUpdateTime: formatTimestamp(now),
    lastTransitionTime: formatTimestamp(now),
    reason: hasMinimumAvailability ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable",
    message: hasMinimumAvailability
      ? "Deployment has minimum availability."
      : "Deployment does not have minimum availability.",
  });
}

function updateProgressingCondition(
  conditions: Conditions,
  state: DeploymentState,
  counts: JsonObject,
): Conditions {
  const { spec, now, deployment } = state;
  if (spec.deadlineSeconds === undefined) {
    return conditions.filter((each) => textAt(each, "type") !== "Progressing");
  }
  const oldCondition = findCondition(conditions, "Progressing");
  const wasComplete =
    numberAt(counts, "replicas") === numberAt(counts, "updatedReplicas") &&
    textAt(oldCondition, "reason") === "NewReplicaSetAvailable";
  if (spec.isPaused || wasComplete) return conditions;
  if (areAllUpdatedAndAvailable(spec, counts)) {
    return setDeploymentCondition(
      conditions,
      progressingCondition(now, "True", {
        reason: "NewReplicaSetAvailable",
        message: `${conditionSubject(state)} has successfully progressed.`,
      }),
    );
  }
  if (hasProgressed(counts, deployment)) {
    const reasonAndMessage = {
      reason: "ReplicaSetUpdated",
      message: `${conditionSubject(state)} is progressing.`,
    };
    const newCondition = keepTransitionTime(
      oldCondition,
      progressingCondition(now, "True", reasonAndMessage),
    );
    return [...conditions.filter((each) => each !== oldCondition), newCondition];
  }
  if (!isPastDeadline(oldCondition, spec.deadlineSeconds, state)) return conditions;
  return setDeploymentCondition(
    conditions,
    progressingCondition(now, "False", {
      reason: "ProgressDeadlineExceeded",
      message: `${conditionSubject(state)} has timed out progressing.`,
    }),
  );
}

/** Copies the `ReplicaFailure` condition from the current ReplicaSet, or else from an older one. */
function updateFailureCondition(
  conditions: Conditions,
  { replicaSets, now }: DeploymentState,
): Conditions {
  const failure = [
    ...(replicaSets.current === undefined ? [] : [replicaSets.current]),
    ...replicaSets.old,
  ]
    .map((each) => conditionOf(each, "ReplicaFailure"))
    .find((each) => each !== undefined);
  if (failure === undefined) {
    return conditions.filter((each) => textAt(each, "type") !== "ReplicaFailure");
  }
  return setDeploymentCondition(conditions, { ...failure, lastUpdateTime: formatTimestamp(now) });
}

/**
 * If a condition's status or reason changed, replaces it and moves it to the end of the list, as the
 * real Deployment controller does.
 */
function setDeploymentCondition(conditions: Conditions, condition: JsonObject): Conditions {
  const old = findCondition(conditions, textAt(condition, "type") ?? "");
  if (old?.["status"] === condition["status"] && old?.["reason"] === condition["reason"]) {
    return conditions;
  }
  return [...conditions.filter((each) => each !== old), keepTransitionTime(old, condition)];
}

function progressingCondition(
  now: number,
  status: string,
  reasonAndMessage: { readonly reason: string; readonly message: string },
): JsonObject {
  const time = formatTimestamp(now);
  return {
    type: "Progressing",
    status,
    lastUpdateTime: time,
    lastTransitionTime: time,
    ...reasonAndMessage,
  };
}

function conditionSubject({ deployment, replicaSets }: DeploymentState): string {
  return replicaSets.current === undefined
    ? `Deployment "${idOf(deployment).name}"`
    : `ReplicaSet "${idOf(replicaSets.current).name}"`;
}

function areAllUpdatedAndAvailable(spec: DeploymentSpec, counts: JsonObject): boolean {
  return ["replicas", "updatedReplicas", "availableReplicas"].every(
    (key) => (numberAt(counts, key) ?? 0) === spec.replicas,
  );
}

function hasProgressed(counts: JsonObject, deployment: JsonObject): boolean {
  const oldStatus = objectAt(deployment, "status") ?? {};
  return (
    outdatedReplicaCount(counts) < outdatedReplicaCount(oldStatus) ||
    ["updatedReplicas", "readyReplicas", "availableReplicas"].some(
      (key) => (numberAt(counts, key) ?? 0) > (numberAt(oldStatus, key) ?? 0),
    )
  );
}

function outdatedReplicaCount(counts: JsonObject): number {
  return (numberAt(counts, "replicas") ?? 0) - (numberAt(counts, "updatedReplicas") ?? 0);
}

function isPastDeadline(
  condition: JsonObject | undefined,
  deadlineSeconds: number,
  state: DeploymentState,
): boolean {
  const reason = textAt(condition, "reason");
  if (reason === "NewReplicaSetAvailable") return false;
  const deadlineStartMs = deadlineStart(condition, state);
  return deadlineStartMs !== undefined && deadlineStartMs + deadlineSeconds * 1000 < state.now;
}

/** The time from which the progress deadline counts. */
function deadlineStart(
  condition: JsonObject | undefined,
  { clusterStartMs }: DeploymentState,
): number | undefined {
  const lastProgressMs = parseTimestamp(textAt(condition, "lastUpdateTime"));
  return lastProgressMs === undefined ? undefined : Math.max(lastProgressMs, clusterStartMs);
}

export function allReplicaSets({ current, old }: ReplicaSets): readonly JsonObject[] {
  return current === undefined ? old : [...old, current];
}
