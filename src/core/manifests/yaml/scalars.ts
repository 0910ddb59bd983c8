import { Scalar } from "yaml";
import { normalizeTimestamp } from "./timestamps.ts";

/** An unquoted scalar as kubectl reads it. */
export type PlainScalar =
  | { readonly kind: "null" }
  | { readonly kind: "boolean"; readonly value: boolean }
  | { readonly kind: "integer"; readonly value: number }
  | { readonly kind: "float"; readonly value: number }
  | { readonly kind: "text"; readonly value: string }
  /** A value that is rejected, for example because JSON or a double cannot hold it. */
  | {
      readonly kind: "refused";
      readonly what: string;
      readonly expected: string;
      /** The nearest double, if the value is an integer beyond 2^53. */
      readonly rounded?: number;
    };

const NULLS: ReadonlySet<string> = new Set(["", "~", "null", "Null", "NULL"]);
const TRUES: ReadonlySet<string> = new Set("y Y yes Yes YES on On ON true True TRUE".split(" "));
const FALSES: ReadonlySet<string> = new Set(
  "n N no No NO off Off OFF false False FALSE".split(" "),
);

const NOT_FINITE = /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;
const INTEGER = /^([-+]?)(?:(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO][0-7]+)|0([0-7]+)|(0|[1-9][0-9]*))$/;
const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;
/** kubectl reads a `0x`, `0o` or `0b` integer of this magnitude or more as a string. */
const UINT64_LIMIT = 2n ** 64n;
/** Any longer integer rounds to infinity too, and `BigInt` would take seconds to read millions of digits. */
const DIGITS_MAX = 400;
const NUMBER_LENGTH_MAX = 64 * 1024;
const EXACT_INTEGER_MAX = 2n ** 53n;

/**
 * Parses an unquoted scalar as kubectl does: YAML 1.1 booleans and octals, and YAML 1.2's `0o`.
 * Sexagesimals and dates stay strings. The rules were measured against kubectl, not derived from a
 * specification.
 *
 * @see https://yaml.org/type/bool.html
 */
export function parseScalar(text: string): PlainScalar {
  // Most scalars are words that are longer than any keyword.
  if (text.length > "false".length && text.charAt(0) > "9") return { kind: "text", value: text };
  if (NULLS.has(text)) return { kind: "null" };
  if (TRUES.has(text)) return { kind: "boolean", value: true };
  if (FALSES.has(text)) return { kind: "boolean", value: false };
  if (NOT_FINITE.test(text)) {
    return {
      kind: "refused",
      what: "infinity and NaN cannot be represented in JSON",
      expected: "a finite number, or quotes around the text",
    };
  }
  return /^[-+.0-9]/.test(text) ? numberOrText(text) : { kind: "text", value: text };
}

/**
 * The program whose reading of YAML applies. `go` is kubectl's parser alone, as Flux and Helm 3 use it for values.
 * Only `kubectl` adds a line break to a text that ends without one.
 */
export type YamlDialect = "kubectl" | "kustomize" | "go";

/**
 * Parses an unquoted scalar as the dialect's program does. For kustomize, only `true` and `false`
 * are booleans, and dates are timestamps. Inside brackets, it puts quotes around an empty value and
 * around one with a colon.
 */
export function resolveScalar(
  dialect: YamlDialect,
  text: string,
  isInBrackets: boolean,
): PlainScalar {
  if (dialect !== "kustomize") return parseScalar(text);
  if (isInBrackets && (text === "" || text.includes(":"))) return { kind: "text", value: text };
  const scalar = parseScalar(text);
  if (scalar.kind === "text") return { kind: "text", value: normalizeTimestamp(text) ?? text };
  const isBooleanWord = scalar.kind === "boolean" && String(scalar.value) !== text.toLowerCase();
  return isBooleanWord ? { kind: "text", value: text } : scalar;
}

