import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { conditionOf, conditionsOf, findCondition, keepTransition } from "../../base/conditions.ts";
import { definedOnly } from "../../base/fields.ts";
import { timeOf, timeText } from "../../base/time-text.ts";
import { omitZero } from "../runtime/writes.ts";
import {
  countIn,
  type DeploymentSpec,
  type ReplicaSets,
  replicasOf,
  sum,
} from "./deployment-replica-sets.ts";

/** The inputs for reconciling one Deployment. */
export interface DeploymentState {
  readonly deployment: JsonObject;
  readonly spec: DeploymentSpec;
  readonly sets: ReplicaSets;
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
  const counts = countsOf(state);
  const conditions = [pauseStep, availableStep, progressStep, failureStep].reduce<Conditions>(
    (conditionsSoFar, step) => step(conditionsSoFar, state, counts),
    conditionsOf(state.deployment),
  );
  return { ...counts, ...(conditions.length === 0 ? {} : { conditions }) };
}

/** Whether all replicas run the current template and are available. */
export function isComplete({ deployment, spec, sets }: DeploymentState): boolean {
  const all = allSets(sets);
  return (
    numberAt(deployment, "status", "observedGeneration") ===
      numberAt(deployment, "metadata", "generation") &&
    countIn(sets.current, "replicas") === spec.replicas &&
    sum(all.map((each) => countIn(each, "replicas"))) === spec.replicas &&
    sum(all.map((each) => countIn(each, "availableReplicas"))) === spec.replicas
  );
}

/** Sets the `NewReplicaSetCreated` condition, which starts the progress deadline. */
export function createdCondition(state: DeploymentState, name: string): Conditions {
  const conditions = conditionsOf(state.deployment);
  if (state.spec.deadlineSeconds === undefined) return conditions;
  return putCondition(
    conditions,
    progressing(state.now, "True", {
      reason: "NewReplicaSetCreated",
      message: `Created new replica set "${name}"`,
    }),
  );
}

/**
 * The milliseconds until the progress deadline. Returns `undefined` if the rollout is complete,
 * paused, already late, or has no deadline.
 */
export function untilDeadline(state: DeploymentState): number | undefined {
  const { deployment, spec, now } = state;
  const condition = conditionOf(deployment, "Progressing");
  const reason = textAt(condition, "reason");
  const since = deadlineStart(condition, state);
  if (spec.deadlineSeconds === undefined || since === undefined || spec.isPaused) return undefined;
  if (reason === "NewReplicaSetAvailable" || reason === "ProgressDeadlineExceeded") {
    return undefined;
  }
  return Math.max(0, since + spec.deadlineSeconds * 1000 - now) + 1_000;
}

function countsOf({ deployment, sets }: DeploymentState): JsonObject {
  const all = allSets(sets);
  const available = sum(all.map((each) => countIn(each, "availableReplicas")));
  const wanted = sum(all.map(replicasOf));
  return definedOnly({
    observedGeneration: numberAt(deployment, "metadata", "generation"),
    replicas: omitZero(sum(all.map((each) => countIn(each, "replicas")))),
    updatedReplicas: omitZero(countIn(sets.current, "replicas")),
    readyReplicas: omitZero(sum(all.map((each) => countIn(each, "readyReplicas")))),
    availableReplicas: omitZero(available),
    unavailableReplicas: omitZero(Math.max(0, wanted - available)),
    collisionCount: numberAt(deployment, "status", "collisionCount"),
  });
}

function pauseStep(conditions: Conditions, { spec, now }: DeploymentState): Conditions {
  const reason = textAt(findCondition(conditions, "Progressing"), "reason");
  if (spec.deadlineSeconds === undefined || reason === "ProgressDeadlineExceeded") {
    return conditions;
  }
  if (spec.isPaused && reason !== "DeploymentPaused") {
    const text = { reason: "DeploymentPaused", message: "Deployment is paused" };
    return putCondition(conditions, progressing(now, "Unknown", text));
  }
  if (!spec.isPaused && reason === "DeploymentPaused") {
    const text = { reason: "DeploymentResumed", message: "Deployment is resumed" };
    return putCondition(conditions, progressing(now, "Unknown", text));
  }
  return conditions;
}

function availableStep(
  conditions: Conditions,
  { spec, now }: DeploymentState,
  counts: JsonObject,
): Conditions {
  const isEnough =
    (numberAt(counts, "availableReplicas") ?? 0) >= spec.replicas - spec.maxUnavailable;
  return putCondition(conditions, {
    type: "Available",
    status: isEnough ? "True" : "False",
    lastUpdateTime: timeText(now),
    lastTransitionTime: timeText(now),
    reason: isEnough ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable",
    message: isEnough
      ? "Deployment has minimum availability."
      : "Deployment does not have minimum availability.",
  });
}

