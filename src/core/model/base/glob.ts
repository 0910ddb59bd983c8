/** An escaped character, a class, `**`, or any other character. */
const TOKEN = /\\.|\[[^\]]{1,256}\]|\*\*+|./gsu;

/** Positions in the text, one for each bit. A token then takes a few operations, however long the text is. */
type Positions = bigint;

/**
 * Matches a glob as Argo CD does: `*`, `**`, `?`, `[a-z]`, `[!a-z]` and `{a,b}`. It tracks positions
 * instead of backtracking, so that a hostile pattern from Git cannot take exponential time.
 *
 * @param separator A character that `*` and `?` do not match.
 * @see https://github.com/gobwas/glob
 */
export function matchesGlob(pattern: string, text: string, separator?: string): boolean {
  // Most patterns are one of these two, and some are matched against every object.
  if (pattern === "*") return separator === undefined || !text.includes(separator);
  if (/^[\w./:-]*$/.test(pattern)) return pattern === text;
  const openBraces: { readonly starts: Positions; ends: Positions }[] = [];
  const acceptingByToken = new Map<string, Positions>();
  const positionsByCharacter = indexCharacters(text);
  let positions: Positions = 1n;
  for (const token of pattern.match(TOKEN) ?? []) {
    const brace = openBraces.at(-1);
    if (token === "{") openBraces.push({ starts: positions, ends: 0n });
    else if (brace !== undefined && (token === "," || token === "}")) {
      brace.ends |= positions;
      positions = token === "," ? brace.starts : brace.ends;
      if (token === "}") openBraces.pop();
    } else if (positions !== 0n) {
      const accepting =
        acceptingByToken.get(token) ?? findAccepting(token, positionsByCharacter, separator);
      acceptingByToken.set(token, accepting);
      positions = advance(token, positions, accepting);
    }
  }
  return openBraces.length === 0 && positions >> BigInt(text.length) === 1n;
}

function indexCharacters(text: string): ReadonlyMap<string, Positions> {
  const index = new Map<string, Positions>();
  for (const [position, character] of text.split("").entries()) {
    index.set(character, (index.get(character) ?? 0n) | (1n << BigInt(position)));
  }
  return index;
}

/** The positions of the characters that a token matches. */
function findAccepting(
  token: string,
  positionsByCharacter: ReadonlyMap<string, Positions>,
  separator: string | undefined,
): Positions {
  const accepts = compileToken(token, separator);
  let accepting = 0n;
  for (const [character, positions] of positionsByCharacter) {
    if (accepts(character)) accepting |= positions;
  }
  return accepting;
}

function advance(token: string, from: Positions, accepting: Positions): Positions {
  const starts = from & accepting;
  // For a star, the carry of the addition runs from each start to the end of the accepted characters after it.
  return token.startsWith("*") ? from | ((starts + accepting) ^ accepting) : starts << 1n;
}

function compileToken(
  token: string,
  separator: string | undefined,
): (character: string) => boolean {
  if (token.startsWith("**")) return () => true;
  if (token === "*" || token === "?") return (character) => character !== separator;
  if (token.length === 1 || !token.startsWith("[")) {
    return (character) => token.at(-1) === character;
  }
  const isNegated = token.startsWith("[!");
  const members = [...token.slice(isNegated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/gs)];
  return (character) =>
    members.some(([, low = "", high = low]) => low <= character && character <= high) !== isNegated;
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

/**
 * Converts a glob to the source of a regular expression.
 * @param starCharacter The character class that a `*` matches any number of times, such as `[^/]`.
 */
export function globToRegexSource(pattern: string, starCharacter: string): string {
  const chunks = pattern.split(/\*+/).map((text) => RegExp.escape(text));
  return joinWithStars(chunks, starCharacter);
}
