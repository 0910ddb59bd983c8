import {
  isJsonList,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  parseJson,
  textAt,
} from "../../model/object/json.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import type { StallCode } from "../stall-codes.ts";
import {
  conditionOf,
  conditionStatus,
  formatCondition,
  requireCondition,
} from "../status-fields.ts";
import { failed, firstNotOk, OK, type Verdict, waiting } from "../verdict.ts";
import { assessJob, assessPod } from "./pods.ts";
import {
  assessDaemonSet,
  assessDeployment,
  assessReplicaSet,
  assessStatefulSet,
} from "./workloads.ts";

/** The health check of one kind. It runs after the generic checks have passed. */
type KindRule = (rollout: RolloutStatus) => Verdict;

/**
 * Kinds with their own health check. An Ingress is always ready, because its controller need not
 * publish an address. Users who want to wait for an address can configure a health rule.
 */
const RULES: ReadonlyMap<string, KindRule> = new Map<string, KindRule>([
  ["Deployment.apps", assessDeployment],
  ["StatefulSet.apps", assessStatefulSet],
  ["DaemonSet.apps", assessDaemonSet],
  ["ReplicaSet.apps", assessReplicaSet],
  ["ReplicationController", assessReplicaSet],
  ["Job.batch", assessJob],
  ["CronJob.batch", alwaysReady],
  ["Pod", assessPod],
  ["PersistentVolume", assessVolume],
  ["PersistentVolumeClaim", assessClaim],
  ["Service", assessService],
  ["Ingress.networking.k8s.io", alwaysReady],
  ["Namespace", assessNamespace],
  ["ConfigMap", alwaysReady],
  ["Secret", alwaysReady],
  ["HorizontalPodAutoscaler.autoscaling", assessAutoscaler],
  ["PodDisruptionBudget.policy", assessDisruptionBudget],
  ["CustomResourceDefinition.apiextensions.k8s.io", assessCrd],
  ["APIService.apiregistration.k8s.io", assessApiService],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", assessCaInjection],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", assessCaInjection],
]);

/** The health check of a built-in kind, whatever its API version. */
export function chooseKindRule(body: JsonObject): KindRule {
  return RULES.get(kindKey(idOf(body))) ?? assessByConditions;
}

function alwaysReady(): Verdict {
  return OK;
}

/**
 * The check for other built-in kinds: the condition Ready, or else Available, must be true if it
 * exists.
 */
function assessByConditions({ object }: RolloutStatus): Verdict {
  const type = ["Ready", "Available"].find((each) => conditionOf(object, each) !== undefined);
  return type === undefined ? OK : requireCondition(object, type);
}

/** Conditions that mean that the volume does not yet have the requested size or class. */
const VOLUME_CHANGE_CONDITIONS: readonly string[] = [
  "ControllerResizeError",
  "NodeResizeError",
  "ModifyVolumeError",
  "Resizing",
  "ModifyingVolume",
];

/**
 * A PersistentVolumeClaim is ready when it is bound and reports no change in progress, or when it
 * waits for its first pod. A lost volume or an infeasible resize is a failure. The capacity is not
 * compared with the request, because some provisioners accept a larger request and never update the
 * capacity.
 *
 * @see
 * https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
function assessClaim(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const phase = textAt(object, "status", "phase");
  if (phase === "Lost") return failed("phase Lost: its volume is gone");
  if (phase === "Pending" && waitsForFirstPod(rollout)) return OK;
  if (phase !== "Bound") {
    const [cause, ...codes] = phase === "Pending" ? explainPendingClaim(rollout) : [""];
    const message = `phase ${phase ?? "unknown"}, not Bound${cause && `: ${cause}`}`;
    return { kind: "waiting", reason: "NotReady", message, ...(codes.length > 0 && { codes }) };
  }
  // The volume has grown, and its file system follows once a pod mounts it. Waiting could hold that pod.
  const awaitsMount = conditionStatus(object, "FileSystemResizePending") === "True";
  const changeConditionType = VOLUME_CHANGE_CONDITIONS.find(
    (type) => conditionStatus(object, type) === "True" && !(awaitsMount && type === "Resizing"),
  );
  const changeVerdict =
    changeConditionType === undefined
      ? OK
      : waiting("RollingOut", formatCondition(object, changeConditionType));
  return firstNotOk([assessResize(object), changeVerdict]);
}

/** `related` has the claim's StorageClass, and is `undefined` if that could not be read. */
function explainPendingClaim({ object, related }: RolloutStatus): [string, ...StallCode[]] {
  const volume = textAt(object, "spec", "volumeName") ?? "";
  if (volume !== "") return [`it waits for PersistentVolume ${volume}`];
  const className = textAt(object, "spec", "storageClassName") ?? "";
  if (className === "") return ["it names no StorageClass"];
  return related?.length === 0
    ? [`StorageClass ${className} does not exist`, "MissingStorageClass"]
    : [`it waits for a volume of StorageClass ${className}`];
}

