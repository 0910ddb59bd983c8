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

/** A syntax error. Its message follows the name of the configuration key. */
export class ExpressionError extends Error {}

/**
 * Splits an expression into tokens. A quoted string cannot contain a backslash, a control character
 * or its own quote character.
 * @throws {ExpressionError}
 */
export function tokenize(text: string): readonly Token[] {
  const tokens: Token[] = [];
  const pattern = new RegExp(TOKEN);
  const end = text.trimEnd().length;
  while (pattern.lastIndex < end) {
    const from = text.length - text.slice(pattern.lastIndex).trimStart().length;
    const match = pattern.exec(text);
    if (match === null) throw new ExpressionError(`has invalid syntax at character ${from + 1}`);
    const { name, number, double, single, symbol = "" } = match.groups ?? {};
    const kind = (name && "name") || (number && "number") || (symbol ? "symbol" : "string");
    tokens.push({
      kind,
      text: name ?? number ?? double ?? single ?? symbol,
      from,
      to: pattern.lastIndex,
    });
  }
  return tokens;
}
