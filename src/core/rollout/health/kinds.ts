import {
  isJsonList,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  parseJson,
  textAt,
} from "../../object/json.ts";
import { annotationOf, idOf } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";
import type { RolloutReading } from "../reading.ts";
import { awaitCondition, conditionOf, conditionStatus, conditionText } from "../status.ts";
import { failed, firstShut, OK, type Verdict, waiting } from "../verdict.ts";
import { assessJob, assessPod } from "./pods.ts";
import {
  assessDaemonSet,
  assessDeployment,
  assessReplicaSet,
  assessStatefulSet,
} from "./workloads.ts";

/** Says how far an object of its kind is; the generic checks are behind it. */
type KindRule = (reading: RolloutReading) => Verdict;

/**
 * Kinds with a rule of their own. `isThere`: nobody has to write a status. That is so of an Ingress, too: its controller
 * need not publish an address, so who waits for one says it in a health rule of the config.
 */
const RULES: ReadonlyMap<string, KindRule> = new Map<string, KindRule>([
  ["Deployment.apps", assessDeployment],
  ["StatefulSet.apps", assessStatefulSet],
  ["DaemonSet.apps", assessDaemonSet],
  ["ReplicaSet.apps", assessReplicaSet],
  ["ReplicationController", assessReplicaSet],
  ["Job.batch", assessJob],
  ["CronJob.batch", isThere],
  ["Pod", assessPod],
  ["PersistentVolume", assessVolume],
  ["PersistentVolumeClaim", assessClaim],
  ["Service", assessService],
  ["Ingress.networking.k8s.io", isThere],
  ["Namespace", assessNamespace],
  ["ConfigMap", isThere],
  ["Secret", isThere],
  ["HorizontalPodAutoscaler.autoscaling", assessAutoscaler],
  ["PodDisruptionBudget.policy", assessDisruptionBudget],
  ["CustomResourceDefinition.apiextensions.k8s.io", assessCrd],
  ["APIService.apiregistration.k8s.io", assessApiService],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", assessInjection],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", assessInjection],
]);

/** The health rule of a built-in kind, whatever its version. */
export function chooseKindRule(body: JsonObject): KindRule {
  return RULES.get(kindKey(idOf(body))) ?? assessByConditions;
}

function isThere(): Verdict {
  return OK;
}

/** Other built-in kinds: the condition Ready, else Available, must be true if it is there. */
function assessByConditions({ object }: RolloutReading): Verdict {
  const type = ["Ready", "Available"].find((each) => conditionOf(object, each) !== undefined);
  return type === undefined ? OK : awaitCondition(object, type);
}

/** Conditions under which the volume is not of the size or class that the claim asks for. */
const CHANGING: readonly string[] = [
  "ControllerResizeError",
  "NodeResizeError",
  "ModifyVolumeError",
  "Resizing",
  "FileSystemResizePending",
  "ModifyingVolume",
];

/**
 * A PersistentVolumeClaim is ready when it is bound and its volume is of the size that it asks for. One whose volume is
 * gone has failed.
 *
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
function assessClaim(reading: RolloutReading): Verdict {
  const { object } = reading;
  const phase = textAt(object, "status", "phase");
  if (phase === "Lost") return failed("phase Lost: its volume is gone");
  if (phase === "Pending" && waitsForFirstPod(reading)) return OK;
  if (phase !== "Bound") return waiting("NotReady", `phase ${phase ?? "unknown"}, not Bound`);
  const change = CHANGING.find((type) => conditionStatus(object, type) === "True");
  const changing = change === undefined ? OK : waiting("RollingOut", conditionText(object, change));
  return firstShut([assessResize(object), changing]);
}

/** What the storage says of a resize by resource: `NodeResizeInfeasible` and the like are final. */
function assessResize(body: JsonObject): Verdict {
  const states = objectAt(body, "status", "allocatedResourceStatuses") ?? {};
  const infeasible = Object.values(states).find(
    (state) => typeof state === "string" && state.endsWith("Infeasible"),
  );
  return typeof infeasible === "string" ? failed(`it cannot be resized: ${infeasible}`) : OK;
}

/**
 * A PersistentVolume is ready when a claim may take it or has taken it. One that was released keeps the data of a claim
 * that is gone, and nobody can take it.
 *
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#phase
 */
