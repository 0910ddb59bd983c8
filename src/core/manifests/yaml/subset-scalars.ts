// Finds where the scalars of the common subset end. The `yaml` package unfolds and unescapes them,
// so both readers give the same text.

import { CST } from "yaml";
import { ESCAPE_BEFORE_EMPTY_LINE } from "./line-breaks.ts";

/** Thrown for text that only the full parser can read, or report. */
export const UNSUPPORTED: Error = new Error("outside the common subset of YAML");

/** The text of a scalar, and the offset after its source. */
export interface ScalarText {
  readonly text: string;
  readonly end: number;
}

/** The full parser unescapes a longer scalar in steps. */
const ESCAPED_LENGTH_MAX = 256 * 1024;

const SPACES = / */y;
const BLOCK_HEADER = /([|>](?:[-+][1-9]?|[1-9][-+]?)?)(?: +#.*| *)\n/y;

export function skipSpaces(source: string, start: number): number {
  SPACES.lastIndex = start;
  return SPACES.test(source) ? SPACES.lastIndex : start;
}

export function endOfLine(source: string, start: number): number {
  const end = source.indexOf("\n", start);
  return end < 0 ? source.length : end;
}

/** Reads a scalar without quotes. It continues on lines that are indented more than its parent. */
export function readPlain(source: string, start: number, parentIndent: number): ScalarText {
  let text = "";
  let separator = "";
  for (let from = start; ;) {
    const lineEnd = endOfLine(source, from);
    const commentStart = source.slice(from, lineEnd).indexOf(" #");
    let end = commentStart < 0 ? lineEnd : from + commentStart;
    while (source[end - 1] === " ") end -= 1;
    const line = source.slice(from, end);
    if (/: |:$|\t/.test(line)) throw UNSUPPORTED;
    text += separator + line;
    let lineStart = lineEnd + 1;
    let emptyLineCount = 0;
    for (from = skipSpaces(source, lineStart); source[from] === "\n"; emptyLineCount += 1) {
      lineStart = from + 1;
      from = skipSpaces(source, lineStart);
    }
    const isContinued = from < source.length && from - lineStart > parentIndent;
    if (!isContinued || commentStart >= 0 || source[from] === "#") return { text, end };
    separator = "\n".repeat(emptyLineCount) || " ";
  }
}

/** Reads a scalar in quotes. As for kubectl, the indentation of its later lines does not matter. */
export function readQuoted(source: string, start: number): ScalarText {
  const isSingle = source[start] === "'";
  const delimiter = isSingle ? /''?/g : /\\.|"/gs;
  delimiter.lastIndex = start + 1;
  let match = delimiter.exec(source);
  while (match?.[0].length === 2) {
    if (match.index - start > ESCAPED_LENGTH_MAX) throw UNSUPPORTED;
    match = delimiter.exec(source);
  }
  if (match === null) throw UNSUPPORTED;
  const end = match.index + 1;
  const content = source.slice(start + 1, end - 1);
  if (!/['\\\n]/.test(content)) return { text: content, end };
  if (content.length > ESCAPED_LENGTH_MAX) throw UNSUPPORTED;
  if (ESCAPE_BEFORE_EMPTY_LINE.test(content)) throw UNSUPPORTED;
  // A document marker ends even a quoted scalar.
  if (/\n(?:---|\.\.\.)/.test(content)) throw UNSUPPORTED;
  const type = isSingle ? "single-quoted-scalar" : "double-quoted-scalar";
  return { text: resolve({ type, offset: 0, indent: 0, source: source.slice(start, end) }), end };
}

/** Reads a `|` or `>` scalar, up to the start of the first line that is not part of it. */
export function readBlock(source: string, start: number, parentIndent: number): ScalarText {
  BLOCK_HEADER.lastIndex = start;
  const header = BLOCK_HEADER.exec(source)?.[1];
  if (header === undefined) throw UNSUPPORTED;
  const bodyStart = BLOCK_HEADER.lastIndex;
  const indicator = /\d/.exec(header)?.[0];
  const statedIndent = indicator === undefined ? undefined : parentIndent + Number(indicator);
  let indent = statedIndent;
  let end = bodyStart;
  while (end < source.length) {
    const content = skipSpaces(source, end);
    const lineIndent = content - end;
    if (content < source.length && source[content] !== "\n") {
      indent ??= Math.max(lineIndent, parentIndent + 1);
      if (lineIndent < indent) break;
    } else if (content === source.length || lineIndent > (statedIndent ?? lineIndent)) {
      // The full parser has rules of its own for such lines of only spaces.
      throw UNSUPPORTED;
    }
    end = endOfLine(source, content) + 1;
  }
  // The dialect decides how a text ends that has no final line break.
  if (end > source.length) throw UNSUPPORTED;
  const body = source.slice(bodyStart, end);
  const props = [{ type: "block-scalar-header", offset: 0, indent: 0, source: header } as const];
  const text = resolve({
    type: "block-scalar",
    offset: 0,
    indent: parentIndent,
    props,
    source: body,
  });
  return { text, end };
}

function resolve(token: CST.FlowScalar | CST.BlockScalar): string {
  return CST.resolveAsScalar(token, true, () => {
    throw UNSUPPORTED;
  }).value;
}
