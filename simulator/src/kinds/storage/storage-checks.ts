import {
  isJsonEqual,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import { type Fault, forbidden, invalid, notSupported, required } from "../../base/fault.ts";
import { subdomainName } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import {
  choiceFaults,
  objectFaults,
  oneOfFaults,
  optionalFaults,
  requiredFaults,
} from "../syntax/field-checks.ts";
import { nodeSelectorFaults } from "../syntax/scheduling-checks.ts";
import { selectorFaults } from "../syntax/selector.ts";

const ACCESS_MODES = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

const VOLUME_MODES = ["Block", "Filesystem"];

/** @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/ */
export function claimSpecFaults(spec: JsonObject, at: string): readonly Fault[] {
  const modes = listAt(spec, "accessModes");
  const storage = textAt(spec, "resources", "requests", "storage");
  return [
    ...(modes.length === 0
      ? [required(`${at}.accessModes`, "at least 1 access mode is required")]
      : []),
    ...objectFaults(spec, `${at}.selector`, selectorFaults),
    ...accessModeFaults(modes, `${at}.accessModes`),
    ...storageFaults(storage, `${at}.resources`),
    ...optionalFaults(spec, `${at}.storageClassName`, subdomainName),
    ...choiceFaults(spec, `${at}.volumeMode`, VOLUME_MODES),
  ];
}

function accessModeFaults(modes: JsonObject[string] | undefined, at: string): readonly Fault[] {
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

function storageFaults(storage: string | undefined, at: string): readonly Fault[] {
  if (storage === undefined) return [required(`${at}[storage]`)];
  if (quantityNanos(storage) > 0n) return [];
  return [invalid(`${at}[storage]`, storage, "must be greater than zero")];
}

const IMMUTABLE =
  "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims";

/** A claim's spec is immutable, except that a bound claim may request more storage. */
export function claimUpdateFaults(next: JsonObject, live: JsonObject): readonly Fault[] {
  const spec = objectAt(next, "spec") ?? {};
  const was = objectAt(live, "spec") ?? {};
  const isBound = textAt(live, "status", "phase") === "Bound";
  const isSame = isJsonEqual(fixedPart(spec, was, isBound), fixedPart(was, was, isBound));
  const isModeSame = isJsonEqual(spec["volumeMode"], was["volumeMode"]);
  return [
    ...(isSame ? [] : [forbidden("spec", IMMUTABLE)]),
    ...(isSame && isBound ? shrinkFaults(spec, was) : []),
    ...(isModeSame
      ? []
      : [invalid("volumeMode", spec["volumeMode"] ?? null, "field is immutable")]),
  ];
}

/** The immutable part of the spec. `volumeName` and `storageClassName` may each be set once. */
function fixedPart(spec: JsonObject, was: JsonObject, isBound: boolean): JsonObject {
  const resources = objectAt(spec, "resources") ?? {};
  const { requests: _, ...otherResources } = resources;
  const isNamed = was["volumeName"] !== undefined;
  const isClassed = was["storageClassName"] !== undefined;
  return {
    ...spec,
    resources: isBound ? otherResources : resources,
    volumeName: (isNamed ? spec["volumeName"] : undefined) ?? "",
    storageClassName: (isClassed ? spec["storageClassName"] : undefined) ?? "",
    ...(isBound ? { volumeAttributesClassName: "" } : {}),
  };
}

function shrinkFaults(spec: JsonObject, was: JsonObject): readonly Fault[] {
  const [size, before] = [spec, was].map((each) =>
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
export function persistentVolumeFaults(object: JsonObject): readonly Fault[] {
  const spec = objectAt(object, "spec") ?? {};
  const modes = listAt(spec, "accessModes");
  return [
    ...(modes.length === 0 ? [required("spec.accessModes")] : []),
    ...accessModeFaults(modes, "spec.accessModes"),
    ...capacityFaults(objectAt(spec, "capacity")),
    ...choiceFaults(spec, "spec.persistentVolumeReclaimPolicy", ["Delete", "Recycle", "Retain"]),
    ...affinityFaults(spec),
    ...sourceFaults(spec),
    ...recycleFaults(spec),
    ...optionalFaults(spec, "spec.storageClassName", subdomainName),
    ...choiceFaults(spec, "spec.volumeMode", ["Block", "Filesystem"]),
  ];
}

function capacityFaults(capacity: JsonObject | undefined): readonly Fault[] {
  const names = Object.keys(capacity ?? {});
  const storage = textAt(capacity, "storage");
  const unsupported: Fault = {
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

function affinityFaults(spec: JsonObject): readonly Fault[] {
  const affinity = objectAt(spec, "nodeAffinity");
  if (affinity === undefined) return [];
  const needed = objectAt(affinity, "required");
  const at = "spec.nodeAffinity.required";
  return needed === undefined
    ? [required(at, "must specify required node constraints")]
    : nodeSelectorFaults(needed, at);
}

function sourceFaults(spec: JsonObject): readonly Fault[] {
  const choices = SOURCES.map((field) => [field, () => firstSourceFaults(spec, field)] as const);
  return oneOfFaults(spec, "spec", choices, "volume type");
}

function firstSourceFaults(spec: JsonObject, field: string): readonly Fault[] {
  const source = objectAt(spec, field) ?? {};
  const needed = NEEDED.get(field) ?? [];
  return [
    ...needed.flatMap((each) => requiredFaults(source, `spec.${field}.${each}`)),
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

function recycleFaults(spec: JsonObject): readonly Fault[] {
  const field = "spec.persistentVolumeReclaimPolicy";
  const isRoot = textAt(spec, "hostPath", "path") === "/";
  return isRoot && textAt(spec, "persistentVolumeReclaimPolicy") === "Recycle"
    ? [forbidden(field, "may not be 'recycle' for a hostPath mount of '/'")]
    : [];
}
