import { parseScalar } from "../../../manifests/yaml/scalars.ts";
import {
  isJsonList,
  isJsonObject,
  isNonEmptyCollection,
  type Json,
} from "../../../model/object/json.ts";
import type { EditableText, Quotes, TextStyle } from "./document.ts";
import { spanOf } from "./nodes.ts";
import { indented } from "./text-lines.ts";

/** The options for rendering in block style. */
type BlockFormat = Omit<TextStyle, "eol" | "isJson">;

/** Renders a map or list in block style, or a scalar on one line. */
export function renderBlock(value: Json, format: BlockFormat): readonly string[] {
  if (isJsonList(value) && value.length > 0) {
    return value.flatMap((item) => renderItem(item, format));
  }
  if (isJsonObject(value) && Object.keys(value).length > 0) {
    return Object.entries(value).flatMap(([key, member]) => renderMember(key, member, format));
  }
  return [renderInline(value, format)];
}

/** Renders `- item`. */
function renderItem(item: Json, format: BlockFormat): readonly string[] {
  const literal = format.usesBlockScalars ? renderLiteralBlock(item, 2) : undefined;
  const [first = "", ...otherLines] = literal ?? renderBlock(item, format);
  return [`- ${first}`, ...(literal === undefined ? indented(otherLines, 2) : otherLines)];
}

/** Renders `key: value`. */
function renderMember(key: string, value: Json, format: BlockFormat): readonly string[] {
  const name = renderScalar(key, { quotes: "none", isInFlow: false });
  const literal = format.usesBlockScalars ? renderLiteralBlock(value, format.indent) : undefined;
  if (literal !== undefined) return [`${name}: ${literal[0] ?? ""}`, ...literal.slice(1)];
  if (!isNonEmptyCollection(value)) return [`${name}: ${renderInline(value, format)}`];
  const columns = isJsonList(value) ? format.dashIndent : format.indent;
  return [`${name}:`, ...indented(renderBlock(value, format), columns)];
}

/** Renders a scalar, `{}` or `[]`. */
export function renderInline(value: Json, format: BlockFormat): string {
  return typeof value === "object" && value !== null
    ? JSON.stringify(value)
    : renderScalar(value, { quotes: format.quotes, isInFlow: false });
}

/**
 * Renders a multi-line string as a literal block: the `|` header, then its lines indented by
 * `columns`. Returns `undefined` for other values, and for strings that a literal block cannot
 * represent.
 */
export function renderLiteralBlock(value: Json, columns: number): readonly string[] | undefined {
  if (typeof value !== "string" || !value.includes("\n")) return undefined;
  const endsInLineBreak = value.endsWith("\n");
  const lines = (endsInLineBreak ? value.slice(0, -1) : value).split("\n");
  // Trailing blank lines or leading whitespace would need block indicators that are easy to
  // misread.
  const isRepresentable = /^[^\s]/.test(value) && lines.at(-1) !== "" && lines.every(isLiteralLine);
  return isRepresentable ? [endsInLineBreak ? "|" : "|-", ...indented(lines, columns)] : undefined;
}

function isLiteralLine(line: string): boolean {
  return isPrintable(line.replaceAll("\t", "")) && !/^\s+$/.test(line);
}

/** The options for flow style. */
interface FlowFormat {
  readonly isJson: boolean;
  readonly quotes: Quotes;
  /** The space after a colon or comma. */
  readonly space: "" | " ";
}

/** Renders a value on one line in flow style. */
export function renderFlow(value: Json, format: FlowFormat): string {
  if (isJsonList(value)) {
    return `[${value.map((item) => renderFlow(item, format)).join(`,${format.space}`)}]`;
  }
  if (isJsonObject(value)) {
    const members = Object.entries(value).map(
      ([key, member]) => renderFlowKey(key, format) + renderFlow(member, format),
    );
    return `{${members.join(`,${format.space}`)}}`;
  }
  const quotes = format.isJson ? "double" : format.quotes;
  return renderScalar(value, { quotes, isInFlow: true });
}

