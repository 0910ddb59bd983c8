import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { decodeBase64Bytes, encodeBase64Bytes } from "../../../model/base/encoding.ts";
import {
  canonicalText,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import {
  extractGeneratedValues,
  fillPattern,
  findTextPattern,
  type TextPattern,
  withDeletedLines,
} from "./generated-text.ts";

/** A field that a chart renders differently each time, such as a password, a certificate or a checksum of one. */
export interface GeneratedField {
  readonly path: readonly PathSegment[];
  /** The fixed and generated parts of the string. Absent if the field is not a string. */
  readonly pattern?: TextPattern;
  /** Whether the field is base64. `pattern` then describes the decoded bytes. */
  readonly isBase64?: boolean;
  /** The field's decoded value in the second render. Charts are rendered twice to find generated fields. */
  readonly other?: string;
  /**
   * The render's input strings, which may include the password of a salted hash. Set only if the
   * output has such a hash.
   */
  readonly hashInputs?: readonly HashInput[] | undefined;
}

/** A string from a chart's values or templates, and the key that holds it. */
export type HashInput = readonly [key: string, text: string];

/** Finds the fields that differ between two renders of one object. */
export function findGeneratedFields(
  first: JsonObject,
  second: JsonObject,
): readonly GeneratedField[] {
  function compare(path: readonly PathSegment[]): readonly GeneratedField[] {
    const [firstValue = null, secondValue = null] = [first, second].map((body) =>
      valueAt(body, ...path),
    );
    if (isJsonEqual(firstValue, secondValue) || isReordered(firstValue, secondValue)) return [];
    if (typeof firstValue === "string" && typeof secondValue === "string") {
      const [bytes, secondBytes] = isBase64Field(first, path)
        ? [firstValue, secondValue].map(decodeBase64Bytes)
        : [];
      return bytes === undefined || secondBytes === undefined
        ? [{ path, pattern: findTextPattern(firstValue, secondValue), other: secondValue }]
        : [
            {
              path,
              pattern: findTextPattern(bytes, secondBytes),
              isBase64: true,
              other: secondBytes,
            },
          ];
    }
    if (isJsonList(firstValue)) return firstValue.flatMap((_, index) => compare([...path, index]));
    return isJsonObject(firstValue)
      ? Object.keys(firstValue).flatMap((key) => compare([...path, key]))
      : [{ path }];
  }
  return compare([]);
}

export function isBase64Field(body: JsonObject, path: readonly PathSegment[]): boolean {
  return (body["kind"] === "Secret" && path[0] === "data") || path.at(-1) === "caBundle";
}

/**
 * Whether two values differ only in the order of their words, as with Helm's template functions
 * `keys` and `values`, whose order is random. Treating such a field as generated would hide later
 * changes to it.
 */
function isReordered(firstValue: Json, secondValue: Json): boolean {
  const [words, secondWords] = [firstValue, secondValue].map((value) =>
    canonicalText(value)
      .split(/(\\n|\W)/)
      .toSorted(),
  );
  return isJsonEqual(words, secondWords);
}

/** Empties the generated values, so that the body is the same for every render. */
export function withoutGeneratedValues(
  body: JsonObject,
  fields: readonly GeneratedField[],
): JsonObject {
  return fields.reduce(
    (result, { path, pattern = [] }) => setField(result, path, fillPattern(pattern, [])),
    body,
  );
}

export interface GeneratedObject {
  readonly body: JsonObject;
  readonly fields: readonly GeneratedField[];
  /** Versions of the live object, newest first. A deleted field is taken from an older version. */
  readonly live: readonly JsonObject[];
}

const HASH_INPUTS_PATH = ["metadata", "annotations", CONTROL_KEYS.hashInputs];

/**
 * Replaces the generated fields of the body with their live values, without checking that those are
 * still valid. The live annotation `lockstep.dev/hash-inputs` is copied too.
 *
 * @returns The body, and `conflicts`: fields whose live text does not fit the pattern. They keep
 * the whole live text.
 */
export function keepLiveValues(object: GeneratedObject): {
  readonly body: JsonObject;
  readonly conflicts: readonly GeneratedField[];
} {
  const conflicts: GeneratedField[] = [];
  const inputsHash = textAt(object.live[0], ...HASH_INPUTS_PATH);
  let body =
    inputsHash === undefined ? object.body : setField(object.body, HASH_INPUTS_PATH, inputsHash);
  for (const field of object.fields) {
    const { path, pattern, isBase64 = false } = field;
    const live = findLiveField(object, field);
    const values = liveValuesOf(field, live);
    if (pattern !== undefined && values !== undefined) {
      const text = fillPattern(pattern, values);
      body = setField(body, path, isBase64 ? encodeBase64Bytes(text) : text);
    } else if (live !== undefined) {
      if (pattern !== undefined) conflicts.push(field);
      body = setField(body, path, live);
    }
  }
  return { body, conflicts };
}

function liveValuesOf(
  { pattern, isBase64 }: GeneratedField,
  live: Json | undefined,
): readonly string[] | undefined {
  if (pattern === undefined || typeof live !== "string") return undefined;
  return extractGeneratedValues(
    pattern,
    isBase64 === true ? (decodeBase64Bytes(live) ?? "") : live,
  );
}

/** The field's newest live value. Deleted generated lines are restored from an older version. */
export function findLiveField(
  { body, live }: GeneratedObject,
  field: GeneratedField,
): Json | undefined {
  const [newest, older] = live
    .map((object) => findLiveValue(body, object, field.path))
    .filter((value) => value !== undefined);
  const { pattern, isBase64 = false } = field;
  if (pattern === undefined || newest === older) return newest;
  if (typeof newest !== "string" || typeof older !== "string") return newest;
  const [text, olderText] = isBase64 ? [newest, older].map(decodeBase64Bytes) : [newest, older];
  if (text === undefined || olderText === undefined) return newest;
  const restored = withDeletedLines(pattern, text, olderText);
  if (restored === text) return newest;
  return isBase64 ? encodeBase64Bytes(restored) : restored;
}

/**
 * Finds the live value at a path of the rendered object. List items may have moved, so they are
 * matched by name, and arguments by the preceding flag.
 */
export function findLiveValue(
  body: Json | undefined,
  live: Json | undefined,
  [step, ...path]: readonly PathSegment[],
): Json | undefined {
  if (step === undefined) return live;
  // An item whose name is itself generated can be found only by its position.
  const mayHaveMoved = typeof step === "number" && path[0] !== "name";
  const liveStep = mayHaveMoved ? findLiveItemIndex(listAt(body), listAt(live), step) : step;
  return findLiveValue(valueAt(body, step), valueAt(live, liveStep), path);
}

function findLiveItemIndex(
  rendered: readonly Json[],
  live: readonly Json[],
  index: number,
): number {
  const identity = identityOf(rendered, index);
  if (identity === undefined || identity === identityOf(live, index)) return index;
  return live.findIndex((_, liveIndex) => identityOf(live, liveIndex) === identity);
}

/** What identifies a list item: its `name`, or for an argument its own `--flag=` or the flag before it. */
function identityOf(items: readonly Json[], index: number): string | undefined {
  const item = items[index];
  if (typeof item !== "string") return textAt(item, "name");
  return (/^--?[\w.-]+=/.exec(item) ?? /^--?[\w.-]+$/.exec(textAt(items, index - 1) ?? ""))?.[0];
}

export function setField(
  body: JsonObject,
  [key = "", ...remainder]: readonly PathSegment[],
  value: Json,
): JsonObject {
  return { ...body, [key]: setValue(valueAt(body, key), remainder, value) };
}

function setValue(target: Json | undefined, path: readonly PathSegment[], value: Json): Json {
  const [step, ...remainder] = path;
  if (step === undefined) return value;
  if (!isJsonList(target)) return setField(isJsonObject(target) ? target : {}, path, value);
  return target.map((item, index) => (index === step ? setValue(item, remainder, value) : item));
}
