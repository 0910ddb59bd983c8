import type { DisclosureRule } from "../../drift/disclosure/rule.ts";
import { diffJson } from "../../drift/ownership/fields/diff.ts";
import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { shapeOf } from "../../drift/ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath, type PathElement } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { CONTROL_KEYS, CONTROL_PREFIXES, LAST_APPLIED } from "../../model/base/control-keys.ts";
import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { maskCredentials } from "../../model/base/masking.ts";
import { redactPath } from "../../model/masking/redaction.ts";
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
import { type FieldDiff } from "../../state/status/status-document.ts";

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
  /** Set if the versions come from the server. `before` and `after` are the manifests that each was made from. */
  readonly live?: {
    readonly rule: DisclosureRule;
    readonly before: JsonObject | undefined;
    readonly after: JsonObject;
  };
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
    const path = formatPath(difference.path);
    const shown = withholdInField(options, difference.path, {
      path:
        difference.after === undefined
          ? formatPath(difference.path.map((element) => mapElement(element, maskOld)))
          : path,
      before: difference.before && mapStrings(difference.before, maskOld),
      after: difference.after,
    });
    // A list item's path contains one of its values, which may be secret. Container names are
    // visible in every pod anyway.
    const displayPath = options.isSensitive
      ? shown.path.replaceAll(/(?<![cC]ontainers)\/\[[^/]*/g, `/[${SECRET_MASK}]`)
      : shown.path;
    return {
      path: redactPath(options.mask?.(displayPath) ?? displayPath),
      ...(shown.before === undefined ? {} : { before: maskField(shown.before, path, options) }),
      ...(shown.after === undefined ? {} : { after: maskField(shown.after, path, options) }),
    };
  });
}

interface FieldValues {
  readonly path: string;
  readonly before: Json | undefined;
  readonly after: Json | undefined;
}

/** The old value is not compared with the new manifest, whose author could otherwise test a guess. */
function withholdInField(
  { id, live }: DiffOptions,
  at: FieldPath,
  field: FieldValues,
): FieldValues {
  if (live === undefined) return field;
  const { rule } = live;
  const [applied, wanted] = [live.before, live.after].map((each) => each && valueIn(each, at));
  const location = { id, path: field.path };
  return {
    path: rule.showPath(location, field.after === undefined ? applied : wanted),
    before: field.before && rule.show(location, field.before, applied),
    after: field.after && rule.show(location, field.after, wanted),
  };
}

/**
 * A whole object without bookkeeping, masked as in a diff. A pod's status is left out, because it
 * holds text that the pod wrote. It is the `after` of `options.live`.
 */
export function maskManifest(object: JsonObject, options: DiffOptions): JsonObject {
  const { id, live, maskOld = String } = options;
  function maskMembers(members: JsonObject, parent: string): JsonObject {
    const entries = Object.entries(members).flatMap(([key, value]) => {
      if (isJsonEqual(value, {})) return [];
      const path = `${parent}/${key}`;
      const masked = mapStrings(value, maskOld);
      const shown = live ? live.rule.show({ id, path }, masked, live.after) : masked;
      return [[key, maskField(shown, path, options)] as const];
    });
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
