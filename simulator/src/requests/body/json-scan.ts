import type { PathSegment } from "../../../../src/core/model/object/json.ts";

/** The details of a JSON text that `JSON.parse` does not report. */
interface ScanResult {
  /** The syntax error, in the words of Go's decoder. `undefined` for valid JSON. */
  readonly error: string | undefined;
  /** The paths of duplicate keys in document order, each with the offset of its repetition. */
  readonly duplicates: ReadonlyMap<string, number>;
  /**
   * The offset of each field's first occurrence, if requested. Paths look like
   * `spec.containers[0].name`.
   */
  readonly offsets: ReadonlyMap<string, number>;
}

/**
 * The maximum nesting depth. The real server allows ten times as much, which would overflow our
 * stack.
 */
const DEPTH_MAX = 1_000;
const UNEXPECTED_END = "unexpected end of JSON input";

const SPACE = /[ \t\n\r]*/y;
// oxlint-disable-next-line no-control-regex -- JSON forbids exactly these characters in a string
const UNESCAPED_CHARACTERS = /[^"\\\u0000-\u001f]*/y;
const DIGITS = /[0-9]*/y;
/**
 * Matches the `errorContext` phrases that describe a position inside a number, literal or escape
 * sequence.
 */
const INSIDE_TOKEN = /numeric literal|in literal|escape/;
const LITERALS: ReadonlyMap<string, string> = new Map([
  ["t", "true"],
  ["f", "false"],
  ["n", "null"],
]);

interface ScanState {
  readonly text: string;
  readonly path: PathSegment[];
  readonly duplicates: Map<string, number>;
  /** `undefined` if offsets were not requested. */
  readonly offsets: Map<string, number> | undefined;
  offset: number;
  error: string | undefined;
}

/**
 * Finds duplicate keys, and reports syntax errors with Go's messages.
 * @see https://pkg.go.dev/encoding/json#SyntaxError
 */
export function scanJson(text: string, { withOffsets }: { withOffsets: boolean }): ScanResult {
  const offsets = withOffsets ? new Map<string, number>() : undefined;
  const duplicates = new Map<string, number>();
  const scan: ScanState = { text, path: [], duplicates, offsets, offset: 0, error: undefined };
  if (scanValue(scan)) {
    skip(scan, SPACE);
    if (scan.offset < text.length) fail(scan, "after top-level value");
  }
  return { error: scan.error, duplicates, offsets: offsets ?? new Map() };
}

/** Scans one JSON value, and returns whether it is valid. If not, `scan.error` is set. */
function scanValue(scan: ScanState): boolean {
  skip(scan, SPACE);
  const first = scan.text[scan.offset] ?? "";
  if (first === "{") return scanObject(scan);
  if (first === "[") return scanList(scan);
  if (first === '"') return scanString(scan) !== undefined;
  if (first === "-" || isDigit(first)) return scanNumber(scan);
  const literal = LITERALS.get(first);
  return literal === undefined
    ? fail(scan, "looking for beginning of value")
    : scanLiteral(scan, literal);
}

function scanObject(scan: ScanState): boolean {
  if (failIfTooDeep(scan)) return false;
  scan.offset += 1;
  skip(scan, SPACE);
  if (consume(scan, "}")) return true;
  const keys = new Set<string>();
  for (;;) {
    skip(scan, SPACE);
    if (scan.text[scan.offset] !== '"') {
      return fail(scan, "looking for beginning of object key string");
    }
    const key = scanString(scan);
    if (key === undefined) return false;
    skip(scan, SPACE);
    if (!consume(scan, ":")) return fail(scan, "after object key");
    scan.path.push(key);
    recordKey(scan, keys.has(key));
    keys.add(key);
    if (!scanValue(scan)) return false;
    scan.path.pop();
    skip(scan, SPACE);
    if (consume(scan, "}")) return true;
    if (!consume(scan, ",")) return fail(scan, "after object key:value pair");
  }
}

function recordKey({ path, duplicates, offsets, offset }: ScanState, isRepeated: boolean): void {
  if (!isRepeated && offsets === undefined) return;
  const field = formatPath(path);
  if (isRepeated && !duplicates.has(field)) duplicates.set(field, offset);
  if (offsets !== undefined && !offsets.has(field)) offsets.set(field, offset);
}

function scanList(scan: ScanState): boolean {
  if (failIfTooDeep(scan)) return false;
  scan.offset += 1;
  skip(scan, SPACE);
  if (consume(scan, "]")) return true;
  for (let index = 0; ; index += 1) {
    scan.path.push(index);
    if (!scanValue(scan)) return false;
    scan.path.pop();
    skip(scan, SPACE);
    if (consume(scan, "]")) return true;
    if (!consume(scan, ",")) return fail(scan, "after array element");
  }
}

/** Returns the string's value, or `undefined` after an error. */
function scanString(scan: ScanState): string | undefined {
  const start = scan.offset;
  scan.offset += 1;
  for (;;) {
    skip(scan, UNESCAPED_CHARACTERS);
    if (consume(scan, '"')) break;
    if (!consume(scan, "\\")) {
      fail(scan, "in string literal");
      return undefined;
    }
    if (!scanEscape(scan)) return undefined;
  }
  const token = scan.text.slice(start, scan.offset);
  return token.includes("\\") ? String(JSON.parse(token)) : token.slice(1, -1);
}

function scanEscape(scan: ScanState): boolean {
  const escape = scan.text[scan.offset] ?? "";
  if (escape === "" || !'"\\/bfnrtu'.includes(escape)) return fail(scan, "in string escape code");
  scan.offset += 1;
  if (escape !== "u") return true;
  for (let count = 0; count < 4; count += 1) {
    if (!/^[0-9a-fA-F]$/.test(scan.text[scan.offset] ?? "")) {
      return fail(scan, "in \\u hexadecimal character escape");
    }
    scan.offset += 1;
  }
  return true;
}

function scanNumber(scan: ScanState): boolean {
  consume(scan, "-");
  if (!isDigit(scan.text[scan.offset])) return fail(scan, "in numeric literal");
  if (!consume(scan, "0")) skip(scan, DIGITS);
  if (consume(scan, ".") && !scanDigits(scan, "after decimal point in numeric literal")) {
    return false;
  }
  if (!consume(scan, "e") && !consume(scan, "E")) return true;
  if (!consume(scan, "+")) consume(scan, "-");
  return scanDigits(scan, "in exponent of numeric literal");
}

function scanDigits(scan: ScanState, errorContext: string): boolean {
  if (!isDigit(scan.text[scan.offset])) return fail(scan, errorContext);
  skip(scan, DIGITS);
  return true;
}

function scanLiteral(scan: ScanState, literal: string): boolean {
  for (const expected of literal) {
    if (!consume(scan, expected)) {
      return fail(scan, `in literal ${literal} (expecting '${expected}')`);
    }
  }
  return true;
}

function failIfTooDeep(scan: ScanState): boolean {
  if (scan.path.length < DEPTH_MAX) return false;
  scan.error = "exceeded max depth";
  return true;
}

function fail(scan: ScanState, errorContext: string): false {
  // At the end of the input, Go's decoder acts as if it had read a space. Inside a token it reports that
  // space as an invalid character, and elsewhere it reports the unexpected end.
  const isInsideToken = INSIDE_TOKEN.test(errorContext);
  const character = scan.text.codePointAt(scan.offset) ?? (isInsideToken ? 0x20 : undefined);
  scan.error =
    character === undefined
      ? UNEXPECTED_END
      : `invalid character ${quoteCharacter(character)} ${errorContext}`;
  return false;
}

/**
 * Quotes a character as Go's decoder does. It reads bytes, so it reports the first byte of a
 * non-ASCII character.
 */
function quoteCharacter(codePoint: number): string {
  const firstByte =
    codePoint < 0x80 ? codePoint : (Buffer.from(String.fromCodePoint(codePoint))[0] ?? 0);
  const character = String.fromCodePoint(firstByte);
  if (character === "'") return String.raw`'\''`;
  return character === '"' ? `'"'` : `'${JSON.stringify(character).slice(1, -1)}'`;
}

function skip(scan: ScanState, pattern: RegExp): void {
  pattern.lastIndex = scan.offset;
  scan.offset += (pattern.exec(scan.text)?.[0] ?? "").length;
}

function consume(scan: ScanState, character: string): boolean {
  if (scan.text[scan.offset] !== character) return false;
  scan.offset += 1;
  return true;
}

function isDigit(character: string | undefined): boolean {
  return character !== undefined && character >= "0" && character <= "9";
}

/** Formats a path as the real server's decoder does. */
function formatPath(path: readonly PathSegment[]): string {
  return path
    .map((step, index) => {
      if (typeof step === "number") return `[${String(step)}]`;
      return index === 0 ? step : `.${step}`;
    })
    .join("");
}
