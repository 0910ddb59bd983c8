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
import { definedOnly, withAnnotations } from "../../base/fields.ts";
import type { StatusError } from "../../base/status-error.ts";
import { DEPLOYMENTS, isOf, PODS, REPLICA_SETS } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { claimObjects } from "../pods/pod-control.ts";
import { isFinished } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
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
  countIn,
  currentAnnotations,
  currentReplicas,
  deploymentSpecOf,
  isSizedFor,
  newReplicaSet,
  nextRevision,
  oldScalings,
  REVISION,
  replicasOf,
  revisionOf,
  type Scaling,
  sizeAnnotations,
  sortReplicaSets,
} from "./deployment-replica-sets.ts";
import {
  allSets,
  createdCondition,
  type DeploymentState,
  deploymentStatus,
  isComplete,
  untilDeadline,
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
    concerns,
    decide: (location, view) => decide(location, view, clusterStartMs),
    reportError: (location, view, error) => {
      const state = stateOf(location, view, clusterStartMs);
      return state === undefined ? [] : reportError(state, error);
    },
  };
}

const OWNER = { collection: DEPLOYMENTS, kind: "Deployment" };

/**
 * A Deployment is reconciled when its ReplicaSets change, and when a pod is deleted, because
 * `Recreate` waits for the last one.
 */
function concerns(change: Change, view: ClusterView): readonly ObjectLocation[] {
  if (!isOf(change.place, PODS)) return selfOrController(change, OWNER);
  if (change.kind !== "deleted") return [];
  const sets = selfOrController(change, { collection: REPLICA_SETS, kind: "ReplicaSet" });
  return sets.flatMap((location) => {
    const object = view.get(location);
    if (object === undefined) return [];
    return selfOrController({ ...change, place: location, object, before: undefined }, OWNER);
  });
}

function decide(location: ObjectLocation, view: ClusterView, clusterStartMs: number): Decision {
  const state = stateOf(location, view, clusterStartMs);
  if (state === undefined) return NO_WRITES;
  const { deployment, spec, sets } = state;
  const claims = claimObjects(deployment, "ReplicaSet", view);
  if (claims.length > 0) return { writes: claims };
  const steps = isTerminating(deployment) ? [] : nextSteps(state, view);
  if (steps.length > 0) return { writes: steps };
  const revision = sets.current === undefined ? undefined : annotationOf(sets.current, REVISION);
  const requeueAfterMs = untilDeadline(state);
  return {
    writes: [
      ...writeDeployment(state, spec.isPaused ? undefined : revision, deploymentStatus(state)),
      ...(isComplete(state) && !isTerminating(deployment) ? removeHistory(state) : []),
    ],
    ...(requeueAfterMs === undefined ? {} : { requeueAfterMs }),
  };
}

/**
 * The next writes to the ReplicaSets, or none if only the status needs updating. Each write
 * triggers another reconcile.
 */
function nextSteps(state: DeploymentState, view: ClusterView): readonly Write[] {
  const { deployment, spec, sets } = state;
  const resized = resize(state);
  if (resized.length > 0 || spec.isPaused) return resized;
  const down = oldScalings(spec, sets).flatMap((each) =>
    scaleTo(deployment, sizeAnnotations(spec), each),
  );
  if (spec.isRecreate && (down.length > 0 || hasOldPods(state, view))) return down;
  if (sets.current === undefined) return createCurrent(state);
  const synced = syncCurrent(state);
  if (synced.length > 0) return synced;
  const replicas = currentReplicas(spec, sets);
  if (replicas === replicasOf(sets.current)) return down;
  return scaleTo(deployment, sizeAnnotations(spec), { replicaSet: sets.current, replicas });
}

function hasOldPods({ sets }: DeploymentState, view: ClusterView): boolean {
  return sets.old.some((each) => view.ownedBy(uidOf(each)).some((pod) => !isFinished(pod)));
}

