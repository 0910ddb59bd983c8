import { decodeBase64Bytes } from "../../../model/base/encoding.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  type PathSegment,
} from "../../../model/object/json.ts";
import type { Manifest } from "../../manifest.ts";
import { type GeneratedField, isBase64Field } from "../generated/generated-fields.ts";
import { fillEmbedded, findEmbedded, findPemBlocks, PEM } from "./embedded.ts";

/** An object of a render, with its live versions. */
export interface RenderedObject {
  readonly manifest: Manifest;
  /** Versions of the live object, newest first. A deleted field is taken from an older version. */
  readonly live: readonly JsonObject[];
  /**
   * Whether a change to the object's generated values would be applied.
   *
   * - `writable`: it is applied.
   * - `frozen`: it exists and is not updated, because of its mode or because it is skipped.
   * - `install-only`: it exists, and is a hook that no upgrade applies.
   * - `optional`: it is absent and may stay so, like a finished hook.
   * - `unknown`: its live values cannot be read.
   */
  readonly access: "writable" | "frozen" | "install-only" | "optional" | "unknown";
}

/**
 * Why the correct value of a generated field cannot be determined. The object is then held. `HOLD_REASONS` in
 * `kept-values.ts` explains each reason.
 */
export type HoldReason =
  | "mixed-text"
  | "list-order"
  | "copies-differ"
  | "certificate-issuer"
  | "certificate-holder"
  | "hash-input"
  | "unknown-source";

/** A string field of an object. Base64 is decoded. */
export interface ObjectText {
  readonly object: RenderedObject;
  readonly path: readonly PathSegment[];
  readonly rendered: string;
}

/**
 * A string field that a chart generates differently in each render. `text` is the value to apply, usually the
 * live one.
 */
export interface GeneratedText extends ObjectText {
  readonly field: GeneratedField;
  /** The value in the second render. */
  readonly other: string;
  readonly live: string | undefined;
  readonly text: string;
  readonly holdReason?: HoldReason | undefined;
  /**
   * Other fields that show the reason to hold, such as a reordered list of user names. Their
   * objects are held too, because applying them would hide the mismatch from the next pass.
   */
  readonly evidence?: readonly ObjectText[];
}

/**
 * The strings of a manifest that are the same in each render, and that help to interpret generated
 * ones.
 */
export interface FixedTexts {
  /** Strings that are short enough to be a password or a list of names. */
  readonly short: readonly Omit<ObjectText, "object">[];
  readonly pemBlocks: readonly string[];
}

/** The fixed strings of each object of the render. */
export type FixedTextsOf = () => readonly (FixedTexts & { readonly object: RenderedObject })[];

const SHORT_LENGTH_MAX = 4096;

export function findFixedTexts({ body, rendering }: Manifest): FixedTexts {
  const generatedPaths = new Set(rendering?.generated.map(({ path }) => path.join("\n")));
  function visit(value: Json, path: readonly PathSegment[]): FixedTexts["short"] {
    if (isJsonList(value)) return value.flatMap((item, index) => visit(item, [...path, index]));
    if (isJsonObject(value)) {
      return Object.entries(value).flatMap(([key, item]) => visit(item, [...path, key]));
    }
    if (typeof value !== "string" || generatedPaths.has(path.join("\n"))) return [];
    return [{ path, rendered: decodeField(body, path, value) }];
  }
  const texts = body["kind"] === "CustomResourceDefinition" ? [] : visit(body, []);
  return {
    short: texts.filter(({ rendered }) => rendered.length <= SHORT_LENGTH_MAX),
    pemBlocks: texts.flatMap(({ rendered }) => findPemBlocks(rendered)),
  };
}

export function decodeField(body: JsonObject, path: readonly PathSegment[], value: string): string {
  return (isBase64Field(body, path) ? decodeBase64Bytes(value) : undefined) ?? value;
}

/**
 * Chooses the text in which the caller replaces the certificates or hashes that match `pattern`.
 * If nothing else in the field is generated, this is normally the rendered text, so that the number
 * of matches and the text around them follow Git.
 */
export function chooseSurroundingText(
  generatedText: GeneratedText,
  pattern: RegExp,
): Pick<GeneratedText, "text" | "holdReason"> {
  const matchCount = findEmbedded(generatedText.rendered, pattern).length;
  const [remainder, otherRemainder] = [generatedText.rendered, generatedText.other].map((text) =>
    fillEmbedded(
      text,
      pattern,
      Array.from({ length: matchCount }, () => ""),
    ),
  );
  const hasSameCount = findEmbedded(generatedText.text, pattern).length === matchCount;
  // Prefer the live text for certificates, so that a difference in white space causes no write.
  const isLiveTextUsable =
    hasSameCount && generatedText.holdReason === undefined && pattern === PEM;
  if (remainder === otherRemainder && !isLiveTextUsable) {
    return { text: generatedText.rendered, holdReason: undefined };
  }
  return {
    text: generatedText.text,
    holdReason: hasSameCount ? generatedText.holdReason : "mixed-text",
  };
}
