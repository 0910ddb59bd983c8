// kubectl's parser accepts some text that YAML 1.2, and therefore the `yaml` package, rejects.

import { CST, Lexer, type YAMLError } from "yaml";

/** Stands between two JSON objects that follow each other without `---`. The lexer yields no such piece. */
export const NEXT_JSON_OBJECT: unique symbol = Symbol("next JSON object");

/** kubectl reads a text that starts like this as a stream of JSON objects. */
export function isJsonStream(text: string): boolean {
  return /^\s*\{\s*"/.test(text);
}

/** kubectl needs no space between a closing quote or bracket and a comment. */
export function isTolerated(error: YAMLError): boolean {
  return error.code === "MISSING_CHAR" && error.message.startsWith("Comments must be separated");
}

/** The lexical pieces of a text, adjusted so that the parser reads them as kubectl does. Line numbers are kept. */
export function* lexAsKubectl(written: string): Generator<string | typeof NEXT_JSON_OBJECT, void> {
  // Concatenated Windows files have a byte order mark next to `---`.
  const text = written
    .replaceAll(/\r(?!\n)/g, "\n")
    .replaceAll(/\uFEFF(?:(?<=\n.)(?=---)|(?<=(?:^|\n)--- *\r?\n.))/g, "");
  const pieces = adjustScalars(createLexer().lex(text));
  yield* isJsonStream(text) ? separateObjects(pieces) : pieces;
}

/**
 * A lexer that ignores indentation inside quotes and brackets. The package has no option for this, so two of its
 * private methods are wrapped. Its version is pinned, and tests cover both.
 */
function createLexer(): Lexer {
  const lexer = new Lexer();
  for (const name of ["parseQuotedScalar", "parseFlowCollection"]) {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- private methods have no declared type
    const strict = Reflect.get(lexer, name) as (this: Lexer) => Generator<string, string>;
    Reflect.set(lexer, name, function* lenient(): Generator<string, string> {
      const indent: unknown = Reflect.get(lexer, "indentNext");
      Reflect.set(lexer, "indentNext", 0);
      const state = yield* strict.call(lexer);
      if (Reflect.get(lexer, "indentNext") === 0) Reflect.set(lexer, "indentNext", indent);
      return state;
    });
  }
  return lexer;
}

/** Reads the dash of `[cat, -]` as a string, and `\'` in double quotes as an apostrophe. */
function* adjustScalars(pieces: Iterable<string>): Generator<string, void> {
  let isScalar = false;
  let hasDash = false;
  for (const piece of pieces) {
    if (hasDash) yield* /^[,\]}]$/.test(piece) ? [CST.SCALAR, "-"] : ["-"];
    hasDash = piece === "-" && !isScalar;
    if (!isScalar && piece.startsWith('"') && piece.includes("\\'")) {
      const plain = piece.replaceAll(/\\./g, (pair) => (pair === "\\'" ? "'" : pair));
      yield plain;
      if (plain !== piece) yield " ".repeat(piece.length - plain.length);
    } else if (!hasDash) yield piece;
    isScalar = piece === CST.SCALAR;
  }
  if (hasDash) yield "-";
}

function* separateObjects(
  pieces: Iterable<string>,
): Generator<string | typeof NEXT_JSON_OBJECT, void> {
  let depth = 0;
  let previous = "";
  for (const piece of pieces) {
    if (piece === "{" && previous === "}" && depth === 0) yield NEXT_JSON_OBJECT;
    if (piece === "{" || piece === "[") depth += 1;
    if (piece === "}" || piece === "]") depth -= 1;
    if (piece.trim() !== "") previous = piece;
    yield piece;
  }
}
