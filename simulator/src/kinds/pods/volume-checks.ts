import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import { duplicate, type Fault, forbidden, invalid, required } from "../../base/fault.ts";
import {
  configKey,
  labelName,
  relativePath,
  subdomainName,
  withoutBacksteps,
} from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import { claimSpecFaults } from "../storage/storage-checks.ts";
import {
  choiceFaults,
  fieldOf,
  itemFaults,
  type ObjectCheck,
  objectFaults,
  oneOfFaults,
  requiredFaults,
} from "../syntax/field-checks.ts";
import { fieldReferenceFaults, resourceReferenceFaults } from "./environment-checks.ts";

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

/** In the real server's validation order. Sources with an empty check are accepted as they are. */
const SOURCES: ReadonlyMap<string, ObjectCheck> = new Map<string, ObjectCheck>([
  ["emptyDir", emptyDirFaults],
  ["hostPath", hostPathFaults],
  ["gcePersistentDisk", () => []],
  ["awsElasticBlockStore", () => []],
  ["gitRepo", () => []],
  ["secret", secretFaults],
  ["nfs", nfsFaults],
  ["iscsi", () => []],
  ["glusterfs", () => []],
  ["flocker", () => []],
  ["persistentVolumeClaim", claimFaults],
  ["rbd", () => []],
  ["cinder", () => []],
  ["cephfs", () => []],
  ["quobyte", () => []],
  ["downwardAPI", (source, at) => downwardFaults(source, at)],
  ["fc", () => []],
  ["flexVolume", () => []],
  ["configMap", configMapFaults],
  ["azureFile", () => []],
  ["vsphereVolume", () => []],
  ["photonPersistentDisk", () => []],
  ["portworxVolume", () => []],
  ["azureDisk", () => []],
  ["storageos", () => []],
  ["projected", projectedFaults],
  ["scaleIO", () => []],
  ["csi", csiFaults],
  ["ephemeral", ephemeralFaults],
  ["image", () => []],
]);

/** @see https://kubernetes.io/docs/concepts/storage/volumes/ */
export function volumeFaults(spec: JsonObject, at: string): readonly Fault[] {
  const names = new Set<string>();
  return itemFaults(spec, `${at}.volumes`, (volume, path) => {
    const name = textAt(volume, "name") ?? "";
    const isTaken = name !== "" && names.has(name);
    names.add(name);
    return [
      ...oneOfFaults(volume, path, SOURCES, "volume type"),
      ...requiredFaults(volume, `${path}.name`, labelName),
      ...(isTaken ? [duplicate(`${path}.name`, name)] : []),
    ];
  });
}

export function volumeNames(spec: JsonObject): ReadonlySet<string> {
  return new Set(listAt(spec, "volumes").map((each) => textAt(each, "name") ?? ""));
}

function emptyDirFaults(source: JsonObject, at: string): readonly Fault[] {
  const isNegative = quantityNanos(textAt(source, "sizeLimit") ?? "0") < 0n;
  const text = "SizeLimit field must be a valid resource quantity";
  return isNegative ? [forbidden(`${at}.sizeLimit`, text)] : [];
}

function hostPathFaults(source: JsonObject, at: string): readonly Fault[] {
  const path = textAt(source, "path") ?? "";
  if (path === "") return [required(`${at}.path`)];
  return [
    ...withoutBacksteps(path).map((each) => invalid(`${at}.path`, path, each)),
    ...choiceFaults(source, `${at}.type`, HOST_PATH_TYPES),
  ];
}

function secretFaults(source: JsonObject, at: string): readonly Fault[] {
  return [
    ...requiredFaults(source, `${at}.secretName`),
    ...modeFaults(source, `${at}.defaultMode`),
    ...itemFaults(source, `${at}.items`, keyToPathFaults),
  ];
}

function configMapFaults(source: JsonObject, at: string): readonly Fault[] {
  return [
    ...requiredFaults(source, `${at}.name`),
    ...modeFaults(source, `${at}.defaultMode`),
    ...itemFaults(source, `${at}.items`, keyToPathFaults),
  ];
}

function keyToPathFaults(item: JsonObject, at: string): readonly Fault[] {
  return [
    ...requiredFaults(item, `${at}.key`, configKey),
    ...requiredFaults(item, `${at}.path`, relativePath),
    ...modeFaults(item, `${at}.mode`),
  ];
}

