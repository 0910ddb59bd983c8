import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import {
  AGE_COLUMN,
  type Column,
  column,
  countColumn,
  formatScalar,
  NAME_COLUMN,
  stringCell,
  wideColumn,
} from "./cells/column.ts";

/** The access modes and their abbreviations, in display order. */
const ACCESS_MODES: readonly { readonly mode: string; readonly short: string }[] = [
  { mode: "ReadWriteOnce", short: "RWO" },
  { mode: "ReadOnlyMany", short: "ROX" },
  { mode: "ReadWriteMany", short: "RWX" },
  { mode: "ReadWriteOncePod", short: "RWOP" },
];

/** The deprecated annotation for the storage class. It overrides `spec.storageClassName`. */
const CLASS_ANNOTATION = "volume.beta.kubernetes.io/storage-class";

/** The annotations that mark the default storage class when set to `true`. */
const DEFAULT_CLASS_ANNOTATIONS = [
  "storageclass.kubernetes.io/is-default-class",
  "storageclass.beta.kubernetes.io/is-default-class",
];

/** The columns of storage kinds, by `Kind` or `Kind.group`. */
export const STORAGE_COLUMNS: ReadonlyMap<string, readonly Column[]> = new Map([
  ["PersistentVolume", volumeColumns()],
  ["PersistentVolumeClaim", claimColumns()],
  ["StorageClass.storage.k8s.io", storageClassColumns()],
  ["VolumeAttachment.storage.k8s.io", attachmentColumns()],
  ["CSIDriver.storage.k8s.io", driverColumns()],
  [
    "CSINode.storage.k8s.io",
    [
      NAME_COLUMN,
      countColumn("Drivers", (object) => listAt(object, "spec", "drivers").length),
      AGE_COLUMN,
    ],
  ],
]);

function volumeColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Capacity", (volume) =>
      formatScalar(valueAt(volume, "spec", "capacity", "storage"), ""),
    ),
    column("Access Modes", (volume) => formatAccessModes(valueAt(volume, "spec", "accessModes"))),
    column("Reclaim Policy", stringCell("spec", "persistentVolumeReclaimPolicy")),
    column("Status", phaseCell),
    column("Claim", claimCell),
    column("StorageClass", storageClassName),
    column("VolumeAttributesClass", stringOrUnsetCell("spec", "volumeAttributesClassName")),
    column("Reason", stringCell("status", "reason")),
    AGE_COLUMN,
    wideColumn("VolumeMode", stringOrUnsetCell("spec", "volumeMode")),
  ];
}

function claimColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Status", phaseCell),
    column("Volume", stringCell("spec", "volumeName")),
    column("Capacity", (claim) =>
      isBound(claim) ? formatScalar(valueAt(claim, "status", "capacity", "storage"), "0") : "",
    ),
    column("Access Modes", (claim) =>
      isBound(claim) ? formatAccessModes(valueAt(claim, "status", "accessModes")) : "",
    ),
    column("StorageClass", storageClassName),
    column("VolumeAttributesClass", stringOrUnsetCell("spec", "volumeAttributesClassName")),
    AGE_COLUMN,
    wideColumn("VolumeMode", stringOrUnsetCell("spec", "volumeMode")),
  ];
}

function storageClassColumns(): readonly Column[] {
  return [
    { ...NAME_COLUMN, cell: nameWithDefaultSuffix },
    column("Provisioner", stringCell("provisioner")),
    column("ReclaimPolicy", (object) => textAt(object, "reclaimPolicy") ?? "Delete"),
    column("VolumeBindingMode", (object) => textAt(object, "volumeBindingMode") ?? "Immediate"),
    column("AllowVolumeExpansion", booleanCell("allowVolumeExpansion")),
    AGE_COLUMN,
  ];
}

function attachmentColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Attacher", stringCell("spec", "attacher"), { format: "name" }),
    column("PV", stringCell("spec", "source", "persistentVolumeName")),
    column("Node", stringCell("spec", "nodeName")),
    column("Attached", booleanCell("status", "attached"), { type: "boolean" }),
    AGE_COLUMN,
  ];
}

function driverColumns(): readonly Column[] {
  const type = "boolean";
  return [
    NAME_COLUMN,
    column("AttachRequired", (object) => valueAt(object, "spec", "attachRequired") !== false, {
      type,
    }),
    column("PodInfoOnMount", booleanCell("spec", "podInfoOnMount"), { type }),
    column("StorageCapacity", booleanCell("spec", "storageCapacity"), { type }),
    column("TokenRequests", tokenRequestsCell),
    column("RequiresRepublish", booleanCell("spec", "requiresRepublish"), { type }),
    column("Modes", (object) => {
      const modes = listAt(object, "spec", "volumeLifecycleModes").map(String);
      return modes.length === 0 ? "<none>" : modes.join(",");
    }),
    AGE_COLUMN,
  ];
}

function phaseCell(object: JsonObject): string {
  if (valueAt(object, "metadata", "deletionTimestamp") !== undefined) return "Terminating";
  return textAt(object, "status", "phase") ?? "";
}

function claimCell(volume: JsonObject): string {
  const claim = objectAt(volume, "spec", "claimRef");
  if (claim === undefined) return "";
  return `${textAt(claim, "namespace") ?? ""}/${textAt(claim, "name") ?? ""}`;
}

/** Whether a claim has a volume. An unbound claim shows no capacity. */
function isBound(claim: JsonObject): boolean {
  return (textAt(claim, "spec", "volumeName") ?? "") !== "";
}

function storageClassName(object: JsonObject): string {
  const annotatedClass = textAt(object, "metadata", "annotations", CLASS_ANNOTATION);
  return annotatedClass ?? textAt(object, "spec", "storageClassName") ?? "";
}

function formatAccessModes(modes: Json | undefined): string {
  const modeSet = new Set(listAt(modes));
  return ACCESS_MODES.filter(({ mode }) => modeSet.has(mode))
    .map(({ short }) => short)
    .join(",");
}

function nameWithDefaultSuffix(object: JsonObject): string {
  const name = textAt(object, "metadata", "name") ?? "";
  const isDefault = DEFAULT_CLASS_ANNOTATIONS.some(
    (annotation) => textAt(object, "metadata", "annotations", annotation) === "true",
  );
  return isDefault ? `${name} (default)` : name;
}

function tokenRequestsCell(object: JsonObject): string {
  const requests = listAt(object, "spec", "tokenRequests");
  if (requests.length === 0) return "<unset>";
  return requests.map((request) => textAt(request, "audience") ?? "").join(",");
}

function stringOrUnsetCell(...path: readonly string[]): Column["cell"] {
  return (object) => textAt(object, ...path) ?? "<unset>";
}

function booleanCell(...path: readonly string[]): Column["cell"] {
  return (object) => valueAt(object, ...path) === true;
}
