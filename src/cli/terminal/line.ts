import { escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import type { Palette, Tone } from "./palette.ts";

export type StyledText =
  | string
  | { readonly text: string; readonly tone: Tone; readonly role?: "stack" | "warning" | undefined };

/**
 * One line of output, without its newline. The text may be untrusted: `paintLine` escapes it, and
 * is the only way to print a line.
 */
export type Line = readonly StyledText[];

const RESET = "\u001B[0m";

/** The line as text, with the palette's escape codes as the only control characters in it. */
export function paintLine(line: Line, palette: Palette): string {
  return line
    .map((span) => {
      if (typeof span === "string") return printable(span);
      const escapeCode = palette[span.tone];
      return escapeCode === ""
        ? printable(span.text)
        : `${escapeCode}${printable(span.text)}${RESET}`;
    })
    .join("")
    .trimEnd();
}

/** Renders lines, each followed by a newline. */
export function paintLines(lines: readonly Line[], palette: Palette): string {
  return lines.map((line) => `${paintLine(line, palette)}\n`).join("");
}

/** Renders groups of lines, with an empty line between two groups. */
export function paintSections(sections: readonly (readonly Line[])[], palette: Palette): string {
  return sections.map((lines) => paintLines(lines, palette)).join("\n");
}

/**
 * Escapes text for a terminal. Line breaks and tabs become a space. Control, bidirectional and
 * invisible characters are written as escape sequences.
 */
export function printable(text: string): string {
  return escapeInvisibleCharacters(text.replaceAll(/[\t\n\v\f\r\u0085\u2028\u2029]+/g, " "));
}
