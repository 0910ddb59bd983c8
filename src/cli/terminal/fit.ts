import stringWidth from "string-width";
import { type Line, printable, type Span } from "./line.ts";

/** The line in at most that many columns, ending in `…` where it was cut. */
export function fitLine(line: Line, columns: number): Line {
  const texts = line.map((span) => printable(textOf(span)));
  if (texts.reduce((sum, text) => sum + stringWidth(text), 0) <= columns) return line;
  let left = columns - 1;
  const kept: Span[] = [];
  for (const [index, span] of line.entries()) {
    const text = startOf(texts[index] ?? "", left);
    left = text === texts[index] ? left - stringWidth(text) : 0;
    if (text !== "") kept.push(typeof span === "string" ? text : { ...span, text });
  }
  return columns < 1 ? [] : [...kept, "…"];
}

function textOf(span: Span): string {
  return typeof span === "string" ? span : span.text;
}

function startOf(text: string, columns: number): string {
  let start = "";
  for (const character of text) {
    // Widths do not add up by code point: a mark or joiner changes the character before it.
    if (stringWidth(start + character) > columns) break;
    start += character;
  }
  return start;
}

/** The words of a text in lines of at most so many columns; a longer word gets a line of its own. */
export function wrapText(text: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && stringWidth(last) + 1 + stringWidth(word) <= columns) {
      lines[lines.length - 1] = `${last} ${word}`;
    } else lines.push(word);
  }
  return lines;
}

export function padText(text: string, columns: number): string {
  const shown = printable(text);
  return shown + " ".repeat(Math.max(0, columns - stringWidth(shown)));
}

/** The columns that `padText` needs to align these texts. */
export function widest(texts: readonly string[]): number {
  return texts.reduce((most, text) => Math.max(most, stringWidth(printable(text))), 0);
}