function assessVolume({ object }: RolloutReading): Verdict {
  const phase = textAt(object, "status", "phase");
  if (phase === "Available" || phase === "Bound") return OK;
  if (phase !== "Failed") {
    return waiting("NotReady", `phase ${phase ?? "unknown"}, neither Available nor Bound`);
  }
  const message = textAt(object, "status", "message") ?? "no reason given";
  return failed(`phase Failed: ${message}`);
}

/**
 * Such a claim is only bound once a pod uses it, so waiting for it would hold that very pod. The scheduler's annotation
 * shows that a pod has come and provisioning has begun.
 *
 * @see https://kubernetes.io/docs/concepts/storage/storage-classes/#volume-binding-mode
 */
function waitsForFirstPod({ object, related = [] }: RolloutReading): boolean {
  return (
    textAt(related[0], "volumeBindingMode") === "WaitForFirstConsumer" &&
    textAt(object, "spec", "volumeName") === undefined &&
    annotationOf(object, "volume.kubernetes.io/selected-node") === undefined
  );
}

/**
 * A CustomResourceDefinition is ready when it is established. Names that others hold are a failure.
 *
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */
function assessCrd({ object }: RolloutReading): Verdict {
  if (conditionStatus(object, "NamesAccepted") === "False") {
    return failed(conditionText(object, "NamesAccepted"));
  }
  const established = conditionStatus(object, "Established");
  if (established === "True") return OK;
  const isInstalling = textAt(conditionOf(object, "Established"), "reason") === "Installing";
  return established === "False" && !isInstalling
    ? failed(conditionText(object, "Established"))
    : waiting("NotReady", "it is not established yet");
}

/**
 * An APIService is ready when the API server reaches what serves it.
 *
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/configure-aggregation-layer/
 */
function assessApiService(reading: RolloutReading): Verdict {
  return firstShut([awaitCondition(reading.object, "Available"), assessInjection(reading)]);
}

/**
 * Annotations by which somebody asks for a CA to be put in.
 *
 * @see https://cert-manager.io/docs/concepts/ca-injector/
 */
const ASKS_FOR_CA = [
  "cert-manager.io/inject-ca-from",
  "cert-manager.io/inject-ca-from-secret",
  "cert-manager.io/inject-apiserver-ca",
  "service.beta.openshift.io/inject-cabundle",
];

/**
 * A webhook configuration, or whatever else the API server calls others by, has no status. It works as soon as it is there,
 * but where an annotation asks for a CA only when that is put in: until then each call fails.
 */
function assessInjection({ object }: RolloutReading): Verdict {
  const annotations = objectAt(object, "metadata", "annotations") ?? {};
  const asking = ASKS_FOR_CA.find((key) => Object.hasOwn(annotations, key));
  const isInjected = callsOf(object).every((call) => (textAt(call, "caBundle") ?? "") !== "");
  if (asking === undefined || isInjected) return OK;
  return waiting("NotReady", `the CA bundle requested by annotation ${asking} is not injected yet`);
}

/** Where a bundle belongs: in each webhook's `clientConfig`, or in the spec of an APIService. */
function callsOf(body: JsonObject): readonly Json[] {
  const webhooks = listAt(body, "webhooks").map((each) => objectAt(each, "clientConfig") ?? {});
  const spec = objectAt(body, "spec");
  return spec === undefined ? webhooks : [...webhooks, spec];
}

/**
 * A Service of type LoadBalancer is ready when the load balancer has an address; other types are at once.
 *
 * @see https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
function assessService({ object }: RolloutReading): Verdict {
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
function assessNamespace({ object }: RolloutReading): Verdict {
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
function assessAutoscaler(reading: RolloutReading): Verdict {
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
function assessDisruptionBudget({ object }: RolloutReading): Verdict {
  const allowed = conditionOf(object, "DisruptionAllowed");
  return textAt(allowed, "reason") === "SyncFailed"
    ? waiting("NotReady", conditionText(object, "DisruptionAllowed"))
    : OK;
}

/** `autoscaling/v1` has no `status.conditions`; the API server puts them into an annotation. */
function withAnnotatedConditions(object: JsonObject): JsonObject {
  const text = annotationOf(object, "autoscaling.alpha.kubernetes.io/conditions");
  if (text === undefined || textAt(object, "apiVersion") !== "autoscaling/v1") return object;
  const conditions = parseJson(text);
  return isJsonList(conditions) ? { ...object, status: { conditions } } : object;
}
