import { CST, type Document, isCollection, isScalar, LineCounter, Parser } from "yaml";
import { utf8Size } from "../../model/base/encoding.ts";
import { DialectComposer, ERRORS_MAX } from "./composition.ts";
import { convertYaml } from "./conversion.ts";
import { isJsonStream, lexAsKubectl, NEXT_JSON_OBJECT, normalizeLineBreaks } from "./dialect.ts";
import {
  DOCUMENT_BYTES_MAX,
  forEachNode,
  hasTooManyLines,
  LEXEMES_MAX,
  locatorOf,
  positionAt,
  SCALAR_LINES_MAX,
  type TextLines,
  type YamlDocument,
  type YamlIssue,
  type YamlProblem,
} from "./document.ts";
import { explainPastedLine, findUnusualSpaces, findVerbatimRanges } from "./pasted-text.ts";
import type { YamlDialect } from "./scalars.ts";

/** The deepest nesting of maps and lists. */
const DEPTH_MAX = 256;
/** The limit on the parser's stack: the nesting, the document, one scalar and a safety margin. */
const STACK_MAX = DEPTH_MAX + 8;

const TOO_DEEP: YamlIssue = {
  what: "the document is nested too deeply",
  expected: `at most ${DEPTH_MAX} levels`,
};
const TOO_LARGE: YamlIssue = {
  what: "the document is larger than 4 MiB",
  expected: "smaller documents separated by `---`, or the file listed in .lockstepignore",
};
const TOO_LONG = { what: "the document is too long", isTooLong: true };
const TOO_MANY_LINES: YamlIssue = {
  ...TOO_LONG,
  expected: `at most ${SCALAR_LINES_MAX} lines in one value`,
};
const DROPPED_DOCUMENT: YamlIssue = {
  what: "a document after `...`, which kubectl drops",
  expected: "`---` on a line of its own before each document",
};
const UNSUPPORTED_DIRECTIVE: YamlIssue = {
  what: "unsupported YAML directive",
  expected: "no line that begins with `%` before a document",
};

/** Texts that share one count share the limit on lexemes. */
export interface LexemeCount {
  total: number;
}

interface Options {
  readonly count: LexemeCount;
  readonly dialect: YamlDialect;
  readonly linesBefore: number;
  readonly lexemesMax: number;
  readonly aliasedLengthMax: number;
  /** Whether to stop before a line of `---` that ends a document. */
  readonly stopsEarly: boolean;
}

const DEFAULTS: Omit<Options, "count" | "stopsEarly"> = {
  dialect: "kubectl",
  linesBefore: 0,
  lexemesMax: Number.POSITIVE_INFINITY,
  aliasedLengthMax: DOCUMENT_BYTES_MAX,
};

/**
 * Does the work of `parseYaml` for any text, with the `yaml` package.
 * @returns How much it has read, if it stopped early and the rest remains to be read.
 */
export function* parseFullYaml(
  text: string,
  options: Partial<Options> = {},
): Generator<YamlDocument, { readonly length: number; readonly lineCount: number } | undefined> {
  const isJson = isJsonStream(text);
  // Dropping a byte order mark moves the parser's offsets.
  const stopsEarly = options.stopsEarly === true && !isJson && !text.includes("\uFEFF");
  const context = {
    ...DEFAULTS,
    count: { total: 0 },
    ...options,
    stopsEarly,
    text,
    lines: new LineCounter(),
  };
  const composer = new DialectComposer(text, context.dialect);
  let documentCount = 0;
  function* read(documents: Iterable<Document.Parsed>): Generator<YamlDocument> {
    for (const document of documents) {
      const needsStartMarker = documentCount > 0 && !isJson;
      yield readDocument(document, { ...context, needsStartMarker });
      documentCount += 1;
    }
  }
  const parser = new Parser(context.lines.addNewLine);
  for (const token of tokensOf(text, parser, context)) {
    if ("what" in token) {
      yield brokenDocument(token);
      return undefined;
    }
    if (token.type === "document" && depthOf(token.value) > DEPTH_MAX) {
      yield brokenDocument({ ...positionAt(context, token.offset), ...TOO_DEEP });
      return undefined;
    }
    yield* read(composer.next(token));
    if (isUnsupportedDirective(token)) {
      yield brokenDocument({ ...positionAt(context, token.offset), ...UNSUPPORTED_DIRECTIVE });
    }
  }
  yield* read(composer.next(undefined));
  const { errors } = composer;
  if (documentCount === 0 && errors.length > 0) {
    yield brokenDocument(...syntaxProblems(errors, context));
  }
  const isStopped = stopsEarly && isBeforeMarker(text, parser);
  return isStopped
    ? { length: parser.offset, lineCount: context.lines.lineStarts.length - 1 }
    : undefined;
}

