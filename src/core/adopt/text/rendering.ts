import { parseScalar } from "../../manifest/yaml/scalars.ts";
import { isJsonList, isJsonObject, type Json } from "../../object/json.ts";
import type { OpenText } from "./document.ts";
import { spanOf } from "./nodes.ts";
import { indented } from "./text-lines.ts";

/** Lines that begin in the column of their parent's children. */
interface BlockWish {
  readonly indent: number;
  readonly dashIndent: number;
  readonly quotes: Quotes;
  readonly hasBlockTexts: boolean;
}

/** Whether a value is written over several lines in block style. */
export function isBlock(value: Json): boolean {
  if (isJsonList(value)) return value.length > 0;
  return isJsonObject(value) && Object.keys(value).length > 0;
}

/** A map's or list's lines in block style, or a scalar's one line. */
export function renderBlock(value: Json, wish: BlockWish): readonly string[] {
  if (isJsonList(value) && value.length > 0) {
    return value.flatMap((item) => renderItem(item, wish));
  }
  if (isJsonObject(value) && Object.keys(value).length > 0) {
    return Object.entries(value).flatMap(([key, member]) => renderMember(key, member, wish));
  }
  return [renderInline(value, wish)];
}

/** `- item`, over as many lines as it takes. */
export function renderItem(item: Json, wish: BlockWish): readonly string[] {
  const literal = wish.hasBlockTexts ? literalOf(item, 2) : undefined;
  const [first = "", ...rest] = literal ?? renderBlock(item, wish);
  return [`- ${first}`, ...(literal === undefined ? indented(rest, 2) : rest)];
}

/** `key: value`, over as many lines as it takes. */
export function renderMember(key: string, value: Json, wish: BlockWish): readonly string[] {
  const name = renderScalar(key, { quotes: "none", isInFlow: false });
  const literal = wish.hasBlockTexts ? literalOf(value, wish.indent) : undefined;
  if (literal !== undefined) return [`${name}: ${literal[0] ?? ""}`, ...literal.slice(1)];
  if (!isBlock(value)) return [`${name}: ${renderInline(value, wish)}`];
  const columns = isJsonList(value) ? wish.dashIndent : wish.indent;
  return [`${name}:`, ...indented(renderBlock(value, wish), columns)];
}

/** A scalar, `{}` or `[]`. */
function renderInline(value: Json, wish: BlockWish): string {
  return typeof value === "object" && value !== null
    ? JSON.stringify(value)
    : renderScalar(value, { quotes: wish.quotes, isInFlow: false });
}

/**
 * A text of several lines as a literal block (`|`): its head, then its lines, deeper by `columns` than its parent. `undefined` for
 * what is no such text, or cannot be written so.
 */
export function literalOf(value: Json, columns: number): readonly string[] | undefined {
  if (typeof value !== "string" || !value.includes("\n")) return undefined;
  const isEnded = value.endsWith("\n");
  const lines = (isEnded ? value.slice(0, -1) : value).split("\n");
  // Empty lines at the end, or blanks at the begin, would need marks that are easily misread.
  const isFit = /^[^\s]/.test(value) && lines.at(-1) !== "" && lines.every(isLiteralLine);
  return isFit ? [isEnded ? "|" : "|-", ...indented(lines, columns)] : undefined;
}

function isLiteralLine(line: string): boolean {
  return isPrintable(line.replaceAll("\t", "")) && !/^\s+$/.test(line);
}

/** How a map or list between brackets is written. */
interface FlowWish {
  readonly isJson: boolean;
  readonly quotes: Quotes;
  /** After a colon or comma. */
  readonly space: "" | " ";
}

/** A value on one line, as between brackets. */
export function renderFlow(value: Json, wish: FlowWish): string {
  if (isJsonList(value)) {
    return `[${value.map((item) => renderFlow(item, wish)).join(`,${wish.space}`)}]`;
  }
  if (isJsonObject(value)) {
    const members = Object.entries(value).map(([key, member]) =>
      renderFlowMember(key, member, wish),
    );
    return `{${members.join(`,${wish.space}`)}}`;
  }
  const quotes = wish.isJson ? "double" : wish.quotes;
  return renderScalar(value, { quotes, isInFlow: true });
}

