import { isMap, isPair, isSeq, LineCounter, type YAMLMap } from "yaml";
import { convertYaml } from "../../../manifests/yaml/conversion.ts";
import type { YamlDialect } from "../../../manifests/yaml/scalars.ts";
import { parseSyntaxTreesWithoutAliasLimit } from "../../../manifests/yaml/syntax-trees.ts";
import type { Json } from "../../../model/object/json.ts";
import { columnOfMembers, isBlockCollection } from "./nodes.ts";

/** One YAML document, as a syntax tree and as a value. */
interface EditableDocument {
  /** The root node, from the `yaml` package. */
  readonly root: unknown;
  /** The value in the dialect that the text was parsed in. */
  readonly value: Json;
}

/** A valid YAML or JSON text with its parsed documents. */
export interface EditableText {
  readonly text: string;
  readonly style: TextStyle;
  readonly documents: readonly EditableDocument[];
  /** The 1-based line of an offset. */
  readonly lineAt: (offset: number) => number;
  /** The offset at which a 1-based line starts. */
  readonly offsetOfLine: (line: number) => number;
}

/**
 * Parses YAML or JSON and keeps the offset of every token.
 * @returns `undefined` if a document is invalid or uses unsupported YAML.
 */
export function parseEditableText(
  text: string,
  dialect: YamlDialect = "kubectl",
): EditableText | undefined {
  const lines = new LineCounter();
  // Aliases need no limit here, because the conversion limits them in each document.
  const { documents: trees } = parseSyntaxTreesWithoutAliasLimit(text, {
    dialect,
    merge: false,
    resolveKnownTags: false,
    keepSourceTokens: true,
    lineCounter: lines,
  });
  const documents: EditableDocument[] = [];
  for (const { contents: root, errors } of trees) {
    if (errors.length > 0) return undefined;
    const { value, problems } = convertYaml(root, Number.POSITIVE_INFINITY, dialect);
    if (problems.length > 0) return undefined;
    documents.push({ root, value });
  }
  const roots = documents.map(({ root }) => root);
  return {
    text,
    style: findTextStyle(text, roots),
    documents,
    lineAt: (offset) => lines.linePos(offset).line,
    offsetOfLine: (line) => lines.lineStarts[line - 1] ?? text.length,
  };
}

/** The formatting of a text. Inserted lines use it too. */
export interface TextStyle {
  readonly eol: "\n" | "\r\n";
  /** The indentation of a nested map, in columns. */
  readonly indent: number;
  /** The indentation of a list's dashes relative to its key, in columns. */
  readonly dashIndent: number;
  /** The preferred quoting of a new string. */
  readonly quotes: Quotes;
  /** The whole text is JSON. */
  readonly isJson: boolean;
  /** Multi-line strings are written as block scalars (`|`). */
  readonly usesBlockScalars: boolean;
}

/** The preferred quoting of a string. Double quotes are used if the content requires them. */
export type Quotes = "none" | "single" | "double";

/** How many nodes are examined to detect the style. */
const NODES_MAX = 2_000;

/** Detects the style from the first nested map and the first nested list. */
function findTextStyle(text: string, roots: readonly unknown[]): TextStyle {
  const samples = [...blockMapsIn(roots)].flatMap((map) =>
    map.items.flatMap(({ value }) => {
      const columns = columnOfMembers(text, value) - columnOfMembers(text, map);
      return isBlockCollection(value) ? { isList: isSeq(value), columns } : [];
    }),
  );
  const isJson = isJsonText(text);
  return {
    eol: /^[^\n]*\r\n/.test(text) ? "\r\n" : "\n",
    indent: samples.find(({ isList, columns }) => !isList && columns > 0)?.columns ?? 2,
    dashIndent: samples.find(({ isList }) => isList)?.columns ?? 0,
    quotes: isJson ? "double" : "none",
    isJson,
    usesBlockScalars: true,
  };
}

function isJsonText(text: string): boolean {
  // YAML in flow style also starts with a bracket. An unquoted key shows that the text is not JSON.
  return (
    /^\uFEFF?\s*[{[]/.test(text) && !/(?:^|[\s{,])[A-Za-z_][\w-]*\s*:/.test(withoutStrings(text))
  );
}

function withoutStrings(text: string): string {
  return text.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""');
}

function* blockMapsIn(roots: readonly unknown[]): Generator<YAMLMap> {
  const pending = roots.toReversed();
  for (let count = 0; count < NODES_MAX; count += 1) {
    const node = pending.pop();
    if (node === undefined) return;
    if (!isBlockCollection(node)) continue;
    if (isMap(node)) yield node;
    const children = node.items
      .slice(0, NODES_MAX)
      .map((item) => (isPair(item) ? item.value : item));
    pending.push(...children.toReversed());
  }
}

/** A part of a text that is parsed and edited separately. */
export interface TextPart {
  readonly text: string;
  /** The number of lines before this part. */
  readonly linesBefore: number;
}

/**
 * Matches a `%` directive or the `...` marker. Both make a document depend on the text before it,
 * so a file with either is not split.
 */
const DIRECTIVE_OR_END_MARKER = /^\uFEFF?(?:%|\.\.\.(?:\s|$))/m;

/**
 * Splits YAML before each `---` in the first column, where it always ends a document. Any text
 * before the first one is a part too.
 */
export function splitDocuments(text: string): readonly TextPart[] {
  if (DIRECTIVE_OR_END_MARKER.test(text)) return [{ text, linesBefore: 0 }];
  let linesBefore = 0;
  return text.split(/(?<=\n)(?=---(?:[ \t\r\n]|$))/).map((part) => {
    const partLinesBefore = linesBefore;
    linesBefore += countLineBreaks(part);
    return { text: part, linesBefore: partLinesBefore };
  });
}

export function countLineBreaks(text: string): number {
  let count = 0;
  for (let offset = text.indexOf("\n"); offset >= 0; offset = text.indexOf("\n", offset + 1)) {
    count += 1;
  }
  return count;
}
