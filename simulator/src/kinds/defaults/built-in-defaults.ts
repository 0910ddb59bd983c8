import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { Schema } from "../../schema/schema.ts";
import { formatNanos, quantityNanos } from "../model/quantity.ts";
import {
  autoscalerBehaviorDefaults,
  autoscalerSpecDefaults,
  claimDefaults,
  crdConversionDefaults,
  crdDefaults,
  daemonSetDefaults,
  jobDefaults,
  limitRangeItemDefaults,
  namespaceDefaults,
  networkPolicySpecDefaults,
  nodeSpecDefaults,
  nodeStatusDefaults,
  persistentVolumeDefaults,
  probeDefaults,
  replicationControllerDefaults,
  rollingUpdateDefaults,
  secretDefaults,
  serviceDefaults,
  servicePortDefaults,
  statefulUpdateDefaults,
  subjectDefaults,
  volumeDefaults,
} from "./object-defaults.ts";
import {
  containerDefaults,
  podDefaults,
  podSpecDefaults,
  podStatusDefaults,
} from "./pod-defaults.ts";

const NANOS_PER_MILLI = 1_000_000n;

/** Normalizes a built-in object and fills in its defaults. Idempotent. */
export function applyBuiltInDefaults(object: JsonObject, schema: Schema): JsonObject {
  return applyStructDefaults(decodeObject(object, schema).object, schema);
}

/**
 * Applies a struct's fixed defaults, then those that depend on other fields. It recurses last,
 * because a default may be an object that needs defaults itself.
 */
function applyStructDefaults(object: JsonObject, schema: Schema): JsonObject {
  const shortTypeName = schema.typeName.split(".").slice(-3).join(".");
  const fixedDefaults = fixedDefaultsOf(shortTypeName);
  const explicitFields = Object.entries(object).filter(([field, value]) => {
    // `go.zero` is "shown" for a field without `omitempty`. In such a field Go cannot tell an empty
    // string from an unset value, so an empty string gets the default too.
    const isEmpty = value === "" && schema.properties.get(field)?.go?.zero === "shown";
    return value !== null && !(isEmpty && Object.hasOwn(fixedDefaults, field));
  });
  const defaulted = dependentDefaults(shortTypeName)({
    ...fixedDefaults,
    ...Object.fromEntries(explicitFields),
  });
  return Object.fromEntries([
    ...zeroValueFields(schema, defaulted),
    ...Object.entries(defaulted).map(([field, value]): [string, Json] => {
      const fieldSchema = schema.properties.get(field);
      return [field, fieldSchema === undefined ? value : applyValueDefaults(value, fieldSchema)];
    }),
  ]);
}

/** The fields that Go serializes even when they are unset. */
function zeroValueFields(schema: Schema, object: JsonObject): [string, Json][] {
  return [...schema.properties].flatMap(([field, fieldSchema]): [string, Json][] => {
    if (Object.hasOwn(object, field)) return [];
    // `go.zero` says how Go serializes the unset field: as null (`null`), as its zero value (`shown`),
    // or not at all.
    if (fieldSchema.go?.zero === "null") return [[field, null]];
    return fieldSchema.go?.zero === "shown" ? [[field, zeroValue(fieldSchema)]] : [];
  });
}

function zeroValue(schema: Schema): Json {
  switch (schema.type) {
    case "object":
      return applyValueDefaults({}, schema);
    case "array":
    case "any":
      return null;
    case "string":
      return schema.format.startsWith("date-time") ? null : "";
    case "boolean":
      return false;
    case "integer":
    case "number":
    case "int-or-string":
      return 0;
  }
}

function applyValueDefaults(value: Json, schema: Schema): Json {
  if (isJsonList(value)) {
    const { items } = schema;
    return items === undefined ? value : value.map((each) => applyValueDefaults(each, items));
  }
  if (!isJsonObject(value)) return value;
  if (schema.properties.size > 0) return applyStructDefaults(value, schema);
  const { values } = schema;
  if (values === undefined) return value;
  if (values.format === "quantity") return roundUpToMilli(value);
  return mapFields(value, (each) => applyValueDefaults(each, values));
}

/** Resource quantities are rounded up to thousandths. */
function roundUpToMilli(amounts: JsonObject): JsonObject {
  return mapFields(amounts, (amount) => {
    const isInMicroOrNanoUnits = typeof amount === "string" && /[nu]$/.test(amount);
    return isInMicroOrNanoUnits ? formatNanos(quantityNanos(amount), NANOS_PER_MILLI) : amount;
  });
}

type Defaulter = (value: JsonObject) => JsonObject;

