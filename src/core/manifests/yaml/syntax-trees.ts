import {
  type Alias,
  type CST,
  Document,
  type DocumentOptions,
  isAlias,
  isCollection,
  isNode,
  isPair,
  Lexer,
  type Node,
  type ParseOptions,
  Parser,
  type SchemaOptions,
  YAMLParseError,
} from "yaml";
import { DialectComposer } from "./composition.ts";
import { forEachNode, hasTooManyLines, SCALAR_LINES_MAX } from "./document.ts";
import type { YamlDialect } from "./scalars.ts";

const DEPTH_MAX = 256;
const TOO_DEEP = `more than ${DEPTH_MAX} levels of nesting`;
const TOO_MANY_LINES = `more than ${SCALAR_LINES_MAX} lines in one value`;
const ALIASED_VALUES_MAX = 100_000;

/** The code of the error that marks a document as unsafe to convert. */
export const BEYOND_LIMITS = "RESOURCE_EXHAUSTION";

type Options = DocumentOptions & ParseOptions & SchemaOptions & { readonly dialect?: YamlDialect };

/**
 * Like `parseAllDocuments` of the `yaml` package, but limits nesting and aliases. The package's
 * recursion can abort the process, and its alias limit misses cycles and empty collections. By
 * default, scalars stay text, and the quadratic check for duplicate keys is off.
 *
 * @param lexemesMax For all documents together.
 */
export function parseSyntaxTrees(
  text: string,
  options: Options = {},
  lexemesMax: number = Number.POSITIVE_INFINITY,
): readonly Document[] {
  const { documents, lexemeCount } = parseSyntaxTreesWithoutAliasLimit(text, options, lexemesMax);
  return limitAliases(documents, lexemeCount);
}

interface SyntaxTrees {
  readonly documents: readonly Document[];
  readonly lexemeCount: number;
}

/** For a caller that has its own limit on aliases. */
export function parseSyntaxTreesWithoutAliasLimit(
  text: string,
  { dialect = "kubectl", ...options }: Options,
  lexemesMax: number = Number.POSITIVE_INFINITY,
): SyntaxTrees {
  const parser = new Parser(options.lineCounter?.addNewLine);
  options.lineCounter?.addNewLine(0);
  const composer = new DialectComposer(text, dialect, { resolveKnownTags: true, ...options });
  const documents: Document[] = [];
  function compose(tokens: Iterable<CST.Token>): void {
    for (const token of tokens) documents.push(...composer.next(token));
  }
  let lexemeCount = 0;
  for (const lexeme of new Lexer().lex(text)) {
    lexemeCount += 1;
    if (lexemeCount > lexemesMax) return refuse(parser, `more than ${lexemesMax} YAML tokens`);
    if (hasTooManyLines(lexeme)) return refuse(parser, TOO_MANY_LINES);
    compose(parser.next(lexeme));
    if (parser.stack.length > DEPTH_MAX) return refuse(parser, TOO_DEEP);
  }
  compose(parser.end());
  documents.push(...composer.next(undefined));
  return { documents, lexemeCount };
}

function limitAliases(documents: readonly Document[], lexemeCount: number): readonly Document[] {
  // Without aliases, a text has at most three values for each lexeme: `?` alone is a map, a
  // null key and a null value. Any values beyond that come from aliases.
  let remainingValues = 3 * lexemeCount + ALIASED_VALUES_MAX;
  return documents.map((document) => {
    linkAliases(document);
    const count = countValues(document.contents, new Map());
    if (count <= remainingValues) {
      remainingValues -= count;
      return document;
    }
    const what = "an alias has no anchor that ends before it, or the aliases expand too far";
    return addError(document, document.range?.[0] ?? 0, what);
  });
}

/** The package searches the whole document each time it follows an alias, which can take hours in all. */
function linkAliases(document: Document): void {
  const nodesByAnchor = new Map<string, Exclude<Node, Alias>>();
  forEachNode(document.contents, (node) => {
    if (!isAlias(node)) {
      if (node.anchor !== undefined) nodesByAnchor.set(node.anchor, node);
      return;
    }
    const target = nodesByAnchor.get(node.source);
    const resolve = node.resolve.bind(node);
    // With a context, the package also counts the uses of the anchor.
    node.resolve = (_, context) =>
      target && context ? resolve(document, { ...context, aliasResolveCache: [target] }) : target;
  });
}

function refuse({ offset }: Parser, what: string): SyntaxTrees {
  return { documents: [addError(new Document(), offset, what)], lexemeCount: 0 };
}

function addError(document: Document, offset: number, what: string): Document {
  document.errors.push(new YAMLParseError([offset, offset], BEYOND_LIMITS, what));
  return document;
}

/** The number of values once aliases are expanded. Infinite for an unknown or circular alias. */
function countValues(node: unknown, countsByAnchor: Map<string, number>): number {
  if (isAlias(node)) return countsByAnchor.get(node.source) ?? Infinity;
  if (isPair(node)) {
    return countValues(node.key, countsByAnchor) + countValues(node.value, countsByAnchor);
  }
  const anchor = isNode(node) ? node.anchor : undefined;
  if (anchor !== undefined) countsByAnchor.delete(anchor);
  let count = 1;
  for (const item of isCollection(node) ? node.items : []) {
    count += countValues(item, countsByAnchor);
  }
  if (anchor !== undefined) countsByAnchor.set(anchor, count);
  return count;
}
