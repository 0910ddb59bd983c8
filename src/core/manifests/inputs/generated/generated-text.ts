/** A line of a generated string: fixed text, or a generated value with the fixed text around it. */
type Line =
  | string
  | {
      readonly before: string;
      readonly value: string;
      readonly after: string;
      /** The fixed words inside `value`, when it spans several generated values. */
      readonly between?: readonly string[];
    };

/**
 * A string that differs between two renders, split into fixed and generated parts, so that changes
 * to the fixed parts are still applied.
 */
export type TextPattern = readonly Line[];

/**
 * Matches one line. A PEM block counts as one line, because its line count may differ between
 * renders, and its first lines may be equal although they are generated.
 */
const LINE = /(?:-----BEGIN [A-Z ]+-----[^-]*-----END [A-Z ]+-----|[^\n])*\n?/g;

/**
 * Matches text through its last letter key, such as `password=` or `Bearer `. A letter key ends in
 * two letters or underscores, and at most one digit.
 */
const UP_TO_LETTER_KEY = /^[^\n]*[A-Za-z_]{2}\w?["']?(?: ?[:=>] ?| )/;

/** Matches text up to its last key of any kind and the separator after it, such as `app-01:`. */
const UP_TO_ANY_KEY = /^[^\n]*\w["']? ?[:=>] ?/;

/** Matches a time of day. Its hour looks like a key, but changes between renders. */
const TIME_OF_DAY = /\d\d?:\d\d(?:\W|Z|[AP]M|$)/;

/**
 * Matches the fixed text after a generated value: a separator and at least three characters. A
 * shorter common suffix may be coincidence.
 */
const FIXED_SUFFIX = /[@&;,"'< ].{3,}$/s;

/** Chooses how much of a line's common prefix in the two renders is fixed text. */
type PrefixRule = (commonPrefix: string, lines: readonly string[]) => string;

/** Compares a string from two renders of a chart. The parts that differ are the generated ones. */
export function findTextPattern(first: string, second: string): TextPattern {
  return compareTexts(first, second, upToLastKey);
}

/** Like `findTextPattern`, but a key such as `app01` counts as part of the generated value. */
export function findLetterKeyPattern(first: string, second: string): TextPattern {
  return compareTexts(first, second, upToLastLetterKey);
}

/** Fixed text must end with a key, because any other common prefix may be coincidence. */
function upToLastKey(commonPrefix: string, lines: readonly string[]): string {
  // In one render alone, a random value may look like the minutes of a time.
  const [timeIndex, otherTimeIndex] = lines.map((line) => TIME_OF_DAY.exec(line)?.index);
  const beforeTime = timeIndex === otherTimeIndex ? commonPrefix.slice(0, timeIndex) : commonPrefix;
  const [upToAnyKey = ""] = UP_TO_ANY_KEY.exec(beforeTime) ?? [];
  const upToLetterKey = upToLastLetterKey(commonPrefix);
  return upToAnyKey.length > upToLetterKey.length ? upToAnyKey : upToLetterKey;
}

function upToLastLetterKey(commonPrefix: string): string {
  return UP_TO_LETTER_KEY.exec(commonPrefix)?.[0] ?? "";
}

function compareTexts(first: string, second: string, findPrefix: PrefixRule): TextPattern {
  const lines = splitLines(first);
  const otherLines = splitLines(second);
  const pattern = lines.map((line, index) =>
    compareLines(line, otherLines[index] ?? "", findPrefix),
  );
  const hasFixedText = pattern.some(
    (line) => (typeof line === "string" ? line : line.before + line.after).trim() !== "",
  );
  // If the line counts differ or no text is fixed, the whole string is one generated value. That
  // covers random bytes, whose line breaks differ in each render.
  return lines.length === otherLines.length && hasFixedText
    ? pattern
    : [{ before: "", value: first, after: "" }];
}

function splitLines(text: string): readonly string[] {
  const lines = (text.match(LINE) ?? []).filter((line) => line !== "");
  return [...lines.map((line) => line.replace(/\n$/, "")), ...(text.endsWith("\n") ? [""] : [])];
}

function compareLines(line: string, other: string, findPrefix: PrefixRule): Line {
  if (line === other) return line;
  let prefixLength = 0;
  while (line[prefixLength] === other[prefixLength]) prefixLength += 1;
  const suffixMax = Math.min(line.length, other.length) - prefixLength;
  let suffixLength = 0;
  while (suffixLength < suffixMax && line.at(-suffixLength - 1) === other.at(-suffixLength - 1)) {
    suffixLength += 1;
  }
  const before = findPrefix(line.slice(0, prefixLength).replace(/-----BEGIN .*/s, ""), [
    line,
    other,
  ]);
  const [after = ""] =
    FIXED_SUFFIX.exec(line.slice(line.length - suffixLength).replace(/^.*-----/s, "")) ?? [];
  const [value = "", otherValue = ""] = [line, other].map((each) =>
    each.slice(before.length, each.length - after.length),
  );
  const otherWords = new Set(wordsOf(otherValue));
  const commonWords = wordsOf(value).filter((word) => otherWords.has(word));
  const hasKey = commonWords.some((word) => /[A-Za-z_]{3}["']?[:=]$/.test(word));
  return { before, value, after, between: hasKey ? commonWords : [] };
}

function wordsOf(text: string): readonly string[] {
  return text.match(/[\w+/.-]+(?:["']?[:=])?/g) ?? [];
}

export function generatedValues(pattern: TextPattern): readonly string[] {
  return pattern.flatMap((line) => (typeof line === "string" ? [] : [line.value]));
}

export function hasOneGeneratedValue(pattern: TextPattern): boolean {
  const [first, ...others] = pattern.filter((line) => typeof line !== "string");
  return first !== undefined && others.length === 0 && (first.between ?? []).length === 0;
}

/** Reads the generated values from a string; `undefined` if it does not fit the pattern. */
export function extractGeneratedValues(
  pattern: TextPattern,
  live: string,
): readonly string[] | undefined {
  const patternLines = new Set(pattern);
  const liveGeneratedLines =
    pattern.length === 1 ? [live] : splitLines(live).filter((line) => !patternLines.has(line));
  const generatedLines = pattern.filter((line) => typeof line !== "string");
  const areAllLiveLinesMatched =
    liveGeneratedLines.length > 0 &&
    liveGeneratedLines.every((line) =>
      generatedLines.some(({ before }) => line.startsWith(before)),
    );
  const values = generatedLines.map((generatedLine) => {
    const samePrefixLines = generatedLines.filter(({ before }) =>
      before.startsWith(generatedLine.before),
    );
    const matches = liveGeneratedLines.filter((line) => line.startsWith(generatedLine.before));
    // If every live line belongs to another line of the pattern, this line is new, and keeps its
    // rendered value.
    if (matches.length === 0 && areAllLiveLinesMatched) return generatedLine.value;
    const afterPrefix = matches[samePrefixLines.indexOf(generatedLine)]?.slice(
      generatedLine.before.length,
    );
    return matches.length === samePrefixLines.length && afterPrefix !== undefined
      ? extractValue(afterPrefix, generatedLine)
      : undefined;
  });
  return values.every((value) => value !== undefined) ? values : undefined;
}

/**
 * Appends the generated lines that were deleted from a live string, taking them from its older
 * version. The string is returned unchanged if one of its lines does not fit the pattern.
 */
export function withDeletedLines(pattern: TextPattern, live: string, older: string): string {
  const prefixes = pattern.flatMap((line) => (typeof line === "string" ? [] : [line.before]));
  const liveLines = splitLines(live).filter((line) => !pattern.includes(line));
  const hasUnknownLine = liveLines.some((line) => !prefixes.some((each) => line.startsWith(each)));
  if (pattern.length === 1 || hasUnknownLine) return live;
  const missing = prefixes.filter((each) => !liveLines.some((line) => line.startsWith(each)));
  const deletedLines = splitLines(older).filter(
    (line) => !pattern.includes(line) && missing.some((each) => line.startsWith(each)),
  );
  return [live, ...deletedLines].join("\n");
}

function extractValue(
  afterPrefix: string,
  { value, after, between = [] }: Exclude<Line, string>,
): string | undefined {
  if (between.length > 0) {
    const fixedWords = new Set(between);
    const [liveWords = [], renderedWords = []] = [afterPrefix, value + after].map((text) =>
      wordsOf(text).map((word) => (fixedWords.has(word) ? word : "")),
    );
    if (liveWords.join() !== renderedWords.join()) return undefined;
  }
  const beforeSuffix = afterPrefix.endsWith(after)
    ? afterPrefix.slice(0, afterPrefix.length - after.length)
    : undefined;
  if (afterPrefix[value.length] !== after.charAt(0)) return beforeSuffix;
  // The separator is at the rendered position, so the value can be cut there even if Git changed
  // the suffix. If the suffix still matches, any text between the two is part of a longer password,
  // unless it looks like a `key=value` or flag that Git removed.
  const hasRemovedOption = /\w{2}["']? ?[:=]| --?[A-Za-z]/.test(
    beforeSuffix?.slice(value.length) ?? "",
  );
  return beforeSuffix === undefined || hasRemovedOption
    ? afterPrefix.slice(0, value.length)
    : beforeSuffix;
}

/**
 * Whether `pattern` mistakes fixed text that Git has removed for part of a live generated value.
 * `appliedPattern` is the last applied pattern, which still has that text.
 */
export function keepsRemovedText(
  pattern: TextPattern,
  appliedPattern: TextPattern,
  live: string,
): boolean {
  const values = extractGeneratedValues(pattern, live) ?? [];
  const appliedValues = extractGeneratedValues(appliedPattern, live) ?? [];
  return pattern
    .filter((line) => typeof line !== "string")
    .some(({ between = [] }, index) => {
      const value = values[index] ?? "";
      // With `between`, `extractValue` has already matched each live word to a rendered one.
      return (
        between.length === 0 &&
        live.includes(value) &&
        !appliedValues.includes(value) &&
        appliedValues.some((appliedValue) => value.includes(appliedValue))
      );
    });
}

/** The string with these values in place of the generated ones; a missing value is left empty. */
export function fillPattern(pattern: TextPattern, values: readonly string[]): string {
  const remaining = [...values];
  return pattern
    .map((line) =>
      typeof line === "string" ? line : line.before + (remaining.shift() ?? "") + line.after,
    )
    .join("\n");
}