/** `key: value` between brackets. */
export function renderFlowMember(key: string, value: Json, wish: FlowWish): string {
  const name = renderScalar(key, { quotes: wish.isJson ? "double" : "none", isInFlow: true });
  // Without quotes before it a colon needs its space.
  const space = name.startsWith('"') ? wish.space : " ";
  return `${name}:${space}${renderFlow(value, wish)}`;
}

/** A map or list between brackets over several lines, as JSON is often written. */
export function renderTallFlow(
  value: Json,
  at: { readonly indent: number; readonly column: number; readonly eol: string },
): string {
  const [first = "", ...rest] = JSON.stringify(value, null, at.indent).split("\n");
  return [first, ...indented(rest, at.column)].join(at.eol);
}

/** How a text is quoted where nothing forces another way. */
export type Quotes = "none" | "single" | "double";

interface ScalarWish {
  readonly quotes: Quotes;
  /** It stands between brackets, where commas and brackets end a word. */
  readonly isInFlow: boolean;
}

/** A scalar (null, boolean, number, text) on one line, so that kubectl reads it as this very value. */
export function renderScalar(value: Json, wish: ScalarWish): string {
  if (typeof value !== "string") return JSON.stringify(value);
  if (wish.quotes === "none" && isPlain(value, wish.isInFlow)) return value;
  if (wish.quotes === "single" && isPrintable(value)) return `'${value.replaceAll("'", "''")}'`;
  return doubleQuoted(value);
}

/** Characters that YAML has no use for at the begin of a word, but for a dash before a letter. */
const FIRST = /^(?:[^\s\-?:,[\]{}#&*!|>'"%@`=<~]|-(?=[A-Za-z0-9-])(?!--))/;
const ENDS_WORD = /:(?:\s|$)|\s#|\s$/;
const FLOW_MARK = /[,[\]{}]|:[,[\]{}"']/;
/** Texts that other readers take for a date, a time or a number. */
const LOOKS_OTHERWISE =
  /^(?:\d{4}-\d|[-+]?\d+(?::[0-5]?\d)+|0[xob]|[-+]?[\d_]+$|[-+]?\d+(?:\.\d*)?e[-+]?\d+$|[-+]?\.|\.\.\.)/i;

function isPlain(text: string, isInFlow: boolean): boolean {
  if (!FIRST.test(text) || ENDS_WORD.test(text) || !isPrintable(text)) return false;
  if (LOOKS_OTHERWISE.test(text) || (isInFlow && FLOW_MARK.test(text))) return false;
  const read = parseScalar(text);
  return read.kind === "text" && read.value === text;
}

/** On one line, without what YAML or a screen would not show as it is. */
function isPrintable(text: string): boolean {
  return !HIDDEN.test(text);
}

/**
 * Whoever reviews the edit has to see what is merged: so also what shows nothing, or turns the direction of a text. Above U+FFFF
 * YAML and JSON have no escape in common.
 */
const HIDDEN = /[\p{Cc}\p{Cs}\u2028\u2029\uFFFE\uFFFF]|(?![\u{10000}-\u{10FFFF}])[\p{Cf}\p{Co}]/u;
const EVERY_HIDDEN = new RegExp(HIDDEN, "gu");

/** @see https://yaml.org/spec/1.2.2/#731-double-quoted-style JSON's escapes are among YAML's */
function doubleQuoted(text: string): string {
  return JSON.stringify(text).replaceAll(
    EVERY_HIDDEN,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** How the text between the brackets of a node is written, or of the whole text where it shows nothing. */
export function flowWishOf({ text, style }: OpenText, node: unknown): FlowWish {
  const span = spanOf(text, node);
  const written = span === undefined ? "" : text.slice(span.start, span.end);
  const isJson = style.isJson || /^\{\s*"/.test(written);
  const isTight = /^[{[]\s*"(?:[^"\\]|\\.)*"[:,]\S/.test(written) || /^\[[^\s,]+,\S/.test(written);
  return { isJson, quotes: isJson ? "double" : "none", space: isTight ? "" : " " };
}

export function quotesIn({ style }: OpenText): Quotes {
  return style.isJson ? "double" : "none";
}
