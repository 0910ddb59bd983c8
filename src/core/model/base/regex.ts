// Regular expressions that users write. RE2 matches in linear time, so that no pattern can stall the
// agent, and it is the syntax of Flux, Argo CD and CEL. See https://github.com/google/re2/wiki/Syntax.

import { RE2JS, RE2JSException } from "re2js";
import { once } from "./memoize.ts";

/** The work for each character grows with the compiled size, which `a{1000}` multiplies. */
const INSTRUCTIONS_MAX = 5_000;

/** For patterns that are used together. They then take at most about 100 ms for a name. */
const INSTRUCTIONS_TOTAL_MAX = 10_000;

const LENGTH_MAX = 2048;

/** A class such as `\pL` is one instruction, but has hundreds of ranges. */
const INSTRUCTIONS_PER_UNICODE_CLASS = 50;

/** To ignore case, the compiler visits each character of a range. This many count as one instruction. */
const FOLDS_PER_INSTRUCTION = 20;
const IGNORES_CASE = /\(\?[a-zA-Z-]*i/;
const WIDE_RANGE = /-(?:\\x\{([\da-fA-F]+)\}|\\?(\P{ASCII}))/gu;

/** Quoted text, flags, an escape, a class, a counted repetition with its highest count, or any other character. */
const TOKEN =
  /\\Q.*?(?:\\E|$)|\(\?[a-zA-Z-]*\)|\\[pPx]\{\^?\w*\}|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]?|\{(?:\d+,)?(\d+),?\}|./gs;

/** A regular expression, compiled at its first use. Two with the same source are deeply equal. */
export class Regex {
  readonly source: string;
  readonly #re2 = once((): RE2JS | undefined => {
    const compiled = compile(this.source);
    return typeof compiled === "string" ? undefined : compiled;
  });

  /** @param source Must be valid for RE2, or else for JavaScript. See `findRe2Error`. */
  constructor(source: string) {
    this.source = source;
  }

  /** The most work for each character of a text. */
  get instructionCount(): number {
    return this.#re2()?.programSize() ?? 0;
  }

  /** Whether any part of the text matches. */
  test(text: string): boolean {
    return this.#re2()?.test(text) ?? new RegExp(this.source).test(text);
  }

  testWhole(text: string): boolean {
    return this.#re2()?.testExact(text) ?? new RegExp(`^(?:${this.source})$`).test(text);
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

/** Whether patterns are too slow together. It compiles only as many as it takes to tell. */
export function areTooComplex(sources: readonly string[]): boolean {
  let total = 0;
  // Without these characters, a pattern is about as cheap as a comparison of texts.
  for (const source of sources.filter((each) => /[*+?{|]|\\p/i.test(each))) {
    const compiled = compile(source);
    total += typeof compiled === "string" ? INSTRUCTIONS_MAX / 5 : compiled.programSize();
    total += Math.min(costOfClasses(source), INSTRUCTIONS_MAX);
    if (total > INSTRUCTIONS_TOTAL_MAX) return true;
  }
  return false;
}

/** Splits a pattern into quoted texts, flags, escapes, classes, counted repetitions and single characters. */
export function tokenizeRegex(source: string): readonly string[] {
  return source.match(TOKEN) ?? [];
}

/** What it takes to compile a pattern's character classes, in instructions. */
function costOfClasses(source: string): number {
  const ranges = IGNORES_CASE.test(source) ? [...source.matchAll(WIDE_RANGE)] : [];
  const folds = ranges
    .map(([, hex, last = ""]) => (hex ? Number.parseInt(hex, 16) : (last.codePointAt(0) ?? 0)))
    .reduce((sum, each) => sum + each, 0);
  const unicodeClasses = source.match(/\\p/gi)?.length ?? 0;
  return folds / FOLDS_PER_INSTRUCTION + unicodeClasses * INSTRUCTIONS_PER_UNICODE_CLASS;
}

/** About how many instructions a pattern has. The library tells only after it has built them, which may take a second. */
function estimateSize(source: string): number {
  const outerSizes: number[] = [];
  let [size, lastSize] = [0, 0];
  for (const [token, count] of source.matchAll(TOKEN)) {
    if (count !== undefined) {
      size += lastSize * Math.max(0, Number(count) - 1);
    } else if (token === "(") {
      outerSizes.push(size);
      size = 0;
    } else if (token === ")") {
      lastSize = size;
      size += outerSizes.pop() ?? 0;
    } else if (!/^(?:\(|\\Q\\E$)/.test(token)) {
      lastSize = token.startsWith("\\Q") ? token.length : 1;
      size += lastSize;
    }
  }
  return size;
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
  if (source.length > LENGTH_MAX) return "too long";
  if (costOfClasses(source) > INSTRUCTIONS_MAX) return "too large character classes";
  if (estimateSize(source) > 4 * INSTRUCTIONS_MAX) return "too many repetitions";
  try {
    const re2 = RE2JS.compile(source);
    return re2.programSize() > INSTRUCTIONS_MAX ? "too many repetitions" : re2;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    return /^error parsing regexp: ([^:]+)/.exec(error.message)?.[1] ?? "invalid syntax";
  }
}
