// Most manifests use a small part of YAML, which can be read in one pass at a fraction of the full parser's cost.
// This reader reports no errors: anything unusual or wrong goes to the full parser.

import { LineCounter } from "yaml";
import { utf8Size } from "../../model/base/encoding.ts";
import { type Json, objectAt, type PathSegment, valueAt } from "../../model/object/json.ts";
import { isSchemaBound, type Path } from "./conversion.ts";
import { DOCUMENT_BYTES_MAX, LEXEMES_MAX, locatorOf, type YamlDocument } from "./document.ts";
import { SCALAR_LINES_MAX } from "./long-scalars.ts";
import { NodePositions } from "./node-positions.ts";
import { findUnusualSpaces, type Range } from "./pasted-text.ts";
import { keyText, resolveScalar, type YamlDialect } from "./scalars.ts";
import { Pace, type Steps, weightOf } from "./steps.ts";
import { compactString } from "./strings.ts";
import {
  endOfLine,
  readBlock,
  readPlain,
  readQuoted,
  type ScalarText,
  skipSpaces,
  UNSUPPORTED,
} from "./subset-scalars.ts";

// Documents near one of the full parser's limits go to it, so this reader never has to report one.
const BYTES_MAX = DOCUMENT_BYTES_MAX - 1024;
const DEPTH_MAX = 128;
/** The most lexemes that the full parser finds in a key or item, and in the rest of a line. */
const LEXEMES_PER_ENTRY = 8;
const LEXEMES_PER_LINE = 4;

