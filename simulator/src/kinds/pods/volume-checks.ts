import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  forbidden,
  invalid,
  required,
} from "../../base/field-error.ts";
import {
  backstepErrors,
  configMapKeyErrors,
  dnsLabelErrors,
  dnsSubdomainErrors,
  relativePathErrors,
} from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import { claimSpecErrors } from "../storage/storage-checks.ts";
import {
  enumErrors,
  itemErrors,
  lastFieldName,
  type ObjectCheck,
  objectErrors,
  oneOfErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";
import { fieldReferenceErrors, resourceReferenceErrors } from "./environment-checks.ts";

const HOST_PATH_TYPES = [
  "",
  "BlockDevice",
  "CharDevice",
  "Directory",
  "DirectoryOrCreate",
  "File",
  "FileOrCreate",
  "Socket",
];

const FILE_MODE_MAX = 0o777;

const FILE_MODE_MESSAGE = "must be a number between 0 and 0777 (octal), both inclusive";

const DOWNWARD_API_FIELDS = [
  "metadata.annotations",
  "metadata.labels",
  "metadata.name",
  "metadata.namespace",
  "metadata.uid",
];

const TOKEN_SECONDS_MIN = 600;

/**
 * The validator of each volume source, in the real server's order. Sources with an empty check are
 * accepted as they are.
 */
const VOLUME_SOURCE_CHECKS: ReadonlyMap<string, ObjectCheck> = new Map<string, ObjectCheck>([
  ["emptyDir", emptyDirErrors],
  ["hostPath", hostPathErrors],
  ["gcePersistentDisk", () => []],
  ["awsElasticBlockStore", () => []],
  ["gitRepo", () => []],
  ["secret", secretErrors],
  ["nfs", nfsErrors],
  ["iscsi", () => []],
  ["glusterfs", () => []],
  ["flocker", () => []],
  ["persistentVolumeClaim", claimErrors],
  ["rbd", () => []],
  ["cinder", () => []],
  ["cephfs", () => []],
  ["quobyte", () => []],
  ["downwardAPI", (source, fieldPath) => downwardApiErrors(source, fieldPath)],
  ["fc", () => []],
  ["flexVolume", () => []],
  ["configMap", configMapErrors],
  ["azureFile", () => []],
  ["vsphereVolume", () => []],
  ["photonPersistentDisk", () => []],
  ["portworxVolume", () => []],
  ["azureDisk", () => []],
  ["storageos", () => []],
  ["projected", projectedErrors],
  ["scaleIO", () => []],
  ["csi", csiErrors],
  ["ephemeral", ephemeralErrors],
  ["image", () => []],
]);

/** @see https://kubernetes.io/docs/concepts/storage/volumes/ */
export function volumeErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const seenNames = new Set<string>();
  return itemErrors(spec, `${fieldPath}.volumes`, (volume, path) => {
    const name = textAt(volume, "name") ?? "";
    const isDuplicate = name !== "" && seenNames.has(name);
    seenNames.add(name);
    return [
      ...oneOfErrors(volume, path, VOLUME_SOURCE_CHECKS, "volume type"),
      ...requiredStringErrors(volume, `${path}.name`, dnsLabelErrors),
      ...(isDuplicate ? [duplicate(`${path}.name`, name)] : []),
    ];
  });
}

export function volumeNames(spec: JsonObject): ReadonlySet<string> {
  return new Set(listAt(spec, "volumes").map((each) => textAt(each, "name") ?? ""));
}

function emptyDirErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  const isNegative = quantityNanos(textAt(source, "sizeLimit") ?? "0") < 0n;
  const detail = "SizeLimit field must be a valid resource quantity";
  return isNegative ? [forbidden(`${fieldPath}.sizeLimit`, detail)] : [];
}

function hostPathErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  const path = textAt(source, "path") ?? "";
  if (path === "") return [required(`${fieldPath}.path`)];
  return [
    ...backstepErrors(path).map((each) => invalid(`${fieldPath}.path`, path, each)),
    ...enumErrors(source, `${fieldPath}.type`, HOST_PATH_TYPES),
  ];
}

function secretErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...requiredStringErrors(source, `${fieldPath}.secretName`),
    ...fileModeErrors(source, `${fieldPath}.defaultMode`),
    ...itemErrors(source, `${fieldPath}.items`, keyToPathErrors),
  ];
}

function configMapErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...requiredStringErrors(source, `${fieldPath}.name`),
    ...fileModeErrors(source, `${fieldPath}.defaultMode`),
    ...itemErrors(source, `${fieldPath}.items`, keyToPathErrors),
  ];
}

function keyToPathErrors(item: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...requiredStringErrors(item, `${fieldPath}.key`, configMapKeyErrors),
    ...requiredStringErrors(item, `${fieldPath}.path`, relativePathErrors),
    ...fileModeErrors(item, `${fieldPath}.mode`),
  ];
}

function nfsErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  const path = textAt(source, "path") ?? "";
  return [
    ...requiredStringErrors(source, `${fieldPath}.server`),
    ...(path === "" ? [required(`${fieldPath}.path`)] : []),
    ...(path.startsWith("/")
      ? []
      : [invalid(`${fieldPath}.path`, path, "must be an absolute path")]),
  ];
}

function claimErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  return requiredStringErrors(source, `${fieldPath}.claimName`);
}

function csiErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  const driver = textAt(source, "driver") ?? "";
  return [
    ...(driver === "" ? [required(`${fieldPath}.driver`)] : []),
    ...dnsSubdomainErrors(driver.toLowerCase()).map((each) =>
      invalid(`${fieldPath}.driver`, driver, each),
    ),
  ];
}

function ephemeralErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  const template = objectAt(source, "volumeClaimTemplate");
  if (template === undefined) return [required(`${fieldPath}.volumeClaimTemplate`)];
  const spec = objectAt(template, "spec") ?? {};
  return claimSpecErrors(spec, `${fieldPath}.volumeClaimTemplate.spec`);
}

/** Validates a downward API source. The real server reports its errors without the item's index. */
function downwardApiErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...fileModeErrors(source, `${fieldPath}.defaultMode`),
    ...itemErrors(source, `${fieldPath}.items`, (file) => downwardApiFileErrors(file, fieldPath)),
  ];
}

function downwardApiFileErrors(file: JsonObject, fieldPath: string): readonly FieldError[] {
  const path = textAt(file, "path") ?? "";
  const fieldRef = objectAt(file, "fieldRef");
  const resourceFieldRef = objectAt(file, "resourceFieldRef");
  return [
    ...(path === "" ? [required(`${fieldPath}.path`)] : []),
    ...relativePathErrors(path).map((each) => invalid(`${fieldPath}.path`, path, each)),
    ...(fieldRef === undefined
      ? []
      : fieldReferenceErrors(fieldRef, `${fieldPath}.fieldRef`, DOWNWARD_API_FIELDS)),
    ...(resourceFieldRef === undefined || fieldRef !== undefined
      ? []
      : resourceReferenceErrors(resourceFieldRef, `${fieldPath}.resourceFieldRef`, {
          requiresContainerName: true,
        })),
    ...(fieldRef === undefined && resourceFieldRef === undefined
      ? [required(fieldPath, "one of fieldRef and resourceFieldRef is required")]
      : []),
    ...fileModeErrors(file, `${fieldPath}.mode`),
  ];
}

function projectedErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...fileModeErrors(source, `${fieldPath}.defaultMode`),
    ...itemErrors(source, `${fieldPath}.sources`, (each, path) =>
      projectionErrors(each, path, fieldPath),
    ),
  ];
}

function projectionErrors(
  source: JsonObject,
  fieldPath: string,
  projectedPath: string,
): readonly FieldError[] {
  const keySourceErrors = ["secret", "configMap"].flatMap((field) => {
    const projection = objectAt(source, field);
    if (projection === undefined) return [];
    return [
      ...requiredStringErrors(projection, `${fieldPath}.${field}.name`),
      ...itemErrors(projection, `${fieldPath}.${field}.items`, keyToPathErrors),
    ];
  });
  return [
    ...keySourceErrors,
    ...objectErrors(source, `${fieldPath}.downwardAPI`, downwardApiErrors),
    ...tokenErrors(source, { fieldPath, projectedPath }),
  ];
}

function tokenErrors(
  source: JsonObject,
  { fieldPath, projectedPath }: { readonly fieldPath: string; readonly projectedPath: string },
): readonly FieldError[] {
  const token = objectAt(source, "serviceAccountToken");
  if (token === undefined) return [];
  const seconds = numberAt(token, "expirationSeconds") ?? TOKEN_SECONDS_MIN;
  const detail = "may not specify a duration less than 10 minutes";
  return [
    ...(seconds < TOKEN_SECONDS_MIN
      ? [invalid(`${fieldPath}.serviceAccountToken.expirationSeconds`, seconds, detail)]
      : []),
    // The real server reports a missing token path under the projected volume, not under the
    // source.
    ...requiredStringErrors(token, `${projectedPath}.path`),
  ];
}

/** Validates the field of `parent` that the last segment of `fieldPath` names. */
function fileModeErrors(parent: JsonObject, fieldPath: string): readonly FieldError[] {
  const mode = parent[lastFieldName(fieldPath)];
  if (typeof mode !== "number" || (mode >= 0 && mode <= FILE_MODE_MAX)) return [];
  return [invalid(fieldPath, mode, FILE_MODE_MESSAGE)];
}
