/** A replacement of the characters from `start` to `end` with `text`. */
export interface Splice {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export function insertion(offset: number, text: string): Splice {
  return { start: offset, end: offset, text };
}

export function removal(start: number, end: number): Splice {
  return { start, end, text: "" };
}

/** The start of the line that contains an offset, after any byte order mark. */
export function lineStart(text: string, offset: number): number {
  const start = text.lastIndexOf("\n", offset - 1) + 1;
  return start === 0 && text.startsWith("\uFEFF") ? 1 : start;
}

/** The end of the line that contains an offset, before its line break. */
export function lineEnd(text: string, offset: number): number {
  const newline = text.indexOf("\n", offset);
  const end = newline < 0 ? text.length : newline;
  return end > offset && text[end - 1] === "\r" ? end - 1 : end;
}

/** Skips forward over a line break at the offset, if there is one. */
export function afterBreak(text: string, offset: number): number {
  if (text.startsWith("\r\n", offset)) return offset + 2;
  return text[offset] === "\n" ? offset + 1 : offset;
}

/** Skips back over a line break before the offset, if there is one. */
export function beforeBreak(text: string, offset: number): number {
  if (text[offset - 1] !== "\n") return offset;
  return text[offset - 2] === "\r" ? offset - 2 : offset - 1;
}

/** The 0-based column of an offset. */
export function columnOf(text: string, offset: number): number {
  return offset - lineStart(text, offset);
}

/** Whether only spaces precede the offset in its line. */
export function beginsLine(text: string, offset: number): boolean {
  return /^ *$/.test(text.slice(lineStart(text, offset), offset));
}

/** Applies splices, which must not overlap. Splices at the same offset keep their order. */
export function applySplices(text: string, splices: readonly Splice[]): string {
  const pieces: string[] = [];
  let offset = 0;
  for (const { start, end, text: newText } of splices.toSorted((a, b) => a.start - b.start)) {
    pieces.push(text.slice(offset, start), newText);
    offset = Math.max(offset, end);
  }
  return pieces.join("") + text.slice(offset);
}

/** Indents every non-empty line. */
export function indented(lines: readonly string[], columns: number): readonly string[] {
  const indentation = " ".repeat(columns);
  return lines.map((line) => (line === "" ? line : indentation + line));
}
