export interface Token {
  readonly kind: "name" | "string" | "number" | "symbol";
  /** For a string, the content without the quotes. */
  readonly text: string;
  /** Zero-based offsets in the expression. `to` is exclusive. */
  readonly from: number;
  readonly to: number;
}

const TOKEN =
  /\s*(?:(?<name>[A-Za-z_][\w-]*)|(?<number>-?\d+(?:\.\d+)?)(?![\w.])|"(?<double>[^"\\\p{C}]*)"|'(?<single>[^'\\\p{C}]*)'|(?<symbol>&&|\|\||[=!<>]=|[=<>!()[\].,]))/uy;

/**
 * Splits an expression into tokens. A quoted string cannot contain a backslash, a control character
 * or its own quote character.
 *
 * @returns The tokens, or the offset of the first invalid one.
 */
export function tokenize(
  text: string,
): { readonly tokens: readonly Token[] } | { readonly invalidAt: number } {
  const tokens: Token[] = [];
  const pattern = new RegExp(TOKEN);
  const end = text.trimEnd().length;
  while (pattern.lastIndex < end) {
    const begin = pattern.lastIndex;
    const match = pattern.exec(text);
    if (match === null) return { invalidAt: begin + leadingSpaceLength(text.slice(begin)) };
    tokens.push(tokenOf(match));
  }
  return { tokens };
}

function tokenOf(match: RegExpExecArray): Token {
  const { name, number, double, single, symbol = "" } = match.groups ?? {};
  const position = {
    from: match.index + leadingSpaceLength(match[0]),
    to: match.index + match[0].length,
  };
  if (name !== undefined) return { kind: "name", text: name, ...position };
  if (number !== undefined) return { kind: "number", text: number, ...position };
  const quoted = double ?? single;
  if (quoted !== undefined) return { kind: "string", text: quoted, ...position };
  return { kind: "symbol", text: symbol, ...position };
}

function leadingSpaceLength(text: string): number {
  return text.length - text.trimStart().length;
}

/** The parser's position in an expression. It only moves forward. */
export interface Cursor {
  readonly text: string;
  readonly tokens: readonly Token[];
  index: number;
  /** Inside `any` or `all`, where paths start at a list item. */
  isInItem: boolean;
  /** The first error that `fail` recorded. */
  error: string | undefined;
}

export function openCursor(text: string, tokens: readonly Token[]): Cursor {
  return { text, tokens, index: 0, isInItem: false, error: undefined };
}

/** The next token, or `undefined` at the end. */
export function peek({ tokens, index }: Cursor): Token | undefined {
  return tokens[index];
}

export function advance(cursor: Cursor): void {
  cursor.index += 1;
}

export function isSymbol(token: Token | undefined, symbol: string): boolean {
  return token?.kind === "symbol" && token.text === symbol;
}

/** Consumes the next token if it is this symbol, and returns whether it did. */
export function acceptSymbol(cursor: Cursor, symbol: string): boolean {
  if (!isSymbol(peek(cursor), symbol)) return false;
  cursor.index += 1;
  return true;
}

/**
 * Records an error at the next token and stops parsing. Returns `value` as a placeholder for the
 * result.
 */
export function fail(cursor: Cursor, what: string): void;
export function fail<Value>(cursor: Cursor, what: string, value: Value): Value;
export function fail<Value>(cursor: Cursor, what: string, value?: Value): Value | undefined {
  const token = peek(cursor);
  const position = token === undefined ? "at the end" : `at character ${token.from + 1}`;
  cursor.error ??= `${what} ${position}`;
  cursor.index = cursor.tokens.length;
  return value;
}