function stateOf(
  location: ObjectLocation,
  view: ClusterView,
  clusterStartMs: number,
): DeploymentState | undefined {
  const deployment = view.get(location);
  if (deployment === undefined) return undefined;
  const owned = controlledObjects(deployment, "ReplicaSet", view);
  return {
    deployment,
    spec: deploymentSpecOf(deployment),
    sets: sortReplicaSets(deployment, owned),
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
function createCurrent(state: DeploymentState): readonly Write[] {
  const { deployment, spec, sets } = state;
  const revision = nextRevision(sets);
  const replicas = currentReplicas(spec, sets);
  const replicaSet = newReplicaSet(deployment, spec, { revision, replicas });
  const { name } = idOf(replicaSet);
  const { conditions: _, ...counts } = deploymentStatus(state);
  return [
    create(replicaSet),
    ...(replicas === 0 ? [] : [scaledEvent(deployment, name, { from: 0, to: replicas })]),
    ...writeDeployment(state, `${revision}`, {
      ...counts,
      conditions: createdCondition(state, name),
    }),
  ];
}

/** Copies the Deployment's annotations and `minReadySeconds` to the current ReplicaSet. */
function syncCurrent({ deployment, spec, sets }: DeploymentState): readonly Write[] {
  const { current } = sets;
  if (current === undefined) return [];
  const annotations = currentAnnotations(deployment, current, nextRevision(sets));
  const isSame =
    isJsonEqual(annotations, objectAt(current, "metadata", "annotations") ?? {}) &&
    (numberAt(current, "spec", "minReadySeconds") ?? 0) === spec.minReadySeconds;
  if (isSame) return [];
  const { minReadySeconds: _, ...rest } = objectAt(current, "spec") ?? {};
  return [
    replace({
      ...current,
      metadata: { ...objectAt(current, "metadata"), annotations },
      spec: spec.minReadySeconds === 0 ? rest : { ...rest, minReadySeconds: spec.minReadySeconds },
    }),
  ];
}

/**
 * Handles a change of `replicas`. A single active ReplicaSet is scaled at once. During a rollout,
 * only the size annotations are updated, and the rollout continues with the new count.
 */
function resize({ deployment, spec, sets }: DeploymentState): readonly Write[] {
  const active = allSets(sets).filter((each) => replicasOf(each) > 0);
  if (active.every((each) => isSizedFor(each, spec.replicas))) return [];
  const [only] = active;
  if (active.length === 1 && only !== undefined) {
    return scaleTo(deployment, sizeAnnotations(spec), {
      replicaSet: only,
      replicas: spec.replicas,
    });
  }
  return active
    .filter((each) => !isSizedFor(each, spec.replicas))
    .map((each) => replace(withAnnotations(each, sizeAnnotations(spec))));
}

/** Scales a ReplicaSet and records the Event. */
function scaleTo(
  deployment: JsonObject,
  size: JsonObject,
  { replicaSet, replicas }: Scaling,
): readonly Write[] {
  const from = replicasOf(replicaSet);
  const next = withAnnotations(replicaSet, size);
  return [
    replace({ ...next, spec: { ...objectAt(next, "spec"), replicas } }),
    ...(from === replicas
      ? []
      : [scaledEvent(deployment, idOf(replicaSet).name, { from, to: replicas })]),
  ];
}

/** Removes the oldest ReplicaSets without pods beyond the history limit. */
function removeHistory({ spec, sets }: DeploymentState): readonly Write[] {
  if (spec.historyLimit === undefined) return [];
  const alive = sets.old.filter((each) => !isTerminating(each));
  const excess = alive.length - spec.historyLimit;
  if (excess <= 0) return [];
  return alive
    .toSorted((a, b) => revisionOf(a) - revisionOf(b))
    .slice(0, excess)
    .filter((each) => replicasOf(each) === 0 && countIn(each, "replicas") === 0)
    .map((each) => remove(each));
}

/** Writes the Deployment's status and revision annotation, if either has changed. */
function writeDeployment(
  { deployment }: DeploymentState,
  revision: string | undefined,
  status: Parameters<typeof writeStatus>[1],
): readonly Write[] {
  if (revision === undefined || annotationOf(deployment, REVISION) === revision) {
    return writeStatus(deployment, status);
  }
  const next = withAnnotations(deployment, { [REVISION]: revision });
  const object = { ...next, status: definedOnly(status) };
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
