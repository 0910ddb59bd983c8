/** A JSON value from the Kubernetes API or parsed YAML. It is treated as immutable. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;

/**
 * A JSON object with untrusted keys. Never look up `__proto__`. Copy the object with spread syntax.
 */
export interface JsonObject {
  readonly [key: string]: Json;
}

/** One step into a JSON value: a key of an object or an index of a list. */
export type PathSegment = string | number;

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function isJsonList(value: unknown): value is readonly Json[] {
  return Array.isArray(value);
}

/** The items of a list with their indexes, or the members of an object with their keys. */
export function membersOf(value: Json | undefined): readonly (readonly [PathSegment, Json])[] {
  if (isJsonList(value)) return [...value.entries()];
  return isJsonObject(value) ? Object.entries(value) : [];
}

/** Whether a value is null, `[]` or `{}`, which the server omits. */
export function isEmptyValue(value: Json | undefined): boolean {
  if (isJsonList(value)) return value.length === 0;
  return value === null || (isJsonObject(value) && Object.keys(value).length === 0);
}

export function isNonEmptyCollection(value: Json): boolean {
  return typeof value === "object" && !isEmptyValue(value);
}

/**
 * The value at `steps`, or `undefined` if a step is missing. Inherited properties count as missing.
 */
export function valueAt(
  value: Json | undefined,
  ...steps: readonly PathSegment[]
): Json | undefined {
  return follow(value, steps);
}

function follow(value: Json | undefined, steps: readonly PathSegment[]): Json | undefined {
  let current: Json | undefined = value;
  for (let depth = 0; depth < steps.length; depth += 1) {
    current = childOf(current, steps[depth] ?? "");
    if (current === undefined) return undefined;
  }
  return current;
}

export function objectAt(
  value: Json | undefined,
  ...steps: readonly PathSegment[]
): JsonObject | undefined {
  const found = follow(value, steps);
  return isJsonObject(found) ? found : undefined;
}

/** The list at `steps`, empty when there is none. */
export function listAt(value: Json | undefined, ...steps: readonly PathSegment[]): readonly Json[] {
  const found = follow(value, steps);
  return isJsonList(found) ? found : [];
}

export function textAt(
  value: Json | undefined,
  ...steps: readonly PathSegment[]
): string | undefined {
  const found = follow(value, steps);
  return typeof found === "string" ? found : undefined;
}

/** The strings in the list at `steps`. Other items are skipped. */
export function textsAt(
  value: Json | undefined,
  ...steps: readonly PathSegment[]
): readonly string[] {
  return listAt(value, ...steps).filter((each) => typeof each === "string");
}

export function numberAt(
  value: Json | undefined,
  ...steps: readonly PathSegment[]
): number | undefined {
  const found = follow(value, steps);
  return typeof found === "number" ? found : undefined;
}

/** Deep equality, in which the order of list items matters and the order of keys does not. */
export function isJsonEqual(a: Json | undefined, b: Json | undefined): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object") return false;
  if (isJsonList(a) && isJsonList(b)) {
    return a.length === b.length && a.every((item, index) => isJsonEqual(item, b[index]));
  }
  if (!isJsonObject(a) || !isJsonObject(b)) return false;
  const keys = Object.keys(a);
  if (keys.length !== Object.keys(b).length) return false;
  for (const key of keys) if (!Object.hasOwn(b, key) || !isJsonEqual(a[key], b[key])) return false;
  return true;
}

/** Whether the keys are sorted at every depth, so that `JSON.stringify` gives the canonical text. */
export function hasSortedKeys(value: Json | undefined): boolean {
  if (typeof value !== "object" || value === null) return true;
  if (isJsonList(value)) return value.every(hasSortedKeys);
  let last = "";
  for (const key of Object.keys(value)) {
    if (key < last || !hasSortedKeys(value[key])) return false;
    last = key;
  }
  return true;
}

const canonicalObjects = new WeakSet<object>();

/** Lets `canonicalText` leave a large object with sorted keys to `JSON.stringify`. Nothing may modify it afterwards. */
export function markIfCanonical(object: JsonObject): void {
  if (hasSortedKeys(object)) canonicalObjects.add(object);
}

