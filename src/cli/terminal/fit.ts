import { type Line, printable, type StyledText } from "./line.ts";

/** Cuts a line to at most `columns`, and ends it with `…` if it was cut. */
export function fitLine(line: Line, columns: number): Line {
  const texts = line.map((span) => printable(textOf(span)));
  if (texts.reduce((sum, text) => sum + textWidth(text), 0) <= columns) return line;
  let remainingColumns = columns - 1;
  const keptSpans: StyledText[] = [];
  for (const [index, span] of line.entries()) {
    const text = truncateToWidth(texts[index] ?? "", remainingColumns);
    remainingColumns = text === texts[index] ? remainingColumns - textWidth(text) : 0;
    if (text !== "") keptSpans.push(typeof span === "string" ? text : { ...span, text });
  }
  return columns < 1 ? [] : [...keptSpans, "…"];
}

function textOf(span: StyledText): string {
  return typeof span === "string" ? span : span.text;
}

function truncateToWidth(text: string, columns: number): string {
  let remainingColumns = columns;
  let prefix = "";
  for (const character of text) {
    remainingColumns -= characterWidth(character);
    if (remainingColumns < 0) return prefix;
    prefix += character;
  }
  return prefix;
}

/** Wraps text at spaces. A word that is longer than `columns` gets its own line. */
export function wrapText(text: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && textWidth(last) + 1 + textWidth(word) <= columns) {
      lines[lines.length - 1] = `${last} ${word}`;
    } else lines.push(word);
  }
  return lines;
}

export function padText(text: string, columns: number): string {
  const printableText = printable(text);
  return printableText + " ".repeat(Math.max(0, columns - textWidth(printableText)));
}

/** The columns that `padText` needs to align these texts. */
export function maxTextWidth(texts: readonly string[]): number {
  return texts.reduce((maxWidth, text) => Math.max(maxWidth, textWidth(printable(text))), 0);
}

/**
 * An upper bound on the width of printable text, in columns. The package `string-width` is exact,
 * but loading it would cost each command 60 ms.
 */
export function textWidth(text: string): number {
  return Array.from(text).reduce((sum, character) => sum + characterWidth(character), 0);
}

/**
 * The columns that a character takes, as an upper bound.
 * @see https://www.unicode.org/reports/tr11/
 */
function characterWidth(character: string): number {
  // Wide characters begin at U+1100. Those from U+1E00 to U+28FF (Latin, Greek, punctuation, arrows, box
  // drawing) count as narrow, unless they are emoji.
  const isWide = (character.codePointAt(0) ?? 0) >= 0x11_00 && !/^[\u1e00-\u28ff]$/.test(character);
  return isWide || /\p{Emoji_Presentation}/u.test(character) ? 2 : 1;
}
