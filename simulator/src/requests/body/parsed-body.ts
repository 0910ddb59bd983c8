import { parseYaml } from "../../../../src/core/manifests/yaml/parser.ts";
import { quoted } from "../../../../src/core/model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { tooLargeToStore } from "../../base/status-error.ts";
import { scanJson } from "./json-scan.ts";

/** A parsed body, or its syntax error. */
export type ParsedBody =
  | {
      readonly ok: true;
      readonly value: Json;
      /** Repeated keys of a JSON text, with their offsets. */
      readonly duplicates: ReadonlyMap<string, number>;
      /**
       * The errors for duplicate keys of a YAML text, such as `line 4: key "b" already set in map`.
       */
      readonly duplicateKeyErrors: readonly string[];
    }
  | { readonly ok: false; readonly error: string };

/** The token limit for a YAML body. Parsing this many takes up to a second. */
const YAML_TOKENS_MAX = 400_000;
/**
 * Matches an integer that may be too long for a double. `JSON.parse` would round it silently, so such a
 * body goes to the YAML parser, which rejects it.
 */
const LONG_NUMBER = /[0-9]{16}/;

/** Parses JSON, with the error messages of Go's decoder. Integers beyond 2^53 lose precision. */
export function parseJsonBody(text: string): ParsedBody {
  const { error, duplicates } = scanJson(text, { withOffsets: false });
  if (error !== undefined) return { ok: false, error };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- JSON text gives JSON
  return { ok: true, value: JSON.parse(text) as Json, duplicates, duplicateKeyErrors: [] };
}

/**
 * Parses the first YAML document. Empty input is null. Errors start with `yaml: `, as in Go.
 * @throws {StatusError} 500 if the document is too large once its aliases are expanded.
 */
export function parseYamlBody(text: string): ParsedBody {
  const json = parseAsJson(text);
  if (json !== undefined) return json;
  const [document] = parseYaml(text, { lexemesMax: YAML_TOKENS_MAX, aliasedLengthMax: Infinity });
  if (document === undefined) {
    return { ok: true, value: null, duplicates: new Map(), duplicateKeyErrors: [] };
  }
  const duplicateKeyErrors: string[] = [];
  for (const { what: description, line, repeatedKey } of document.problems) {
    if (repeatedKey === undefined) {
      return { ok: false, error: `yaml: line ${String(line)}: ${description}` };
    }
    duplicateKeyErrors.push(`line ${String(line)}: key ${quoted(repeatedKey)} already set in map`);
  }
  checkSize(document.value);
  return { ok: true, value: document.value, duplicates: new Map(), duplicateKeyErrors };
}

/**
 * The fast path for a YAML body that is JSON, as most are. Returns `undefined` if the YAML parser
 * is needed.
 */
function parseAsJson(text: string): ParsedBody | undefined {
  if (!text.startsWith("{") || LONG_NUMBER.test(text)) return undefined;
  const parsed = parseJsonBody(text);
  return parsed.ok && parsed.duplicates.size === 0 ? parsed : undefined;
}

/**
 * Go's name for the type of a JSON value that is not an object. Returns `undefined` for an object, and
 * for null, which Go decodes as an empty object.
 */
export function nonObjectType(value: Json): string | undefined {
  if (value === null || isJsonObject(value)) return undefined;
  if (Array.isArray(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value;
}

/** Returns the value if it is an object, and otherwise an empty object. */
export function objectOrEmpty(value: Json): JsonObject {
  return isJsonObject(value) ? value : {};
}

/**
 * The size above which `checkSize` rejects an object. It is the limit of a request body, and twice the
 * limit of a stored object. The check only avoids work on huge objects, so it need not be exact.
 */
const OBJECT_BYTES_MAX = 3 * 1024 * 1024;

/**
 * Rejects an object early if defaults, JSON patch copies or YAML aliases have made it far too large.
 * @throws {StatusError} 500, the same error that the store gives for an oversized object.
 */
export function checkSize(value: Json): void {
  let size = 0;
  const stack: Json[] = [value];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    size += shallowSize(next);
    if (size > OBJECT_BYTES_MAX) throw tooLargeToStore();
    if (isJsonList(next)) for (const item of next) stack.push(item);
    else if (isJsonObject(next)) for (const member of Object.values(next)) stack.push(member);
  }
}

/** The value's approximate JSON length, without its children. */
function shallowSize(value: Json): number {
  if (typeof value === "string") return value.length + 2;
  if (isJsonList(value)) return value.length + 2;
  if (!isJsonObject(value)) return 1;
  let size = 2;
  for (const key of Object.keys(value)) size += key.length + 4;
  return size;
}
