import {
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { conditionsOf, setCondition } from "../../base/conditions.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import {
  DEPLOYMENTS,
  DISRUPTION_BUDGETS,
  isInCollection,
  locationIn,
  PODS,
  REPLICA_SETS,
  STATEFUL_SETS,
} from "../../kinds/model/collections.ts";
import { isSelected } from "../../kinds/syntax/selector.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { isFinished, isReady } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { controllerOf } from "../runtime/ownership.ts";
import { writeStatus } from "../runtime/writes.ts";
import { resolveIntOrPercent } from "./deployment-replica-sets.ts";

/**
 * Counts how many pods of a PodDisruptionBudget may be evicted.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/disruptions/
 */
export function disruptionController(): Controller {
  return {
    name: "controllermanager",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile,
  };
}

function affectedObjects(
  { location, object, before }: Change,
  view: ClusterView,
): readonly ObjectLocation[] {
  if (isInCollection(location, DISRUPTION_BUDGETS)) return [location];
  if (!isInCollection(location, PODS)) return [];
  return view
    .list(DISRUPTION_BUDGETS, location.namespace)
    .filter((budget) => {
      const selector = objectAt(budget, "spec", "selector");
      return isSelected(object, selector) || (before !== undefined && isSelected(before, selector));
    })
    .map((budget) => locationIn(DISRUPTION_BUDGETS, budget));
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const budget = view.get(location);
  if (budget === undefined || isTerminating(budget)) return NO_WRITES;
  const selector = objectAt(budget, "spec", "selector");
  const pods = view
    .list(PODS, location.namespace)
    .filter((pod) => isSelected(pod, selector) && !isFinished(pod));
  const { expectedPods, desiredHealthy } = expectedPodCounts(budget, pods, view);
  const currentHealthy = pods.filter((pod) => isReady(pod) && !isTerminating(pod)).length;
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  const generation = numberAt(budget, "metadata", "generation") ?? 1;
  const condition = {
    type: "DisruptionAllowed",
    observedGeneration: generation,
    status: disruptionsAllowed > 0 ? "True" : "False",
    lastTransitionTime: formatTimestamp(view.now),
    reason: disruptionsAllowed > 0 ? "SufficientPods" : "InsufficientPods",
    message: "",
  };
  return {
    writes: writeStatus(budget, {
      conditions: setCondition(conditionsOf(budget), condition),
      currentHealthy,
      desiredHealthy,
      disruptionsAllowed,
      expectedPods,
      observedGeneration: generation,
    }),
  };
}

function expectedPodCounts(
  budget: JsonObject,
  pods: readonly JsonObject[],
  view: ClusterView,
): { readonly expectedPods: number; readonly desiredHealthy: number } {
  const minAvailable = valueAt(budget, "spec", "minAvailable");
  const maxUnavailable = valueAt(budget, "spec", "maxUnavailable");
  if (typeof minAvailable === "number") {
    return { expectedPods: pods.length, desiredHealthy: minAvailable };
  }
  const expectedPods = expectedScale(pods, view);
  if (minAvailable !== undefined) {
    return { expectedPods, desiredHealthy: resolveIntOrPercent(minAvailable, expectedPods, "up") };
  }
  return {
    expectedPods,
    desiredHealthy: Math.max(
      0,
      expectedPods - resolveIntOrPercent(maxUnavailable, expectedPods, "up"),
    ),
  };
}

/** The sum of `spec.replicas` over the workloads that own these pods. */
function expectedScale(pods: readonly JsonObject[], view: ClusterView): number {
  const replicasByWorkload = new Map<string, number>();
  for (const pod of pods) {
    const { key, replicas } = workloadOf(controllerOf(pod), idOf(pod).namespace, view);
    replicasByWorkload.set(key, replicas);
  }
  return [...replicasByWorkload.values()].reduce((sum, each) => sum + each, 0);
}

function workloadOf(
  reference: Json | undefined,
  namespace: string,
  view: ClusterView,
): { readonly key: string; readonly replicas: number } {
  const kind = textAt(reference, "kind") ?? "";
  const name = textAt(reference, "name") ?? "";
  const collection = {
    ReplicaSet: REPLICA_SETS,
    StatefulSet: STATEFUL_SETS,
    Deployment: DEPLOYMENTS,
  }[kind];
  const owner = collection === undefined ? undefined : view.get({ ...collection, namespace, name });
  const deploymentReference = kind === "ReplicaSet" ? controllerOf(owner) : undefined;
  if (deploymentReference !== undefined) return workloadOf(deploymentReference, namespace, view);
  return { key: `${kind}/${name}`, replicas: numberAt(owner, "spec", "replicas") ?? 1 };
}
