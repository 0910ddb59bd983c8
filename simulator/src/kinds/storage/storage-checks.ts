import {
  isJsonEqual,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { dnsSubdomainErrors } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import {
  enumErrors,
  objectErrors,
  oneOfErrors,
  optionalStringErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";
import { nodeSelectorErrors } from "../syntax/scheduling-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const ACCESS_MODES = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

const VOLUME_MODES = ["Block", "Filesystem"];

/** @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/ */
export function claimSpecErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const modes = listAt(spec, "accessModes");
  const storage = textAt(spec, "resources", "requests", "storage");
  return [
    ...(modes.length === 0
      ? [required(`${fieldPath}.accessModes`, "at least 1 access mode is required")]
      : []),
    ...objectErrors(spec, `${fieldPath}.selector`, selectorErrors),
    ...accessModeErrors(modes, `${fieldPath}.accessModes`),
    ...storageErrors(storage, `${fieldPath}.resources`),
    ...optionalStringErrors(spec, `${fieldPath}.storageClassName`, dnsSubdomainErrors),
    ...enumErrors(spec, `${fieldPath}.volumeMode`, VOLUME_MODES),
  ];
}

function accessModeErrors(
  modes: JsonObject[string] | undefined,
  fieldPath: string,
): readonly FieldError[] {
  const names = listAt(modes).map((each) => (typeof each === "string" ? each : ""));
  const mixesReadWriteOncePod = names.includes("ReadWriteOncePod") && names.length > 1;
  const detail = "may not use ReadWriteOncePod with other access modes";
  return [
    ...names
      .filter((each) => !ACCESS_MODES.includes(each))
      .map((each) => notSupported(fieldPath, each, ACCESS_MODES)),
    ...(mixesReadWriteOncePod ? [forbidden(fieldPath, detail)] : []),
  ];
}

function storageErrors(storage: string | undefined, fieldPath: string): readonly FieldError[] {
  if (storage === undefined) return [required(`${fieldPath}[storage]`)];
  if (quantityNanos(storage) > 0n) return [];
  return [invalid(`${fieldPath}[storage]`, storage, "must be greater than zero")];
}

const IMMUTABLE_SPEC_MESSAGE =
  "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims";

/** A claim's spec is immutable, except that a bound claim may request more storage. */
export function claimUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const isBound = textAt(live, "status", "phase") === "Bound";
  const isUnchanged = isJsonEqual(
    immutablePart(spec, liveSpec, isBound),
    immutablePart(liveSpec, liveSpec, isBound),
  );
  const isVolumeModeUnchanged = isJsonEqual(spec["volumeMode"], liveSpec["volumeMode"]);
  return [
    ...(isUnchanged ? [] : [forbidden("spec", IMMUTABLE_SPEC_MESSAGE)]),
    ...(isUnchanged && isBound ? shrinkErrors(spec, liveSpec) : []),
    ...(isVolumeModeUnchanged
      ? []
      : [invalid("volumeMode", spec["volumeMode"] ?? null, "field is immutable")]),
  ];
}

/**
 * The part of a claim's spec that an update must not change. `volumeName` and `storageClassName` are
 * left out while the live claim lacks them, because each may be set once.
 */
function immutablePart(spec: JsonObject, liveSpec: JsonObject, isBound: boolean): JsonObject {
  const resources = objectAt(spec, "resources") ?? {};
  const { requests: _, ...otherResources } = resources;
  const hadVolumeName = liveSpec["volumeName"] !== undefined;
  const hadStorageClass = liveSpec["storageClassName"] !== undefined;
  return {
    ...spec,
    resources: isBound ? otherResources : resources,
    volumeName: (hadVolumeName ? spec["volumeName"] : undefined) ?? "",
    storageClassName: (hadStorageClass ? spec["storageClassName"] : undefined) ?? "",
    ...(isBound ? { volumeAttributesClassName: "" } : {}),
  };
}

function shrinkErrors(spec: JsonObject, liveSpec: JsonObject): readonly FieldError[] {
  const [size, oldSize] = [spec, liveSpec].map((each) =>
    quantityNanos(textAt(each, "resources", "requests", "storage") ?? "0"),
  );
  if (size === undefined || oldSize === undefined || size >= oldSize) return [];
  return [
    forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"),
  ];
}

