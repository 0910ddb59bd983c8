import { memoizeByString } from "../../../model/base/memoize.ts";
import { compareText } from "../../../model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  parseStrictJson,
} from "../../../model/object/json.ts";
import { pointerOf, pointerSegments } from "../../../model/object/pointer.ts";

/**
 * One element of a FieldsV1 path (structured-merge-diff): a `field`, an item of a keyed list
 * (`key`), an item of a set list (`value`), or an `index`.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export type PathElement =
  | { readonly kind: "field"; readonly name: string }
  | { readonly kind: "key"; readonly keys: ReadonlyMap<string, Json> }
  | { readonly kind: "value"; readonly value: Json }
  | { readonly kind: "index"; readonly index: number };

/** A path from the object's root. */
export type FieldPath = readonly PathElement[];

/** Builds a path from field names, such as `["metadata", "labels", "app"]`. */
export function fieldPath(names: readonly string[]): FieldPath {
  return names.map((name) => ({ kind: "field", name }));
}

export function metadataPath(field: "labels" | "annotations", key: string): FieldPath {
  return fieldPath(["metadata", field, key]);
}

/**
 * A parsed FieldsV1 key. An `unknown` one has a prefix from a newer server, and is skipped with its
 * children.
 */
export type ParsedElement =
  /** `key` is the canonical form, from `elementKey`. */
  | { readonly kind: "element"; readonly element: PathElement; readonly key: string }
  | { readonly kind: "unknown" }
  | { readonly kind: "malformed"; readonly what: string };

/**
 * Parses the `k:`, `v:` and `i:` keys. Results are cached, because a cluster has few distinct keys.
 */
const parseItemElementCached = memoizeByString(parseItemElement, {
  countMax: 10_000,
  lengthMax: 200,
});

/** Reads one FieldsV1 key: `f:name`, `k:{"name":"web"}`, `v:"text"`, `i:3`. */
export function parseElement(key: string): ParsedElement {
  if (key.startsWith("f:")) {
    return { kind: "element", element: { kind: "field", name: key.slice(2) }, key };
  }
  return parseItemElementCached(key);
}

function parseItemElement(text: string): ParsedElement {
  const element =
    text[1] === ":"
      ? readItemElement(text.charAt(0), text.slice(2))
      : "has no colon as its second character";
  if (element === undefined) return { kind: "unknown" };
  return typeof element === "string"
    ? { kind: "malformed", what: `${JSON.stringify(text.slice(0, 80))} ${element}` }
    : { kind: "element", element, key: elementKey(element) };
}

/** Returns the element, what is wrong with it, or `undefined` for an unknown prefix. */
function readItemElement(prefix: string, text: string): PathElement | string | undefined {
  if (prefix === "i") {
    const isIndex = /^-?\d+$/.test(text) && Number.isSafeInteger(Number(text));
    return isIndex ? { kind: "index", index: Number(text) } : "is not a valid index";
  }
  if (prefix !== "k" && prefix !== "v") return undefined;
  const value = parseStrictJson(text)?.value;
  if (prefix === "v") {
    return value === undefined
      ? "does not contain a supported JSON value"
      : { kind: "value", value };
  }
  return isJsonObject(value)
    ? { kind: "key", keys: new Map(Object.entries(value)) }
    : "does not contain a supported JSON object";
}

/**
 * The canonical FieldsV1 key of an element. Equal elements give equal strings, so it also serves as
 * a map key.
 */
export function elementKey(element: PathElement): string {
  switch (element.kind) {
    case "field":
      return `f:${element.name}`;
    case "key":
      return `k:${formatMembers(element.keys)}`;
    case "value":
      return `v:${formatSortedJson(element.value)}`;
    case "index":
      return `i:${element.index}`;
  }
}

/** The order of elements in FieldsV1: fields, keyed items, set values, indexes. */
export function compareElements(a: PathElement, b: PathElement): number {
  if (a.kind === "field" && b.kind === "field") return compareText(a.name, b.name);
  if (a.kind === "key" && b.kind === "key") {
    return compareLists(sortedKeys(a.keys), sortedKeys(b.keys));
  }
  if (a.kind === "value" && b.kind === "value") return compareValues(a.value, b.value);
  if (a.kind === "index" && b.kind === "index") return a.index - b.index;
  return ELEMENT_RANK[a.kind] - ELEMENT_RANK[b.kind];
}

/** The keys of a keyed item, or the members of a map, sorted by name. */
export function sortedKeys(
  keys: Iterable<readonly [string, Json]>,
): readonly (readonly [string, Json])[] {
  return [...keys].toSorted(([a], [b]) => compareText(a, b));
}

const ELEMENT_RANK = { field: 0, key: 1, value: 2, index: 3 } as const;

/** JSON text with keys sorted as the server sorts them. */
function formatSortedJson(value: Json): string {
  if (isJsonList(value)) return `[${value.map(formatSortedJson).join(",")}]`;
  return isJsonObject(value) ? formatMembers(Object.entries(value)) : JSON.stringify(value);
}

