import type { Parsed } from "../../model/base/problem.ts";

// TextDecoder is a global in every runtime, but the ECMAScript type library does not declare it.
declare const TextDecoder: new (
  encoding: string,
  options?: { readonly fatal: boolean },
) => { decode(bytes: Uint8Array): string };

export interface DecodedText {
  /** The text without a leading byte order mark. Invalid bytes are replaced with U+FFFD. */
  readonly text: string;
  /** The line of the first invalid byte, if there is one. */
  readonly invalidLine?: number;
}

/**
 * Decodes a file as kubectl does: as UTF-16 if it has that byte order mark, and otherwise as UTF-8.
 */
export function decodeText(bytes: Uint8Array): DecodedText {
  const encoding = encodingOf(bytes);
  try {
    return { text: new TextDecoder(encoding, { fatal: true }).decode(bytes) };
  } catch {
    const text = new TextDecoder(encoding).decode(bytes);
    return { text, invalidLine: text.slice(0, text.indexOf("\uFFFD")).split(/\r\n?|\n/).length };
  }
}

/**
 * Decodes a manifest file. Invalid bytes are an error, because replacing them would silently change
 * a value.
 */
export function decodeManifest(path: string, bytes: Uint8Array): Parsed<string> {
  const { text, invalidLine } = decodeText(bytes);
  if (invalidLine === undefined) return { ok: true, value: text };
  const what = `this line is not valid ${encodingOf(bytes).toUpperCase()}`;
  const problem = { where: `${path}:${invalidLine}:1`, what, expected: "a file saved as UTF-8" };
  return { ok: false, problems: [problem] };
}

function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}
