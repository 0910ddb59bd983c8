import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { groupOf } from "../../../../src/core/model/object/object-id.ts";
import { applyConditionUpdates, type ConditionUpdate } from "../../base/conditions.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { AUTOSCALERS, isInCollection } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { normalEvent, omitZero, type Write, writeStatus } from "../runtime/writes.ts";

/**
 * Keeps the replica count of each HorizontalPodAutoscaler's target between `minReplicas` and
 * `maxReplicas`. The simulator has no metrics, so the status reports `FailedGetResourceMetric`.
 * @see https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/
 */
export function autoscalerController(): Controller {
  return {
    name: "horizontal-pod-autoscaler",
    userAgent: "kube-controller-manager",
    affectedObjects,
    reconcile,
  };
}

function affectedObjects(
  { location, object }: Change,
  view: ClusterView,
): readonly ObjectLocation[] {
  if (isInCollection(location, AUTOSCALERS)) return [location];
  if (numberAt(object, "spec", "replicas") === undefined) return [];
  return view
    .list(AUTOSCALERS, location.namespace)
    .filter((each) => {
      const target = objectAt(each, "spec", "scaleTargetRef");
      return (
        textAt(target, "name") === location.name && textAt(target, "kind") === idOf(object).kind
      );
    })
    .map((each) => ({ ...AUTOSCALERS, namespace: location.namespace, name: idOf(each).name }));
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const autoscaler = view.get(location);
  if (autoscaler === undefined || isTerminating(autoscaler)) return NO_WRITES;
  const target = scaleTargetOf(autoscaler, view);
  if (target === undefined) return { writes: reportMissingTarget(autoscaler, view) };
  const currentReplicas = numberAt(target, "spec", "replicas") ?? 1;
  if (currentReplicas === 0) {
    return {
      writes: writeAutoscalerStatus(autoscaler, [ABLE_TO_SCALE, SCALING_DISABLED], {
        currentReplicas,
        desiredReplicas: undefined,
        view,
      }),
    };
  }
  const desiredReplicas = clampReplicas(autoscaler, currentReplicas);
  const needsRescale = desiredReplicas !== currentReplicas;
  const ableToScale: ConditionUpdate = needsRescale
    ? { ...ABLE_TO_SCALE, ...rescaledReason(desiredReplicas) }
    : ABLE_TO_SCALE;
  return {
    writes: [
      ...(needsRescale ? rescale(autoscaler, target, desiredReplicas) : []),
      ...writeAutoscalerStatus(autoscaler, [ableToScale, noMetricsCondition(autoscaler)], {
        currentReplicas,
        desiredReplicas: needsRescale ? desiredReplicas : undefined,
        view,
      }),
    ],
  };
}

function clampReplicas(autoscaler: JsonObject, replicas: number): number {
  const minReplicas = numberAt(autoscaler, "spec", "minReplicas") ?? 1;
  const maxReplicas = numberAt(autoscaler, "spec", "maxReplicas") ?? replicas;
  return Math.min(Math.max(replicas, minReplicas), maxReplicas);
}

const ABLE_TO_SCALE: ConditionUpdate = {
  type: "AbleToScale",
  status: "True",
  reason: "SucceededGetScale",
  message: "the HPA controller was able to get the target's current scale",
};

const SCALING_DISABLED: ConditionUpdate = {
  type: "ScalingActive",
  status: "False",
  reason: "ScalingDisabled",
  message: "scaling is disabled since the replica count of the target is zero",
};

function rescaledReason(replicas: number): Pick<ConditionUpdate, "reason" | "message"> {
  return {
    reason: "SucceededRescale",
    message: `the HPA controller was able to update the target scale to ${replicas}`,
  };
}

function rescale(autoscaler: JsonObject, target: JsonObject, replicas: number): readonly Write[] {
  const isScaleUp = (numberAt(target, "spec", "replicas") ?? 0) < replicas;
  const violatedLimit = isScaleUp ? "below Spec.MinReplicas" : "above Spec.MaxReplicas";
  const message = `New size: ${replicas}; reason: Current number of replicas ${violatedLimit}`;
  return [
    { kind: "patch", target, patch: { spec: { replicas } }, subresource: "scale" },
    normalEvent(autoscaler, "SuccessfulRescale", message),
  ];
}

function noMetricsCondition(autoscaler: JsonObject): ConditionUpdate {
  const metric = listAt(autoscaler, "spec", "metrics")[0];
  const name = textAt(metric, "resource", "name") ?? "cpu";
  const cause = `failed to get ${name} utilization: unable to get metrics for resource ${name}: unable to fetch metrics from resource metrics API: the server could not find the requested resource (get pods.metrics.k8s.io)`;
  return {
    type: "ScalingActive",
    status: "False",
    reason: "FailedGetResourceMetric",
    message: `the HPA was unable to compute the replica count: ${cause}`,
  };
}

function reportMissingTarget(autoscaler: JsonObject, view: ClusterView): readonly Write[] {
  const reference = objectAt(autoscaler, "spec", "scaleTargetRef");
  const resource = view.resourceOf(targetTypeMeta(autoscaler));
  const group = resource === undefined || resource.group === "" ? "" : `.${resource.group}`;
  const plural = resource?.plural ?? (textAt(reference, "kind") ?? "").toLowerCase();
  const update: ConditionUpdate = {
    type: "AbleToScale",
    status: "False",
    reason: "FailedGetScale",
    message: `the HPA controller was unable to get the target's current scale: ${plural}${group} "${textAt(reference, "name") ?? ""}" not found`,
  };
  return writeAutoscalerStatus(autoscaler, [update], {
    currentReplicas: 0,
    desiredReplicas: undefined,
    view,
  });
}

function writeAutoscalerStatus(
  autoscaler: JsonObject,
  updates: readonly ConditionUpdate[],
  {
    currentReplicas,
    desiredReplicas,
    view,
  }: {
    readonly currentReplicas: number;
    /** The new size, or `undefined` if the target is not being rescaled. */
    readonly desiredReplicas: number | undefined;
    readonly view: ClusterView;
  },
): readonly Write[] {
  const conditions = applyConditionUpdates(autoscaler, updates, view.now);
  return writeStatus(autoscaler, {
    conditions,
    currentMetrics: valueAt(autoscaler, "status", "currentMetrics") ?? null,
    currentReplicas: omitZero(currentReplicas),
    desiredReplicas: desiredReplicas ?? numberAt(autoscaler, "status", "desiredReplicas") ?? 0,
    lastScaleTime:
      desiredReplicas === undefined
        ? textAt(autoscaler, "status", "lastScaleTime")
        : formatTimestamp(view.now),
  });
}

function scaleTargetOf(autoscaler: JsonObject, view: ClusterView): JsonObject | undefined {
  const resource = view.resourceOf(targetTypeMeta(autoscaler));
  if (resource === undefined) return undefined;
  return view.get({
    group: resource.group,
    plural: resource.plural,
    namespace: idOf(autoscaler).namespace,
    name: textAt(autoscaler, "spec", "scaleTargetRef", "name") ?? "",
  });
}

/** The kind that a HorizontalPodAutoscaler scales. */
function targetTypeMeta(autoscaler: JsonObject): {
  readonly apiVersion: string;
  readonly kind: string;
} {
  const reference = objectAt(autoscaler, "spec", "scaleTargetRef");
  const apiVersion = textAt(reference, "apiVersion") ?? "";
  return {
    apiVersion: groupOf(apiVersion) === "" ? "v1" : apiVersion,
    kind: textAt(reference, "kind") ?? "",
  };
}
