import { escapeInvisibleCharacters, truncate } from "../../model/base/text.ts";

/** The length limit for untrusted text, in characters. The JSON report allows longer text. */
const TEXT_LENGTH_MAX = 160;
/** The length limit for a sentence, and how much of its end is kept. The end holds the advice. */
const SENTENCE_LENGTH_MAX = 2_000;
const SENTENCE_TAIL_LENGTH = 600;

/** With `columns`, the rows come from `markdownRow`. Without, they are the lines of a list. */
export interface MarkdownTable {
  readonly columns?: readonly string[];
  readonly rows: readonly string[];
}

/**
 * Renders a table or list of at most `rowsMax` rows, with notes below it.
 *
 * @param notesOf Receives the number of omitted rows.
 */
export function markdownTable(
  { columns = [], rows }: MarkdownTable,
  rowsMax: number,
  notesOf = (more: number): readonly string[] => (more === 0 ? [] : [`… and ${more} more.`]),
): readonly string[] {
  const shown = rows.slice(0, rowsMax);
  const notes = notesOf(rows.length - shown.length);
  const headerRows =
    columns.length === 0 || shown.length === 0 ? [] : [columns, columns.map(() => "---")];
  const lines = [...headerRows.map(markdownRow), ...shown];
  // A line right below a table would be one of its rows.
  return [...lines, ...(lines.length > 0 && notes.length > 0 ? [""] : []), ...notes];
}

export function markdownRow(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |`;
}

/** A heading with its content; nothing if there are no lines. */
export function markdownSection(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`## ${title}`, lines.join("\n")];
}

/**
 * Renders the result of `diffLines` as a code block. Runs of backticks are escaped so that no line
 * can close the block, because forges differ in where they accept a fence.
 */
export function markdownDiff(lines: readonly string[]): string {
  const code = lines.map((line) =>
    escapeForgeCommands(line)
      .replaceAll(/(?<=``)`/g, "\\u0060")
      // GitLab treats a line that starts with a slash as a quick action.
      .replace(/^ (?= *\/)/, "·"),
  );
  return ["```diff", ...code, "```"].join("\n");
}

/**
 * Wraps untrusted text in a code span, where forges ignore Markdown, HTML, mentions and references.
 * Backticks and pipes are escaped, because they could end the span or a table cell.
 * @see https://github.github.com/gfm/#code-spans
 */
export function markdownCode(text: string): string {
  return codeSpan(text, TEXT_LENGTH_MAX);
}

/** Like `markdownCode`, for a name or time that is empty if it was not recorded. */
export function codeOrUnknown(text: string): string {
  return text === "" ? "unknown" : markdownCode(text);
}

/** Like `markdownCode`, for a long sentence outside a table. */
export function markdownSentence(text: string): string {
  return codeSpan(text, SENTENCE_LENGTH_MAX, SENTENCE_TAIL_LENGTH);
}

/**
 * Builds a code span that shows at most `lengthMax` characters of the text. If the text is
 * truncated, its last `tailLength` characters are kept.
 */
function codeSpan(text: string, lengthMax: number, tailLength = 0): string {
  const characters = Array.from(escapeForgeCommands(escapeInvisibleCharacters(text)));
  const { length } = characters;
  const shown =
    length > lengthMax
      ? [
          ...characters.slice(0, lengthMax - tailLength),
          "…",
          ...characters.slice(length - tailLength),
        ]
      : characters;
  const inner = shown.join("").replaceAll("`", "\\u0060").replaceAll("|", "\\u007c");
  return inner.trim() === "" ? "–" : `\`${inner}\``;
}

/**
 * Matches `[skip ci]`, `[ci-skip]`, `[no ci]` and the like. They disable CI in a commit message,
 * and a squash merge copies the pull request's text into one.
 * @see https://docs.gitlab.com/ci/pipelines/#skip-a-pipeline
 */
const SKIP_CI_MARKER = /\[(?=(?:skip|no)[ _-][a-z]{1,20}\]|[a-z]{1,20}[ _-]skip\])/gi;

/**
 * Matches `Closes #12`. GitLab acts on it even in a code span, and all forges do in a commit
 * message.
 * @see https://docs.gitlab.com/user/project/issues/managing_issues/#closing-issues-automatically
 */
const ISSUE_CLOSING_KEYWORD =
  /\b(clos(?:e[sd]?|ing)|fix(?:e[sd]|ing)?|resolv(?:e[sd]?|ing)|implement(?:s|ed|ing)?)(:?) (?= *(?:issues? +)?(?:[\w./-]{0,99}#\d|https?:|[a-z][a-z0-9_]{0,30}-\d))/gi;

/** Disables skip-CI markers and issue-closing keywords, by escaping one character of each. */
export function escapeForgeCommands(text: string): string {
  return text
    .replaceAll(SKIP_CI_MARKER, "\\u005b")
    .replaceAll(ISSUE_CLOSING_KEYWORD, "$1$2\\u0020");
}

/** The maximum number of characters of one name in a commit message. */
const COMMIT_TEXT_MAX = 80;

/**
 * Makes untrusted text safe for a commit message. Characters that could form a mention, an issue
 * reference, a CI command, a trailer or a new line become `?`.
 */
export function sanitizeForCommitMessage(text: string): string {
  const plain = escapeForgeCommands(text.replaceAll(/[^\w.:/=[\]-]/gu, "?"));
  return truncate(plain, COMMIT_TEXT_MAX);
}
