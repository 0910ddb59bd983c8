import { truncate } from "../../core/model/base/text.ts";

// SVG neither wraps nor shortens text, and the server does not know the browser's font. These
// widths, in em, are those of a wide one, so that text fits with any other too.
function widthOfCharacter(character: string): number {
  if (/[ijlI.,:;'|/ ·]/.test(character)) return 0.31;
  if (/[frt()-]/.test(character)) return 0.39;
  if (/[A-Z]/.test(character) && !/[MW]/.test(character)) return 0.7;
  return /[mwMW]|[^ -~]/.test(character) ? 0.95 : 0.62;
}

/** @param size The font size in pixels. Add a tenth for bold text. */
export function measureText(text: string, size: number): number {
  let width = 0;
  for (const character of text) width += widthOfCharacter(character);
  return Math.ceil(width * size);
}

/** No box has room for more characters. */
const LENGTH_MAX = 120;

/** Shortens a text at its end. */
export function fitText(text: string, size: number, width: number): string {
  if (text.length <= LENGTH_MAX && measureText(text, size) <= width) return text;
  let fitting = "";
  let room = width - size;
  for (const character of text) {
    room -= widthOfCharacter(character) * size;
    if (room < 0) break;
    fitting += character;
  }
  return `${fitting.trimEnd()}…`;
}

/** Shortens a name in the middle, because the names of one release often differ only at the end. */
export function fitName(name: string, size: number, width: number): string {
  if (fitText(name, size, width) === name) return name;
  const end = name.slice(-7);
  return fitText(name, size, width - measureText(end, size)) + end;
}

/** Breaks a text between its two clauses if they fit, or else between words. The last row is shortened. */
export function wrapText(
  text: string,
  size: number,
  width: number,
  rowsMax: number,
): readonly string[] {
  const clauses = text.split(/(?<=[,:]) /, 3);
  if (clauses.length === 2 && clauses.every((each) => fitText(each, size, width) === each)) {
    return clauses;
  }
  const rows: string[] = [];
  for (const word of truncate(text, LENGTH_MAX).split(" ")) {
    const longer = `${rows.at(-1)} ${word}`;
    const joins =
      rows.length > 0 && (rows.length === rowsMax || measureText(longer, size) <= width);
    if (joins) rows.splice(-1, 1, longer);
    else rows.push(word);
  }
  return rows.map((row) => fitText(row, size, width));
}