/** Renders `key: ` in flow style. */
export function renderFlowKey(key: string, format: FlowFormat): string {
  const name = renderScalar(key, { quotes: format.isJson ? "double" : "none", isInFlow: true });
  // After an unquoted key, YAML requires a space after the colon.
  return `${name}:${name.startsWith('"') ? format.space : " "}`;
}

interface ScalarFormat {
  readonly quotes: Quotes;
  /** The scalar is inside a flow collection, where commas and brackets end a plain scalar. */
  readonly isInFlow: boolean;
}

/** Renders a scalar on one line, so that kubectl parses it as the same value. */
function renderScalar(value: Json, format: ScalarFormat): string {
  if (typeof value !== "string") return JSON.stringify(value);
  if (format.quotes === "none" && canBePlain(value, format.isInFlow)) return value;
  if (format.quotes === "single" && isPrintable(value)) return `'${value.replaceAll("'", "''")}'`;
  return doubleQuoted(value);
}

/** A plain scalar cannot start with a YAML indicator, except for a dash as in `-v` or `--flag`. */
const PLAIN_START = /^(?:[^\s\-?:,[\]{}#&*!|>'"%@`=<~]|-(?=[A-Za-z0-9-])(?!--))/;
const ENDS_PLAIN_SCALAR = /:(?:\s|$)|\s#|\s$/;
const FLOW_INDICATOR = /[,[\]{}]|:[,[\]{}"']/;
/** Strings that some YAML parsers read as a date, time or number. */
const AMBIGUOUS_SCALAR =
  /^(?:\d{4}-\d|[-+]?\d+(?::[0-5]?\d)+|0[xob]|[-+]?[\d_]+$|[-+]?\d+(?:\.\d*)?e[-+]?\d+$|[-+]?\.|\.\.\.)/i;

function canBePlain(text: string, isInFlow: boolean): boolean {
  if (!PLAIN_START.test(text) || ENDS_PLAIN_SCALAR.test(text) || !isPrintable(text)) return false;
  if (AMBIGUOUS_SCALAR.test(text) || (isInFlow && FLOW_INDICATOR.test(text))) return false;
  const parsed = parseScalar(text);
  return parsed.kind === "text" && parsed.value === text;
}

/** Whether a string has no line breaks, control characters or invisible characters. */
function isPrintable(text: string): boolean {
  return !INVISIBLE_CHARACTER.test(text);
}

/**
 * Characters that are escaped so that a reviewer can see them, including zero-width and
 * bidirectional controls. Those above U+FFFF are not escaped, because YAML and JSON have no common
 * escape for them.
 */
const INVISIBLE_CHARACTER =
  /[\p{Cc}\p{Cs}\u2028\u2029\uFFFE\uFFFF]|(?![\u{10000}-\u{10FFFF}])[\p{Cf}\p{Co}]/u;
const INVISIBLE_CHARACTERS = new RegExp(INVISIBLE_CHARACTER, "gu");

/**
 * Renders a double-quoted YAML string. JSON's escapes are a subset of YAML's.
 *
 * @see https://yaml.org/spec/1.2.2/#731-double-quoted-style
 */
function doubleQuoted(text: string): string {
  return JSON.stringify(text).replaceAll(
    INVISIBLE_CHARACTERS,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Detects the flow format of a node, falling back to the style of the whole text. */
export function flowFormatOf({ text, style }: EditableText, node: unknown): FlowFormat {
  const span = spanOf(text, node);
  const nodeText = span === undefined ? "" : text.slice(span.start, span.end);
  const isJson = style.isJson || /^\{\s*"/.test(nodeText);
  const isCompact =
    /^[{[]\s*"(?:[^"\\]|\\.)*"[:,]\S/.test(nodeText) || /^\[[^\s,]+,\S/.test(nodeText);
  return { isJson, quotes: isJson ? "double" : "none", space: isCompact ? "" : " " };
}