/** Fails a claim whose resize is infeasible, such as `NodeResizeInfeasible`. */
function assessResize(body: JsonObject): Verdict {
  const states = objectAt(body, "status", "allocatedResourceStatuses") ?? {};
  const infeasibleState = Object.values(states).find(
    (state) => typeof state === "string" && state.endsWith("Infeasible"),
  );
  return typeof infeasibleState === "string"
    ? failed(`it cannot be resized: ${infeasibleState}`)
    : OK;
}

/**
 * A PersistentVolume is ready when it is Available or Bound. A Released one still holds a deleted
 * claim's data and cannot be bound.
 *
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#phase
 */
function assessVolume({ object }: RolloutStatus): Verdict {
  const phase = textAt(object, "status", "phase");
  if (phase === "Available" || phase === "Bound") return OK;
  if (phase !== "Failed") {
    return waiting("NotReady", `phase ${phase ?? "unknown"}, neither Available nor Bound`);
  }
  const message = textAt(object, "status", "message") ?? "no reason given";
  return failed(`phase Failed: ${message}`);
}

/**
 * Whether a claim is bound only once a pod uses it, and has no pod yet. Waiting for the claim would
 * block the creation of that pod. The scheduler sets the `selected-node` annotation once a pod
 * exists.
 *
 * @see https://kubernetes.io/docs/concepts/storage/storage-classes/#volume-binding-mode
 */
function waitsForFirstPod({ object, related = [] }: RolloutStatus): boolean {
  const [storageClass] = related;
  return (
    textAt(storageClass, "volumeBindingMode") === "WaitForFirstConsumer" &&
    textAt(object, "spec", "volumeName") === undefined &&
    annotationOf(object, "volume.kubernetes.io/selected-node") === undefined
  );
}

/**
 * A CustomResourceDefinition is ready when it is established. A name conflict is a failure.
 *
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */
function assessCrd({ object }: RolloutStatus): Verdict {
  if (conditionStatus(object, "NamesAccepted") === "False") {
    return failed(formatCondition(object, "NamesAccepted"));
  }
  const establishedStatus = conditionStatus(object, "Established");
  if (establishedStatus === "True") return OK;
  const isInstalling = textAt(conditionOf(object, "Established"), "reason") === "Installing";
  return establishedStatus === "False" && !isInstalling
    ? failed(formatCondition(object, "Established"))
    : waiting("NotReady", "it is not established yet");
}

/**
 * An APIService is ready when the API server can reach its backend.
 *
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/configure-aggregation-layer/
 */
function assessApiService(rollout: RolloutStatus): Verdict {
  return firstNotOk([requireCondition(rollout.object, "Available"), assessCaInjection(rollout)]);
}

/**
 * Annotations that request CA bundle injection.
 *
 * @see https://cert-manager.io/docs/concepts/ca-injector/
 */
const CA_INJECTION_ANNOTATIONS = [
  "cert-manager.io/inject-ca-from",
  "cert-manager.io/inject-ca-from-secret",
  "cert-manager.io/inject-apiserver-ca",
  "service.beta.openshift.io/inject-cabundle",
];

/**
 * If an annotation requests a CA bundle, a webhook configuration or APIService is not ready until
 * the bundle is injected, because every call fails until then.
 */
