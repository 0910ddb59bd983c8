import {
  isJsonEqual,
  type JsonObject,
  numberAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import {
  annotationOf,
  idOf,
  isTerminating,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined, withAnnotations } from "../../base/fields.ts";
import type { StatusError } from "../../base/status-error.ts";
import { DEPLOYMENTS, isInCollection, PODS, REPLICA_SETS } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { claimObjects } from "../pods/pod-control.ts";
import { isFinished } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { controlledObjects, selfOrController } from "../runtime/ownership.ts";
import {
  create,
  normalEvent,
  remove,
  replace,
  type Write,
  writeStatus,
} from "../runtime/writes.ts";
import {
  allowedCurrentReplicas,
  currentAnnotations,
  deploymentSpecOf,
  isSizedFor,
  newReplicaSet,
  nextRevision,
  REVISION_ANNOTATION,
  replicasAnnotations,
  replicasOf,
  revisionOf,
  type Scaling,
  scaleDownOldReplicaSets,
  splitReplicaSets,
  statusCount,
} from "./deployment-replica-sets.ts";
import {
  allReplicaSets,
  type DeploymentState,
  deploymentStatus,
  isComplete,
  msUntilDeadline,
  withCreatedCondition,
} from "./deployment-status.ts";

/**
 * Rolls out Deployments through ReplicaSets, one for each template.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/
 * @param clusterStartMs When the cluster started, in epoch milliseconds.
 */
export function deploymentController(clusterStartMs: number): Controller {
  return {
    name: "deployment-controller",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile: (location, view) => reconcile(location, view, clusterStartMs),
    reportError: (location, view, error) => {
      const state = stateOf(location, view, clusterStartMs);
      return state === undefined ? [] : reportError(state, error);
    },
  };
}

const DEPLOYMENT_OWNER = { collection: DEPLOYMENTS, kind: "Deployment" };

/**
 * A Deployment is reconciled when it or one of its ReplicaSets changes. It is also reconciled when one
 * of its pods is deleted, because the `Recreate` strategy waits until all old pods are gone.
 */
function affectedObjects(change: Change, view: ClusterView): readonly ObjectLocation[] {
  if (!isInCollection(change.location, PODS)) return selfOrController(change, DEPLOYMENT_OWNER);
  if (change.kind !== "deleted") return [];
  const replicaSetLocations = selfOrController(change, {
    collection: REPLICA_SETS,
    kind: "ReplicaSet",
  });
  return replicaSetLocations.flatMap((location) => {
    const object = view.get(location);
    if (object === undefined) return [];
    return selfOrController({ ...change, location, object, before: undefined }, DEPLOYMENT_OWNER);
  });
}

function reconcile(
  location: ObjectLocation,
  view: ClusterView,
  clusterStartMs: number,
): ReconcileResult {
  const state = stateOf(location, view, clusterStartMs);
  if (state === undefined) return NO_WRITES;
  const { deployment, spec, replicaSets } = state;
  const ownershipWrites = claimObjects(deployment, "ReplicaSet", view);
  if (ownershipWrites.length > 0) return { writes: ownershipWrites };
  const rolloutWrites = isTerminating(deployment) ? [] : nextRolloutWrites(state, view);
  if (rolloutWrites.length > 0) return { writes: rolloutWrites };
  const revision =
    replicaSets.current === undefined
      ? undefined
      : annotationOf(replicaSets.current, REVISION_ANNOTATION);
  const requeueAfterMs = msUntilDeadline(state);
  return {
    writes: [
      ...writeDeployment(state, spec.isPaused ? undefined : revision, deploymentStatus(state)),
      ...(isComplete(state) && !isTerminating(deployment) ? cleanUpHistory(state) : []),
    ],
    ...(requeueAfterMs === undefined ? {} : { requeueAfterMs }),
  };
}

/**
 * The next writes to the ReplicaSets, or none if only the status needs updating. Each write
 * triggers another reconcile.
 */
function nextRolloutWrites(state: DeploymentState, view: ClusterView): readonly Write[] {
  const { deployment, spec, replicaSets } = state;
  const resizeWrites = handleScalingEvent(state);
  if (resizeWrites.length > 0 || spec.isPaused) return resizeWrites;
  const scaleDownWrites = scaleDownOldReplicaSets(spec, replicaSets).flatMap((each) =>
    scaleReplicaSet(deployment, replicasAnnotations(spec), each),
  );
  if (spec.isRecreate && (scaleDownWrites.length > 0 || hasOldPods(state, view))) {
    return scaleDownWrites;
  }
  if (replicaSets.current === undefined) return createCurrentReplicaSet(state);
  const syncWrites = syncCurrentReplicaSet(state);
  if (syncWrites.length > 0) return syncWrites;
  const replicas = allowedCurrentReplicas(spec, replicaSets);
  if (replicas === replicasOf(replicaSets.current)) return scaleDownWrites;
  return scaleReplicaSet(deployment, replicasAnnotations(spec), {
    replicaSet: replicaSets.current,
    replicas,
  });
}

function hasOldPods({ replicaSets }: DeploymentState, view: ClusterView): boolean {
  return replicaSets.old.some((each) => view.ownedBy(uidOf(each)).some((pod) => !isFinished(pod)));
}

function stateOf(
  location: ObjectLocation,
  view: ClusterView,
  clusterStartMs: number,
): DeploymentState | undefined {
  const deployment = view.get(location);
  if (deployment === undefined) return undefined;
  const ownedReplicaSets = controlledObjects(deployment, "ReplicaSet", view);
  return {
    deployment,
    spec: deploymentSpecOf(deployment),
    replicaSets: splitReplicaSets(deployment, ownedReplicaSets),
    now: view.now,
    clusterStartMs,
  };
}

/**
 * If the new ReplicaSet's name is taken, raises `collisionCount` so that the next attempt has
 * another hash.
 */
function reportError(state: DeploymentState, error: StatusError): readonly Write[] {
  if (error.reason !== "AlreadyExists") return [];
  const collisionCount = (numberAt(state.deployment, "status", "collisionCount") ?? 0) + 1;
  return writeStatus(state.deployment, { ...deploymentStatus(state), collisionCount });
}

/** Creates the ReplicaSet for the current template. */
function createCurrentReplicaSet(state: DeploymentState): readonly Write[] {
  const { deployment, spec, replicaSets } = state;
  const revision = nextRevision(replicaSets);
  const replicas = allowedCurrentReplicas(spec, replicaSets);
  const replicaSet = newReplicaSet(deployment, spec, { revision, replicas });
  const { name } = idOf(replicaSet);
  const { conditions: _, ...statusWithoutConditions } = deploymentStatus(state);
  return [
    create(replicaSet),
    ...(replicas === 0 ? [] : [scaledEvent(deployment, name, { from: 0, to: replicas })]),
    ...writeDeployment(state, `${revision}`, {
      ...statusWithoutConditions,
      conditions: withCreatedCondition(state, name),
    }),
  ];
}

/** Copies the Deployment's annotations and `minReadySeconds` to the current ReplicaSet. */
function syncCurrentReplicaSet({
  deployment,
  spec,
  replicaSets,
}: DeploymentState): readonly Write[] {
  const { current } = replicaSets;
  if (current === undefined) return [];
  const annotations = currentAnnotations(deployment, current, nextRevision(replicaSets));
  const isUpToDate =
    isJsonEqual(annotations, objectAt(current, "metadata", "annotations") ?? {}) &&
    (numberAt(current, "spec", "minReadySeconds") ?? 0) === spec.minReadySeconds;
  if (isUpToDate) return [];
  const { minReadySeconds: _, ...otherSpec } = objectAt(current, "spec") ?? {};
  return [
    replace({
      ...current,
      metadata: { ...objectAt(current, "metadata"), annotations },
      spec:
        spec.minReadySeconds === 0
          ? otherSpec
          : { ...otherSpec, minReadySeconds: spec.minReadySeconds },
    }),
  ];
}

/**
 * Handles a change of `spec.replicas`. If only one ReplicaSet has replicas, it is scaled at once. During
 * a rollout, only the `desired-replicas` and `max-replicas` annotations are updated, and the rollout
 * continues with the new count.
 */
function handleScalingEvent({ deployment, spec, replicaSets }: DeploymentState): readonly Write[] {
  const activeReplicaSets = allReplicaSets(replicaSets).filter((each) => replicasOf(each) > 0);
  if (activeReplicaSets.every((each) => isSizedFor(each, spec.replicas))) return [];
  const [soleReplicaSet] = activeReplicaSets;
  if (activeReplicaSets.length === 1 && soleReplicaSet !== undefined) {
    return scaleReplicaSet(deployment, replicasAnnotations(spec), {
      replicaSet: soleReplicaSet,
      replicas: spec.replicas,
    });
  }
  return activeReplicaSets
    .filter((each) => !isSizedFor(each, spec.replicas))
    .map((each) => replace(withAnnotations(each, replicasAnnotations(spec))));
}

/** Scales a ReplicaSet and records the Event. */
function scaleReplicaSet(
  deployment: JsonObject,
  annotations: JsonObject,
  { replicaSet, replicas }: Scaling,
): readonly Write[] {
  const from = replicasOf(replicaSet);
  const next = withAnnotations(replicaSet, annotations);
  return [
    replace({ ...next, spec: { ...objectAt(next, "spec"), replicas } }),
    ...(from === replicas
      ? []
      : [scaledEvent(deployment, idOf(replicaSet).name, { from, to: replicas })]),
  ];
}

/** Deletes the oldest ReplicaSets beyond `revisionHistoryLimit`, if they have no pods. */
function cleanUpHistory({ spec, replicaSets }: DeploymentState): readonly Write[] {
  if (spec.historyLimit === undefined) return [];
  const liveReplicaSets = replicaSets.old.filter((each) => !isTerminating(each));
  const excessCount = liveReplicaSets.length - spec.historyLimit;
  if (excessCount <= 0) return [];
  return liveReplicaSets
    .toSorted((a, b) => revisionOf(a) - revisionOf(b))
    .slice(0, excessCount)
    .filter((each) => replicasOf(each) === 0 && statusCount(each, "replicas") === 0)
    .map((each) => remove(each));
}

/** Writes the Deployment's status and revision annotation, if either has changed. */
function writeDeployment(
  { deployment }: DeploymentState,
  revision: string | undefined,
  status: Parameters<typeof writeStatus>[1],
): readonly Write[] {
  if (revision === undefined || annotationOf(deployment, REVISION_ANNOTATION) === revision) {
    return writeStatus(deployment, status);
  }
  const next = withAnnotations(deployment, { [REVISION_ANNOTATION]: revision });
  const object = { ...next, status: omitUndefined(status) };
  return [{ kind: "update", object, subresource: "status" }];
}

function scaledEvent(
  deployment: JsonObject,
  name: string,
  { from, to }: { readonly from: number; readonly to: number },
): Write {
  const direction = to > from ? "up" : "down";
  return normalEvent(
    deployment,
    "ScalingReplicaSet",
    `Scaled ${direction} replica set ${name} from ${from} to ${to}`,
  );
}
