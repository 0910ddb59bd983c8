import {
  isJsonEqual,
  type Json,
  type JsonObject,
  objectAt,
  textsAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, forbidden } from "../../base/field-error.ts";
import { goQuote } from "../../base/go-quote.ts";
import { pathSegmentErrors } from "../../base/name-syntax.ts";
import { groupKind } from "../../base/status-error.ts";
import type { Resource } from "../../kinds/model/resource.ts";
import type { ObjectCall } from "../call/object-call.ts";
import {
  checkMetadata,
  finalizerErrors,
  labelAnnotationAndOwnerErrors,
  nameErrors,
  unqualifiedFinalizerErrors,
} from "./metadata-checks.ts";

const IMMUTABLE_FIELDS = [
  "name",
  "namespace",
  "uid",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
];

/**
 * Validates the metadata of an update. The real server validates metadata several times, in generic
 * code and in each kind's code, and repeats an error for each validation that finds it. This
 * function repeats the errors in the same way.
 */
export function checkMetadataUpdate(
  next: JsonObject,
  live: JsonObject,
  call: ObjectCall,
): readonly FieldError[] {
  const { resource } = call;
  const metadata = objectAt(next, "metadata") ?? {};
  const updateErrors = [
    ...forbiddenChangeErrors(metadata, objectAt(live, "metadata") ?? {}),
    ...labelAnnotationAndOwnerErrors(metadata),
  ];
  const genericErrors = [
    ...nameErrors(metadata, pathSegmentErrors),
    ...labelAnnotationAndOwnerErrors(metadata),
    ...finalizerErrors(metadata),
    ...updateErrors,
  ];
  if (genericErrors.length === 0 && (resource.isCustom || passesCreateChecks(next, resource))) {
    return [];
  }
  const finalizerNameErrors = unqualifiedFinalizerErrors(metadata, resource);
  const { updateCheckCount, createCheckCount } = metadataCheckCountsOf(call);
  const createErrors = checkMetadata(next, resource);
  return [
    ...genericErrors,
    ...Array.from({ length: updateCheckCount }, () => [
      ...updateErrors,
      ...finalizerNameErrors,
    ]).flat(),
    ...Array.from({ length: createCheckCount }, () => createErrors).flat(),
  ];
}

function passesCreateChecks(object: JsonObject, resource: Resource): boolean {
  return checkMetadata(object, resource).length === 0;
}

function forbiddenChangeErrors(
  metadata: JsonObject,
  liveMetadata: JsonObject,
): readonly FieldError[] {
  return [
    ...newFinalizerErrors(metadata, liveMetadata),
    ...IMMUTABLE_FIELDS.flatMap((field): readonly FieldError[] => {
      const value: Json | undefined = metadata[field];
      if (isJsonEqual(value, liveMetadata[field])) return [];
      return [
        {
          kind: "immutable",
          field: `metadata.${field}`,
          value: value ?? null,
          detail: "field is immutable",
        },
      ];
    }),
  ];
}

/** A terminating object cannot get new finalizers. */
function newFinalizerErrors(metadata: JsonObject, liveMetadata: JsonObject): readonly FieldError[] {
  if (liveMetadata["deletionTimestamp"] === undefined) return [];
  const existingFinalizers = textsAt(liveMetadata, "finalizers");
  const addedFinalizers = textsAt(metadata, "finalizers").filter(
    (each) => !existingFinalizers.includes(each),
  );
  if (addedFinalizers.length === 0) return [];
  const names = addedFinalizers.map((each) => goQuote(each)).join(", ");
  return [
    forbidden(
      "metadata.finalizers",
      `no new finalizers can be added if the object is being deleted, found new finalizers []string{${names}}`,
    ),
  ];
}

/**
 * How many times a kind's own code validates the metadata of an update, in addition to the generic
 * checks that all kinds get.
 */
interface MetadataCheckCounts {
  /** How many times it runs the checks of an update, such as those of immutable fields. */
  readonly updateCheckCount: number;
  /** How many times it runs the checks of a create. */
  readonly createCheckCount: number;
}

/** The kinds whose updates also run the metadata checks of a create, and how many times. */
const CREATE_CHECK_COUNTS: ReadonlyMap<string, number> = new Map([
  ...[
    "ConfigMap",
    "Secret",
    "ServiceAccount",
    "Endpoints",
    "Pod",
    "ReplicationController",
    "Node",
    "PersistentVolume",
    "Namespace",
    "Job.batch",
    "Ingress.networking.k8s.io",
    "NetworkPolicy.networking.k8s.io",
    "IngressClass.networking.k8s.io",
    "StorageClass.storage.k8s.io",
    "CSINode.storage.k8s.io",
    "VolumeAttachment.storage.k8s.io",
    "RuntimeClass.node.k8s.io",
    "APIService.apiregistration.k8s.io",
  ].map((kind): [string, number] => [kind, 1]),
  ...[
    "PersistentVolumeClaim",
    "Role.rbac.authorization.k8s.io",
    "RoleBinding.rbac.authorization.k8s.io",
    "ClusterRole.rbac.authorization.k8s.io",
    "ClusterRoleBinding.rbac.authorization.k8s.io",
  ].map((kind): [string, number] => [kind, 2]),
]);

/** The kinds whose own code does not validate metadata, so that only the generic checks run. */
const KINDS_WITHOUT_METADATA_CHECK: ReadonlySet<string> = new Set([
  "Event",
  "PodDisruptionBudget.policy",
]);

/** The kinds whose own code does not validate metadata in a status update. */
const KINDS_WITHOUT_METADATA_CHECK_ON_STATUS: ReadonlySet<string> = new Set(["CronJob.batch"]);

/**
 * How many times kube-apiserver 1.34 validates the metadata of an update, beyond the generic
 * checks. The numbers come from counting repeated entries in `details.causes` of its errors.
 */
function metadataCheckCountsOf({ resource, subresource }: ObjectCall): MetadataCheckCounts {
  const kind = groupKind(resource);
  const isStatus = subresource === "status";
  const hasOnlyGenericChecks =
    KINDS_WITHOUT_METADATA_CHECK.has(kind) ||
    (isStatus && KINDS_WITHOUT_METADATA_CHECK_ON_STATUS.has(kind));
  return {
    updateCheckCount: hasOnlyGenericChecks ? 0 : 1,
    createCheckCount: isStatus || resource.isCustom ? 0 : (CREATE_CHECK_COUNTS.get(kind) ?? 0),
  };
}
