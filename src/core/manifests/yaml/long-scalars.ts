// The `yaml` package unfolds and unescapes a scalar in one call, which takes seconds for the longest. So a
// quoted scalar is read in pieces, and any scalar has a limit on its lines.

import { CST } from "yaml";
import type { Steps } from "./steps.ts";
import { compactString } from "./strings.ts";

/** A ConfigMap of 1 MiB has more only if its lines average under five characters. */
export const SCALAR_LINES_MAX = 200_000;

const PIECE_LENGTH = 32 * 1024;

const HEX_DIGITS_BY_ESCAPE: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 };

export function hasTooManyLines(text: string): boolean {
  if (text.length <= SCALAR_LINES_MAX) return false;
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) {
    count += 1;
    if (count > SCALAR_LINES_MAX) return true;
  }
  return false;
}

export function isLongQuoted(token: CST.Token): token is CST.FlowScalar {
  const isQuoted = token.type === "single-quoted-scalar" || token.type === "double-quoted-scalar";
  return isQuoted && token.source.length > PIECE_LENGTH;
}

/**
 * Returns the value of a quoted scalar, and leaves spaces in its token, which are quick to compose. The first
 * piece with an error stays, so that the composer reports it at its place.
 */
export function* extractQuoted(token: CST.FlowScalar): Steps<string> {
  const { source, type } = token;
  const quote = source.charAt(0);
  const values: string[] = [];
  const errors = new Set<string>();
  let kept = { start: source.length - 1, text: quote };
  for (let start = 1; start < source.length && errors.size === 0;) {
    const end = endOfPiece(source, start);
    const text = source.slice(start, end);
    const closing = end < source.length ? quote : "";
    const piece = { type, offset: 0, indent: 0, source: quote + text + closing };
    const resolved = CST.resolveAsScalar(piece, true, (_, code) => errors.add(code));
    values.push(compactString(resolved?.value ?? ""));
    if (errors.size > 0) {
      kept = { start, text: text + closing.padStart(source.length - end) };
    }
    start = end;
    yield;
  }
  token.source = quote.padEnd(kept.start) + kept.text;
  return values.join("");
}

/** A piece ends outside an escape, and not before white space, which a line break would fold. */
function endOfPiece(source: string, start: number): number {
  const escape = source.startsWith('"') ? "\\" : "'";
  let end = start;
  while (end < source.length - 1) {
    const character = source.charAt(end);
    if (end - start >= PIECE_LENGTH && character > " ") return end;
    end += character === escape ? 2 + (HEX_DIGITS_BY_ESCAPE[source.charAt(end + 1)] ?? 0) : 1;
  }
  return source.length;
}
