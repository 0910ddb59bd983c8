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
  configKey,
  labelName,
  relativePath,
  subdomainName,
  withoutBacksteps,
} from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import { claimSpecErrors } from "../storage/storage-checks.ts";
import {
  enumErrors,
  fieldOf,
  itemErrors,
  type ObjectCheck,
  objectErrors,
  oneOfErrors,
  requiredErrors,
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

const MODE_MAX = 0o777;

const MODE_TEXT = "must be a number between 0 and 0777 (octal), both inclusive";

const POD_FIELDS = [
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
const SOURCES: ReadonlyMap<string, ObjectCheck> = new Map<string, ObjectCheck>([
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
  ["downwardAPI", (source, at) => downwardErrors(source, at)],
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
export function volumeErrors(spec: JsonObject, at: string): readonly FieldError[] {
  const names = new Set<string>();
  return itemErrors(spec, `${at}.volumes`, (volume, path) => {
    const name = textAt(volume, "name") ?? "";
    const isDuplicate = name !== "" && names.has(name);
    names.add(name);
    return [
      ...oneOfErrors(volume, path, SOURCES, "volume type"),
      ...requiredErrors(volume, `${path}.name`, labelName),
      ...(isDuplicate ? [duplicate(`${path}.name`, name)] : []),
    ];
  });
}

export function volumeNames(spec: JsonObject): ReadonlySet<string> {
  return new Set(listAt(spec, "volumes").map((each) => textAt(each, "name") ?? ""));
}

function emptyDirErrors(source: JsonObject, at: string): readonly FieldError[] {
  const isNegative = quantityNanos(textAt(source, "sizeLimit") ?? "0") < 0n;
  const text = "SizeLimit field must be a valid resource quantity";
  return isNegative ? [forbidden(`${at}.sizeLimit`, text)] : [];
}

function hostPathErrors(source: JsonObject, at: string): readonly FieldError[] {
  const path = textAt(source, "path") ?? "";
  if (path === "") return [required(`${at}.path`)];
  return [
    ...withoutBacksteps(path).map((each) => invalid(`${at}.path`, path, each)),
    ...enumErrors(source, `${at}.type`, HOST_PATH_TYPES),
  ];
}

function secretErrors(source: JsonObject, at: string): readonly FieldError[] {
  return [
    ...requiredErrors(source, `${at}.secretName`),
    ...modeErrors(source, `${at}.defaultMode`),
    ...itemErrors(source, `${at}.items`, keyToPathErrors),
  ];
}

function configMapErrors(source: JsonObject, at: string): readonly FieldError[] {
  return [
    ...requiredErrors(source, `${at}.name`),
    ...modeErrors(source, `${at}.defaultMode`),
    ...itemErrors(source, `${at}.items`, keyToPathErrors),
  ];
}

function keyToPathErrors(item: JsonObject, at: string): readonly FieldError[] {
  return [
    ...requiredErrors(item, `${at}.key`, configKey),
    ...requiredErrors(item, `${at}.path`, relativePath),
    ...modeErrors(item, `${at}.mode`),
  ];
}

function nfsErrors(source: JsonObject, at: string): readonly FieldError[] {
  const path = textAt(source, "path") ?? "";
  return [
    ...requiredErrors(source, `${at}.server`),
    ...(path === "" ? [required(`${at}.path`)] : []),
    ...(path.startsWith("/") ? [] : [invalid(`${at}.path`, path, "must be an absolute path")]),
  ];
}

function claimErrors(source: JsonObject, at: string): readonly FieldError[] {
  return requiredErrors(source, `${at}.claimName`);
}

function csiErrors(source: JsonObject, at: string): readonly FieldError[] {
  const driver = textAt(source, "driver") ?? "";
  return [
    ...(driver === "" ? [required(`${at}.driver`)] : []),
    ...subdomainName(driver.toLowerCase()).map((each) => invalid(`${at}.driver`, driver, each)),
  ];
}

function ephemeralErrors(source: JsonObject, at: string): readonly FieldError[] {
  const template = objectAt(source, "volumeClaimTemplate");
  if (template === undefined) return [required(`${at}.volumeClaimTemplate`)];
  const spec = objectAt(template, "spec") ?? {};
  return claimSpecErrors(spec, `${at}.volumeClaimTemplate.spec`);
}

/** Validates a downward API source. The real server reports its errors without the item's index. */
function downwardErrors(source: JsonObject, at: string): readonly FieldError[] {
  return [
    ...modeErrors(source, `${at}.defaultMode`),
    ...itemErrors(source, `${at}.items`, (file) => downwardFileErrors(file, at)),
  ];
}

function downwardFileErrors(file: JsonObject, at: string): readonly FieldError[] {
  const path = textAt(file, "path") ?? "";
  const field = objectAt(file, "fieldRef");
  const resource = objectAt(file, "resourceFieldRef");
  return [
    ...(path === "" ? [required(`${at}.path`)] : []),
    ...relativePath(path).map((each) => invalid(`${at}.path`, path, each)),
    ...(field === undefined ? [] : fieldReferenceErrors(field, `${at}.fieldRef`, POD_FIELDS)),
    ...(resource === undefined || field !== undefined
      ? []
      : resourceReferenceErrors(resource, `${at}.resourceFieldRef`, { isContainerNamed: true })),
    ...(field === undefined && resource === undefined
      ? [required(at, "one of fieldRef and resourceFieldRef is required")]
      : []),
    ...modeErrors(file, `${at}.mode`),
  ];
}

function projectedErrors(source: JsonObject, at: string): readonly FieldError[] {
  return [
    ...modeErrors(source, `${at}.defaultMode`),
    ...itemErrors(source, `${at}.sources`, (each, path) => projectionErrors(each, path, at)),
  ];
}

function projectionErrors(source: JsonObject, at: string, list: string): readonly FieldError[] {
  const named = ["secret", "configMap"].flatMap((field) => {
    const part = objectAt(source, field);
    if (part === undefined) return [];
    return [
      ...requiredErrors(part, `${at}.${field}.name`),
      ...itemErrors(part, `${at}.${field}.items`, keyToPathErrors),
    ];
  });
  return [
    ...named,
    ...objectErrors(source, `${at}.downwardAPI`, downwardErrors),
    ...tokenErrors(source, { at, list }),
  ];
}

function tokenErrors(
  source: JsonObject,
  { at, list }: { readonly at: string; readonly list: string },
): readonly FieldError[] {
  const token = objectAt(source, "serviceAccountToken");
  if (token === undefined) return [];
  const seconds = numberAt(token, "expirationSeconds") ?? TOKEN_SECONDS_MIN;
  const text = "may not specify a duration less than 10 minutes";
  return [
    ...(seconds < TOKEN_SECONDS_MIN
      ? [invalid(`${at}.serviceAccountToken.expirationSeconds`, seconds, text)]
      : []),
    ...requiredErrors(token, `${list}.path`),
  ];
}

function modeErrors(owner: JsonObject, at: string): readonly FieldError[] {
  const mode = owner[fieldOf(at)];
  if (typeof mode !== "number" || (mode >= 0 && mode <= MODE_MAX)) return [];
  return [invalid(at, mode, MODE_TEXT)];
}
