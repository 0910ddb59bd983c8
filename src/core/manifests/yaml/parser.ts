import {
  Composer,
  CST,
  type Document,
  isCollection,
  isScalar,
  LineCounter,
  Parser,
  visit,
} from "yaml";
import { utf8Size } from "../../model/base/encoding.ts";
import type { PathSegment } from "../../model/object/json.ts";
import { convertYaml } from "./conversion.ts";
import { isJsonStream, isTolerated, lexAsKubectl, NEXT_JSON_OBJECT } from "./dialect.ts";
import {
  locateNode,
  type TextPosition,
  type YamlDocument,
  type YamlIssue,
  type YamlProblem,
} from "./document.ts";
import { explainPastedLine, findUnusualSpaces } from "./pasted-text.ts";
import type { YamlDialect } from "./scalars.ts";

/** The deepest nesting of maps and lists. */
const DEPTH_MAX = 256;
/** The limit on the parser's stack: the nesting, the document, one scalar and a safety margin. */
const STACK_MAX = DEPTH_MAX + 8;
/** The most lexemes in one document. Each takes about a kilobyte during parsing. */
const LEXEMES_MAX = 1_000_000;
/** The size limit of one document. The API server accepts requests of up to 3 MiB. */
const DOCUMENT_BYTES_MAX = 4 * 1024 * 1024;
/** The most syntax errors reported for one document. Later ones often follow from the first. */
const ERRORS_MAX = 20;

const TOO_DEEP: YamlIssue = {
  what: "the document is nested too deeply",
  expected: `at most ${DEPTH_MAX} levels`,
};
const TOO_LARGE: YamlIssue = {
  what: "the document is larger than 4 MiB",
  expected: "smaller documents separated by `---`, or the file listed in .lockstepignore",
};
const DROPPED_DOCUMENT: YamlIssue = {
  what: "a document after `...`, which kubectl drops",
  expected: "`---` on a line of its own before each document",
};
const UNSUPPORTED_DIRECTIVE: YamlIssue = {
  what: "unsupported YAML directive",
  expected: "no line that begins with `%` before a document",
};

/**
 * Parses YAML or JSON as kubectl does, one document at a time to bound memory. Never throws. Input
 * that kubectl would silently misread is an error: duplicate keys, documents after `...`, and
 * integers beyond 2^53.
 *
 * @param lexemesMax - The most lexemes in the whole text, for callers that must not block for long.
 * @param aliasedLengthMax - The most characters that the aliases of one document may expand to.
 * @see https://yaml.org/spec/1.2.2/
 */
export function* parseYaml(
  text: string,
  lexemesMax = Number.POSITIVE_INFINITY,
  aliasedLengthMax: number = DOCUMENT_BYTES_MAX,
  dialect: YamlDialect = "kubectl",
): Generator<YamlDocument> {
  const lines = new LineCounter();
  const composer = new Composer({
    schema: "failsafe",
    merge: false,
    resolveKnownTags: false,
    // Duplicate keys are found while converting, where `1` and `"1"` are the same key.
    uniqueKeys: false,
    logLevel: "silent",
  });
  const context = { text, lines, aliasedLengthMax, dialect };
  const isJson = isJsonStream(text);
  let documentCount = 0;
  for (const token of tokensOf(text, { lines, lexemesMax })) {
    if ("what" in token) {
      yield brokenDocument(token);
      return;
    }
    if (exceedsDepth(token, DEPTH_MAX)) {
      yield brokenDocument({ ...positionAt(lines, token.offset), ...TOO_DEEP });
      return;
    }
    for (const document of composer.next(token)) {
      yield readDocument(document, { ...context, needsStartMarker: documentCount > 0 && !isJson });
      documentCount += 1;
    }
    if (isUnsupportedDirective(token)) {
      yield brokenDocument({ ...positionAt(lines, token.offset), ...UNSUPPORTED_DIRECTIVE });
    }
  }
  for (const document of composer.end()) {
    yield readDocument(document, { ...context, needsStartMarker: documentCount > 0 && !isJson });
    documentCount += 1;
  }
  const { errors } = composer.streamInfo();
  if (documentCount === 0 && errors.length > 0) {
    yield brokenDocument(...syntaxProblems(errors, lines));
  }
}

/**
 * Yields the top-level tokens, and stops with an error at the first exceeded limit. Limits are
 * checked while lexing, because a complete oversized document could exhaust memory.
 */
function* tokensOf(
  text: string,
  { lines, lexemesMax }: { readonly lines: LineCounter; readonly lexemesMax: number },
): Generator<CST.Token | YamlProblem, void, undefined> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let documentSize = { start: 0, lexemes: 0, bytes: 0 };
  let totalLexemes = 0;
  for (const lexeme of lexAsKubectl(text)) {
    if (lexeme === NEXT_JSON_OBJECT) {
      yield* parser.end();
      yield* parser.next(CST.DOCUMENT);
      continue;
    }
    const start = parser.stack[0]?.offset ?? 0;
    if (start !== documentSize.start) documentSize = { start, lexemes: 0, bytes: 0 };
    totalLexemes += 1;
    documentSize.lexemes += 1;
    if (lexeme !== CST.SCALAR && lexeme !== CST.DOCUMENT) documentSize.bytes += utf8Size(lexeme);
    let issue: YamlIssue | undefined;
    if (documentSize.bytes > DOCUMENT_BYTES_MAX) issue = TOO_LARGE;
    else if (parser.stack.length > STACK_MAX) issue = TOO_DEEP;
    else if (documentSize.lexemes > LEXEMES_MAX || totalLexemes > lexemesMax) {
      const expected = `at most ${Math.min(LEXEMES_MAX, lexemesMax)} YAML tokens`;
      issue = { what: "the document is too long", expected };
    }
    if (issue !== undefined) return yield { ...positionAt(lines, start), ...issue };
    yield* parser.next(lexeme);
  }
  yield* parser.end();
}

