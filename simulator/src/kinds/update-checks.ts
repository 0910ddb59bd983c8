import {
  isJsonEqual,
  type Json,
  type JsonObject,
  objectAt,
} from "../../../src/core/model/object/json.ts";
import { type FieldError, forbidden, invalid } from "../base/field-error.ts";
import { jobSpecAndSelectorErrors, jobUpdateErrors } from "./batch/job-checks.ts";
import { nodeErrors } from "./cluster/other-kind-checks.ts";
import {
  clusterRoleBindingErrors,
  clusterRoleErrors,
  roleBindingErrors,
  roleErrors,
} from "./cluster/rbac-checks.ts";
import { crdUpdateErrors } from "./extensions/crd-checks.ts";
import type { Strategy } from "./model/resource.ts";
import { serviceUpdateErrors } from "./network/service-checks.ts";
import { podUpdateErrors } from "./pods/pod-update-checks.ts";
import { claimUpdateErrors } from "./storage/storage-checks.ts";
import { immutableField } from "./syntax/field-checks.ts";

type Check = Strategy["validateUpdate"];

const STATEFUL_SET_MESSAGE =
  "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden";

const STATEFUL_SET_MUTABLE_FIELDS = new Set([
  "replicas",
  "ordinals",
  "template",
  "updateStrategy",
  "revisionHistoryLimit",
  "persistentVolumeClaimRetentionPolicy",
  "minReadySeconds",
]);

/**
 * Any other field of a PersistentVolume's spec is a volume source, such as `csi`, and immutable.
 */
const VOLUME_NON_SOURCE_FIELDS = new Set([
  "capacity",
  "accessModes",
  "claimRef",
  "persistentVolumeReclaimPolicy",
  "storageClassName",
  "mountOptions",
  "volumeMode",
  "nodeAffinity",
  "volumeAttributesClassName",
]);

/** The update validators, keyed by `Kind.group`. */
const CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["ClusterRole.rbac.authorization.k8s.io", clusterRoleErrors],
  [
    "ClusterRoleBinding.rbac.authorization.k8s.io",
    (next, live) => [...clusterRoleBindingErrors(next), ...roleReferenceErrors(next, live)],
  ],
  ["ConfigMap", immutableDataErrors],
  ["ControllerRevision.apps", immutableField("data")],
  ["CustomResourceDefinition.apiextensions.k8s.io", crdUpdateErrors],
  ["DaemonSet.apps", immutableField("spec.selector")],
  ["Deployment.apps", immutableField("spec.selector")],
  ["EndpointSlice.discovery.k8s.io", immutableField("addressType")],
  ["IngressClass.networking.k8s.io", immutableField("spec.controller")],
  ["Job.batch", revalidatedJobErrors],
  ["Node", nodeUpdateErrors],
  ["PersistentVolume", persistentVolumeErrors],
  ["PersistentVolumeClaim", claimUpdateErrors],
  ["Pod", podUpdateErrors],
  ["PriorityClass.scheduling.k8s.io", priorityClassErrors],
  ["ReplicaSet.apps", immutableField("spec.selector")],
  ["Role.rbac.authorization.k8s.io", roleErrors],
  [
    "RoleBinding.rbac.authorization.k8s.io",
    (next, live) => [...roleBindingErrors(next), ...roleReferenceErrors(next, live)],
  ],
  ["RuntimeClass.node.k8s.io", immutableField("handler")],
  ["Secret", secretErrors],
  ["Service", serviceUpdateErrors],
  ["StatefulSet.apps", statefulSetErrors],
  ["StorageClass.storage.k8s.io", storageClassErrors],
]);

/** The update validator for a built-in kind, such as `Deployment.apps`. */
export function updateValidatorOf(kind: string): Check {
  return CHECKS.get(kind) ?? (() => []);
}

/**
 * Validates a Node update. Like the real server, it repeats the validation of the whole Node. `podCIDRs`
 * and `providerID` cannot change once they are set.
 */
function nodeUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  return [
    ...nodeErrors(next),
    ...[
      ["podCIDRs", "podCIDR"],
      ["providerID", "providerID"],
    ].flatMap(([field = "", nameInMessage = ""]) =>
      liveSpec[field] === undefined || isJsonEqual(liveSpec[field], spec[field])
        ? []
        : [
            forbidden(
              `spec.${field}`,
              `node updates may not change ${nameInMessage} except from "" to valid`,
            ),
          ],
    ),
  ];
}

/**
 * Validates a Job update. Like the real server, it repeats the validation of the Job's spec, so those
 * errors are reported twice. The entries for roles and bindings in `CHECKS` do the same.
 */
function revalidatedJobErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  return [...jobSpecAndSelectorErrors(next), ...jobUpdateErrors(next, live)];
}

function roleReferenceErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const reference = objectAt(next, "roleRef") ?? {};
  if (isJsonEqual(reference, objectAt(live, "roleRef") ?? {})) return [];
  const value = {
    APIGroup: reference["apiGroup"] ?? "",
    Kind: reference["kind"] ?? "",
    Name: reference["name"] ?? "",
  };
  return [invalid("roleRef", value, "cannot change roleRef")];
}

/** A ConfigMap or Secret with `immutable: true` cannot change its data or that flag. */
function immutableDataErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  if (live["immutable"] !== true) return [];
  const detail = "field is immutable when `immutable` is set";
  return [
    ...(next["immutable"] === true ? [] : [forbidden("immutable", detail)]),
    ...changedFields(next, live, ["data", "binaryData"]).map((field) => forbidden(field, detail)),
  ];
}

function secretErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  return [...immutableField("type")(next, live), ...immutableDataErrors(next, live)];
}

function statefulSetErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const isUnchanged = isJsonEqual(
    omitFields(objectAt(next, "spec") ?? {}, STATEFUL_SET_MUTABLE_FIELDS),
    omitFields(objectAt(live, "spec") ?? {}, STATEFUL_SET_MUTABLE_FIELDS),
  );
  return isUnchanged ? [] : [forbidden("spec", STATEFUL_SET_MESSAGE)];
}

function persistentVolumeErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const isUnchanged = isJsonEqual(
    omitFields(spec, VOLUME_NON_SOURCE_FIELDS),
    omitFields(liveSpec, VOLUME_NON_SOURCE_FIELDS),
  );
  const field = "spec.persistentvolumesource";
  return [
    ...(isUnchanged ? [] : [forbidden(field, `${field} is immutable after creation`)]),
    ...(isJsonEqual(spec["volumeMode"], liveSpec["volumeMode"])
      ? []
      : [invalid("volumeMode", spec["volumeMode"] ?? null, "field is immutable")]),
  ];
}

function priorityClassErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  return [
    ...changedFields(next, live, ["value"]).map((field) =>
      forbidden(field, "may not be changed in an update."),
    ),
    ...immutableField("preemptionPolicy")(next, live),
  ];
}

function storageClassErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  return [
    ...changedFields(next, live, ["parameters", "provisioner", "reclaimPolicy"]).map((field) =>
      forbidden(field, `updates to ${field} are forbidden.`),
    ),
    ...immutableField("volumeBindingMode")(next, live),
  ];
}

function changedFields(
  next: JsonObject,
  live: JsonObject,
  fields: readonly string[],
): readonly string[] {
  return fields.filter((field) => !isJsonEqual(next[field], live[field]));
}

function omitFields(object: JsonObject, fields: ReadonlySet<string>): JsonObject {
  const entries = Object.entries(object).filter(([field]: [string, Json]) => !fields.has(field));
  return Object.fromEntries(entries);
}
