import { isJsonList, type JsonObject, listAt, parseJson, textAt } from "../../object/json.ts";
import type { RolloutReading } from "../reading.ts";
import { awaitCondition, conditionOf, conditionStatus, conditionText } from "../status.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";

/**
 * A Service of type LoadBalancer is ready when the load balancer has an address; other types are at once.
 *
 * @see https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
export function assessService({ object }: RolloutReading): Verdict {
  if (textAt(object, "spec", "type") !== "LoadBalancer") return OK;
  if (conditionStatus(object, "LoadBalancerPortsError") === "True") {
    return waiting("NotReady", conditionText(object, "LoadBalancerPortsError"));
  }
  return listAt(object, "status", "loadBalancer", "ingress").length > 0
    ? OK
    : waiting("NotReady", "the load balancer has no address yet");
}

/**
 * A Namespace takes objects while it is active.
 *
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/namespaces/
 */
export function assessNamespace({ object }: RolloutReading): Verdict {
  const phase = textAt(object, "status", "phase");
  return phase === "Active" ? OK : waiting("NotReady", `phase ${phase ?? "unknown"}, not Active`);
}

/** Reasons for which an autoscaler never scales, as its spec is. */
const HOPELESS: ReadonlySet<string | undefined> = new Set([
  "InvalidSelector",
  "InvalidMetricSourceType",
]);

/**
 * An autoscaler is ready when it reaches what it scales. Whether there are metrics just now is no part of it: they come and
 * go with the pods, and there are none at replicas 0.
 *
 * @see https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale-walkthrough/#appendix-horizontal-pod-autoscaler-status-conditions
 */
export function assessAutoscaler(reading: RolloutReading): Verdict {
  const object = withAnnotatedConditions(reading.object);
  const active = conditionOf(object, "ScalingActive");
  if (textAt(active, "status") === "False" && HOPELESS.has(textAt(active, "reason"))) {
    return failed(conditionText(object, "ScalingActive"));
  }
  return awaitCondition(object, "AbleToScale");
}

/**
 * A PodDisruptionBudget is ready when its controller has counted the pods under it (`isObserved` asks that). How many may go just
 * now is the workload's matter.
 *
 * @see https://kubernetes.io/docs/tasks/run-application/configure-pdb/
 */
export function assessDisruptionBudget({ object }: RolloutReading): Verdict {
  const allowed = conditionOf(object, "DisruptionAllowed");
  return textAt(allowed, "reason") === "SyncFailed"
    ? waiting("NotReady", conditionText(object, "DisruptionAllowed"))
    : OK;
}

/** `autoscaling/v1` has no `status.conditions`; the API server puts them into an annotation. */
function withAnnotatedConditions(object: JsonObject): JsonObject {
  const text = textAt(
    object,
    "metadata",
    "annotations",
    "autoscaling.alpha.kubernetes.io/conditions",
  );
  if (text === undefined || textAt(object, "apiVersion") !== "autoscaling/v1") return object;
  const conditions = parseJson(text);
  return isJsonList(conditions) ? { ...object, status: { conditions } } : object;
}
