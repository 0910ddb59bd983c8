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
import { subdomainName } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import {
  enumErrors,
  objectErrors,
  oneOfErrors,
  optionalErrors,
  requiredErrors,
} from "../syntax/field-checks.ts";
import { nodeSelectorErrors } from "../syntax/scheduling-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const ACCESS_MODES = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

const VOLUME_MODES = ["Block", "Filesystem"];

/** @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/ */
export function claimSpecErrors(spec: JsonObject, at: string): readonly FieldError[] {
  const modes = listAt(spec, "accessModes");
  const storage = textAt(spec, "resources", "requests", "storage");
  return [
    ...(modes.length === 0
      ? [required(`${at}.accessModes`, "at least 1 access mode is required")]
      : []),
    ...objectErrors(spec, `${at}.selector`, selectorErrors),
    ...accessModeErrors(modes, `${at}.accessModes`),
    ...storageErrors(storage, `${at}.resources`),
    ...optionalErrors(spec, `${at}.storageClassName`, subdomainName),
    ...enumErrors(spec, `${at}.volumeMode`, VOLUME_MODES),
  ];
}

function accessModeErrors(
  modes: JsonObject[string] | undefined,
  at: string,
): readonly FieldError[] {
  const names = listAt(modes).map((each) => (typeof each === "string" ? each : ""));
  const isMixed = names.includes("ReadWriteOncePod") && names.length > 1;
  const text = "may not use ReadWriteOncePod with other access modes";
  return [
    ...names
      .filter((each) => !ACCESS_MODES.includes(each))
      .map((each) => notSupported(at, each, ACCESS_MODES)),
    ...(isMixed ? [forbidden(at, text)] : []),
  ];
}

function storageErrors(storage: string | undefined, at: string): readonly FieldError[] {
  if (storage === undefined) return [required(`${at}[storage]`)];
  if (quantityNanos(storage) > 0n) return [];
  return [invalid(`${at}[storage]`, storage, "must be greater than zero")];
}

const IMMUTABLE =
  "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims";

/** A claim's spec is immutable, except that a bound claim may request more storage. */
export function claimUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const spec = objectAt(next, "spec") ?? {};
  const previous = objectAt(live, "spec") ?? {};
  const isBound = textAt(live, "status", "phase") === "Bound";
  const isSame = isJsonEqual(
    immutablePart(spec, previous, isBound),
    immutablePart(previous, previous, isBound),
  );
  const isModeSame = isJsonEqual(spec["volumeMode"], previous["volumeMode"]);
  return [
    ...(isSame ? [] : [forbidden("spec", IMMUTABLE)]),
    ...(isSame && isBound ? shrinkErrors(spec, previous) : []),
    ...(isModeSame
      ? []
      : [invalid("volumeMode", spec["volumeMode"] ?? null, "field is immutable")]),
  ];
}

/** The immutable part of the spec. `volumeName` and `storageClassName` may each be set once. */
function immutablePart(spec: JsonObject, previous: JsonObject, isBound: boolean): JsonObject {
  const resources = objectAt(spec, "resources") ?? {};
  const { requests: _, ...otherResources } = resources;
  const isNamed = previous["volumeName"] !== undefined;
  const isClassed = previous["storageClassName"] !== undefined;
  return {
    ...spec,
    resources: isBound ? otherResources : resources,
    volumeName: (isNamed ? spec["volumeName"] : undefined) ?? "",
    storageClassName: (isClassed ? spec["storageClassName"] : undefined) ?? "",
    ...(isBound ? { volumeAttributesClassName: "" } : {}),
  };
}

function shrinkErrors(spec: JsonObject, previous: JsonObject): readonly FieldError[] {
  const [size, before] = [spec, previous].map((each) =>
    quantityNanos(textAt(each, "resources", "requests", "storage") ?? "0"),
  );
  if (size === undefined || before === undefined || size >= before) return [];
  return [
    forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"),
  ];
}

const SOURCES = [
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
    ...optionalErrors(spec, "spec.storageClassName", subdomainName),
    ...enumErrors(spec, "spec.volumeMode", ["Block", "Filesystem"]),
  ];
}

function capacityErrors(capacity: JsonObject | undefined): readonly FieldError[] {
  const names = Object.keys(capacity ?? {});
  const storage = textAt(capacity, "storage");
  const unsupported: FieldError = {
    kind: "not-supported",
    field: "spec.capacity",
    detail: "",
    supported: ["storage"],
    ...(capacity === undefined ? {} : { value: capacity }),
  };
  const isPositive = storage !== undefined && quantityNanos(storage) > 0n;
  return [
    ...(names.length === 0 ? [required("spec.capacity")] : []),
    ...(storage === undefined || names.length > 1 ? [unsupported] : []),
    ...(storage !== undefined && !isPositive
      ? [invalid("spec.capacity[storage]", storage, "must be greater than zero")]
      : []),
  ];
}

function affinityErrors(spec: JsonObject): readonly FieldError[] {
  const affinity = objectAt(spec, "nodeAffinity");
  if (affinity === undefined) return [];
  const needed = objectAt(affinity, "required");
  const at = "spec.nodeAffinity.required";
  return needed === undefined
    ? [required(at, "must specify required node constraints")]
    : nodeSelectorErrors(needed, at);
}

function sourceErrors(spec: JsonObject): readonly FieldError[] {
  const choices = SOURCES.map((field) => [field, () => firstSourceErrors(spec, field)] as const);
  return oneOfErrors(spec, "spec", choices, "volume type");
}

function firstSourceErrors(spec: JsonObject, field: string): readonly FieldError[] {
  const source = objectAt(spec, field) ?? {};
  const needed = NEEDED.get(field) ?? [];
  return [
    ...needed.flatMap((each) => requiredErrors(source, `spec.${field}.${each}`)),
    ...(field === "local" && spec["nodeAffinity"] === undefined
      ? [required("spec.nodeAffinity", "Local volume requires node affinity")]
      : []),
  ];
}

/** The required fields of each volume source. */
const NEEDED: ReadonlyMap<string, readonly string[]> = new Map([
  ["hostPath", ["path"]],
  ["nfs", ["server", "path"]],
  ["local", ["path"]],
  ["csi", ["driver", "volumeHandle"]],
]);

function recycleErrors(spec: JsonObject): readonly FieldError[] {
  const field = "spec.persistentVolumeReclaimPolicy";
  const isRoot = textAt(spec, "hostPath", "path") === "/";
  return isRoot && textAt(spec, "persistentVolumeReclaimPolicy") === "Recycle"
    ? [forbidden(field, "may not be 'recycle' for a hostPath mount of '/'")]
    : [];
}
