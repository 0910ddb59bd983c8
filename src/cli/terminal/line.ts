import { visibleText } from "../../core/base/text.ts";
import type { Palette, Tone } from "./palette.ts";

export type Span = string | { readonly text: string; readonly tone: Tone };

/**
 * One line for people, without its end. The text in it may be anybody's: it becomes harmless in `paintLine`, the only
 * way from a line to the screen.
 */
export type Line = readonly Span[];

const RESET = "\u001B[0m";

/** The line as text, with the palette's escape codes as the only control characters in it. */
export function paintLine(line: Line, palette: Palette): string {
  return line
    .map((span) => {
      if (typeof span === "string") return printable(span);
      const start = palette[span.tone];
      return start === "" ? printable(span.text) : `${start}${printable(span.text)}${RESET}`;
    })
    .join("")
    .trimEnd();
}

/** Lines as a text; each line with its end. */
export function paintLines(lines: readonly Line[], palette: Palette): string {
  return lines.map((line) => `${paintLine(line, palette)}\n`).join("");
}

/** The lines of each stack, with an empty line between two stacks. */
export function paintSections(sections: readonly (readonly Line[])[], palette: Palette): string {
  return sections.map((lines) => paintLines(lines, palette)).join("\n");
}

/**
 * Text that can neither move a cursor, colour a terminal, turn the reading direction nor hide something, on one line:
 * line breaks and tabs become a space, every other character of that sort is written out.
 */
export function printable(text: string): string {
  return visibleText(text.replaceAll(/[\t\n\v\f\r\u0085\u2028\u2029]+/g, " "));
}
