// js-yaml is several times faster than the `yaml` package, but stops at the first error and has no syntax tree. So it
// reads the ordinary documents, on which both agree. Anything unusual or wrong goes to the full parser.

import {
  COLLECTION_STYLE,
  EVENT_ID,
  type Event,
  getScalarValue,
  parseEvents,
  SCALAR_STYLE,
  type ScalarEvent,
  YAMLException,
} from "js-yaml";
import { LineCounter } from "yaml";
import { utf8Size } from "../../model/base/encoding.ts";
import { type Json, objectAt, valueAt } from "../../model/object/json.ts";
import { isSchemaBound, type Path } from "./conversion.ts";
import {
  DOCUMENT_BYTES_MAX,
  LEXEMES_MAX,
  locatorOf,
  SCALAR_LINES_MAX,
  type YamlDocument,
} from "./document.ts";
import { NodePositions } from "./node-positions.ts";
import { findUnusualSpaces, type Range } from "./pasted-text.ts";
import { keyText, resolveScalar, type YamlDialect } from "./scalars.ts";
import { compactString } from "./strings.ts";

// Documents near one of the full parser's limits go to it, so this one never has to report a limit.
const BYTES_MAX = DOCUMENT_BYTES_MAX - 1024;
const DEPTH_MAX = 132;
const KEY_LENGTH_MAX = 512;
/** The most lexemes that the full parser finds in a key or item, and in the rest of a line. */
const LEXEMES_PER_ENTRY = 8;
const LEXEMES_PER_LINE = 4;

/** Control characters, line breaks other than line feed, byte order marks, directives, `...` and an indented `---`. */
// oxlint-disable-next-line no-control-regex -- these are the characters to find
const UNUSUAL_TEXT = /[\0-\b\v-\u001F\u007F-\u009F\u2028\u2029\uFEFF]|^(?:%|\.\.\.)|(?<![^]) +---/m;

/** Thrown for a document that only the full parser can read, or report. */
const UNUSUAL = new Error("the document needs the full parser");

/**
 * Parses one document, with its `---` if it has one.
 *
 * @returns `undefined` if it needs the full parser, and no document for comments without a `---`.
 */
export function parseOrdinaryYaml(
  text: string,
  linesBefore: number,
  dialect: YamlDialect,
): { readonly document?: YamlDocument; readonly lineCount: number } | undefined {
  const lines = isTooLarge(text) || UNUSUAL_TEXT.test(text) ? undefined : findLines(text);
  if (lines === undefined) return undefined;
  const lineCount = lines.lineStarts.length - 1;
  try {
    const events = parseEvents(text, { maxDepth: DEPTH_MAX });
    if (events.length === 0) return { lineCount };
    const reader = new EventReader(text, events, dialect);
    const { value, start } = reader.readDocument();
    const lexemes = reader.outline.size * LEXEMES_PER_ENTRY + (lineCount + 4) * LEXEMES_PER_LINE;
    const isOrdinary =
      lexemes <= LEXEMES_MAX &&
      !(dialect === "kustomize" && mayHaveTypedAnnotation(value)) &&
      !hasTabAsIndent(text, reader.verbatimRanges) &&
      findUnusualSpaces(text, [0, text.length], reader.verbatimRanges).length === 0;
    if (!isOrdinary) return undefined;
    const positionOf = locatorOf(reader.outline, start, { lines, linesBefore });
    return { document: { value, isBroken: false, problems: [], positionOf }, lineCount };
  } catch (error) {
    if (error === UNUSUAL || error instanceof YAMLException) return undefined;
    throw error;
  }
}

function isTooLarge(text: string): boolean {
  return text.length > BYTES_MAX / 3 && (text.length > BYTES_MAX || utf8Size(text) > BYTES_MAX);
}

/** `undefined` if there are too many. */
function findLines(text: string): LineCounter | undefined {
  const lines = new LineCounter();
  let start = 0;
  do {
    if (lines.addNewLine(start) > SCALAR_LINES_MAX) return undefined;
    start = text.indexOf("\n", start) + 1;
  } while (start > 0);
  return lines;
}

/** js-yaml accepts some that the full parser refuses. */
function hasTabAsIndent(text: string, verbatimRanges: readonly Range[]): boolean {
  if (!text.includes("\t")) return false;
  let next = 0;
  return text.matchAll(/^ *\t/gm).some(({ index }) => {
    while ((verbatimRanges[next]?.[1] ?? Infinity) <= index) next += 1;
    return (verbatimRanges[next]?.[0] ?? Infinity) > index;
  });
}

/** kustomize keeps the text of an annotation such as `1.10`, which is lost here. */
function mayHaveTypedAnnotation(value: Json): boolean {
  const annotations = Object.values(objectAt(value, "metadata", "annotations") ?? {});
  return (
    valueAt(value, "items") !== undefined ||
    annotations.some((each) => typeof each !== "string" || /^\d{4}-\d\d-\d\dT/.test(each))
  );
}

type NodeEvent = Extract<Event, { tagStart: number }>;

/** Turns js-yaml's events into JSON with the dialect's scalars, and notes where the keys and items are. */
class EventReader {
  readonly outline = new NodePositions();
  readonly verbatimRanges: Range[] = [];
  readonly #text: string;
  readonly #events: readonly Event[];
  readonly #dialect: YamlDialect;
  /** The compact copy of each string so far. Looking one up is cheaper than making it. */
  readonly #strings = new Map<string, string>();
  /** The first event only starts the document. */
  #index = 1;

