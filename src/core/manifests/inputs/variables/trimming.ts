/** The longest pattern. The time to match is then linear in the value. */
const PATTERN_LENGTH_MAX = 1_000;

/** A star, a class, an escaped character or any other character. A lone `[` or `\` is malformed. */
const TOKEN = /\*+|\[\^?(?:(?:\\.|[^\\\]-])(?:-(?:\\.|[^\\\]-]))?)+\]|\\.|./gsu;

/**
 * Removes the shortest (`#`, `%`) or longest (`##`, `%%`) prefix or suffix that matches a glob.
 * Like Flux, it matches a suffix by reversing both texts, so a class works only in a prefix.
 * @returns `undefined` if the pattern is malformed or too long.
 */
export function trim(value: string, operator: string, pattern: string): string | undefined {
  if (pattern.length > PATTERN_LENGTH_MAX) return undefined;
  const orient = operator.startsWith("%") ? reverse : String;
  const chunks = compileChunks(orient(pattern));
  if (chunks === undefined) return undefined;
  const text = orient(value);
  const end = findEnd(text, chunks, operator.length === 2);
  // Flux never counts an empty match, so `*` alone removes one character.
  return orient(text.slice(end === 0 && pattern !== "" ? 1 : end));
}

/** The parts of a glob between its stars. Each has a fixed length, and so never backtracks. */
function compileChunks(pattern: string): readonly string[] | undefined {
  const chunks = [""];
  for (const [token] of pattern.matchAll(TOKEN)) {
    if (token === "[" || token === "\\") return undefined;
    chunks.push(token.startsWith("*") ? "" : `${chunks.pop()}${toRegExp(token)}`);
  }
  return chunks;
}

function toRegExp(token: string): string {
  if (token === "?") return ".";
  if (!token.startsWith("[")) return toEscape(token.replace(/^\\/, ""));
  const isNegated = token.startsWith("[^");
  const ranges = [...token.slice(isNegated ? 2 : 1, -1).matchAll(/\\?(.)(?:-\\?(.))?/gsu)].map(
    ([, low = "", high = low]) =>
      codeOf(low) > codeOf(high) ? "" : `${toEscape(low)}-${toEscape(high)}`,
  );
  return `[${isNegated ? "^" : ""}${ranges.join("")}]`;
}

function codeOf(character: string): number {
  return character.codePointAt(0) ?? 0;
}

function toEscape(character: string): string {
  return `\\u{${codeOf(character).toString(16)}}`;
}

/** Where the prefix that matches ends; `undefined` if none matches. */
function findEnd(text: string, chunks: readonly string[], isLongest: boolean): number | undefined {
  let end = 0;
  for (const [index, chunk] of chunks.entries()) {
    const isGreedy = isLongest && index === chunks.length - 1;
    const expression = new RegExp(index === 0 ? chunk : `.*${isGreedy ? "" : "?"}${chunk}`, "suy");
    expression.lastIndex = end;
    if (!expression.test(text)) return undefined;
    end = expression.lastIndex;
  }
  return end;
}

function reverse(text: string): string {
  return Array.from(text).toReversed().join("");
}