/**
 * Yields the top-level tokens, and stops with an error at the first exceeded limit. Limits are
 * checked while lexing, because a complete oversized document could exhaust memory.
 */
function* tokensOf(
  text: string,
  parser: Parser,
  context: TextLines & Options,
): Generator<CST.Token | YamlProblem, void, undefined> {
  const { lines, count } = context;
  let mayStop = context.stopsEarly;
  lines.addNewLine(0);
  let documentSize = { start: 0, lexemes: 0, bytes: 0 };
  for (const lexeme of lexAsKubectl(normalizeLineBreaks(text))) {
    // A directive, or the start of the text, has no open value.
    const endsDocument = lexeme === "---" && parser.stack.length > 1;
    if (mayStop && endsDocument && isBeforeMarker(text, parser)) break;
    // Whether a tab is an error depends on what follows it.
    mayStop &&= lexeme !== NEXT_JSON_OBJECT && !/^ *\t\s*$/.test(lexeme);
    if (lexeme === NEXT_JSON_OBJECT) {
      yield* parser.end();
      yield* parser.next(CST.DOCUMENT);
      continue;
    }
    const start = parser.stack[0]?.offset ?? 0;
    if (start !== documentSize.start) documentSize = { start, lexemes: 0, bytes: 0 };
    count.total += 1;
    documentSize.lexemes += 1;
    if (lexeme !== CST.SCALAR && lexeme !== CST.DOCUMENT) documentSize.bytes += utf8Size(lexeme);
    const issue = findExcess(lexeme, documentSize, parser, context);
    if (issue !== undefined) return yield { ...positionAt(context, start), ...issue };
    yield* parser.next(lexeme);
  }
  yield* parser.end();
}

function isBeforeMarker(text: string, { offset }: Parser): boolean {
  return offset > 0 && text.startsWith("\n---\n", offset - 1);
}

function findExcess(
  lexeme: string,
  { lexemes, bytes }: Readonly<Record<"lexemes" | "bytes", number>>,
  parser: Parser,
  { count, lexemesMax }: Options,
): YamlIssue | undefined {
  if (bytes > DOCUMENT_BYTES_MAX) return TOO_LARGE;
  if (hasTooManyLines(lexeme)) return TOO_MANY_LINES;
  if (parser.stack.length > STACK_MAX) return TOO_DEEP;
  if (lexemes <= LEXEMES_MAX && count.total <= lexemesMax) return undefined;
  return { ...TOO_LONG, expected: `at most ${Math.min(LEXEMES_MAX, lexemesMax)} YAML tokens` };
}

function depthOf(token: CST.Token | null | undefined): number {
  if (token === null || token === undefined) return 0;
  let depth = 0;
  for (const { key, value } of "items" in token ? token.items : []) {
    depth = Math.max(depth, depthOf(key), depthOf(value));
  }
  return depth + 1;
}

interface ParseContext extends TextLines, Options {
  readonly text: string;
  /** The document follows another YAML document, so it must start with `---`. */
  readonly needsStartMarker: boolean;
}

