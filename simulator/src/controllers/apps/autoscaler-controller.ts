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
import { type ConditionUpdate, conditionsWith } from "../../base/conditions.ts";
import { timeText } from "../../base/time-text.ts";
import { AUTOSCALERS, isOf } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { normalEvent, omitZero, type Write, writeStatus } from "../runtime/writes.ts";

/**
 * Keeps the targets of HorizontalPodAutoscalers within their bounds. The simulator has no metrics,
 * so the status always reports `FailedGetResourceMetric`.
 * @see https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/
 */
export function autoscalerController(): Controller {
  return {
    name: "horizontal-pod-autoscaler",
    userAgent: "kube-controller-manager",
    concerns,
    decide,
  };
}

function concerns(
  { place: location, object }: Change,
  view: ClusterView,
): readonly ObjectLocation[] {
  if (isOf(location, AUTOSCALERS)) return [location];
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

function decide(location: ObjectLocation, view: ClusterView): Decision {
  const autoscaler = view.get(location);
  if (autoscaler === undefined || isTerminating(autoscaler)) return NO_WRITES;
  const target = targetOf(autoscaler, view);
  if (target === undefined) return { writes: reportMissingTarget(autoscaler, view) };
  const have = numberAt(target, "spec", "replicas") ?? 1;
  if (have === 0) {
    return { writes: report(autoscaler, [ABLE, DISABLED], { have, wanted: undefined, view }) };
  }
  const wanted = withinBounds(autoscaler, have);
  const needsRescale = wanted !== have;
  const able: ConditionUpdate = needsRescale ? { ...ABLE, ...rescaled(wanted) } : ABLE;
  return {
    writes: [
      ...(needsRescale ? rescale(autoscaler, target, wanted) : []),
      ...report(autoscaler, [able, inactive(autoscaler)], {
        have,
        wanted: needsRescale ? wanted : undefined,
        view,
      }),
    ],
  };
}

function withinBounds(autoscaler: JsonObject, replicas: number): number {
  const lowest = numberAt(autoscaler, "spec", "minReplicas") ?? 1;
  const highest = numberAt(autoscaler, "spec", "maxReplicas") ?? replicas;
  return Math.min(Math.max(replicas, lowest), highest);
}

const ABLE: ConditionUpdate = {
  type: "AbleToScale",
  status: "True",
  reason: "SucceededGetScale",
  message: "the HPA controller was able to get the target's current scale",
};

const DISABLED: ConditionUpdate = {
  type: "ScalingActive",
  status: "False",
  reason: "ScalingDisabled",
  message: "scaling is disabled since the replica count of the target is zero",
};

function rescaled(replicas: number): Pick<ConditionUpdate, "reason" | "message"> {
  return {
    reason: "SucceededRescale",
    message: `the HPA controller was able to update the target scale to ${replicas}`,
  };
}

function rescale(autoscaler: JsonObject, target: JsonObject, replicas: number): readonly Write[] {
  const isBelow = (numberAt(target, "spec", "replicas") ?? 0) < replicas;
  const bound = isBelow ? "below Spec.MinReplicas" : "above Spec.MaxReplicas";
  const text = `New size: ${replicas}; reason: Current number of replicas ${bound}`;
  return [
    { kind: "patch", of: target, patch: { spec: { replicas } }, subresource: "scale" },
    normalEvent(autoscaler, "SuccessfulRescale", text),
  ];
}

function inactive(autoscaler: JsonObject): ConditionUpdate {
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
  const resource = view.resourceOf(kindOf(autoscaler));
  const group = resource === undefined || resource.group === "" ? "" : `.${resource.group}`;
  const plural = resource?.plural ?? (textAt(reference, "kind") ?? "").toLowerCase();
  const update: ConditionUpdate = {
    type: "AbleToScale",
    status: "False",
    reason: "FailedGetScale",
    message: `the HPA controller was unable to get the target's current scale: ${plural}${group} "${textAt(reference, "name") ?? ""}" not found`,
  };
  return report(autoscaler, [update], { have: 0, wanted: undefined, view });
}

function report(
  autoscaler: JsonObject,
  updates: readonly ConditionUpdate[],
  {
    have,
    wanted,
    view,
  }: { readonly have: number; readonly wanted: number | undefined; readonly view: ClusterView },
): readonly Write[] {
  const conditions = conditionsWith(autoscaler, updates, view.now);
  return writeStatus(autoscaler, {
    conditions,
    currentMetrics: valueAt(autoscaler, "status", "currentMetrics") ?? null,
    currentReplicas: omitZero(have),
    desiredReplicas: wanted ?? numberAt(autoscaler, "status", "desiredReplicas") ?? 0,
    lastScaleTime:
      wanted === undefined ? textAt(autoscaler, "status", "lastScaleTime") : timeText(view.now),
  });
}

function targetOf(autoscaler: JsonObject, view: ClusterView): JsonObject | undefined {
  const resource = view.resourceOf(kindOf(autoscaler));
  if (resource === undefined) return undefined;
  return view.get({
    group: resource.group,
    plural: resource.plural,
    namespace: idOf(autoscaler).namespace,
    name: textAt(autoscaler, "spec", "scaleTargetRef", "name") ?? "",
  });
}

/** The kind that a HorizontalPodAutoscaler scales. */
function kindOf(autoscaler: JsonObject): { readonly apiVersion: string; readonly kind: string } {
  const reference = objectAt(autoscaler, "spec", "scaleTargetRef");
  const apiVersion = textAt(reference, "apiVersion") ?? "";
  return {
    apiVersion: groupOf(apiVersion) === "" ? "v1" : apiVersion,
    kind: textAt(reference, "kind") ?? "",
  };
}
