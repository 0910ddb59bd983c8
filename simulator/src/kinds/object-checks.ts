import { type JsonObject, objectAt } from "../../../src/core/object/json.ts";
import type { Fault } from "../base/fault.ts";
import { autoscalerFaults } from "./apps/autoscaler-checks.ts";
import {
  daemonSetFaults,
  deploymentFaults,
  replicaSetFaults,
  replicationControllerFaults,
  statefulSetFaults,
} from "./apps/workload-checks.ts";
import { cronJobFaults, jobFaults } from "./batch/job-checks.ts";
import {
  ingressClassFaults,
  priorityClassFaults,
  runtimeClassFaults,
  storageClassFaults,
} from "./cluster/class-checks.ts";
import { configMapFaults, secretFaults } from "./cluster/config-checks.ts";
import {
  clusterRoleBindingFaults,
  clusterRoleFaults,
  roleBindingFaults,
  roleFaults,
} from "./cluster/rbac-checks.ts";
import {
  apiServiceFaults,
  controllerRevisionFaults,
  disruptionBudgetFaults,
  eventFaults,
  leaseFaults,
  limitRangeFaults,
  namespaceFaults,
  nodeFaults,
  resourceQuotaFaults,
} from "./cluster/small-kind-checks.ts";
import { statusFaults } from "./cluster/status-checks.ts";
import { definitionFaults } from "./extensions/definition-checks.ts";
import { webhooksFaults } from "./extensions/webhook-checks.ts";
import type { Strategy } from "./model/resource.ts";
import { allocationFaults } from "./network/allocation.ts";
import { endpointSliceFaults, endpointsFaults } from "./network/endpoint-checks.ts";
import { ingressFaults } from "./network/ingress-checks.ts";
import { networkPolicyFaults } from "./network/network-policy-checks.ts";
import { podSpecFaults, templateFaults } from "./pods/pod-spec-checks.ts";
import { claimSpecFaults, persistentVolumeFaults } from "./storage/storage-checks.ts";

type Check = Strategy["validate"];

const CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["APIService.apiregistration.k8s.io", apiServiceFaults],
  ["ClusterRole.rbac.authorization.k8s.io", clusterRoleFaults],
  ["ClusterRoleBinding.rbac.authorization.k8s.io", clusterRoleBindingFaults],
  ["ConfigMap", configMapFaults],
  ["ControllerRevision.apps", controllerRevisionFaults],
  ["CronJob.batch", cronJobFaults],
  ["CustomResourceDefinition.apiextensions.k8s.io", definitionFaults],
  ["DaemonSet.apps", daemonSetFaults],
  ["Deployment.apps", deploymentFaults],
  ["EndpointSlice.discovery.k8s.io", endpointSliceFaults],
  ["Endpoints", endpointsFaults],
  ["Event", eventFaults],
  ["HorizontalPodAutoscaler.autoscaling", autoscalerFaults],
  ["Ingress.networking.k8s.io", ingressFaults],
  ["IngressClass.networking.k8s.io", ingressClassFaults],
  ["Job.batch", jobFaults],
  ["Lease.coordination.k8s.io", leaseFaults],
  ["LimitRange", limitRangeFaults],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", webhooksFaults],
  ["NetworkPolicy.networking.k8s.io", networkPolicyFaults],
  ["Namespace", namespaceFaults],
  ["Node", nodeFaults],
  ["PersistentVolume", persistentVolumeFaults],
  ["PersistentVolumeClaim", claimFaults],
  ["Pod", podFaults],
  ["PodDisruptionBudget.policy", disruptionBudgetFaults],
  ["PodTemplate", podTemplateFaults],
  ["PriorityClass.scheduling.k8s.io", priorityClassFaults],
  ["ReplicaSet.apps", replicaSetFaults],
  ["ReplicationController", replicationControllerFaults],
  ["ResourceQuota", resourceQuotaFaults],
  ["Role.rbac.authorization.k8s.io", roleFaults],
  ["RoleBinding.rbac.authorization.k8s.io", roleBindingFaults],
  ["RuntimeClass.node.k8s.io", runtimeClassFaults],
  ["Secret", secretFaults],
  ["Service", allocationFaults],
  ["StatefulSet.apps", statefulSetFaults],
  ["StorageClass.storage.k8s.io", storageClassFaults],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", webhooksFaults],
]);

/** The validator for a built-in kind, such as `Deployment.apps`. It does not cover metadata. */
export function checkOf(kind: string): Check {
  const check = CHECKS.get(kind) ?? (() => []);
  return (object, world) => [...check(object, world), ...statusFaults(kind, object)];
}

function podFaults(object: JsonObject): readonly Fault[] {
  return podSpecFaults(objectAt(object, "spec") ?? {}, "spec");
}

function podTemplateFaults(object: JsonObject): readonly Fault[] {
  return templateFaults(objectAt(object, "template") ?? {}, "template");
}

function claimFaults(object: JsonObject): readonly Fault[] {
  return claimSpecFaults(objectAt(object, "spec") ?? {}, "spec");
}