const VOLUME_SOURCES = [
  "hostPath",
  "gcePersistentDisk",
  "awsElasticBlockStore",
  "glusterfs",
  "flocker",
  "nfs",
  "rbd",
  "quobyte",
  "cephfs",
  "iscsi",
  "cinder",
  "fc",
  "flexVolume",
  "azureFile",
  "vsphereVolume",
  "photonPersistentDisk",
  "portworxVolume",
  "azureDisk",
  "scaleIO",
  "local",
  "storageos",
  "csi",
];

/** @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/ */
export function persistentVolumeErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const modes = listAt(spec, "accessModes");
  return [
    ...(modes.length === 0 ? [required("spec.accessModes")] : []),
    ...accessModeErrors(modes, "spec.accessModes"),
    ...capacityErrors(objectAt(spec, "capacity")),
    ...enumErrors(spec, "spec.persistentVolumeReclaimPolicy", ["Delete", "Recycle", "Retain"]),
    ...affinityErrors(spec),
    ...sourceErrors(spec),
    ...recycleErrors(spec),
    ...optionalStringErrors(spec, "spec.storageClassName", dnsSubdomainErrors),
    ...enumErrors(spec, "spec.volumeMode", ["Block", "Filesystem"]),
  ];
}

function capacityErrors(capacity: JsonObject | undefined): readonly FieldError[] {
  const names = Object.keys(capacity ?? {});
  const storage = textAt(capacity, "storage");
  const unsupportedResourceError: FieldError = {
    kind: "not-supported",
    field: "spec.capacity",
    detail: "",
    supported: ["storage"],
    ...(capacity === undefined ? {} : { value: capacity }),
  };
  const isPositive = storage !== undefined && quantityNanos(storage) > 0n;
  return [
    ...(names.length === 0 ? [required("spec.capacity")] : []),
    ...(storage === undefined || names.length > 1 ? [unsupportedResourceError] : []),
    ...(storage !== undefined && !isPositive
      ? [invalid("spec.capacity[storage]", storage, "must be greater than zero")]
      : []),
  ];
}

function affinityErrors(spec: JsonObject): readonly FieldError[] {
  const affinity = objectAt(spec, "nodeAffinity");
  if (affinity === undefined) return [];
  const requirements = objectAt(affinity, "required");
  const fieldPath = "spec.nodeAffinity.required";
  return requirements === undefined
    ? [required(fieldPath, "must specify required node constraints")]
    : nodeSelectorErrors(requirements, fieldPath);
}

function sourceErrors(spec: JsonObject): readonly FieldError[] {
  const choices = VOLUME_SOURCES.map(
    (field) => [field, () => sourceFieldErrors(spec, field)] as const,
  );
  return oneOfErrors(spec, "spec", choices, "volume type");
}

function sourceFieldErrors(spec: JsonObject, field: string): readonly FieldError[] {
  const source = objectAt(spec, field) ?? {};
  const requiredFields = REQUIRED_SOURCE_FIELDS.get(field) ?? [];
  return [
    ...requiredFields.flatMap((each) => requiredStringErrors(source, `spec.${field}.${each}`)),
    ...(field === "local" && spec["nodeAffinity"] === undefined
      ? [required("spec.nodeAffinity", "Local volume requires node affinity")]
      : []),
  ];
}

/** The required fields of each volume source. */
const REQUIRED_SOURCE_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["hostPath", ["path"]],
  ["nfs", ["server", "path"]],
  ["local", ["path"]],
  ["csi", ["driver", "volumeHandle"]],
]);

function recycleErrors(spec: JsonObject): readonly FieldError[] {
  const field = "spec.persistentVolumeReclaimPolicy";
  const isRootHostPath = textAt(spec, "hostPath", "path") === "/";
  return isRootHostPath && textAt(spec, "persistentVolumeReclaimPolicy") === "Recycle"
    ? [forbidden(field, "may not be 'recycle' for a hostPath mount of '/'")]
    : [];
}
