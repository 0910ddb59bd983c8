/** An escaped character, a class, `**`, or any other character. */
const TOKEN = /\\.|\[[^\]]{1,256}\]|\*\*+|./gsu;

/** The end positions in the text at which the pattern so far can match. */
type Positions = ReadonlySet<number>;

/**
 * Matches a glob as Argo CD does: `*`, `**`, `?`, `[a-z]`, `[!a-z]` and `{a,b}`. It tracks positions
 * instead of backtracking, so that a hostile pattern from Git cannot take exponential time.
 *
 * @param separator A character that `*` and `?` do not match.
 * @see https://github.com/gobwas/glob
 */
export function matchesGlob(pattern: string, text: string, separator?: string): boolean {
  const openBraces: { readonly starts: Positions; readonly ends: number[] }[] = [];
  let positions: Positions = new Set([0]);
  for (const token of pattern.match(TOKEN) ?? []) {
    const brace = openBraces.at(-1);
    if (token === "{") openBraces.push({ starts: positions, ends: [] });
    else if (brace !== undefined && (token === "," || token === "}")) {
      brace.ends.push(...positions);
      positions = token === "," ? brace.starts : new Set(openBraces.pop()?.ends);
    } else positions = advance(token, positions, text, separator);
  }
  return openBraces.length === 0 && positions.has(text.length);
}

function advance(token: string, from: Positions, text: string, separator?: string): Positions {
  const isStar = token.startsWith("*");
  const next = new Set(isStar ? from : []);
  // For a star, the loop iterates over the set that it adds to, so that the star can match any number of
  // characters.
  for (const position of isStar ? next : from) {
    const character = text[position];
    if (character !== undefined && accepts(token, character, separator)) next.add(position + 1);
  }
  return next;
}

function accepts(token: string, character: string, separator: string | undefined): boolean {
  if (token.startsWith("**")) return true;
  if (token === "*" || token === "?") return character !== separator;
  if (token.length === 1 || !token.startsWith("[")) return token.at(-1) === character;
  const isNegated = token.startsWith("[!");
  const members = [...token.slice(isNegated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/gs)];
  const isMember = members.some(
    ([, low = "", high = low]) => low <= character && character <= high,
  );
  return isMember !== isNegated;
}

/** The length limit for a pattern that becomes a regular expression. V8 cannot compile much longer ones. */
export const GLOB_LENGTH_MAX = 1024;

/**
 * Builds the source of a regular expression for a glob. Matching stays fast with many stars.
 *
 * @param chunks The expressions for the parts between the stars, without capturing groups.
 * @param starCharacter The expression for one character of a `*`.
 */
export function joinWithStars(chunks: readonly string[], starCharacter: string): string {
  // A lookahead with a backreference acts as an atomic group: it takes a chunk's first match and never
  // backtracks.
  const sources = chunks.map((chunk, index) => {
    if (index === 0) return chunk;
    return index === chunks.length - 1
      ? `${starCharacter}*${chunk}`
      : `(?=(${starCharacter}*?${chunk}))(?:\\${index})`;
  });
  return sources.join("");
}