function nfsFaults(source: JsonObject, at: string): readonly Fault[] {
  const path = textAt(source, "path") ?? "";
  return [
    ...requiredFaults(source, `${at}.server`),
    ...(path === "" ? [required(`${at}.path`)] : []),
    ...(path.startsWith("/") ? [] : [invalid(`${at}.path`, path, "must be an absolute path")]),
  ];
}

function claimFaults(source: JsonObject, at: string): readonly Fault[] {
  return requiredFaults(source, `${at}.claimName`);
}

function csiFaults(source: JsonObject, at: string): readonly Fault[] {
  const driver = textAt(source, "driver") ?? "";
  return [
    ...(driver === "" ? [required(`${at}.driver`)] : []),
    ...subdomainName(driver.toLowerCase()).map((each) => invalid(`${at}.driver`, driver, each)),
  ];
}

function ephemeralFaults(source: JsonObject, at: string): readonly Fault[] {
  const template = objectAt(source, "volumeClaimTemplate");
  if (template === undefined) return [required(`${at}.volumeClaimTemplate`)];
  const spec = objectAt(template, "spec") ?? {};
  return claimSpecFaults(spec, `${at}.volumeClaimTemplate.spec`);
}

/** The real server reports these errors at the source's path, without the item's index. */
function downwardFaults(source: JsonObject, at: string): readonly Fault[] {
  return [
    ...modeFaults(source, `${at}.defaultMode`),
    ...itemFaults(source, `${at}.items`, (file) => downwardFileFaults(file, at)),
  ];
}

function downwardFileFaults(file: JsonObject, at: string): readonly Fault[] {
  const path = textAt(file, "path") ?? "";
  const field = objectAt(file, "fieldRef");
  const resource = objectAt(file, "resourceFieldRef");
  return [
    ...(path === "" ? [required(`${at}.path`)] : []),
    ...relativePath(path).map((each) => invalid(`${at}.path`, path, each)),
    ...(field === undefined ? [] : fieldReferenceFaults(field, `${at}.fieldRef`, POD_FIELDS)),
    ...(resource === undefined || field !== undefined
      ? []
      : resourceReferenceFaults(resource, `${at}.resourceFieldRef`, { isContainerNamed: true })),
    ...(field === undefined && resource === undefined
      ? [required(at, "one of fieldRef and resourceFieldRef is required")]
      : []),
    ...modeFaults(file, `${at}.mode`),
  ];
}

function projectedFaults(source: JsonObject, at: string): readonly Fault[] {
  return [
    ...modeFaults(source, `${at}.defaultMode`),
    ...itemFaults(source, `${at}.sources`, (each, path) => projectionFaults(each, path, at)),
  ];
}

function projectionFaults(source: JsonObject, at: string, list: string): readonly Fault[] {
  const named = ["secret", "configMap"].flatMap((field) => {
    const part = objectAt(source, field);
    if (part === undefined) return [];
    return [
      ...requiredFaults(part, `${at}.${field}.name`),
      ...itemFaults(part, `${at}.${field}.items`, keyToPathFaults),
    ];
  });
  return [
    ...named,
    ...objectFaults(source, `${at}.downwardAPI`, downwardFaults),
    ...tokenFaults(source, { at, list }),
  ];
}

function tokenFaults(
  source: JsonObject,
  { at, list }: { readonly at: string; readonly list: string },
): readonly Fault[] {
  const token = objectAt(source, "serviceAccountToken");
  if (token === undefined) return [];
  const seconds = numberAt(token, "expirationSeconds") ?? TOKEN_SECONDS_MIN;
  const text = "may not specify a duration less than 10 minutes";
  return [
    ...(seconds < TOKEN_SECONDS_MIN
      ? [invalid(`${at}.serviceAccountToken.expirationSeconds`, seconds, text)]
      : []),
    ...requiredFaults(token, `${list}.path`),
  ];
}

function modeFaults(owner: JsonObject, at: string): readonly Fault[] {
  const mode = owner[fieldOf(at)];
  if (typeof mode !== "number" || (mode >= 0 && mode <= MODE_MAX)) return [];
  return [invalid(at, mode, MODE_TEXT)];
}
