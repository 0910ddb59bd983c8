/** A canonical quantity such as `500m` or `1Gi`, or the parse error. */
type ParsedQuantity =
  | {
      readonly kind: "parsed";
      /** The canonical form. */
      readonly text: string;
    }
  | { readonly kind: "invalid"; readonly message: string };

/**
 * If a quantity already looks canonical and has at most this many digits, the real server stores its
 * original text.
 */
const VERBATIM_DIGITS_MAX = 18;
/** The same limit for a binary suffix such as `Gi`, which uses up some of the digits. */
const VERBATIM_BINARY_DIGITS_MAX = 15;

/**
 * Parses a quantity, and returns the text that the real server would store.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/
 */
export function parseQuantity(raw: string): ParsedQuantity {
  const parts = splitQuantity(raw);
  if (parts.kind === "invalid") return parts;
  const { digits, suffix, isNegative } = parts;
  if (looksCanonical(digits, suffix)) return { kind: "parsed", text: raw.trim() };
  const absoluteNanos = nanosOf(digits, suffix);
  return {
    kind: "parsed",
    text: formatQuantity(isNegative ? -absoluteNanos : absoluteNanos, suffix.notation),
  };
}

/**
 * Whether the text looks canonical. The real server then keeps it, even if formatting would change
 * it (`+1`, `5.`).
 */
function looksCanonical({ whole, fraction }: Digits, { notation, exponent }: Suffix): boolean {
  const length = whole.length + fraction.length;
  if (notation === "binary") {
    // The real server's estimate: each factor of 2^10 adds three digits. A multiple of 8 is always
    // reformatted, because it might fit a larger suffix.
    const digitsMax = VERBATIM_BINARY_DIGITS_MAX - Math.trunc((exponent * 3) / 10) - 1;
    return fraction === "" && length <= digitsMax && BigInt(whole) % 8n !== 0n;
  }
  const allDigits = (whole === "" ? "0" : whole) + fraction;
  const scale = exponent - fraction.length;
  const isShort = length <= VERBATIM_DIGITS_MAX && scale >= NANO_EXPONENT;
  return isShort && scale % 3 === 0 && !allDigits.endsWith("000") && !allDigits.startsWith("0");
}

function formatQuantity(nanos: bigint, notation: Notation): string {
  if (nanos === 0n) return "0";
  const absoluteNanos = nanos < 0n ? -nanos : nanos;
  const isBinary =
    notation === "binary" &&
    absoluteNanos >= 1024n * NANOS_PER_UNIT &&
    absoluteNanos % NANOS_PER_UNIT === 0n;
  if (isBinary) return formatBinary(nanos / NANOS_PER_UNIT);
  return formatDecimal(nanos, notation === "exponent");
}

function formatBinary(amount: bigint): string {
  let mantissa = amount;
  let index = 0;
  while (mantissa % 1024n === 0n && index < BINARY_SUFFIXES.length - 1) {
    mantissa /= 1024n;
    index += 1;
  }
  return `${mantissa}${BINARY_SUFFIXES[index] ?? ""}`;
}

/**
 * Formats a quantity with a decimal suffix or exponent, in powers of 1000. There is no suffix above `E`.
 * For a larger quantity the real server omits the suffix, which changes the value. This function does
 * the same.
 */
function formatDecimal(nanos: bigint, usesExponentNotation: boolean): string {
  let mantissa = nanos;
  let exponent = NANO_EXPONENT;
  while (mantissa % 1000n === 0n) {
    mantissa /= 1000n;
    exponent += 3;
  }
  if (!usesExponentNotation) {
    return `${mantissa}${DECIMAL_SUFFIXES[(exponent - NANO_EXPONENT) / 3] ?? ""}`;
  }
  return exponent === 0 ? `${mantissa}` : `${mantissa}e${exponent}`;
}

type Notation = "decimal" | "exponent" | "binary";

interface Suffix {
  readonly notation: Notation;
  /** The power of two (binary notation) or of ten (other notations) that the suffix stands for. */
  readonly exponent: number;
}

/** The parts of a quantity, or the parse error. */
type QuantityParts =
  | {
      readonly kind: "parsed";
      readonly isNegative: boolean;
      readonly digits: Digits;
      readonly suffix: Suffix;
    }
  | { readonly kind: "invalid"; readonly message: string };

const FORMAT_ERROR =
  "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";
const SUFFIX_ERROR = "unable to parse quantity's suffix";

const QUANTITY_PATTERN = /^([+-]?)0*([0-9]*)(?:\.([0-9]*))?([eEinumkKMGTP]*[+-]?[0-9]*)$/;
const EXPONENT = /^[eE]([+-]?[0-9]+)$/;
/** Larger exponents and longer inputs are rejected, because they would take minutes to compute. */
const EXPONENT_MAX = 1_000;
const LENGTH_MAX = 1_000;

/** The decimal suffixes from 10⁻⁹ upwards, in steps of 1000. */
const DECIMAL_SUFFIXES = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];
const BINARY_SUFFIXES = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
const NANO_EXPONENT = -9;
const NANOS_PER_UNIT = 10n ** 9n;
/** A larger quantity with a binary suffix is capped at this value, the largest int64. */
const BINARY_MAX = 2n ** 63n - 1n;

/** Splits a quantity such as `500m` or `1Gi` into sign, digits and suffix. */
export function splitQuantity(raw: string): QuantityParts {
  const text = raw.trim();
  const parts = text.length > LENGTH_MAX ? null : QUANTITY_PATTERN.exec(text);
  if (parts === null || text === "") return { kind: "invalid", message: FORMAT_ERROR };
  const [, sign = "", whole = "", fraction = "", suffixText = ""] = parts;
  const suffix = readSuffix(suffixText);
  if (suffix === undefined) return { kind: "invalid", message: SUFFIX_ERROR };
  return { kind: "parsed", isNegative: sign === "-", digits: { whole, fraction }, suffix };
}

function readSuffix(text: string): Suffix | undefined {
  const decimalIndex = DECIMAL_SUFFIXES.indexOf(text);
  if (decimalIndex !== -1) {
    return { notation: "decimal", exponent: NANO_EXPONENT + 3 * decimalIndex };
  }
  const binaryIndex = BINARY_SUFFIXES.indexOf(text);
  if (binaryIndex !== -1) return { notation: "binary", exponent: 10 * binaryIndex };
  const exponent = Number(EXPONENT.exec(text)?.[1] ?? Number.NaN);
  return Math.abs(exponent) <= EXPONENT_MAX ? { notation: "exponent", exponent } : undefined;
}

interface Digits {
  /** The digits before the decimal point, without leading zeros. Empty for 0. */
  readonly whole: string;
  readonly fraction: string;
}

/** The absolute value in units of 10⁻⁹, rounded up so that a tiny amount is not zero. */
export function nanosOf({ whole, fraction }: Digits, suffix: Suffix): bigint {
  const value = BigInt(whole + fraction);
  if (suffix.notation === "binary") {
    const scaled = value * 2n ** BigInt(suffix.exponent) * NANOS_PER_UNIT;
    const nanos = divideRoundingUp(scaled, 10n ** BigInt(fraction.length));
    const max = BINARY_MAX * NANOS_PER_UNIT;
    return nanos > max ? max : nanos;
  }
  const exponent = suffix.exponent - fraction.length - NANO_EXPONENT;
  return exponent >= 0
    ? value * 10n ** BigInt(exponent)
    : divideRoundingUp(value, 10n ** BigInt(-exponent));
}

function divideRoundingUp(value: bigint, divisor: bigint): bigint {
  return (value + divisor - 1n) / divisor;
}