function assessCaInjection({ object }: RolloutStatus): Verdict {
  const annotation = CA_INJECTION_ANNOTATIONS.find(
    (key) => !["", "false"].includes(annotationOf(object, key) ?? ""),
  );
  const isInjected = clientConfigsOf(object).every(
    (clientConfig) => (textAt(clientConfig, "caBundle") ?? "") !== "",
  );
  if (annotation === undefined || isInjected) return OK;
  return waiting(
    "NotReady",
    `the CA bundle requested by annotation ${annotation} is not injected yet`,
  );
}

/**
 * The objects that hold a `caBundle`: each webhook's `clientConfig`, or the spec of an APIService.
 */
function clientConfigsOf(body: JsonObject): readonly Json[] {
  const webhooks = listAt(body, "webhooks").map((each) => objectAt(each, "clientConfig") ?? {});
  const spec = objectAt(body, "spec");
  return spec === undefined ? webhooks : [...webhooks, spec];
}

/**
 * A LoadBalancer Service is ready when it has an address, in its status or in `spec.externalIPs`. Other types are ready at once.
 *
 * @see https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
function assessService({ object }: RolloutStatus): Verdict {
  if (textAt(object, "spec", "type") !== "LoadBalancer") return OK;
  if (conditionStatus(object, "LoadBalancerPortsError") === "True") {
    return waiting("NotReady", formatCondition(object, "LoadBalancerPortsError"));
  }
  const addresses = [
    ...listAt(object, "status", "loadBalancer", "ingress"),
    ...listAt(object, "spec", "externalIPs"),
  ];
  return addresses.length > 0 ? OK : waiting("NotReady", "the load balancer has no address yet");
}

/**
 * A Namespace is ready while it is Active.
 *
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/namespaces/
 */
function assessNamespace({ object }: RolloutStatus): Verdict {
  const phase = textAt(object, "status", "phase");
  return phase === "Active" ? OK : waiting("NotReady", `phase ${phase ?? "unknown"}, not Active`);
}

/** Reasons that keep an autoscaler from scaling until its spec changes. */
const AUTOSCALER_SPEC_ERROR_REASONS: ReadonlySet<string | undefined> = new Set([
  "InvalidSelector",
  "InvalidMetricSourceType",
]);

/**
 * An autoscaler is ready when it can scale its target. Missing metrics are ignored: they come and
 * go with the pods, and there are none at zero replicas.
 *
 * @see
 * https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale-walkthrough/#appendix-horizontal-pod-autoscaler-status-conditions
 */
function assessAutoscaler(rollout: RolloutStatus): Verdict {
  const object = withAnnotatedConditions(rollout.object);
  const activeCondition = conditionOf(object, "ScalingActive");
  if (
    textAt(activeCondition, "status") === "False" &&
    AUTOSCALER_SPEC_ERROR_REASONS.has(textAt(activeCondition, "reason"))
  ) {
    return failed(formatCondition(object, "ScalingActive"));
  }
  return requireCondition(object, "AbleToScale");
}

/**
 * A PodDisruptionBudget is ready once its controller has counted its pods, which
 * `isGenerationObserved` checks. The number of allowed disruptions does not matter.
 *
 * @see https://kubernetes.io/docs/tasks/run-application/configure-pdb/
 */
function assessDisruptionBudget({ object }: RolloutStatus): Verdict {
  const disruptionCondition = conditionOf(object, "DisruptionAllowed");
  return textAt(disruptionCondition, "reason") === "SyncFailed"
    ? waiting("NotReady", formatCondition(object, "DisruptionAllowed"))
    : OK;
}

/**
 * For `autoscaling/v1`, the API server puts the conditions into an annotation. This copies them
 * into the status.
 */
function withAnnotatedConditions(object: JsonObject): JsonObject {
  const text = annotationOf(object, "autoscaling.alpha.kubernetes.io/conditions");
  if (text === undefined || textAt(object, "apiVersion") !== "autoscaling/v1") return object;
  const conditions = parseJson(text);
  return isJsonList(conditions) ? { ...object, status: { conditions } } : object;
}
