import {
  Composer,
  Document,
  type DocumentOptions,
  isAlias,
  isCollection,
  isNode,
  isPair,
  Lexer,
  type ParseOptions,
  Parser,
  type SchemaOptions,
  YAMLParseError,
} from "yaml";

const DEPTH_MAX = 256;
const ALIASED_VALUES_MAX = 100_000;

/** The code of the error that marks a document as unsafe to convert. */
export const BEYOND_LIMITS = "RESOURCE_EXHAUSTION";

type Options = DocumentOptions & ParseOptions & SchemaOptions;

/**
 * Like `parseAllDocuments` of the `yaml` package, but limits nesting and aliases. The package's
 * recursion can abort the process, and its alias limit misses cycles and empty collections. By
 * default, scalars stay text, and the quadratic check for duplicate keys is off.
 */
export function parseSyntaxTrees(text: string, options: Options = {}): readonly Document[] {
  // Without aliases, a text has at most three values for each character: `?` alone is a map, a
  // null key and a null value. Any values beyond that come from aliases.
  let remainingValues = 3 * text.length + ALIASED_VALUES_MAX;
  return parseSyntaxTreesWithoutAliasLimit(text, options).map((document) => {
    const count = countValues(document.contents, new Map());
    if (count <= remainingValues) {
      remainingValues -= count;
      return document;
    }
    const what = "an alias has no anchor that ends before it, or the aliases expand too far";
    return addError(document, document.range?.[0] ?? 0, what);
  });
}

/** `parseSyntaxTrees` without the limit on aliases, for a caller that has its own. */
export function parseSyntaxTreesWithoutAliasLimit(
  text: string,
  options: Options,
): readonly Document[] {
  const parser = new Parser(options.lineCounter?.addNewLine);
  options.lineCounter?.addNewLine(0);
  const composer = new Composer({
    schema: "failsafe",
    logLevel: "silent",
    uniqueKeys: false,
    ...options,
  });
  const documents: Document[] = [];
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) documents.push(...composer.next(token));
    if (parser.stack.length > DEPTH_MAX) {
      return [addError(new Document(), parser.offset, `more than ${DEPTH_MAX} levels of nesting`)];
    }
  }
  for (const token of parser.end()) documents.push(...composer.next(token));
  documents.push(...composer.end());
  return documents;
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