function readDocument(document: Document.Parsed, context: ParseContext): YamlDocument {
  const { text, lines, linesBefore, dialect } = context;
  const { contents, errors } = document;
  const start = contents?.range[0] ?? document.range[0];
  const [first, ...otherErrors] = syntaxProblems(errors, context);
  if (first !== undefined) {
    // The parser may report an error one line early, at the key before the bad line. So look for a
    // pasting mistake on the next line too.
    for (const line of [first.line, first.line + 1]) {
      const index = line - linesBefore;
      const offset = lines.lineStarts[index - 1] ?? text.length;
      const pasteError = explainPastedLine(text.slice(offset, lines.lineStarts[index]));
      if (pasteError !== undefined) return brokenDocument({ line, column: 1, ...pasteError });
    }
    const openingOffset = findOpeningDelimiter(document, errors[0]?.pos[0] ?? 0);
    if (openingOffset === undefined) return brokenDocument(first, ...otherErrors);
    const { line } = positionAt(context, openingOffset);
    const expected = `valid YAML or JSON up to the end of the quote or bracket that opens on line ${line}`;
    return brokenDocument({ ...first, expected });
  }
  const { value, problems, outline } = convertYaml(contents, context.aliasedLengthMax, dialect);
  const hasRequiredMarker = !context.needsStartMarker || document.directives.docStart === true;
  if (!hasRequiredMarker && value !== null) {
    return brokenDocument({ ...positionAt(context, start), ...DROPPED_DOCUMENT });
  }
  const warnings = findUnusualSpaces(text, document.range, findVerbatimRanges(document));
  return {
    value,
    isBroken: false,
    problems: [...problems, ...warnings].map(({ offset, ...problem }) => ({
      ...positionAt(context, offset),
      ...problem,
    })),
    positionOf: locatorOf(outline, start, context),
  };
}

/**
 * The offset at which the innermost quotes or brackets around `offset` open. If they are never
 * closed, the parser's error points further down, so the message names this position too.
 */
function findOpeningDelimiter(document: Document.Parsed, offset: number): number | undefined {
  let openingOffset: number | undefined;
  forEachNode(document.contents, (node) => {
    const isQuoted = isScalar(node) && node.type?.startsWith("QUOTE") === true;
    if (!isQuoted && !(isCollection(node) && node.flow === true)) return;
    const [start = offset, end = offset] = node.range ?? [];
    if (start < offset && offset <= end) openingOffset = start;
  });
  return openingOffset;
}

function brokenDocument(...problems: readonly YamlProblem[]): YamlDocument {
  const { line, column } = problems[0] ?? { line: 1, column: 1 };
  return { value: null, isBroken: true, problems, positionOf: () => ({ line, column }) };
}

function syntaxProblems(
  errors: readonly { readonly code: string; readonly pos: readonly [number, number] }[],
  context: TextLines,
): readonly YamlProblem[] {
  const problems = errors.slice(0, ERRORS_MAX).map(({ code, pos }) => ({
    ...positionAt(context, pos[0]),
    what: `not valid YAML: ${SYNTAX_MESSAGES.get(code) ?? "syntax error"}`,
    expected: "YAML or JSON as kubectl reads it",
  }));
  // Further errors on a line follow from its first.
  return problems.filter(({ line }, index) => line !== problems[index - 1]?.line);
}

/** Only `%YAML 1.1` and `%YAML 1.2` are supported. Neither changes how a document is read. */
function isUnsupportedDirective(token: CST.Token): boolean {
  return token.type === "directive" && !/^%YAML[ \t]+1\.[12](?:[ \t]|$)/.test(token.source);
}

/**
 * Our messages for the YAML package's error codes. Its own messages quote the text, which may be a
 * Secret.
 */
const SYNTAX_MESSAGES: ReadonlyMap<string, string> = new Map([
  ["ALIAS_PROPS", "an alias with an anchor or a tag"],
  ["BAD_ALIAS", "an alias without a usable name"],
  ["BAD_COLLECTION_TYPE", "a tag that does not fit its map or list"],
  ["BAD_DIRECTIVE", "invalid directive"],
  ["BAD_DQ_ESCAPE", "an unknown escape in a double-quoted string"],
  ["BAD_INDENT", "wrong indentation"],
  ["BAD_PROP_ORDER", "an anchor or tag in the wrong place"],
  ["BAD_SCALAR_START", "an unquoted value starts with a reserved character"],
  ["BLOCK_AS_IMPLICIT_KEY", "a nested map or list must start on its own line"],
  ["BLOCK_IN_FLOW", "an indented map or list inside brackets"],
  ["KEY_OVER_1024_CHARS", "a key longer than 1,024 characters"],
  ["MISSING_CHAR", "a missing quote, bracket, comma, colon or space"],
  ["MULTILINE_IMPLICIT_KEY", "a key spans several lines"],
  ["MULTIPLE_ANCHORS", "two anchors on one value"],
  ["MULTIPLE_TAGS", "two tags on one value"],
  ["TAB_AS_INDENT", "a tab used for indentation"],
  ["UNEXPECTED_TOKEN", "unexpected token"],
]);
