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
 * Matches one line. A PEM block counts as one line, because its length varies while its first lines
 * stay the same.
 */
const LINE = /(?:-----BEGIN [A-Z ]+-----[^-]*-----END [A-Z ]+-----|[^\n])*\n?/g;

/**
 * Matches the fixed text before a generated value, which must end with a key and its separator. Any
 * other common prefix may be coincidence, or part of a timestamp.
 */
const BEFORE = /^[^\n]*[A-Za-z_]{2}\w?["']?(?: ?[:=>] ?| )/;

/**
 * Matches the fixed text after a generated value: a separator and at least three characters. A
 * shorter common suffix may be coincidence.
 */
const AFTER = /[@&;,"'< ].{3,}$/s;

export function findTextPattern(first: string, second: string): TextPattern {
  const lines = splitLines(first);
  const others = splitLines(second);
  const pattern = lines.map((line, index) => compareLines(line, others[index] ?? ""));
  const hasFixedText = pattern.some(
    (line) => (typeof line === "string" ? line : line.before + line.after).trim() !== "",
  );
  // Random bytes have line breaks at different positions in each render.
  return lines.length === others.length && hasFixedText
    ? pattern
    : [{ before: "", value: first, after: "" }];
}

function splitLines(text: string): readonly string[] {
  const lines = (text.match(LINE) ?? []).filter((line) => line !== "");
  return [...lines.map((line) => line.replace(/\n$/, "")), ...(text.endsWith("\n") ? [""] : [])];
}

function compareLines(line: string, other: string): Line {
  if (line === other) return line;
  let start = 0;
  while (line[start] === other[start]) start += 1;
  const suffixMax = Math.min(line.length, other.length) - start;
  let end = 0;
  while (end < suffixMax && line.at(-end - 1) === other.at(-end - 1)) end += 1;
  const [before = ""] = BEFORE.exec(line.slice(0, start).replace(/-----BEGIN .*/s, "")) ?? [];
  const [after = ""] = AFTER.exec(line.slice(line.length - end).replace(/^.*-----/s, "")) ?? [];
  const [value = "", otherValue = ""] = [line, other].map((each) =>
    each.slice(before.length, each.length - after.length),
  );
  const otherWords = new Set(wordsOf(otherValue));
  const shared = wordsOf(value).filter((word) => otherWords.has(word));
  const hasKey = shared.some((word) => /[A-Za-z_]{3}["']?[:=]$/.test(word));
  return { before, value, after, between: hasKey ? shared : [] };
}

function wordsOf(text: string): readonly string[] {
  return text.match(/[\w+/.-]+(?:["']?[:=])?/g) ?? [];
}

export function generatedValues(pattern: TextPattern): readonly string[] {
  return pattern.flatMap((line) => (typeof line === "string" ? [] : [line.value]));
}

/** The values that a live string has in place of the generated ones; `undefined` when they cannot be located in it. */
export function findLiveValues(pattern: TextPattern, live: string): readonly string[] | undefined {
  const fixed = new Set(pattern);
  const candidates =
    pattern.length === 1 ? [live] : splitLines(live).filter((line) => !fixed.has(line));
  const gaps = pattern.filter((line) => typeof line !== "string");
  const values = gaps.map((gap) => {
    const peers = gaps.filter(({ before }) => before.startsWith(gap.before));
    const matches = candidates.filter((line) => line.startsWith(gap.before));
    const rest = matches[peers.indexOf(gap)]?.slice(gap.before.length);
    return matches.length === peers.length && rest !== undefined ? cutValue(rest, gap) : undefined;
  });
  return values.every((value) => value !== undefined) ? values : undefined;
}

function cutValue(
  rest: string,
  { value, after, between = [] }: Exclude<Line, string>,
): string | undefined {
  if (between.length > 0) {
    const fixed = new Set(between);
    const [words = [], rendered = []] = [rest, value + after].map((text) =>
      wordsOf(text).map((word) => (fixed.has(word) ? word : "")),
    );
    if (words.join() !== rendered.join()) return undefined;
  }
  if (rest[value.length] === after.charAt(0)) return rest.slice(0, value.length);
  return rest.endsWith(after) ? rest.slice(0, rest.length - after.length) : undefined;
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
