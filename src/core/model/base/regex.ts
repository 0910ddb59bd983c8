// Regular expressions that users write. RE2 matches in linear time, so that no pattern can stall the
// agent, and it is the syntax of Flux, Argo CD and CEL. See https://github.com/google/re2/wiki/Syntax.

import { RE2JS, RE2JSException } from "re2js";

/** The work for each character grows with the compiled size, which `a{1000}` multiplies. */
const INSTRUCTIONS_MAX = 5_000;

/** A compiled regular expression. Two with the same source are deeply equal. */
export class Regex {
  readonly source: string;
  readonly #re2: RE2JS | undefined;

  /** @param source Must be valid for RE2, or else for JavaScript. See `findRe2Error`. */
  constructor(source: string) {
    this.source = source;
    const compiled = compile(source);
    this.#re2 = typeof compiled === "string" ? undefined : compiled;
  }

  /** The most work for each character of a text. */
  get instructionCount(): number {
    return this.#re2?.programSize() ?? 0;
  }

  /** Whether any part of the text matches. */
  test(text: string): boolean {
    return this.#re2?.test(text) ?? new RegExp(this.source).test(text);
  }

  testWhole(text: string): boolean {
    return this.#re2?.testExact(text) ?? new RegExp(`^(?:${this.source})$`).test(text);
  }
}

/**
 * Why a pattern cannot be matched in linear time; `undefined` if it can. Reject such a pattern if it
 * comes from Git. The text does not quote the pattern.
 */
export function findRe2Error(source: string): string | undefined {
  const compiled = compile(source);
  return typeof compiled === "string" ? compiled : undefined;
}

export function isJavaScriptRegex(source: string): boolean {
  try {
    return new RegExp(source).flags === "";
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return false;
  }
}

function compile(source: string): RE2JS | string {
  try {
    const re2 = RE2JS.compile(source);
    return re2.programSize() > INSTRUCTIONS_MAX ? "too many repetitions" : re2;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    return /^error parsing regexp: ([^:]+)/.exec(error.message)?.[1] ?? "invalid syntax";
  }
}
