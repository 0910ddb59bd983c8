import { Composer, type Document, isMap, isSeq, LineCounter, Parser, type YAMLMap } from "yaml";
import { convertYaml } from "../../manifest/yaml/conversion.ts";
import type { Json } from "../../object/json.ts";
import { columnOfMembers, isBlockCollection } from "./nodes.ts";

/** One document of a text, with what each value says and the tokens that it was written with. */
export interface OpenDocument {
  /** Its root node of the `yaml` package. */
  readonly root: unknown;
  /** As kubectl reads it. */
  readonly value: Json;
}

/** A text that can be edited: every document of it is well formed. */
export interface OpenText {
  readonly text: string;
  readonly style: TextStyle;
  readonly documents: readonly OpenDocument[];
  /** From 1. */
  readonly lineAt: (offset: number) => number;
  /** Where a line begins, by its number from 1. */
  readonly offsetOf: (line: number) => number;
}

/**
 * Reads a YAML or JSON text with the offsets of all its pieces. Of a text that `parseFile` takes: nothing here bounds its depth.
 *
 * @returns `undefined` when a document of it is no YAML or says what is not taken.
 */
export function openText(text: string): OpenText | undefined {
  const lines = new LineCounter();
  const composer = new Composer({
    schema: "failsafe",
    merge: false,
    resolveKnownTags: false,
    uniqueKeys: false,
    logLevel: "silent",
    keepSourceTokens: true,
  });
  const parsed: Document.Parsed[] = [];
  for (const token of new Parser(lines.addNewLine).parse(text)) {
    parsed.push(...composer.next(token));
  }
  parsed.push(...composer.end());
  const documents = parsed.map(({ contents }) => ({ root: contents, ...convertYaml(contents) }));
  const isSound =
    parsed.every(({ errors }) => errors.length === 0) &&
    documents.every(({ problems }) => problems.length === 0);
  if (!isSound) return undefined;
  const roots = documents.map(({ root }) => root);
  return {
    text,
    style: findTextStyle(text, roots),
    documents,
    lineAt: (offset) => lines.linePos(offset).line,
    offsetOf: (line) => lines.lineStarts[line - 1] ?? text.length,
  };
}

/** Whether a text has an anchor, or looks as if: a place of it may be read elsewhere. */
export function hasAnchor({ text }: OpenText): boolean {
  return /(?:^|[\s,[{])&\S/.test(text);
}

/** How a text is written: new lines of it are written so, too. */
interface TextStyle {
  readonly eol: "\n" | "\r\n";
  /** Columns by which a map stands deeper than the one that it is in. */
  readonly indent: number;
  /** Columns by which the dashes of a list stand deeper than its key. */
  readonly dashIndent: number;
  /** The whole text is JSON. */
  readonly isJson: boolean;
  /** Texts of several lines are written as such (`|`). */
  readonly hasBlockTexts: boolean;
}

/** Nodes that are looked at. */
const NODES_MAX = 2_000;

/** The style of the first places of the text that show one. */
function findTextStyle(text: string, roots: readonly unknown[]): TextStyle {
  const shown = [...blockMapsBelow(roots)].flatMap((map) =>
    map.items.flatMap(({ value }) => columnDifference(text, map, value)),
  );
  return {
    eol: /^[^\n]*\r\n/.test(text) ? "\r\n" : "\n",
    indent: shown.find(({ isList, columns }) => !isList && columns > 0)?.columns ?? 2,
    dashIndent: shown.find(({ isList }) => isList)?.columns ?? 0,
    isJson: isJsonText(text),
    hasBlockTexts: true,
  };
}

function isJsonText(text: string): boolean {
  // A flow map at the top may still hold words without quotes: only strict JSON stays strict.
  return (
    /^\uFEFF?\s*[{[]/.test(text) && !/(?:^|[\s{,])[A-Za-z_][\w-]*\s*:/.test(withoutTexts(text))
  );
}

function withoutTexts(text: string): string {
  return text.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""');
}

function* blockMapsBelow(roots: readonly unknown[]): Generator<YAMLMap> {
  const open = [...roots].toReversed();
  for (let count = 0; count < NODES_MAX; count += 1) {
    const node = open.pop();
    if (node === undefined) return;
    if (isMap(node) && node.flow !== true) {
      yield node;
      open.push(...node.items.map(({ value }) => value).toReversed());
    }
    if (isSeq(node) && node.flow !== true) open.push(...node.items.toReversed());
  }
}

/** How much deeper than its map a block below it stands. */
function columnDifference(
  text: string,
  map: YAMLMap,
  value: unknown,
): readonly { readonly isList: boolean; readonly columns: number }[] {
  if (!isBlockCollection(value) || !isBlockCollection(map)) return [];
  const columns = columnOfMembers(text, value) - columnOfMembers(text, map);
  return [{ isList: isSeq(value), columns }];
}

/** A part of a text that is read and edited by itself. */
export interface TextPart {
  readonly text: string;
  /** Lines of the text before it. */
  readonly linesBefore: number;
}

/** What makes the begin of a document depend on what stands before it: directives, and `...`. */
const JOINED = /^\uFEFF?(?:%|\.\.\.(?:\s|$))/m;

/** The documents of a YAML text, what stands before the first `---` too: whatever they say, `---` in the first column ends it. */
export function splitDocuments(text: string): readonly TextPart[] {
  if (JOINED.test(text)) return [{ text, linesBefore: 0 }];
  let linesBefore = 0;
  return text.split(/(?<=\n)(?=---(?:[ \t\r\n]|$))/).map((part) => {
    const before = linesBefore;
    linesBefore += countBreaks(part);
    return { text: part, linesBefore: before };
  });
}

/** Line breaks of a text. */
export function countBreaks(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count += 1;
  return count;
}