/** Defaults that depend on other fields, keyed by the last three parts of the type's name. */
const DEPENDENT_DEFAULTS: ReadonlyMap<string, Defaulter> = new Map<string, Defaulter>([
  ["apiextensions.v1.CustomResourceDefinition", crdDefaults],
  ["apiextensions.v1.CustomResourceConversion", crdConversionDefaults],
  ["apps.v1.DaemonSet", daemonSetDefaults],
  ["apps.v1.DaemonSetUpdateStrategy", rollingUpdateDefaults],
  ["apps.v1.DeploymentStrategy", rollingUpdateDefaults],
  ["apps.v1.StatefulSetUpdateStrategy", statefulUpdateDefaults],
  ["autoscaling.v2.HorizontalPodAutoscalerBehavior", autoscalerBehaviorDefaults],
  ["autoscaling.v2.HorizontalPodAutoscalerSpec", autoscalerSpecDefaults],
  ["batch.v1.Job", jobDefaults],
  ["core.v1.Container", containerDefaults],
  ["core.v1.EphemeralContainer", containerDefaults],
  ["core.v1.LimitRangeItem", limitRangeItemDefaults],
  ["core.v1.Namespace", namespaceDefaults],
  ["core.v1.NodeSpec", nodeSpecDefaults],
  ["core.v1.NodeStatus", nodeStatusDefaults],
  ["core.v1.PersistentVolume", persistentVolumeDefaults],
  ["core.v1.Pod", podDefaults],
  ["core.v1.PodSpec", podSpecDefaults],
  ["core.v1.PersistentVolumeClaim", claimDefaults],
  ["core.v1.PodStatus", podStatusDefaults],
  ["core.v1.Probe", probeDefaults],
  ["core.v1.ReplicationController", replicationControllerDefaults],
  ["core.v1.Secret", secretDefaults],
  ["core.v1.Service", serviceDefaults],
  ["core.v1.ServicePort", servicePortDefaults],
  ["core.v1.Volume", volumeDefaults],
  ["networking.v1.NetworkPolicySpec", networkPolicySpecDefaults],
  ["rbac.v1.Subject", subjectDefaults],
]);

function dependentDefaults(shortTypeName: string): Defaulter {
  return DEPENDENT_DEFAULTS.get(shortTypeName) ?? unchanged;
}

function unchanged(value: JsonObject): JsonObject {
  return value;
}

/**
 * Fixed defaults, keyed by the last three parts of the type's name. A default of `{}` is then filled
 * with the defaults of its own type. The values come from sending each type empty to kube-apiserver 1.34
 * and reading its audit log.
 */
