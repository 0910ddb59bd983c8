// Text pasted from a web page, a chat or a word processor can contain characters that the YAML
// parser's errors do not explain.

import { type Document, isScalar, Scalar } from "yaml";
import { forEachNode, type YamlIssue } from "./document.ts";

/** The offsets at which a part of a text starts and ends. */
export type Range = readonly [number, number, ...number[]];

type Mistake = YamlIssue & { readonly offset: number };

/** A space other than U+0020, or a zero-width character. */
const UNUSUAL_SPACE = String.raw`[\u00A0\u1680\u2000-\u200D\u202F\u205F\u2060\u3000\uFEFF]`;
const ANY_UNUSUAL_SPACE = new RegExp(UNUSUAL_SPACE);
/** Matches an unusual space in the indentation, or next to the colon of a key. */
const STRUCTURAL_UNUSUAL_SPACE = new RegExp(
  String.raw`^[ -]*(?:[\w./][\w./-]*(?::|(?=.:)))?(${UNUSUAL_SPACE})`,
  "u",
);

const ISSUES_MAX = 20;

const MISTAKE_PATTERNS: readonly (readonly [RegExp, YamlIssue])[] = [
  [/^\s*```/, { what: "a Markdown code fence", expected: "the text between the fences only" }],
  [/^\s*\/\//, { what: "a // comment", expected: "# before a comment" }],
  [/^ *\t\s*[^\s#]/, { what: "a tab used for indentation", expected: "spaces" }],
];

/** Explains a syntax error on this line by a typical pasting mistake, if there is one. */
export function explainPastedLine(line: string): YamlIssue | undefined {
  const mistake = findMistake(line);
  return mistake && asSyntaxError(mistake);
}

function asSyntaxError<Issue extends YamlIssue>(issue: Issue): Issue {
  return { ...issue, what: `not valid YAML: ${issue.what}` };
}

function findMistake(line: string): YamlIssue | undefined {
  const space = STRUCTURAL_UNUSUAL_SPACE.exec(line)?.[1];
  return space === undefined
    ? MISTAKE_PATTERNS.find(([pattern]) => pattern.test(line))?.[1]
    : { what: describeCharacter(space), expected: "an ordinary space" };
}

/**
 * Finds lines with pasting mistakes. The parser may read such a mistake as part of a key or value,
 * or report it on another line. Quoted and block scalars are skipped, because any character is
 * valid there. Lines indented with tabs are skipped too, because the parser reports them.
 */
export function findPastedLines(text: string, document: Document): readonly Mistake[] {
  const mistakes = findMistakes(text, [0, text.length], findVerbatimRanges(document));
  return mistakes.map(asSyntaxError);
}

/** Where the quoted and block scalars are. */
export function findVerbatimRanges(document: Document): readonly Range[] {
  const ranges: Range[] = [];
  forEachNode(document.contents, (node) => {
    if (isScalar(node) && node.type !== Scalar.PLAIN && node.range) ranges.push(node.range);
  });
  return ranges;
}

function findMistakes(
  text: string,
  [from, to]: Range,
  verbatimRanges: readonly Range[],
): readonly Mistake[] {
  const issues: Mistake[] = [];
  let rangeIndex = 0;
  for (const { index, 0: line } of text.slice(from, to).matchAll(/^(?! *\t).+/gm)) {
    const offset = from + index;
    while ((verbatimRanges[rangeIndex]?.[1] ?? Infinity) <= offset) rangeIndex += 1;
    if ((verbatimRanges[rangeIndex]?.[0] ?? Infinity) < offset) continue;
    const issue = findMistake(line.replace(/^\uFEFF/, ""));
    if (issue !== undefined && issues.push({ offset, ...issue }) === ISSUES_MAX) break;
  }
  return issues;
}

/**
 * Warns about unusual spaces in a valid document. kubectl reads them as part of a key or value,
 * which is seldom intended.
 */
export function findUnusualSpaces(
  text: string,
  range: Range,
  verbatimRanges: readonly Range[],
): readonly Mistake[] {
  if (!ANY_UNUSUAL_SPACE.test(text.slice(range[0], range[1]))) return [];
  return findMistakes(text, range, verbatimRanges).map((issue) => ({
    ...issue,
    what: `${issue.what} is read as part of a key or value`,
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