function formatMembers(members: Iterable<readonly [string, Json]>): string {
  return `{${sortedKeys(members)
    .map(([name, value]) => `${JSON.stringify(name)}:${formatSortedJson(value)}`)
    .join(",")}}`;
}

/** The order of values: numbers, strings, booleans, lists, maps, null. */
function compareValues(a: Json, b: Json): number {
  const byRank = valueRank(a) - valueRank(b);
  if (byRank !== 0) return byRank;
  if (typeof a === "string" && typeof b === "string") return compareText(a, b);
  if (isJsonList(a) && isJsonList(b)) return compareLists(a, b);
  if (isJsonObject(a) && isJsonObject(b)) {
    return compareLists(sortedKeys(Object.entries(a)), sortedKeys(Object.entries(b)));
  }
  return Number(a) - Number(b);
}

function valueRank(value: Json): number {
  if (typeof value === "number") return 0;
  if (typeof value === "string") return 1;
  if (typeof value === "boolean") return 2;
  if (isJsonList(value)) return 3;
  return value === null ? 5 : 4;
}

function compareLists(a: readonly Json[], b: readonly Json[]): number {
  for (const [index, item] of a.entries()) {
    const other = b[index];
    const order = other === undefined ? 1 : compareValues(item, other);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

/**
 * Formats a path as a JSON pointer (RFC 6901), with keyed list items as `[port=80,protocol=TCP]`
 * and set items as `[="value"]`. Ambiguous keys, and field names that start with a bracket, are
 * written as JSON strings, so that different paths never have the same text.
 */
export function formatPath(path: FieldPath): string {
  return pointerOf(path.map(formatElement));
}

function formatElement(element: PathElement): string {
  switch (element.kind) {
    case "field":
      return element.name.startsWith("[") ? `[${JSON.stringify(element.name)}]` : element.name;
    case "key":
      return `[${sortedKeys(element.keys)
        .map(([name, value]) => `${formatKeyPart(name)}=${formatKeyPart(value)}`)
        .join(",")}]`;
    case "value":
      return `[=${JSON.stringify(element.value)}]`;
    case "index":
      return String(element.index);
  }
}

/** Writes a string without quotes if that is unambiguous, and anything else as JSON. */
function formatKeyPart(value: Json): string {
  const needsNoQuotes =
    typeof value === "string" && UNQUOTED_WORD.test(value) && !JSON_WORD.test(value);
  return needsNoQuotes ? value : JSON.stringify(value);
}

const UNQUOTED_WORD = /^[^\s[\]{}",=]+$/;
/** Text that would be read as a number, a boolean or null. */
const JSON_WORD = /^(?:true|false|null|-?\d[\d.eE+-]*)$/;

/**
 * Parses the output of `formatPath`. A number is parsed as a field name, because only the object
 * shows whether it is a list index.
 * @returns `undefined` if the text is not a valid path.
 */
export function parsePath(text: string): FieldPath | undefined {
  if (text !== "" && !text.startsWith("/")) return undefined;
  const elements = pointerSegments(text).map(parseSegment);
  return elements.every((element) => element !== undefined) ? elements : undefined;
}

function parseSegment(segment: string): PathElement | undefined {
  if (!segment.startsWith("[")) return { kind: "field", name: segment };
  if (!segment.endsWith("]")) return undefined;
  const inner = segment.slice(1, -1);
  if (inner.startsWith("=")) {
    const parsed = parseStrictJson(inner.slice(1));
    return parsed === undefined ? undefined : { kind: "value", value: parsed.value };
  }
  const name = inner.startsWith('"') ? parseStrictJson(inner)?.value : undefined;
  if (typeof name === "string") return { kind: "field", name };
  return parseItemKeys(inner);
}

function parseItemKeys(text: string): PathElement | undefined {
  const keys = new Map<string, Json>();
  let remainder = text;
  do {
    const match = KEY_VALUE_PAIR.exec(remainder);
    const [name, value] = [match?.[1], match?.[2]].map(parseKeyPart);
    if (match === null || typeof name !== "string" || value === undefined) return undefined;
    keys.set(name, value);
    remainder = remainder.slice(match[0].length);
  } while (remainder !== "");
  return { kind: "key", keys };
}

/** Matches `name=value` and any comma after it. Each side is a word or a JSON scalar. */
const KEY_VALUE_PAIR =
  /^("(?:[^"\\]|\\.)*"|[^\s[\]{}",=]+)=("(?:[^"\\]|\\.)*"|[^\s[\]{}",=]+)(?:,(?=.)|$)/;

function parseKeyPart(text: string | undefined): Json | undefined {
  if (text === undefined) return undefined;
  const isJson = text.startsWith('"') || JSON_WORD.test(text);
  return isJson ? parseStrictJson(text)?.value : text;
}