function numberOrText(text: string): PlainScalar {
  // Dropping millions of underscores would take seconds.
  if (text.length > NUMBER_LENGTH_MAX && text.includes("_")) {
    if (/[^-+.\d_a-fox]/i.test(text)) return { kind: "text", value: text };
    return { kind: "refused", what: "the number is too long", expected: "quotes around the text" };
  }
  // kubectl drops every underscore of a number. If the text starts with a point, it does so only
  // if each underscore is between two digits.
  const keepsUnderscores = text.startsWith(".") && /(?<![0-9])_|_(?![0-9])/.test(text);
  const withoutUnderscores = keepsUnderscores ? text : text.replaceAll("_", "");
  const integer = integerOf(withoutUnderscores);
  if (integer !== undefined) return integer;
  const float = FLOAT.test(withoutUnderscores) ? Number(withoutUnderscores) : Number.NaN;
  if (!Number.isFinite(float)) return { kind: "text", value: text };
  // Treat plain digits as an integer even where kubectl reads a float, as it does for `08` or a
  // number with 30 digits.
  return /^[-+]?[0-9]+$/.test(withoutUnderscores)
    ? exactInteger(BigInt(withoutUnderscores.replace("+", "")))
    : floatScalar(float);
}

function integerOf(withoutUnderscores: string): PlainScalar | undefined {
  const [, sign, prefixed, leadingZeroOctal, decimal] = INTEGER.exec(withoutUnderscores) ?? [];
  if (sign === undefined) return undefined;
  const digits = prefixed ?? decimal?.slice(0, DIGITS_MAX) ?? `0o${leadingZeroOctal ?? "0"}`;
  const magnitude = BigInt(digits.toLowerCase());
  if (prefixed !== undefined && magnitude >= UINT64_LIMIT) return undefined;
  return exactInteger(sign === "-" ? -magnitude : magnitude);
}

function exactInteger(value: bigint): PlainScalar {
  if (value <= EXACT_INTEGER_MAX && value >= -EXACT_INTEGER_MAX) {
    return { kind: "integer", value: Number(value) };
  }
  return {
    kind: "refused",
    rounded: Number(value),
    what: "the integer is beyond 2^53 and would lose digits",
    expected: "a smaller integer, or quotes around it if the field is a string",
  };
}

function floatScalar(float: number): PlainScalar {
  // Adding zero turns -0 into 0, which is what reaches the server.
  return { kind: "float", value: float + 0 };
}

export const STANDARD_TAG = "tag:yaml.org,2002:";

/** Resolves a scalar by its tag, then its quotes, then its text. */
export function parseTaggedScalar(
  scalar: Scalar,
  dialect: YamlDialect = "kubectl",
  isInBrackets = false,
): PlainScalar {
  const text = typeof scalar.value === "string" ? scalar.value : "";
  switch (scalar.tag) {
    case undefined:
      return scalar.type === Scalar.PLAIN
        ? resolveScalar(dialect, text, isInBrackets)
        : { kind: "text", value: text };
    case "!":
    case `${STANDARD_TAG}str`:
      return { kind: "text", value: text };
    case `${STANDARD_TAG}int`:
      return parseWithTag(text, "!!int", ["integer"]);
    case `${STANDARD_TAG}float`:
      return parseWithTag(text, "!!float", ["float", "integer"]);
    case `${STANDARD_TAG}bool`:
      return parseWithTag(text, "!!bool", ["boolean"]);
    case `${STANDARD_TAG}null`:
      return parseWithTag(text, "!!null", ["null"]);
    default:
      return { kind: "refused", ...UNKNOWN_TAG };
  }
}

function parseWithTag(
  text: string,
  tag: string,
  kinds: readonly PlainScalar["kind"][],
): PlainScalar {
  const scalar = parseScalar(text);
  if (scalar.kind === "refused" || kinds.includes(scalar.kind)) return scalar;
  return {
    kind: "refused",
    what: `the value does not match its tag ${tag}`,
    expected: `a value that is ${tag}, or no tag`,
  };
}

/**
 * The error for an unknown tag. It does not quote the tag, because a password that begins with `!`
 * is read as one.
 */
export const UNKNOWN_TAG = {
  what: "unknown YAML tag",
  expected: "a value without a tag, or quotes around a value that begins with `!`",
} as const;

/** Converts a scalar to a JSON key, or `undefined` if it has no exact string form. */
export function keyText(scalar: PlainScalar): string | undefined {
  switch (scalar.kind) {
    case "text":
      return scalar.value;
    case "boolean":
    case "integer":
      return String(scalar.value);
    case "float":
      // kubectl formats float keys in single precision, so accept only short ones, which lose no
      // digits.
      return /^-?(?:0|[1-9]\d{0,2})\.\d{0,2}[1-9]$/.test(String(scalar.value))
        ? String(scalar.value)
        : undefined;
    case "null":
    case "refused":
      return undefined;
  }
}