interface ParseContext {
  readonly text: string;
  readonly lines: LineCounter;
  readonly aliasedLengthMax: number;
  readonly dialect: YamlDialect;
  /** The document follows another YAML document, so it must start with `---`. */
  readonly needsStartMarker: boolean;
}

function readDocument(document: Document.Parsed, context: ParseContext): YamlDocument {
  const { lines } = context;
  const start = positionAt(lines, document.contents?.range[0] ?? document.range[0]);
  const errors = document.errors.filter((error) => !isTolerated(error));
  const [first, ...otherErrors] = syntaxProblems(errors, lines);
  if (first !== undefined) {
    // The parser may report an error one line early, at the key before the bad line. So look for a
    // pasting mistake on the next line too.
    for (const line of [first.line, first.line + 1]) {
      const offset = lines.lineStarts[line - 1] ?? context.text.length;
      const pasteError = explainPastedLine(context.text.slice(offset, lines.lineStarts[line]));
      if (pasteError !== undefined) return brokenDocument({ line, column: 1, ...pasteError });
    }
    const openingOffset = findOpeningDelimiter(document, errors[0]?.pos[0] ?? 0);
    if (openingOffset === undefined) return brokenDocument(first, ...otherErrors);
    const { line } = positionAt(lines, openingOffset);
    const expected = `valid YAML or JSON up to the end of the quote or bracket that opens on line ${line}`;
    return brokenDocument({ ...first, expected });
  }
  const { value, problems } = convertYaml(
    document.contents,
    context.aliasedLengthMax,
    context.dialect,
  );
  const hasRequiredMarker = !context.needsStartMarker || document.directives.docStart === true;
  if (!hasRequiredMarker && value !== null) {
    return brokenDocument({ ...start, ...DROPPED_DOCUMENT });
  }
  return {
    value,
    isBroken: false,
    problems: [...problems, ...findUnusualSpaces(context.text, document)].map(
      ({ offset, ...problem }) => ({ ...positionAt(lines, offset), ...problem }),
    ),
    positionOf: (steps: readonly PathSegment[]) =>
      steps.length === 0 ? start : positionAt(lines, locateNode(document.contents, steps)),
  };
}

/**
 * The offset at which the innermost quotes or brackets around `offset` open. If they are never
 * closed, the parser's error points further down, so the message names this position too.
 */
function findOpeningDelimiter(document: Document.Parsed, offset: number): number | undefined {
  let openingOffset: number | undefined;
  visit(document, {
    Node(_, node) {
      const isQuoted = isScalar(node) && node.type?.startsWith("QUOTE") === true;
      if (!isQuoted && !(isCollection(node) && node.flow === true)) return;
      const [start = offset, end = offset] = node.range ?? [];
      if (start < offset && offset <= end) openingOffset = start;
    },
  });
  return openingOffset;
}

function brokenDocument(...problems: readonly YamlProblem[]): YamlDocument {
  const { line, column } = problems[0] ?? { line: 1, column: 1 };
  return { value: null, isBroken: true, problems, positionOf: () => ({ line, column }) };
}

function positionAt(lines: LineCounter, offset: number): TextPosition {
  const { line, col } = lines.linePos(offset);
  return { line: Math.max(line, 1), column: Math.max(col, 1) };
}

function syntaxProblems(
  errors: readonly { readonly code: string; readonly pos: readonly [number, number] }[],
  lines: LineCounter,
): readonly YamlProblem[] {
  return errors.slice(0, ERRORS_MAX).map(({ code, pos }) => ({
    ...positionAt(lines, pos[0]),
    what: `not valid YAML: ${SYNTAX_MESSAGES.get(code) ?? "syntax error"}`,
    expected: "YAML or JSON as kubectl reads it",
  }));
}

/** Only `%YAML 1.1` and `%YAML 1.2` are supported. Neither changes how a document is read. */
function isUnsupportedDirective(token: CST.Token): boolean {
  return token.type === "directive" && !/^%YAML[ \t]+1\.[12](?:[ \t]|$)/.test(token.source);
}

/**
 * Whether maps and lists nest deeper than `max`. Iterative, so that hostile input cannot overflow
 * the stack.
 */
function exceedsDepth(token: CST.Token, max: number): boolean {
  let level: readonly CST.Token[] = [token];
  for (let depth = 0; level.length > 0; depth += 1) {
    if (depth > max) return true;
    level = level.flatMap(childrenOf);
  }
  return false;
}

function childrenOf(token: CST.Token): readonly CST.Token[] {
  if (token.type === "document") return token.value === undefined ? [] : [token.value];
  if (!("items" in token)) return [];
  return token.items.flatMap((item) =>
    [item.key, item.value].filter((child) => child !== undefined && child !== null),
  );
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
