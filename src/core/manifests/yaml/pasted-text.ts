// Text from a web page, a chat or a word processor brings characters that the YAML parser's own errors do not name.

import { type Document, Scalar, visit } from "yaml";
import type { YamlIssue } from "./document.ts";

/** A space other than U+0020, or a zero-width character. */
const ODD = String.raw`(?! )[\p{Zs}\u200B-\u200D\u2060\uFEFF]`;
const HAS_ODD_SPACE = new RegExp(ODD, "u");
/** In the indentation, or next to the colon of a key. */
const ODD_SPACE = new RegExp(String.raw`^[ -]*(?:[\w./][\w./-]*(?::|(?=.:)))?(${ODD})`, "u");

const LINES_MAX = 20;
const INVALID = "not valid YAML: ";

const PATTERNS: readonly (readonly [RegExp, YamlIssue])[] = [
  [/^\s*```/, { what: "a Markdown code fence", expected: "the text between the fences only" }],
  [/^\s*\/\//, { what: "a // comment", expected: "# before a comment" }],
  [/^ *\t\s*[^\s#]/, { what: "a tab used for indentation", expected: "spaces" }],
];

/** A plainer cause of a syntax error on this line, if there is one. */
export function explainPastedLine(line: string): YamlIssue | undefined {
  const space = ODD_SPACE.exec(line)?.[1];
  const issue =
    space === undefined
      ? PATTERNS.find(([pattern]) => pattern.test(line))?.[1]
      : { what: describeCharacter(space), expected: "an ordinary space" };
  return issue && { ...issue, what: INVALID + issue.what };
}

/**
 * Such lines may parse as part of a key or value, or cause errors on other lines. Quoted and block scalars are left
 * out, because any character may be meant there, and so are tabs, which have their own error.
 */
export function findPastedLines(
  text: string,
  document: Document,
  [from, to]: readonly [number, number] = [0, text.length],
): readonly (YamlIssue & { readonly offset: number })[] {
  const verbatim: (readonly number[])[] = [];
  visit(document, {
    Scalar(_, { type, range }) {
      if (type !== Scalar.PLAIN && range) verbatim.push(range);
    },
  });
  const found: (YamlIssue & { readonly offset: number })[] = [];
  let next = 0;
  for (const { index, 0: line } of text.slice(from, to).matchAll(/^(?! *\t).+/gm)) {
    const offset = from + index;
    while ((verbatim[next]?.[1] ?? Infinity) <= offset) next += 1;
    if ((verbatim[next]?.[0] ?? Infinity) < offset) continue;
    const issue = explainPastedLine(line.replace(/^\uFEFF/, ""));
    if (issue !== undefined && found.push({ offset, ...issue }) === LINES_MAX) break;
  }
  return found;
}

/** Warnings for a valid document: kubectl reads such a space as part of a key or value, which is seldom meant. */
export function findOddSpaces(
  text: string,
  document: Document.Parsed,
): ReturnType<typeof findPastedLines> {
  const [start, end] = document.range;
  if (!HAS_ODD_SPACE.test(text.slice(start, end))) return [];
  return findPastedLines(text, document, [start, end]).map((issue) => ({
    ...issue,
    what: `${issue.what.replace(INVALID, "")} is read as part of a key or value`,
    isHarmless: true,
    isPasted: true,
  }));
}

/** Names a character that may be invisible in an editor. */
export function describeCharacter(character: string): string {
  if (character === " ") return "a space";
  if (/[!-~]/.test(character)) return `"${character}"`;
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  const name = /[\u00A0\u2007\u202F]/.test(character)
    ? "a non-breaking space"
    : "an invisible character";
  return `${name} (U+${code})`;
}
