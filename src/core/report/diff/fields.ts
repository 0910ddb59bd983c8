import { diffJson } from "../../drift/ownership/fields/diff.ts";
import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { shapeOf } from "../../drift/ownership/fields/merge-shape.ts";
import { formatPath, type PathElement } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS, CONTROL_PREFIXES, LAST_APPLIED } from "../../model/base/control-keys.ts";
import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { maskCredentials } from "../../model/base/masking.ts";
import { maskValue } from "../../model/object/credentials.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
} from "../../model/object/json.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import { redactPath } from "../documents/redaction.ts";
import { type FieldDiff } from "../documents/status-document.ts";

/** Lockstep writes these keys itself, so diffs leave them out. */
const BOOKKEEPING_KEYS: ReadonlySet<string> = new Set([
  CONTROL_KEYS.stack,
  CONTROL_KEYS.partOf,
  CONTROL_KEYS.revision,
  CONTROL_KEYS.rendered,
  CONTROL_KEYS.sourcePath,
  CONTROL_KEYS.lastEdit,
]);
const BOOKKEEPING_PREFIXES = Object.values(CONTROL_PREFIXES);

/** The fields of a Secret that hold none of its data. */
const NON_SECRET_FIELDS = /^\/(?:type|immutable|metadata\/labels)(?:\/|$)/;

export interface DiffOptions {
  readonly id: ObjectId;
  /**
   * Versions of the object from the server. Their `managedFields` show how list items are
   * identified.
   */
  readonly serverObjects: readonly (JsonObject | undefined)[];
  /** True if the object's values must all be treated as secret. */
  readonly isSensitive: boolean;
  /** Hides known secrets in a text. */
  readonly mask?: (text: string) => string;
  /** Like `mask`, but only for old values and the paths of removed fields. */
  readonly maskOld?: (text: string) => string;
}

/** The fields in which two versions of an object differ, with secrets masked. A new object has no `before`. */
export function diffFields(
  before: JsonObject | undefined,
  after: JsonObject,
  options: DiffOptions,
): readonly FieldDiff[] {
  const entries = options.serverObjects.flatMap((each) =>
    each === undefined ? [] : readManagerEntries(each).entries,
  );
  const shape = shapeOf(entries.map(({ fields }) => fields));
  const differences =
    before === undefined
      ? diffJson({ metadata: {} }, contentOf(after), shape).filter(
          (each) => !isJsonEqual(each.after, {}),
        )
      : diffJson(contentOf(before), contentOf(after), shape);
  const { maskOld = String } = options;
  return differences.map((difference) => {
    const maskedBefore = difference.before && mapStrings(difference.before, maskOld);
    const path = formatPath(difference.path);
    const maskedPath =
      difference.after === undefined
        ? formatPath(difference.path.map((element) => mapElement(element, maskOld)))
        : path;
    // A list item's path contains one of its values, which may be secret. Container names are
    // visible in every pod anyway.
    const displayPath = options.isSensitive
      ? maskedPath.replaceAll(/(?<![cC]ontainers)\/\[[^/]*/g, `/[${SECRET_MASK}]`)
      : maskedPath;
    return {
      path: redactPath(options.mask?.(displayPath) ?? displayPath),
      ...(maskedBefore === undefined ? {} : { before: maskField(maskedBefore, path, options) }),
      ...(difference.after === undefined
        ? {}
        : { after: maskField(difference.after, path, options) }),
    };
  });
}

/**
 * A whole object without bookkeeping, masked as in a diff. A pod's status is left out, because it
 * holds text that the pod wrote.
 */
export function maskManifest(object: JsonObject, options: DiffOptions): JsonObject {
  const { id, maskOld = String } = options;
  function maskMembers(members: JsonObject, path: string): JsonObject {
    const entries = Object.entries(members).flatMap(([key, value]) =>
      isJsonEqual(value, {})
        ? []
        : [[key, maskField(mapStrings(value, maskOld), `${path}/${key}`, options)] as const],
    );
    return Object.fromEntries(entries);
  }
  const { metadata, ...content } = contentOf(object);
  const { apiVersion = "", status = {} } = object;
  const names = { name: id.name, ...(id.namespace !== "" && { namespace: id.namespace }) };
  return {
    apiVersion,
    kind: id.kind,
    metadata: { ...names, ...maskMembers(objectAt(metadata) ?? {}, "/metadata") },
    ...maskMembers({ ...content, status: kindKey(id) === "Pod" ? {} : status }, ""),
  };
}

function contentOf(object: JsonObject): JsonObject {
  const { apiVersion: _, kind: __, status: ___, metadata, ...content } = withoutBookkeeping(object);
  const { labels = {}, annotations = {}, finalizers, ownerReferences } = objectAt(metadata) ?? {};
  return {
    ...content,
    metadata: {
      labels,
      annotations,
      ...(finalizers === undefined ? {} : { finalizers }),
      ...(ownerReferences === undefined ? {} : { ownerReferences }),
    },
  };
}

/**
 * Removes Lockstep's labels and annotations, and kubectl's last-applied annotation. It descends
 * into objects, because a pod template's annotations hold digests of Secrets. Lists are unchanged.
 */
function withoutBookkeeping(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object).flatMap(([key, value]): [string, Json][] => {
      if (
        BOOKKEEPING_KEYS.has(key) ||
        key === LAST_APPLIED ||
        BOOKKEEPING_PREFIXES.some((each) => key.startsWith(each))
      ) {
        return [];
      }
      if (!isJsonObject(value)) return [[key, value]];
      const filtered = withoutBookkeeping(value);
      return key === "annotations" && Object.keys(filtered).length === 0 ? [] : [[key, filtered]];
    }),
  );
}

function maskField(value: Json, path: string, { id, isSensitive, mask }: DiffOptions): Json {
  function maskText(text: string): string {
    return maskCredentials(mask?.(text) ?? text);
  }
  const isSecret = kindKey(id) === "Secret";
  const isHidden = isSensitive
    ? path !== "/spec/replicas"
    : isSecret && !NON_SECRET_FIELDS.test(path);
  if (!isHidden) return maskValue(path, mask === undefined ? value : mapStrings(value, mask));
  const showsKeys = isSecret && pointerSegments(path).length === 1 && isJsonObject(value);
  return showsKeys
    ? Object.fromEntries(Object.keys(value).map((key) => [maskText(key), SECRET_MASK]))
    : SECRET_MASK;
}

/** Maps the texts of a path element. A formatted path escapes them, so a secret would not match. */
function mapElement(element: PathElement, map: (text: string) => string): PathElement {
  switch (element.kind) {
    case "field":
      return { ...element, name: map(element.name) };
    case "key": {
      const keys = [...element.keys].map(([name, each]) => [name, mapStrings(each, map)] as const);
      return { ...element, keys: new Map(keys) };
    }
    case "value":
      return { ...element, value: mapStrings(element.value, map) };
    case "index":
      return element;
  }
}

function mapStrings(value: Json, map: (text: string) => string): Json {
  if (isJsonList(value)) return value.map((each) => mapStrings(each, map));
  if (isJsonObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([key, each]) => [map(key), mapStrings(each, map)]),
    );
  }
  const text = map(String(value));
  return text === String(value) ? value : text;
}
