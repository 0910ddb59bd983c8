import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  parseStrictJson,
  textsAt,
} from "../../../model/object/json.ts";
import { isBuiltInKind } from "../../../model/object/kind-family.ts";
import { annotationOf, idOf } from "../../../model/object/live-object.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import { nodeAt } from "../fields/field-set.ts";
import { type ManagerEntry, readManagerEntries } from "../fields/manager-entry.ts";
import { type FieldPath, fieldPath, formatPath } from "../fields/path.ts";
import { matchesPattern } from "../fields/pattern.ts";
import { setsPath, valueIn } from "../fields/resolution.ts";
import { isAttributable, isDeployTool } from "./field-managers.ts";

/** A live object and its manifest. */
export interface LiveAndManifest {
  readonly live: JsonObject;
  readonly git: JsonObject;
}

const DATA_FIELDS = ["data", "binaryData"];
const STATUS = fieldPath(["status"]);
const FINALIZERS = fieldPath(["metadata", "finalizers"]);

/**
 * Why a program may keep an added field although no rule allows it, or `undefined` if it may not. A
 * program is any field manager other than a person or Lockstep.
 */
export function explainAllowedAddition(
  entry: ManagerEntry,
  path: FieldPath,
  object: LiveAndManifest,
): string | undefined {
  const pointer = formatPath(path);
  if (isDataKind(object.git) && isDataOrWriterAnnotation(entry, pointer)) {
    if (declaresNoData(object.git)) return "Git gives it no data, and a program filled it";
    if ([object.git, object.live].flatMap(readDataWriters).includes(entry.manager)) {
      return "this program filled it before Git gave it data";
    }
  }
  const role = findControllerRole(entry, object);
  const isCustomResource = !isBuiltInKind(object.live);
  if (role !== undefined && (isCustomResource || isControllerMetadata(pointer, role))) {
    return `added by the object's controller, which ${role}`;
  }
  return isCustomResource && isEmptyFieldFromUpdate(entry, path, object.live)
    ? "an empty member from a whole-object update"
    : undefined;
}

export function isDataKind(body: JsonObject): boolean {
  return ["Secret", "ConfigMap"].includes(kindKey(idOf(body)));
}

export function ownsData({ fields }: ManagerEntry): boolean {
  return DATA_FIELDS.some(
    (name) => (nodeAt(fields, [{ kind: "field", name }])?.children.nodes.size ?? 0) > 0,
  );
}

/**
 * The programs that wrote a Secret's or ConfigMap's data before Git set any. Lockstep records them in
 * the `filled-by` annotation.
 */
export function readDataWriters(body: JsonObject | undefined): readonly string[] {
  const text = body && annotationOf(body, CONTROL_KEYS.filledBy);
  return text === undefined ? [] : textsAt(parseStrictJson(text)?.value);
}

/**
 * Whether the manifest is a Secret or ConfigMap without data. A Secret's blank values do not count
 * as data, because a TLS Secret must list its keys.
 */
export function declaresNoData(manifest: JsonObject): boolean {
  if (!isDataKind(manifest)) return false;
  const { kind } = idOf(manifest);
  return DATA_FIELDS.every((field) =>
    Object.values(objectAt(manifest, field) ?? {}).every(
      (each) => kind === "Secret" && isBlankBase64(each),
    ),
  );
}

/**
 * Whether a value is null, or base64 for an empty string, a newline or the `{}` that a registry
 * Secret requires.
 */
export function isBlankBase64(value: Json): boolean {
  return (
    value === null || (typeof value === "string" && ["", "Cg==", "e30=", "e30K"].includes(value))
  );
}

/**
 * Whether the path is in `data` or `binaryData`, or is an annotation of a program that owns data.
 * Such programs track their writes in annotations, and write again if those are removed.
 */
function isDataOrWriterAnnotation(entry: ManagerEntry, pointer: string): boolean {
  const isNonDeployAnnotation =
    matchesPattern("/metadata/annotations", pointer) && !isDeployTool(entry);
  return (
    DATA_FIELDS.some((name) => matchesPattern(`/${name}`, pointer)) ||
    (isNonDeployAnnotation && ownsData(entry))
  );
}

type ControllerRole = "writes its status" | "holds a finalizer";

/** The evidence that a program is the object's controller, if there is any. */
export function findControllerRole(
  entry: ManagerEntry,
  { live, git }: LiveAndManifest,
): ControllerRole | undefined {
  if (isDeployTool(entry) || !isAttributable(entry)) return undefined;
  const ownedFieldSets = readManagerEntries(live)
    .entries.filter(({ manager }) => manager === entry.manager)
    .map(({ fields }) => fields);
  if (ownedFieldSets.some((set) => (nodeAt(set, STATUS)?.children.nodes.size ?? 0) > 0)) {
    return "writes its status";
  }
  const holdsFinalizer = ownedFieldSets
    .flatMap((set) => [...(nodeAt(set, FINALIZERS)?.children.nodes.values() ?? [])])
    .some(({ element }) => !setsPath(git, [...FINALIZERS, element]));
  return holdsFinalizer ? "holds a finalizer" : undefined;
}

/**
 * Whether a controller may add this path to a built-in kind. Any controller may add annotations.
 * Labels can grant permissions, so only a controller that writes the status may add them. A
 * finalizer is not enough, because anyone who can edit the object can add one.
 */
function isControllerMetadata(pointer: string, role: ControllerRole): boolean {
  return (
    matchesPattern("/metadata/annotations", pointer) ||
    (role === "writes its status" && matchesPattern("/metadata/labels", pointer))
  );
}

/**
 * Fields that matter even when empty. An empty selector selects everything, and a label may have an
 * empty value.
 */
const MEANINGFUL_WHEN_EMPTY = /selector$|^labels$|^annotations$/i;

/**
 * Whether the field is an empty value that an Update added. Go clients serialize unset struct
 * fields, which adds members such as `auth: {}`.
 */
function isEmptyFieldFromUpdate(entry: ManagerEntry, path: FieldPath, live: JsonObject): boolean {
  if (entry.operation !== "Update" || isDeployTool(entry)) return false;
  if (path.some((each) => each.kind === "field" && MEANINGFUL_WHEN_EMPTY.test(each.name))) {
    return false;
  }
  const value = valueIn(live, path);
  return value !== undefined && isDeeplyEmpty(value);
}

/**
 * Whether a value is null, `""`, `[]` or a map of such values, at any depth. A map with a key that
 * matches `MEANINGFUL_WHEN_EMPTY` is not empty.
 */
export function isDeeplyEmpty(value: Json): boolean {
  if (isJsonList(value)) return value.length === 0;
  if (!isJsonObject(value)) return value === null || value === "";
  return Object.entries(value).every(
    ([name, member]) => !MEANINGFUL_WHEN_EMPTY.test(name) && isDeeplyEmpty(member),
  );
}