  constructor(text: string, events: readonly Event[], dialect: YamlDialect) {
    this.#text = text;
    this.#events = events;
    this.#dialect = dialect;
  }

  /** Reads an indented map, or the nothing after a `---`. */
  readDocument(): { readonly value: Json; readonly start: number } {
    const root = this.#nextNode();
    const isMap = root?.type === EVENT_ID.MAPPING && root.style === COLLECTION_STYLE.BLOCK;
    const start = isMap ? root.start : /^--- *(?=\n|$)/.exec(this.#text)?.[0].length;
    if (root === undefined || start === undefined || !(isMap || isEmpty(root))) throw UNUSUAL;
    const value = this.#readValue(root, undefined, false);
    const hasMoreDocuments = this.#index < this.#events.length - 1;
    if (hasMoreDocuments) throw UNUSUAL;
    return { value, start };
  }

  /** The next node, or `undefined` at the end of a collection. */
  #nextNode(): NodeEvent | undefined {
    const event = this.#events[this.#index];
    this.#index += 1;
    if (event === undefined || event.type === EVENT_ID.POP) return undefined;
    if (!("tagStart" in event) || event.tagStart >= 0 || event.anchorStart >= 0) throw UNUSUAL;
    return event;
  }

  #readValue(node: NodeEvent | undefined, path: Path | undefined, isInBrackets: boolean): Json {
    if (node === undefined) throw UNUSUAL;
    if (node.type === EVENT_ID.SCALAR) return this.#readScalar(node, path, isInBrackets);
    const hasBrackets = node.style === COLLECTION_STYLE.FLOW;
    return node.type === EVENT_ID.MAPPING
      ? this.#readMap(path, hasBrackets)
      : this.#readList(path, hasBrackets);
  }

  #readMap(parent: Path | undefined, hasBrackets: boolean): Json {
    const map: Record<string, Json> = {};
    for (let key = this.#nextNode(); key !== undefined; key = this.#nextNode()) {
      if (key.type !== EVENT_ID.SCALAR || !key.fast) throw UNUSUAL;
      const written = this.#compact(getScalarValue(this.#text, key));
      const isPlain = key.style === SCALAR_STYLE.PLAIN;
      const step = isPlain ? keyText(resolveScalar(this.#dialect, written, false)) : written;
      if (step === undefined || step === "<<" || step === "__proto__") throw UNUSUAL;
      if (Object.hasOwn(map, step) || written.length > KEY_LENGTH_MAX) throw UNUSUAL;
      const start = this.#startOf(key);
      if (!hasBrackets && !this.#startsLine(start)) throw UNUSUAL;
      const entry = this.outline.open(written, start);
      map[step] = this.#readValue(this.#nextNode(), { parent, step }, hasBrackets);
      this.outline.close(entry);
    }
    return map;
  }

  #readList(parent: Path | undefined, hasBrackets: boolean): Json {
    const items: Json[] = [];
    for (let item = this.#nextNode(); item !== undefined; item = this.#nextNode()) {
      const entry = this.outline.open(items.length, this.#startOf(item));
      items.push(this.#readValue(item, { parent, step: items.length }, hasBrackets));
      this.outline.close(entry);
    }
    // A copy has no spare capacity.
    return items.slice();
  }

  #readScalar(node: ScalarEvent, path: Path | undefined, isInBrackets: boolean): Json {
    const text = getScalarValue(this.#text, node);
    if (node.style !== SCALAR_STYLE.PLAIN) {
      // The dialect decides how a block ends that has no final line break.
      if (isBlock(node) && this.#text[node.valueEnd - 1] !== "\n") throw UNUSUAL;
      this.verbatimRanges.push([this.#startOf(node), node.valueEnd]);
      return this.#compact(text);
    }
    // To kubectl, the colon of `[x:]` is text.
    if (isInBrackets && text === "") throw UNUSUAL;
    const scalar = resolveScalar(this.#dialect, text, isInBrackets);
    if (scalar.kind === "null") return null;
    if (scalar.kind === "text") return this.#compact(scalar.value);
    if (scalar.kind !== "refused") return scalar.value;
    if (scalar.rounded !== undefined && isSchemaBound(path)) return scalar.rounded;
    throw UNUSUAL;
  }

  /** The offset of a node, with its quote, `|` or `>`. */
  #startOf(node: NodeEvent): number {
    if (node.type !== EVENT_ID.SCALAR) return node.start;
    if (isEmpty(node)) throw UNUSUAL;
    if (!isBlock(node)) return node.valueStart - (node.style === SCALAR_STYLE.PLAIN ? 0 : 1);
    const header = this.#text.lastIndexOf("\n", node.valueStart - 2) + 1;
    return header + this.#text.slice(header, node.valueStart).search(/[|>]/);
  }

  /** js-yaml would read `- "a" b: c` as a list and the key after it. */
  #startsLine(offset: number): boolean {
    let before = offset - 1;
    while (this.#text[before] === " " || this.#text[before] === "-") before -= 1;
    return before < 0 || this.#text[before] === "\n";
  }

  #compact(text: string): string {
    const known = this.#strings.get(text);
    if (known !== undefined) return known;
    const copy = compactString(text);
    this.#strings.set(copy, copy);
    return copy;
  }
}

function isEmpty(node: NodeEvent): boolean {
  return node.type === EVENT_ID.SCALAR && node.valueStart < 0;
}

function isBlock({ style }: ScalarEvent): boolean {
  return style === SCALAR_STYLE.LITERAL_BLOCK || style === SCALAR_STYLE.FOLDED_BLOCK;
}