function progressStep(
  conditions: Conditions,
  state: DeploymentState,
  counts: JsonObject,
): Conditions {
  const { spec, now, deployment } = state;
  if (spec.deadlineSeconds === undefined) {
    return conditions.filter((each) => textAt(each, "type") !== "Progressing");
  }
  const current = findCondition(conditions, "Progressing");
  const isSettled =
    numberAt(counts, "replicas") === numberAt(counts, "updatedReplicas") &&
    textAt(current, "reason") === "NewReplicaSetAvailable";
  if (spec.isPaused || isSettled) return conditions;
  if (isDone(spec, counts)) {
    return putCondition(
      conditions,
      progressing(now, "True", {
        reason: "NewReplicaSetAvailable",
        message: `${subject(state)} has successfully progressed.`,
      }),
    );
  }
  if (hasProgressed(counts, deployment)) {
    const text = { reason: "ReplicaSetUpdated", message: `${subject(state)} is progressing.` };
    const next = keepTransition(current, progressing(now, "True", text));
    return [...conditions.filter((each) => each !== current), next];
  }
  if (!isPastDeadline(current, spec.deadlineSeconds, state)) return conditions;
  return putCondition(
    conditions,
    progressing(now, "False", {
      reason: "ProgressDeadlineExceeded",
      message: `${subject(state)} has timed out progressing.`,
    }),
  );
}

/** Copies the `ReplicaFailure` condition from the current ReplicaSet, or else from an older one. */
function failureStep(conditions: Conditions, { sets, now }: DeploymentState): Conditions {
  const failure = [...(sets.current === undefined ? [] : [sets.current]), ...sets.old]
    .map((each) => conditionOf(each, "ReplicaFailure"))
    .find((each) => each !== undefined);
  if (failure === undefined) {
    return conditions.filter((each) => textAt(each, "type") !== "ReplicaFailure");
  }
  return putCondition(conditions, { ...failure, lastUpdateTime: timeText(now) });
}

/** If a condition's status or reason changed, replaces it and moves it to the end. */
function putCondition(conditions: Conditions, condition: JsonObject): Conditions {
  const old = findCondition(conditions, textAt(condition, "type") ?? "");
  if (old?.["status"] === condition["status"] && old?.["reason"] === condition["reason"]) {
    return conditions;
  }
  return [...conditions.filter((each) => each !== old), keepTransition(old, condition)];
}

function progressing(
  now: number,
  status: string,
  text: { readonly reason: string; readonly message: string },
): JsonObject {
  const time = timeText(now);
  return { type: "Progressing", status, lastUpdateTime: time, lastTransitionTime: time, ...text };
}

function subject({ deployment, sets }: DeploymentState): string {
  return sets.current === undefined
    ? `Deployment "${idOf(deployment).name}"`
    : `ReplicaSet "${idOf(sets.current).name}"`;
}

function isDone(spec: DeploymentSpec, counts: JsonObject): boolean {
  return ["replicas", "updatedReplicas", "availableReplicas"].every(
    (key) => (numberAt(counts, key) ?? 0) === spec.replicas,
  );
}

function hasProgressed(counts: JsonObject, deployment: JsonObject): boolean {
  const before = objectAt(deployment, "status") ?? {};
  return (
    oldReplicas(counts) < oldReplicas(before) ||
    ["updatedReplicas", "readyReplicas", "availableReplicas"].some(
      (key) => (numberAt(counts, key) ?? 0) > (numberAt(before, key) ?? 0),
    )
  );
}

function oldReplicas(counts: JsonObject): number {
  return (numberAt(counts, "replicas") ?? 0) - (numberAt(counts, "updatedReplicas") ?? 0);
}

function isPastDeadline(
  condition: JsonObject | undefined,
  deadlineSeconds: number,
  state: DeploymentState,
): boolean {
  const reason = textAt(condition, "reason");
  if (reason === "NewReplicaSetAvailable") return false;
  const since = deadlineStart(condition, state);
  return since !== undefined && since + deadlineSeconds * 1000 < state.now;
}

/** The time from which the progress deadline counts. */
function deadlineStart(
  condition: JsonObject | undefined,
  { clusterStartMs }: DeploymentState,
): number | undefined {
  const movedAt = timeOf(textAt(condition, "lastUpdateTime"));
  return movedAt === undefined ? undefined : Math.max(movedAt, clusterStartMs);
}

export function allSets({ current, old }: ReplicaSets): readonly JsonObject[] {
  return current === undefined ? old : [...old, current];
}
