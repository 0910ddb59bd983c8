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
  parseJson,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import { PEM } from "./embedded.ts";
import { findPattern, isBlock, isRandom, isWhole, type Pinned } from "./pattern.ts";

/** A field that a chart renders differently each time, such as a password, a certificate or a checksum of one. */
export interface GeneratedField {
  readonly path: readonly PathSegment[];
  /** The field's text in the pinned renders. Absent in a revision that was stored before charts were pinned. */
  readonly pinned?: Pinned;
  /** How the field's value is turned into text. A value that is not a string is written as JSON. */
  readonly encoding?: "base64" | "json";
  /**
   * The render's input strings, which may include the parts of a generated hash. Set only if the
   * output has such a hash.
   */
  readonly hashInputs?: readonly HashInput[] | undefined;
}

/** A string from a chart's values or templates, and the key that holds it. */
export type HashInput = readonly [key: string, text: string];

/** Finds the fields that differ between the plain render of an object and its two pinned renders. */
export function findGeneratedFields(
  body: JsonObject,
  pinnedBodies: readonly JsonObject[],
): readonly GeneratedField[] {
  function compare(path: readonly PathSegment[]): readonly GeneratedField[] {
    const value = valueAt(body, ...path) ?? null;
    const others = pinnedBodies.map((each) => findLiveValue(body, each, path) ?? null);
    if (others.every((other) => isJsonEqual(value, other))) return [];
    if (isJsonObject(value)) return Object.keys(value).flatMap((key) => compare([...path, key]));
    if (isJsonList(value)) {
      const isSameList = others.every((other) => isReordered(value, other));
      return isSameList ? [] : value.flatMap((_, index) => compare([...path, index]));
    }
    const isBase64 =
      isBase64Field(body, path) &&
      [value, ...others].every((each) => decodeBase64Bytes(textAt(each) ?? "-") !== undefined);
    const field: GeneratedField = {
      path,
      ...(isBase64 && { encoding: "base64" }),
      ...(typeof value !== "string" && { encoding: "json" }),
    };
    const [low = "", high = ""] = others.map((other) => decodeValue(field, other));
    return [{ ...field, pinned: [low, high] }];
  }
  return compare([]);
}

export function decodeValue({ encoding }: GeneratedField, value: Json): string {
  if (typeof value !== "string" || encoding === "json") return canonicalText(value);
  return (encoding === "base64" ? decodeBase64Bytes(value) : undefined) ?? value;
}

export function encodeValue({ encoding }: GeneratedField, text: string): Json {
  if (encoding === "json") return parseJson(text) ?? text;
  return encoding === "base64" ? encodeBase64Bytes(text) : text;
}

export function isBase64Field(body: JsonObject, path: readonly PathSegment[]): boolean {
  return (body["kind"] === "Secret" && path[0] === "data") || path.at(-1) === "caBundle";
}

export function hasCertificate({ pinned }: GeneratedField): boolean {
  return pinned?.[0].includes("-----BEGIN CERTIFICATE-----") === true;
}

/** Whether two values differ only in the order of their words, as with the template functions `keys` and `values`. */
export function isReordered(firstValue: Json, secondValue: Json): boolean {
  const [words, secondWords] = [firstValue, secondValue].map((value) =>
    canonicalText(value)
      .split(/(\\n|\W)/)
      .toSorted(),
  );
  return isJsonEqual(words, secondWords);
}

export function isPodMetadata({ path }: GeneratedField): boolean {
  return /template\.metadata\.(?:annotations|labels)\./i.test(path.join("."));
}

/** Whether the field is a pod annotation that rolls the pods when their Secret or ConfigMap changes. */
export function isPodChecksum({ path }: GeneratedField): boolean {
  return /^spec\.template\.metadata\.annotations\..*(?:checksum|hash)/i.test(path.join("."));
}

/**
 * What Git decides about a field. It is empty for a password, and for a checksum of pods, a
 * certificate or a salted hash, whose own rules notice a change.
 */
export function stableTextOf(field: GeneratedField): string {
  const { pinned } = field;
  if (pinned === undefined || isPodChecksum(field)) return "";
  const pattern = findPattern(pinned);
  const isEmpty =
    (isWhole(pattern) && (isRandom(pinned) || isBlock(pinned[0]))) ||
    (pattern.holes.length > 0 && pinned[0].replace(PEM, "").trim() === "");
  return isEmpty ? "" : pinned.join("\n");
}

/** Replaces each generated value with its stable text, so that the body is the same for every render. */
export function withoutGeneratedValues(
  body: JsonObject,
  fields: readonly GeneratedField[],
): JsonObject {
  return fields.reduce((result, field) => setField(result, field.path, stableTextOf(field)), body);
}

/** A manifest's body, which is the same in every render of the same inputs. */
export function stableBodyOf(manifest: {
  readonly body: JsonObject;
  readonly rendering?: { readonly generated: readonly GeneratedField[] } | undefined;
}): JsonObject {
  return withoutGeneratedValues(manifest.body, manifest.rendering?.generated ?? []);
}

/** Names a field in a way that survives the insertion of a list item before it. */
export function fieldIdOf(body: JsonObject, path: readonly PathSegment[]): string {
  const steps = path.map((step, depth) => {
    if (typeof step !== "number" || path[depth + 1] === "name") return step;
    const items = listAt(body, ...path.slice(0, depth));
    const identities = items.map((_, index) => identityOf(items, index));
    const identity = identities[step];
    const twinCount = identities.slice(0, step).filter((each) => each === identity).length;
    return identity === undefined ? step : [identity, twinCount];
  });
  return JSON.stringify(steps);
}

/**
 * Finds the value that another version of an object has at a path of `body`. List items may have moved, so they are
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
  if (identity === undefined) return index;
  const [renderedTwins = [], liveTwins = []] = [rendered, live].map((items) =>
    [...items.keys()].filter((each) => identityOf(items, each) === identity),
  );
  return liveTwins[renderedTwins.indexOf(index)] ?? -1;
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
