// kubectl's parser accepts some text that YAML 1.2, and therefore the `yaml` package, rejects.

import { CST, Lexer } from "yaml";

/** A marker that `lexAsKubectl` inserts between two JSON objects with no `---` between them. */
export const NEXT_JSON_OBJECT: unique symbol = Symbol("next JSON object");

/** Whether kubectl would read the text as a stream of JSON objects. */
export function isJsonStream(text: string): boolean {
  return /^\s*\{\s*"/.test(text);
}

/**
 * Whether the error is about a comment directly after a closing quote or bracket, which kubectl
 * accepts.
 */
export function isTolerated(code: string, message: string): boolean {
  return code === "MISSING_CHAR" && message.startsWith("Comments must be separated");
}

/** Replaces each lone carriage return with a line feed, and outside JSON the other line breaks of YAML 1.1. */
export function normalizeLineBreaks(text: string): string {
  const breaks = isJsonStream(text) ? /\r(?!\n)/g : /\r(?!\n)|[\u0085\u2028\u2029]/g;
  return text.replaceAll(breaks, "\n");
}

/** Lexes a text, adjusted so that the parser reads it as kubectl does. Line numbers are kept. */
export function* lexAsKubectl(rawText: string): Generator<string | typeof NEXT_JSON_OBJECT, void> {
  // Drop a byte order mark next to `---`, which is left there when Windows files are concatenated.
  const text = rawText.replaceAll(/\uFEFF(?:(?<=\n.)(?=---)|(?<=(?:^|\n)--- *\r?\n.))/g, "");
  const lexemes = unescapeApostrophes(createLexer().lex(text));
  yield* isJsonStream(text) ? separateObjects(lexemes) : lexemes;
}

/** Private members of the package's lexer, which has no options. Its version is pinned, and tests cover each use. */
interface LexerInternals {
  indentNext: number;
  readonly flowLevel: number;
  readonly peek: (length: number) => string;
  parseQuotedScalar: () => Generator<string, string>;
  parseFlowCollection: () => Generator<string, string>;
  pushIndicators: () => Generator<string, number>;
  readonly buffer: string;
  /** In brackets, only a plain scalar sets `allowsEmpty`. */
  pushToIndex: (end: number, allowsEmpty: boolean) => Generator<string, number>;
}

/**
 * A lexer that ignores indentation inside quotes and brackets, and reads the dash of `[cat, -]` and the
 * colon of `[x:]` as text.
 */
function createLexer(): Lexer {
  const lexer = new Lexer();
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- private members have no declared type
  const internals = lexer as unknown as LexerInternals;
  for (const name of ["parseQuotedScalar", "parseFlowCollection"] as const) {
    const original = internals[name].bind(lexer);
    internals[name] = () => parseIgnoringIndent(internals, original());
  }
  const pushIndicators = internals.pushIndicators.bind(lexer);
  internals.pushIndicators = () => skipLoneDash(internals, pushIndicators());
  const pushToIndex = internals.pushToIndex.bind(lexer);
  const finalColon = /[ \t]*:(?=[,\]}])/y;
  internals.pushToIndex = (end, allowsEmpty) => {
    finalColon.lastIndex = end;
    const hasColon = allowsEmpty && internals.flowLevel > 0 && finalColon.test(internals.buffer);
    return pushToIndex(hasColon ? finalColon.lastIndex : end, allowsEmpty);
  };
  return lexer;
}

function* parseIgnoringIndent(
  lexer: LexerInternals,
  parse: Generator<string, string>,
): Generator<string, string> {
  const { indentNext } = lexer;
  lexer.indentNext = 0;
  const nextState = yield* parse;
  lexer.indentNext ||= indentNext;
  return nextState;
}

/** Inside brackets, keeps the lexer from reading a lone `-` as the start of a list item. */
function* skipLoneDash(
  lexer: LexerInternals,
  push: Generator<string, number>,
): Generator<string, number> {
  return lexer.flowLevel > 0 && /^-[,\]}]/.test(lexer.peek(2)) ? 0 : yield* push;
}

/** Reads `\'` in double quotes as an apostrophe. Padding keeps the columns of what follows. */
function* unescapeApostrophes(lexemes: Iterable<string>): Generator<string, void> {
  let previous = "";
  for (const lexeme of lexemes) {
    const hasEscapedApostrophe =
      previous !== CST.SCALAR && lexeme.startsWith('"') && lexeme.includes("\\'");
    const unescaped = hasEscapedApostrophe ? lexeme.replaceAll(/(\\\\)|\\(?=')/g, "$1") : lexeme;
    yield unescaped;
    if (unescaped !== lexeme) yield " ".repeat(lexeme.length - unescaped.length);
    previous = lexeme;
  }
}

function* separateObjects(
  lexemes: Iterable<string>,
): Generator<string | typeof NEXT_JSON_OBJECT, void> {
  let depth = 0;
  let previous = "";
  for (const lexeme of lexemes) {
    if (lexeme === "{" && previous === "}" && depth === 0) yield NEXT_JSON_OBJECT;
    if (lexeme === "{" || lexeme === "[") depth += 1;
    if (lexeme === "}" || lexeme === "]") depth -= 1;
    if (lexeme.trim() !== "") previous = lexeme;
    yield lexeme;
  }
}