const FIXED_DEFAULTS: ReadonlyMap<string, JsonObject> = new Map<string, JsonObject>([
  [
    "admissionregistration.v1.MatchResources",
    { matchPolicy: "Equivalent", namespaceSelector: {}, objectSelector: {} },
  ],
  [
    "admissionregistration.v1.MutatingWebhook",
    {
      failurePolicy: "Fail",
      matchPolicy: "Equivalent",
      namespaceSelector: {},
      objectSelector: {},
      reinvocationPolicy: "Never",
      timeoutSeconds: 10,
    },
  ],
  ["admissionregistration.v1.NamedRuleWithOperations", { scope: "*" }],
  ["admissionregistration.v1.RuleWithOperations", { scope: "*" }],
  ["admissionregistration.v1.ServiceReference", { port: 443 }],
  ["admissionregistration.v1.ValidatingAdmissionPolicySpec", { failurePolicy: "Fail" }],
  [
    "admissionregistration.v1.ValidatingWebhook",
    {
      failurePolicy: "Fail",
      matchPolicy: "Equivalent",
      namespaceSelector: {},
      objectSelector: {},
      timeoutSeconds: 10,
    },
  ],
  ["apiextensions.v1.CustomResourceDefinitionSpec", { conversion: { strategy: "None" } }],
  ["apiextensions.v1.ServiceReference", { port: 443 }],
  ["apiregistration.v1.ServiceReference", { port: 443 }],
  ["apps.v1.DaemonSetSpec", { revisionHistoryLimit: 10 }],
  ["apps.v1.DaemonSetUpdateStrategy", { type: "RollingUpdate" }],
  [
    "apps.v1.DeploymentSpec",
    { progressDeadlineSeconds: 600, replicas: 1, revisionHistoryLimit: 10 },
  ],
  ["apps.v1.DeploymentStrategy", { type: "RollingUpdate" }],
  ["apps.v1.ReplicaSetSpec", { replicas: 1 }],
  ["apps.v1.RollingUpdateDaemonSet", { maxSurge: 0, maxUnavailable: 1 }],
  ["apps.v1.RollingUpdateDeployment", { maxSurge: "25%", maxUnavailable: "25%" }],
  ["apps.v1.RollingUpdateStatefulSetStrategy", { partition: 0 }],
  [
    "apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy",
    { whenDeleted: "Retain", whenScaled: "Retain" },
  ],
  [
    "apps.v1.StatefulSetSpec",
    {
      persistentVolumeClaimRetentionPolicy: {},
      podManagementPolicy: "OrderedReady",
      replicas: 1,
      revisionHistoryLimit: 10,
    },
  ],
  ["autoscaling.v2.HorizontalPodAutoscalerSpec", { minReplicas: 1 }],
  [
    "batch.v1.CronJobSpec",
    {
      concurrencyPolicy: "Allow",
      failedJobsHistoryLimit: 1,
      successfulJobsHistoryLimit: 3,
      suspend: false,
    },
  ],
  ["batch.v1.PodFailurePolicyOnPodConditionsPattern", { status: "True" }],
  [
    "core.v1.AzureDiskVolumeSource",
    { cachingMode: "ReadWrite", fsType: "ext4", kind: "Shared", readOnly: false },
  ],
  ["core.v1.ConfigMapVolumeSource", { defaultMode: 0o644 }],
  [
    "core.v1.Container",
    { terminationMessagePath: "/dev/termination-log", terminationMessagePolicy: "File" },
  ],
  ["core.v1.ContainerPort", { protocol: "TCP" }],
  ["core.v1.DownwardAPIVolumeSource", { defaultMode: 0o644 }],
  ["core.v1.EndpointPort", { protocol: "TCP" }],
  [
    "core.v1.EphemeralContainer",
    { terminationMessagePath: "/dev/termination-log", terminationMessagePolicy: "File" },
  ],
  ["core.v1.FileKeySelector", { optional: false }],
  ["core.v1.HTTPGetAction", { path: "/", scheme: "HTTP" }],
  ["core.v1.HostPathVolumeSource", { type: "" }],
  ["core.v1.ISCSIPersistentVolumeSource", { iscsiInterface: "default" }],
  ["core.v1.ISCSIVolumeSource", { iscsiInterface: "default" }],
  ["core.v1.NamespaceStatus", { phase: "Active" }],
  ["core.v1.ObjectFieldSelector", { apiVersion: "v1" }],
  ["core.v1.PersistentVolumeClaimSpec", { volumeMode: "Filesystem" }],
  ["core.v1.PersistentVolumeClaimStatus", { phase: "Pending" }],
  ["core.v1.PersistentVolumeStatus", { phase: "Pending" }],
  [
    "core.v1.PodSpec",
    {
      dnsPolicy: "ClusterFirst",
      restartPolicy: "Always",
      schedulerName: "default-scheduler",
      securityContext: {},
      terminationGracePeriodSeconds: 30,
    },
  ],
  [
    "core.v1.Probe",
    { failureThreshold: 3, periodSeconds: 10, successThreshold: 1, timeoutSeconds: 1 },
  ],
  ["core.v1.ProjectedVolumeSource", { defaultMode: 0o644 }],
  [
    "core.v1.RBDPersistentVolumeSource",
    { keyring: "/etc/ceph/keyring", pool: "rbd", user: "admin" },
  ],
  ["core.v1.RBDVolumeSource", { keyring: "/etc/ceph/keyring", pool: "rbd", user: "admin" }],
  ["core.v1.ReplicationControllerSpec", { replicas: 1 }],
  ["core.v1.ResourceFieldSelector", { divisor: "0" }],
  ["core.v1.ScaleIOPersistentVolumeSource", { fsType: "xfs", storageMode: "ThinProvisioned" }],
  ["core.v1.ScaleIOVolumeSource", { fsType: "xfs", storageMode: "ThinProvisioned" }],
  ["core.v1.Secret", { type: "Opaque" }],
  ["core.v1.SecretVolumeSource", { defaultMode: 0o644 }],
  ["core.v1.ServiceAccountTokenProjection", { expirationSeconds: 3600 }],
  ["core.v1.ServicePort", { protocol: "TCP" }],
  ["core.v1.ServiceSpec", { sessionAffinity: "None", type: "ClusterIP" }],
  ["discovery.v1.EndpointPort", { name: "", protocol: "TCP" }],
  ["networking.v1.IngressClassParametersReference", { scope: "Cluster" }],
  ["networking.v1.NetworkPolicyPort", { protocol: "TCP" }],
  ["rbac.v1.RoleRef", { apiGroup: "rbac.authorization.k8s.io" }],
  ["scheduling.v1.PriorityClass", { preemptionPolicy: "PreemptLowerPriority" }],
  [
    "storage.v1.CSIDriverSpec",
    {
      attachRequired: true,
      fsGroupPolicy: "ReadWriteOnceWithFSType",
      podInfoOnMount: false,
      requiresRepublish: false,
      seLinuxMount: false,
      storageCapacity: false,
      volumeLifecycleModes: ["Persistent"],
    },
  ],
  ["storage.v1.StorageClass", { reclaimPolicy: "Delete", volumeBindingMode: "Immediate" }],
]);

const NO_DEFAULTS: JsonObject = {};

/** The fixed defaults of a built-in type, by the short form of its name: `core.v1.Probe`. */
function fixedDefaultsOf(shortTypeName: string): JsonObject {
  return FIXED_DEFAULTS.get(shortTypeName) ?? NO_DEFAULTS;
}