/** Control characters, line breaks other than line feed, and byte order marks. */
// oxlint-disable-next-line no-control-regex -- these are the characters to find
const UNSUPPORTED_TEXT = /[\0-\b\v-\u001F\u007F-\u009F\u2028\u2029\uFEFF]/;
const START_MARKER = /--- *(?=\n|$)/y;
const QUOTED_KEY = String.raw`"[^"\\\n]{0,512}"|'[^'\n]{0,512}'`;
const KEY = new RegExp(
  String.raw`(?:(?!\.\.\.)[\w./$](?:[^\s:#]|:(?=\S)| (?=[^\s:#])){0,511}|${QUOTED_KEY}):(?=[ \n]|$)`,
  "y",
);
const KEY_IN_BRACKETS = new RegExp(String.raw`(?:[\w./][\w./-]{0,511}|${QUOTED_KEY}):(?= )`, "y");
const DASH = /-(?=[ \n]|$)/y;
const BRACKET = /[[{]/y;
const PLAIN_START = /[^-?:,[\]{}#&*!|>'"%@`\s]|[-:]\S/y;
const PLAIN_IN_BRACKETS = /-{0,2}[\w./](?:[\w./=-]|:\w){0,512}/y;

/**
 * Reads one document, with its `---` if it has one.
 *
 * @returns `undefined` if it needs the full parser, and no document for comments without a `---`.
 */
export function* readCommonSubset(
  text: string,
  linesBefore: number,
  dialect: YamlDialect,
): Steps<{ readonly document?: YamlDocument; readonly lineCount: number } | undefined> {
  const isTooLarge =
    text.length > BYTES_MAX / 3 && (text.length > BYTES_MAX || utf8Size(text) > BYTES_MAX);
  if (isTooLarge || UNSUPPORTED_TEXT.test(text)) return undefined;
  const lines = new LineCounter();
  for (let start = 0; start <= text.length; start = endOfLine(text, start) + 1) {
    if (lines.addNewLine(start) > SCALAR_LINES_MAX) return undefined;
  }
  const lineCount = lines.lineStarts.length - 1;
  const entriesMax = (LEXEMES_MAX - (lineCount + 4) * LEXEMES_PER_LINE) / LEXEMES_PER_ENTRY;
  const reader = new SubsetReader(text, dialect, entriesMax);
  try {
    const { value, start } = yield* reader.readDocument();
    if (start === undefined) return { lineCount };
    if (dialect === "kustomize" && mayHaveTypedAnnotation(value)) return undefined;
    const warnings = yield* findUnusualSpaces(text, [0, text.length], reader.verbatimRanges);
    if (warnings.length > 0) return undefined;
    const positionOf = locatorOf(reader.outline, start, { lines, linesBefore });
    return { document: { value, isBroken: false, problems: [], positionOf }, lineCount };
  } catch (error) {
    if (error === UNSUPPORTED) return undefined;
    throw error;
  }
}

/** kustomize keeps the text of an annotation such as `1.10`, which this reader has not kept. */
function mayHaveTypedAnnotation(value: Json): boolean {
  const annotations = Object.values(objectAt(value, "metadata", "annotations") ?? {});
  return (
    valueAt(value, "items") !== undefined ||
    annotations.some((each) => typeof each !== "string" || /^\d{4}-\d\d-\d\dT/.test(each))
  );
}

/** Reads indented maps and lists, with scalars and brackets in them. */
class SubsetReader {
  readonly outline = new NodePositions();
  readonly verbatimRanges: Range[] = [];
  readonly #text: string;
  readonly #dialect: YamlDialect;
  readonly #entriesMax: number;
  readonly #pace = new Pace();
  /** The compact copy of each string so far. Looking one up is cheaper than making it. */
  readonly #strings = new Map<string, string>();
  #offset = 0;
  /** The offset up to which the text is counted in `#pace`. */
  #countedOffset = 0;
  /** The column of the next key or dash, counted from 0, or -1 at the end of the text. */
  #indent = 0;
  #depth = 0;

  constructor(text: string, dialect: YamlDialect, entriesMax: number) {
    this.#text = text;
    this.#dialect = dialect;
    this.#entriesMax = entriesMax;
  }

  *readDocument(): Steps<{ readonly value: Json; readonly start: number | undefined }> {
    const markerEnd = this.#endOf(START_MARKER);
    this.#skipEmptyLines(markerEnd === undefined ? 0 : markerEnd + 1);
    if (this.#indent < 0) return { value: null, start: markerEnd };
    const start = this.#offset;
    const value = yield* this.#readMap(undefined);
    if (this.#indent >= 0) throw UNSUPPORTED;
    return { value, start };
  }

  *#readMap(parent: Path | undefined): Steps<Json> {
    const indent = this.#indent;
    const map: Record<string, Json> = {};
    while (this.#indent === indent) {
      const entry = this.outline.size;
      const path = { parent, step: this.#readKey(KEY, map) };
      map[path.step] = yield* this.#readValue(indent, path);
      this.outline.close(entry);
    }
    if (this.#indent > indent) throw UNSUPPORTED;
    return map;
  }

  *#readList(parent: Path): Steps<Json> {
    const indent = this.#indent;
    const items: Json[] = [];
    while (this.#indent === indent && this.#isAt(DASH)) {
      const dash = this.#offset;
      if (this.#skipLineEnd(dash + 1)) {
        if (this.#indent <= indent) throw UNSUPPORTED;
      } else {
        this.#indent += this.#offset - dash;
      }
      const path = { parent, step: items.length };
      const entry = this.#open(path.step);
      items.push(yield* this.#readNode(indent, path, dash));
      this.outline.close(entry);
    }
    // A copy has no spare capacity.
    return items.slice();
  }

  /** Reads what follows the colon of a key. */
  *#readValue(indent: number, path: Path): Steps<Json> {
    if (this.#isStepOver()) yield;
    const keyEnd = this.#offset;
    if (!this.#skipLineEnd(keyEnd)) {
      return this.#isAt(BRACKET) ? yield* this.#readBrackets(path) : this.#readScalar(indent, path);
    }
    const isNested = this.#indent > indent || (this.#indent === indent && this.#isAt(DASH));
    return isNested ? yield* this.#readNode(indent, path, keyEnd) : null;
  }

  /** Reads a value at a place where an indented map or list may start. */
  *#readNode(parentIndent: number, path: Path, parentOffset: number): Steps<Json> {
    if (this.#isStepOver()) yield;
    this.#descend();
    let value: Json;
    if (this.#isAt(DASH)) value = yield* this.#readList(path);
    else if (this.#isAt(KEY)) value = yield* this.#readMap(path);
    else if (this.#isAt(BRACKET)) value = yield* this.#readBrackets(path);
    // A comment before a scalar can change how far the full parser reads it.
    else if (this.#text.slice(parentOffset, this.#offset).includes("#")) throw UNSUPPORTED;
    else value = this.#readScalar(parentIndent, path);
    this.#depth -= 1;
    return value;
  }

  /** Reads a scalar outside brackets, and moves to the next line with content. */
  #readScalar(parentIndent: number, path: Path): Json {
    const first = this.#text[this.#offset];
    if (first === "|" || first === ">") {
      const text = this.#takeVerbatim(readBlock(this.#text, this.#offset, parentIndent));
      this.#skipEmptyLines(this.#offset);
      return text;
    }
    let value: Json;
    if (first === '"' || first === "'") {
      value = this.#takeVerbatim(readQuoted(this.#text, this.#offset));
    } else if (this.#isAt(PLAIN_START)) {
      value = this.#takePlain(readPlain(this.#text, this.#offset, parentIndent), path, false);
    } else {
      throw UNSUPPORTED;
    }
    if (!this.#skipLineEnd(this.#offset)) throw UNSUPPORTED;
    return value;
  }

  /** Reads a collection in brackets, and moves to the next line with content. */
  *#readBrackets(path: Path): Steps<Json> {
    const value = yield* this.#readInBrackets(path);
    if (!this.#skipLineEnd(this.#offset)) throw UNSUPPORTED;
    return value;
  }

  /** Reads a quoted scalar, a plain scalar without spaces, or a collection in brackets on one line. */
  *#readInBrackets(path: Path): Steps<Json> {
    if (this.#isStepOver()) yield;
    const text = this.#text;
    const first = text[this.#offset];
    if (first === '"' || first === "'") return this.#takeVerbatim(readQuoted(text, this.#offset));
    if (first === "[" || first === "{") return yield* this.#readMembers(path, first === "{");
    const end = this.#endOf(PLAIN_IN_BRACKETS);
    if (end === undefined) throw UNSUPPORTED;
    return this.#takePlain({ text: text.slice(this.#offset, end), end }, path, true);
  }

  *#readMembers(parent: Path, isMap: boolean): Steps<Json> {
    const text = this.#text;
    const close = isMap ? "}" : "]";
    const map: Record<string, Json> = {};
    const items: Json[] = [];
    this.#descend();
    this.#offset = skipSpaces(text, this.#offset + 1);
    while (text[this.#offset] !== close) {
      const entry = isMap ? this.outline.size : this.#open(items.length);
      const step = isMap ? this.#readKey(KEY_IN_BRACKETS, map) : items.length;
      this.#offset = skipSpaces(text, this.#offset);
      const value = yield* this.#readInBrackets({ parent, step });
      if (isMap) map[step] = value;
      else items.push(value);
      this.outline.close(entry);
      this.#offset = skipSpaces(text, this.#offset);
      if (text[this.#offset] === ",") this.#offset = skipSpaces(text, this.#offset + 1);
      else if (text[this.#offset] !== close) throw UNSUPPORTED;
    }
    this.#offset += 1;
    this.#depth -= 1;
    return isMap ? map : items.slice();
  }

  /** Reads a key and its colon, and opens its entry in the positions. */
  #readKey(pattern: RegExp, map: Readonly<Record<string, Json>>): string {
    const end = this.#endOf(pattern);
    if (end === undefined) throw UNSUPPORTED;
    const source = this.#text.slice(this.#offset, end - 1);
    const isQuoted = source.startsWith('"') || source.startsWith("'");
    const written = this.#compact(isQuoted ? source.slice(1, -1) : source);
    const key = isQuoted ? written : keyText(resolveScalar(this.#dialect, written, false));
    if (key === undefined || key === "__proto__" || Object.hasOwn(map, key)) throw UNSUPPORTED;
    this.#open(written);
    this.#offset = end;
    return key;
  }

  #takeVerbatim({ text, end }: ScalarText): string {
    this.verbatimRanges.push([this.#offset, end]);
    this.#offset = end;
    return this.#compact(text);
  }

  #takePlain({ text, end }: ScalarText, path: Path, isInBrackets: boolean): Json {
    this.#offset = end;
    const scalar = resolveScalar(this.#dialect, text, isInBrackets);
    if (scalar.kind === "null") return null;
    if (scalar.kind === "text") return this.#compact(scalar.value);
    if (scalar.kind !== "refused") return scalar.value;
    if (scalar.rounded !== undefined && isSchemaBound(path)) return scalar.rounded;
    throw UNSUPPORTED;
  }

  #compact(text: string): string {
    const known = this.#strings.get(text);
    if (known !== undefined) return known;
    const copy = compactString(text);
    this.#strings.set(copy, copy);
    return copy;
  }

  #open(step: PathSegment): number {
    if (this.outline.size >= this.#entriesMax) throw UNSUPPORTED;
    return this.outline.open(step, this.#offset);
  }

  #isStepOver(): boolean {
    const length = this.#offset - this.#countedOffset;
    this.#countedOffset = this.#offset;
    return this.#pace.advance(weightOf(length));
  }

  #descend(): void {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw UNSUPPORTED;
  }

  /** Moves to the next content from `start`, and returns whether that is on a later line. */
  #skipLineEnd(start: number): boolean {
    const text = this.#text;
    const offset = skipSpaces(text, start);
    const isComment = offset > start && text[offset] === "#";
    this.#offset = offset;
    if (!isComment && offset < text.length && text[offset] !== "\n") return false;
    this.#skipEmptyLines(endOfLine(text, offset) + 1);
    return true;
  }

  /** Moves from the start of a line to the next content that is not a comment. */
  #skipEmptyLines(start: number): void {
    const text = this.#text;
    for (let lineStart = start; ; lineStart = endOfLine(text, this.#offset) + 1) {
      this.#offset = skipSpaces(text, lineStart);
      const first = text[this.#offset];
      if (first === "\n" || first === "#") continue;
      this.#indent = first === undefined ? -1 : this.#offset - lineStart;
      return;
    }
  }

  #isAt(pattern: RegExp): boolean {
    return this.#endOf(pattern) !== undefined;
  }

  #endOf(pattern: RegExp): number | undefined {
    pattern.lastIndex = this.#offset;
    return pattern.test(this.#text) ? pattern.lastIndex : undefined;
  }
}
