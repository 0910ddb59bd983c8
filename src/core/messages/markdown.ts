import { truncate, visibleText } from "../base/text.ts";
import { canonicalText, type Json } from "../object/json.ts";

/** Characters of other people's text; the JSON file has more of it. */
const TEXT_MAX = 160;
/** Characters of a long sentence, and how many of them are its end, which says what to do. */
const SENTENCE_MAX = 2_000;
const SENTENCE_END = 600;
/** Characters of a value: forges break no line inside of it, and a wider table hides its last columns. */
const VALUE_MAX = 60;

/** Rows from `markdownRow`, or lines of a list where there are no columns. */
export interface MarkdownTable {
  readonly columns?: readonly string[];
  readonly rows: readonly string[];
}

/**
 * The lines of a table or list with at most so many rows, and below it what is said of the others.
 *
 * @param notesOf Takes how many have no place.
 */
export function markdownTable(
  { columns = [], rows }: MarkdownTable,
  rowsMax: number,
  notesOf: (more: number) => readonly string[],
): readonly string[] {
  const shown = rows.slice(0, rowsMax);
  const notes = notesOf(rows.length - shown.length);
  const heads =
    columns.length === 0 || shown.length === 0 ? [] : [columns, columns.map(() => "---")];
  const lines = [...heads.map(markdownRow), ...shown];
  // A line right below a table would be one of its rows.
  return [...lines, ...(lines.length > 0 && notes.length > 0 ? [""] : []), ...notes];
}

export function markdownRow(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |`;
}

/** A heading and what stands below it; nothing without lines. */
export function markdownSection(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`## ${title}`, lines.join("\n")];
}

export function codeOfValue(value: Json): string {
  return value === null ? "not set" : codeSpan(canonicalText(value), VALUE_MAX);
}

/**
 * Other people's text as a code span, in which forges read neither Markdown, HTML, mentions nor references; what could end the
 * span or a table's cell is written as `\u0060` and `\u007c`.
 *
 * @see https://github.github.com/gfm/#code-spans
 */
export function markdownCode(text: string): string {
  return codeSpan(text, TEXT_MAX);
}

/** The same for a name or time that is empty where nobody recorded it. */
export function codeOrUnknown(text: string): string {
  return text === "" ? "unknown" : markdownCode(text);
}

/** The same for a long sentence, outside of tables. */
export function markdownSentence(text: string): string {
  return codeSpan(text, SENTENCE_MAX, SENTENCE_END);
}

/** @param end How many of the characters are the last ones, where there are too many. */
function codeSpan(text: string, max: number, end = 0): string {
  const characters = Array.from(breakCommands(visibleText(text)));
  const { length } = characters;
  const shown =
    length > max
      ? [...characters.slice(0, max - end), "…", ...characters.slice(length - end)]
      : characters;
  const inner = shown.join("").replaceAll("`", "\\u0060").replaceAll("|", "\\u007c");
  return inner.trim() === "" ? "–" : `\`${inner}\``;
}

/**
 * `[skip ci]`, `[ci-skip]`, `[no ci]` and the like: a commit with it in its message is not built, and a squash takes the text of
 * a pull request as its message.
 * @see https://docs.gitlab.com/ci/pipelines/#skip-a-pipeline
 */
const CI_MARK = /\[(?=(?:skip|no)[ _-][a-z]{1,20}\]|[a-z]{1,20}[ _-]skip\])/gi;

/**
 * `Closes #12`: GitLab reads it in code spans, too, and all forges do in the message of a commit.
 * @see https://docs.gitlab.com/user/project/issues/managing_issues/#closing-issues-automatically
 */
const CLOSING =
  /\b(clos(?:e[sd]?|ing)|fix(?:e[sd]|ing)?|resolv(?:e[sd]?|ing)|implement(?:s|ed|ing)?)(:?) (?= *(?:issues? +)?(?:[\w./-]{0,99}#\d|https?:|[a-z][a-z0-9_]{0,30}-\d))/gi;

/** Other people's text without what forges take for a command, wherever it stands: one character of it is written out. */
export function breakCommands(text: string): string {
  return text.replaceAll(CI_MARK, "\\u005b").replaceAll(CLOSING, "$1$2\\u0020");
}

/** Characters of one name in a commit message. */
const COMMIT_TEXT_MAX = 80;

/**
 * Other people's text in a commit message: what forges and CI read there (`@somebody`, `#12`, `[skip ci]`, trailers, further
 * lines) has a character that is written as `?`.
 */
export function commitText(text: string): string {
  const plain = breakCommands(text.replaceAll(/[^\w.:/=[\]-]/gu, "?"));
  return truncate(plain, COMMIT_TEXT_MAX);
}
