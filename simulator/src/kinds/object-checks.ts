import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import type { FieldError } from "../base/field-error.ts";
import { autoscalerErrors } from "./apps/autoscaler-checks.ts";
import {
  daemonSetErrors,
  deploymentErrors,
  replicaSetErrors,
  replicationControllerErrors,
  statefulSetErrors,
} from "./apps/workload-checks.ts";
import { cronJobErrors, jobErrors } from "./batch/job-checks.ts";
import {
  ingressClassErrors,
  priorityClassErrors,
  runtimeClassErrors,
  storageClassErrors,
} from "./cluster/class-checks.ts";
import { configMapErrors, secretErrors } from "./cluster/config-checks.ts";
import {
  apiServiceErrors,
  controllerRevisionErrors,
  disruptionBudgetErrors,
  eventErrors,
  leaseErrors,
  limitRangeErrors,
  namespaceErrors,
  nodeErrors,
  resourceQuotaErrors,
} from "./cluster/other-kind-checks.ts";
import {
  clusterRoleBindingErrors,
  clusterRoleErrors,
  roleBindingErrors,
  roleErrors,
} from "./cluster/rbac-checks.ts";
import { statusErrors } from "./cluster/status-checks.ts";
import { crdErrors } from "./extensions/crd-checks.ts";
import { webhooksErrors } from "./extensions/webhook-checks.ts";
import type { Strategy } from "./model/resource.ts";
import { allocationErrors } from "./network/allocation.ts";
import { endpointSliceErrors, endpointsErrors } from "./network/endpoint-checks.ts";
import { ingressErrors } from "./network/ingress-checks.ts";
import { networkPolicyErrors } from "./network/network-policy-checks.ts";
import { podSpecErrors, templateErrors } from "./pods/pod-spec-checks.ts";
import { claimSpecErrors, persistentVolumeErrors } from "./storage/storage-checks.ts";

type Check = Strategy["validate"];

const CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["APIService.apiregistration.k8s.io", apiServiceErrors],
  ["ClusterRole.rbac.authorization.k8s.io", clusterRoleErrors],
  ["ClusterRoleBinding.rbac.authorization.k8s.io", clusterRoleBindingErrors],
  ["ConfigMap", configMapErrors],
  ["ControllerRevision.apps", controllerRevisionErrors],
  ["CronJob.batch", cronJobErrors],
  ["CustomResourceDefinition.apiextensions.k8s.io", crdErrors],
  ["DaemonSet.apps", daemonSetErrors],
  ["Deployment.apps", deploymentErrors],
  ["EndpointSlice.discovery.k8s.io", endpointSliceErrors],
  ["Endpoints", endpointsErrors],
  ["Event", eventErrors],
  ["HorizontalPodAutoscaler.autoscaling", autoscalerErrors],
  ["Ingress.networking.k8s.io", ingressErrors],
  ["IngressClass.networking.k8s.io", ingressClassErrors],
  ["Job.batch", jobErrors],
  ["Lease.coordination.k8s.io", leaseErrors],
  ["LimitRange", limitRangeErrors],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", webhooksErrors],
  ["NetworkPolicy.networking.k8s.io", networkPolicyErrors],
  ["Namespace", namespaceErrors],
  ["Node", nodeErrors],
  ["PersistentVolume", persistentVolumeErrors],
  ["PersistentVolumeClaim", claimErrors],
  ["Pod", podErrors],
  ["PodDisruptionBudget.policy", disruptionBudgetErrors],
  ["PodTemplate", podTemplateErrors],
  ["PriorityClass.scheduling.k8s.io", priorityClassErrors],
  ["ReplicaSet.apps", replicaSetErrors],
  ["ReplicationController", replicationControllerErrors],
  ["ResourceQuota", resourceQuotaErrors],
  ["Role.rbac.authorization.k8s.io", roleErrors],
  ["RoleBinding.rbac.authorization.k8s.io", roleBindingErrors],
  ["RuntimeClass.node.k8s.io", runtimeClassErrors],
  ["Secret", secretErrors],
  ["Service", allocationErrors],
  ["StatefulSet.apps", statefulSetErrors],
  ["StorageClass.storage.k8s.io", storageClassErrors],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", webhooksErrors],
]);

/** The validator for a built-in kind, such as `Deployment.apps`. It does not cover metadata. */
export function validatorOf(kind: string): Check {
  const check = CHECKS.get(kind) ?? (() => []);
  return (object, context) => [...check(object, context), ...statusErrors(kind, object)];
}

function podErrors(object: JsonObject): readonly FieldError[] {
  return podSpecErrors(objectAt(object, "spec") ?? {}, "spec");
}

function podTemplateErrors(object: JsonObject): readonly FieldError[] {
  return templateErrors(objectAt(object, "template") ?? {}, "template");
}

function claimErrors(object: JsonObject): readonly FieldError[] {
  return claimSpecErrors(objectAt(object, "spec") ?? {}, "spec");
}