export function isMarkedCanonical(object: object): object is JsonObject {
  return canonicalObjects.has(object);
}

/** JSON text with sorted keys: equal values give equal text, so it can be hashed. */
export function canonicalText(value: Json): string {
  if (isJsonList(value)) return `[${value.map(canonicalText).join(",")}]`;
  if (!isJsonObject(value) || canonicalObjects.has(value)) return JSON.stringify(value);
  // This runs for every object in every pass, so it avoids building an array.
  let members = "";
  for (const key of Object.keys(value).toSorted()) {
    const member = value[key];
    if (member === undefined) continue;
    members += `${members === "" ? "" : ","}${JSON.stringify(key)}:${canonicalText(member)}`;
  }
  return `{${members}}`;
}

/** JSON leaves these characters as they are, but YAML 1.1 refuses them or reads them as line breaks. */
const NOT_LITERAL_IN_YAML = /[\u007F-\u009F\u2028\u2029\uFEFF\uFFFE\uFFFF]/g;

/** JSON that a YAML parser reads as the same value. */
export function toJsonForYaml(value: Json): string {
  return JSON.stringify(value).replace(
    NOT_LITERAL_IN_YAML,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Call this before a recursive function gets untrusted JSON: `JSON.parse` accepts any depth. */
export function isDeeperThan(depthMax: number, value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  return depthMax === 0 || Object.values(value).some((each) => isDeeperThan(depthMax - 1, each));
}

function childOf(value: Json | undefined, step: PathSegment): Json | undefined {
  if (typeof step === "number") return isJsonList(value) ? value[step] : undefined;
  if (!isJsonObject(value)) return undefined;
  const child = value[step];
  // Inherited properties are functions or `__proto__`. Calling `hasOwn` for every key would be
  // several times slower.
  const mayBeInherited = typeof child === "function" || step === "__proto__";
  return mayBeInherited && !Object.hasOwn(value, step) ? undefined : child;
}

/** `undefined` if the text is not valid JSON. */
export function parseJson(text: string): Json | undefined {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- JSON text gives JSON
    return JSON.parse(text) as Json;
  } catch {
    return undefined;
  }
}

/** Limits the depth of untrusted JSON, so that it cannot overflow the stack. */
const DEPTH_MAX = 32;

const STRING = /"(?:[^"\\]|\\.)*"/g;

/**
 * Parses JSON that must survive a round trip, such as a `k:` or `v:` key in `managedFields`.
 * @returns `undefined` if the text is invalid, is nested too deeply, repeats a key, or has a number
 * beyond 2^53.
 * @see https://www.rfc-editor.org/rfc/rfc8259
 */
export function parseStrictJson(text: string): { readonly value: Json } | undefined {
  const value = parseJson(text);
  if (value === undefined || !isWithinLimits(value, DEPTH_MAX)) return undefined;
  // Detect repeated keys: outside of strings a colon follows each key, but `JSON.parse` keeps a
  // repeated key only once.
  const sourceKeyCount = text.replaceAll(STRING, "").split(":").length - 1;
  return sourceKeyCount === countKeys(value) ? { value } : undefined;
}

function isWithinLimits(value: Json, depthLeft: number): boolean {
  if (depthLeft === 0) return false;
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return true;
  return Object.values(value).every((each) => isWithinLimits(each, depthLeft - 1));
}

function countKeys(value: Json): number {
  if (typeof value !== "object" || value === null) return 0;
  const members = Object.values(value);
  const ownKeyCount = isJsonList(value) ? 0 : members.length;
  return members.reduce<number>((sum, each) => sum + countKeys(each), ownKeyCount);
}

/** Adds entries to the map at `path`, and creates the map if it is missing. */
export function mergeAt(
  body: JsonObject,
  path: readonly string[],
  entries: readonly (readonly [string, string])[],
): JsonObject {
  if (entries.length === 0) return body;
  const [field, ...remainingPath] = path;
  if (field === undefined) return { ...body, ...Object.fromEntries(entries) };
  return { ...body, [field]: mergeAt(objectAt(body, field) ?? {}, remainingPath, entries) };
}
