// Kustomizations and plugin configurations are parsed and rewritten before kustomize gets them.
// kustomize then sees exactly the paths that `Collector` checked, even if its YAML parser would
// read the original differently from ours.

import { type Document, isAlias, isMap, isScalar, isSeq, type Scalar } from "yaml";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { toPortableJson } from "../../../core/manifests/yaml/strings.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../core/model/object/json.ts";
import { readMappingDocuments } from "../build/document.ts";

/**
 * The prefix that marks a string as an unquoted number, boolean or date in the original. Such a
 * string is written unquoted again, so that kustomize decides its type.
 */
const UNQUOTED_MARK = "\0";
const MAY_BE_TYPED = /^(?:[-+]?\.?\d[\w.+-]*|[-+]?\.(?:inf|nan)|y|n|yes|no|on|off|true|false)$/i;
const STRING_TAG = "tag:yaml.org,2002:str";
const BINARY_TAG = "tag:yaml.org,2002:binary";
/** Inline configurations are padded to this length, which is too long for a file name. */
const INLINE_LENGTH_MIN = 256;

const LEXEMES_MAX = 100_000;

/** The mappings of a file, with aliases and merge keys resolved. Read their strings with `withoutUnquotedMark`. */
export function readCanonical(
  path: string,
  text: string,
  lexemesMax: number = LEXEMES_MAX,
): readonly JsonObject[] {
  return readMappingDocuments(path, text, lexemesMax)
    .map(({ document }) => valueOf(document.contents, { document, path, depth: 0 }))
    .filter(isJsonObject);
}

/** A string from `readCanonical` without its `UNQUOTED_MARK`. */
export function withoutUnquotedMark(value: string): string {
  const rest = value.slice(UNQUOTED_MARK.length);
  return value.startsWith(UNQUOTED_MARK) && MAY_BE_TYPED.test(rest) ? rest : value;
}

export function serializeCanonical(documents: readonly Json[]): string {
  return documents.map(write).join("\n---\n");
}

/**
 * Serializes inline plugin configurations so that the text cannot be a valid path. kustomize tries
 * an entry as a path if it cannot read it as a configuration.
 */
export function serializeInlinePlugins(documents: readonly Json[]): string {
  return serializeCanonical(documents).padEnd(INLINE_LENGTH_MIN);
}

interface ReadContext {
  readonly document: Document;
  readonly path: string;
  readonly depth: number;
}

const DEPTH_MAX = 200;

function valueOf(node: unknown, parentContext: ReadContext): Json {
  const context = { ...parentContext, depth: parentContext.depth + 1 };
  if (context.depth > DEPTH_MAX) {
    const what = `the YAML is nested more than ${DEPTH_MAX} levels deep`;
    const expected = "no alias inside its own anchor";
    throw new RenderError({ where: context.path, what, expected });
  }
  if (isAlias(node)) return valueOf(node.resolve(context.document), context);
  if (isSeq(node)) return node.items.map((item) => valueOf(item, context));
  if (!isMap(node)) return isScalar(node) ? scalarOf(node, context) : null;
  return Object.fromEntries(
    node.items.flatMap(({ key, value }): (readonly [string, Json])[] => {
      const child = valueOf(value, context);
      const name = valueOf(key, context);
      // Treat even a quoted `<<` as a merge key, because kustomize drops the quotes in a plugin's
      // configuration.
      if (name === "<<") {
        const merged = isJsonList(child) ? child.toReversed() : [child];
        return merged.filter(isJsonObject).flatMap((each) => Object.entries(each));
      }
      return [[typeof name === "string" ? name : JSON.stringify(name), child]];
    }),
  );
}

function scalarOf({ value, source = "", type, tag }: Scalar, { path }: ReadContext): Json {
  if (tag === BINARY_TAG) {
    throw new RenderError({ where: path, what: "!!binary is not supported", expected: "text" });
  }
  if (value === null) return null;
  const mayBeTyped = tag === undefined ? type === "PLAIN" : tag !== STRING_TAG;
  return mayBeTyped && MAY_BE_TYPED.test(source) ? UNQUOTED_MARK + source : source;
}

function write(value: Json): string {
  if (isJsonList(value)) return `[${value.map(write).join(", ")}]`;
  if (isJsonObject(value)) {
    const fields = Object.entries(value).map(([key, child]) => `${write(key)}: ${write(child)}`);
    return `{${fields.join(", ")}}`;
  }
  if (typeof value === "string" && withoutUnquotedMark(value) !== value) {
    return withoutUnquotedMark(value);
  }
  // The slash is escaped so that an inline configuration cannot be read as a path with folders.
  return toPortableJson(value).replaceAll("/", String.raw`\u002f`);
}
