// Most manifests use a small part of YAML, which can be read line by line at a fraction of the full parser's cost.
// This reader reports no errors: anything unusual or wrong goes to the full parser.

import { type Json, objectAt, type PathSegment, valueAt } from "../../model/object/json.ts";
import type { TextPosition, YamlDocument } from "./document.ts";
import { parseYaml } from "./parser.ts";
import { keyText, resolveScalar, type YamlDialect } from "./scalars.ts";

/**
 * Larger or deeper documents go to the full parser. That parser has higher limits, so this reader
 * never has to report an exceeded limit.
 */
const DOCUMENT_LENGTH_MAX = 256 * 1024;
const DEPTH_MAX = 64;

/** White space other than space and line feed, control characters, directives and document markers. */
const UNSUPPORTED_TEXT = /[^\S \n]|[^\P{Cc}\n]|^(?:%|---|\.\.\.)/mu;
const KEY = /^([\w./][\w./-]{0,511}|"[^"\\]{0,512}"|'[^']{0,512}'):(?: +|$)/;
const DASH = /^-(?: +|$)/;
const QUOTED = /^(?:"(?:[^"\\]|\\["\\nrt])*"|'(?:[^']|'')*')/;
const PLAIN_START = /^(?:[^-?:,[\]{}#&*!|>'"%@`]|-[^ ])/;
const PLAIN_IN_FLOW = /^-{0,2}[\w./](?:[\w./=-]|:\w)*/;
const LINE_END = /^(?: *$| +#)/;

const UNSUPPORTED = new Error("outside the common subset of YAML");

/** The same as `parseYaml`, except that empty documents may be left out. */
export function* parseManifestYaml(
  text: string,
  dialect: YamlDialect = "kubectl",
): Generator<YamlDocument> {
  const marker = /(?<=^|\n)--- *(?:\n|$)/g;
  let markerStart = 0;
  let start = 0;
  let linesBefore = 0;
  while (start < text.length) {
    const end = marker.exec(text)?.index ?? text.length;
    const result = readDocument(text.slice(start, end), linesBefore, dialect);
    if (result === undefined) {
      // Leading line breaks keep the full parser's line numbers correct.
      const rest = "\n".repeat(Math.max(linesBefore - 1, 0)) + text.slice(markerStart);
      yield* parseYaml(rest, undefined, undefined, dialect);
      return;
    }
    if (result.document !== undefined) yield result.document;
    if (end === text.length) return;
    linesBefore += result.lineCount;
    markerStart = end;
    start = marker.lastIndex;
  }
}

/** Reads one document, or returns `undefined` if it needs the full parser. */
function readDocument(
  text: string,
  linesBefore: number,
  dialect: YamlDialect,
): { readonly document?: YamlDocument; readonly lineCount: number } | undefined {
  if (text.length > DOCUMENT_LENGTH_MAX || UNSUPPORTED_TEXT.test(text)) return undefined;
  const lines = text.split("\n");
  const lineCount = lines.length;
  const firstContentLine = lines.findIndex((line) => indentOf(line) >= 0);
  if (firstContentLine < 0) return { lineCount };
  let value: Json;
  try {
    // JSON.parse builds compact objects, whose strings do not keep the file's text in memory.
    // oxlint-disable-next-line typescript/no-unsafe-assignment -- parsed JSON is Json
    value = JSON.parse(new BlockReader(lines, dialect).readMap(0, 0));
  } catch (error) {
    if (error === UNSUPPORTED) return undefined;
    throw error;
  }
  if (dialect === "kustomize" && mayHaveTypedAnnotation(value)) return undefined;
  const start = { line: firstContentLine + 1, column: 1 };
  let fullyParsed: YamlDocument | undefined;
  function positionOf(steps: readonly PathSegment[]): TextPosition {
    if (steps.length > 0 && fullyParsed === undefined) [fullyParsed] = parseYaml(text);
    const { line, column } = fullyParsed?.positionOf(steps) ?? start;
    return { line: line + linesBefore, column };
  }
  return { document: { value, isBroken: false, problems: [], positionOf }, lineCount };
}

/** kustomize keeps the text of an annotation such as `1.10`, which this reader has not kept. */
function mayHaveTypedAnnotation(value: Json): boolean {
  const annotations = Object.values(objectAt(value, "metadata", "annotations") ?? {});
  return (
    valueAt(value, "items") !== undefined ||
    annotations.some((each) => typeof each !== "string" || /^\d{4}-\d\d-\d\dT/.test(each))
  );
}

/** Translates indented maps and lists to JSON text. */
class BlockReader {
  readonly #lines: string[];
  readonly #dialect: YamlDialect;
  #lineIndex = 0;

  constructor(lines: string[], dialect: YamlDialect) {
    this.#lines = lines;
    this.#dialect = dialect;
  }

  readMap(indent: number, depth: number): string {
    const members = new MapMembers(this.#dialect);
    while (this.#skipToNextIndent() >= indent) {
      const rest = members.readKey(this.#line.slice(indent));
      this.#lineIndex += 1;
      members.addValue(
        rest === "" || rest.startsWith("#")
          ? this.#readNested(indent, depth + 1)
          : this.#readInline(rest, indent),
      );
    }
    return members.json;
  }

  get #line(): string {
    return this.#lines[this.#lineIndex] ?? "";
  }

  /** Skips empty lines and comments, and returns the next line's indentation, or -1 at the end. */
  #skipToNextIndent(): number {
    for (; this.#lineIndex < this.#lines.length; this.#lineIndex += 1) {
      const indent = indentOf(this.#line);
      if (indent >= 0) return indent;
    }
    return -1;
  }

  #readNested(parentIndent: number, depth: number): string {
    if (depth > DEPTH_MAX) throw UNSUPPORTED;
    const indent = this.#skipToNextIndent();
    if (indent >= parentIndent && DASH.test(this.#line.slice(indent))) {
      return this.#readList(indent, depth);
    }
    return indent > parentIndent ? this.readMap(indent, depth) : "null";
  }

  #readList(indent: number, depth: number): string {
    const items: string[] = [];
    while (this.#skipToNextIndent() === indent) {
      const dash = DASH.exec(this.#line.slice(indent))?.[0];
      if (dash === undefined) break;
      const column = indent + dash.length;
      const rest = this.#line.slice(column);
      if (KEY.test(rest)) {
        // Replace the dash with spaces, so that the item reads as an ordinary indented map.
        this.#lines[this.#lineIndex] = " ".repeat(column) + rest;
        items.push(this.readMap(column, depth + 1));
      } else {
        this.#lineIndex += 1;
        items.push(this.#readInline(rest, indent));
      }
    }
    return `[${items.join(",")}]`;
  }

  /** A value that starts on the line of its key or dash. */
  #readInline(text: string, parentIndent: number): string {
    if (text === "|" || text === "|-") {
      return JSON.stringify(this.#readLiteralBlock(parentIndent) + (text === "|" ? "\n" : ""));
    }
    if (PLAIN_START.test(text)) return this.#readPlainScalar(text, parentIndent);
    const [json, rest] = readFlow(text, 0, this.#dialect);
    if (!LINE_END.test(rest)) throw UNSUPPORTED;
    return json;
  }

  #readPlainScalar(text: string, parentIndent: number): string {
    const commentStart = text.indexOf(" #");
    let plain = (commentStart < 0 ? text : text.slice(0, commentStart)).trimEnd();
    for (; indentOf(this.#line) > parentIndent; this.#lineIndex += 1) {
      if (commentStart >= 0) throw UNSUPPORTED;
      plain += ` ${this.#line.trim()}`;
    }
    if (/: |:$| #/.test(plain)) throw UNSUPPORTED;
    return plainJson(plain, this.#dialect, false);
  }

  /** The text of a `|` block, without the line feeds at its end. */
  #readLiteralBlock(parentIndent: number): string {
    const indent = this.#line.search(/[^ ]/);
    if (indent <= parentIndent) throw UNSUPPORTED;
    const lines: string[] = [];
    for (; this.#lineIndex < this.#lines.length; this.#lineIndex += 1) {
      const line = this.#line;
      const lineIndent = line.search(/[^ ]/);
      if (lineIndent >= 0 && lineIndent < indent) break;
      if (lineIndent < 0 && line.length > indent) throw UNSUPPORTED;
      lines.push(line.slice(indent));
    }
    while (lines.at(-1) === "") lines.pop();
    return lines.join("\n");
  }
}

/** The members of one map, as JSON text. */
class MapMembers {
  readonly #keys = new Set<string>();
  readonly #dialect: YamlDialect;
  #json = "";

  constructor(dialect: YamlDialect) {
    this.#dialect = dialect;
  }

  get json(): string {
    return `{${this.#json}}`;
  }

  /** Adds the key at the start of the text, and returns the text after it. */
  readKey(text: string): string {
    const [matchedText, token] = KEY.exec(text) ?? [];
    if (matchedText === undefined || token === undefined) throw UNSUPPORTED;
    const key = /^["']/.test(token)
      ? token.slice(1, -1)
      : keyText(resolveScalar(this.#dialect, token, false));
    if (key === undefined || this.#keys.has(key)) throw UNSUPPORTED;
    this.#json += `${this.#keys.size === 0 ? "" : ","}${JSON.stringify(key)}:`;
    this.#keys.add(key);
    return text.slice(matchedText.length);
  }

  addValue(json: string): void {
    this.#json += json;
  }
}

/** Reads a quoted scalar, a plain scalar without spaces, or a one-line collection in brackets. */
function readFlow(text: string, depth: number, dialect: YamlDialect): [json: string, rest: string] {
  if (text.startsWith("{") || text.startsWith("[")) return readBrackets(text, depth + 1, dialect);
  const token = (QUOTED.exec(text) ?? PLAIN_IN_FLOW.exec(text))?.[0];
  if (token === undefined) throw UNSUPPORTED;
  const rest = text.slice(token.length);
  if (token.startsWith("'")) {
    return [JSON.stringify(token.slice(1, -1).replaceAll("''", "'")), rest];
  }
  return [token.startsWith('"') ? token : plainJson(token, dialect, true), rest];
}

function readBrackets(
  text: string,
  depth: number,
  dialect: YamlDialect,
): [json: string, rest: string] {
  if (depth > DEPTH_MAX) throw UNSUPPORTED;
  const members = text.startsWith("{") ? new MapMembers(dialect) : undefined;
  const close = members === undefined ? "]" : "}";
  const items: string[] = [];
  let rest = text.slice(1).trimStart();
  while (!rest.startsWith(close)) {
    const [json, after] = readFlow(members?.readKey(rest) ?? rest, depth, dialect);
    if (members === undefined) items.push(json);
    else members.addValue(json);
    rest = after.trimStart();
    if (rest.startsWith(",")) rest = rest.slice(1).trimStart();
    else if (!rest.startsWith(close)) throw UNSUPPORTED;
  }
  return [members?.json ?? `[${items.join(",")}]`, rest.slice(1)];
}

function plainJson(text: string, dialect: YamlDialect, isInBrackets: boolean): string {
  const scalar = resolveScalar(dialect, text, isInBrackets);
  if (scalar.kind === "refused") throw UNSUPPORTED;
  return scalar.kind === "null" ? "null" : JSON.stringify(scalar.value);
}

/** The line's indentation, or -1 for an empty line or a comment. */
function indentOf(line: string): number {
  const indent = line.search(/[^ ]/);
  return line[indent] === "#" ? -1 : indent;
}
