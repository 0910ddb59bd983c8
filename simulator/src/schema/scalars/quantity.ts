/** A canonical quantity such as `500m` or `1Gi`, or the parse error. */
type ParsedQuantity =
  | {
      readonly kind: "parsed";
      /** The canonical form. */
      readonly text: string;
    }
  | { readonly kind: "wrong"; readonly message: string };

/** Up to this many digits, the real server keeps the original text of a canonical quantity. */
const KEPT_DIGITS_MAX = 18;
const KEPT_BINARY_DIGITS_MAX = 15;

/**
 * Parses a quantity, and returns the text that the real server would store.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/
 */
export function parseQuantity(written: string): ParsedQuantity {
  const read = readQuantity(written);
  if (read.kind === "wrong") return read;
  const { digits, suffix, isNegative } = read;
  if (isKept(digits, suffix)) return { kind: "parsed", text: written.trim() };
  const size = nanosOf(digits, suffix);
  return { kind: "parsed", text: formatQuantity(isNegative ? -size : size, suffix.notation) };
}

/**
 * Whether the text looks canonical. The real server then keeps it, even if formatting would change
 * it (`+1`, `5.`).
 */
function isKept({ whole, fraction }: Digits, { notation, exponent }: Suffix): boolean {
  const length = whole.length + fraction.length;
  if (notation === "binary") {
    const digitsMax = KEPT_BINARY_DIGITS_MAX - Math.trunc((exponent * 3) / 10) - 1;
    return fraction === "" && length <= digitsMax && BigInt(whole) % 8n !== 0n;
  }
  const shifted = (whole === "" ? "0" : whole) + fraction;
  const scale = exponent - fraction.length;
  const isShort = length <= KEPT_DIGITS_MAX && scale >= NANO_EXPONENT;
  return isShort && scale % 3 === 0 && !shifted.endsWith("000") && !shifted.startsWith("0");
}

function formatQuantity(nanos: bigint, notation: Notation): string {
  if (nanos === 0n) return "0";
  const size = nanos < 0n ? -nanos : nanos;
  const isBinary = notation === "binary" && size >= 1024n * NANOS && size % NANOS === 0n;
  if (isBinary) return formatBinary(nanos / NANOS);
  return formatDecimal(nanos, notation === "exponent");
}

function formatBinary(amount: bigint): string {
  let rest = amount;
  let index = 0;
  while (rest % 1024n === 0n && index < BINARY_SUFFIXES.length - 1) {
    rest /= 1024n;
    index += 1;
  }
  return `${rest}${BINARY_SUFFIXES[index] ?? ""}`;
}

/** Uses powers of 1000. Beyond `E` there is no suffix, and the real server wrongly writes none. */
function formatDecimal(nanos: bigint, isExponent: boolean): string {
  let rest = nanos;
  let exponent = NANO_EXPONENT;
  while (rest % 1000n === 0n) {
    rest /= 1000n;
    exponent += 3;
  }
  if (!isExponent) return `${rest}${DECIMAL_SUFFIXES[(exponent - NANO_EXPONENT) / 3] ?? ""}`;
  return exponent === 0 ? `${rest}` : `${rest}e${exponent}`;
}

type Notation = "decimal" | "exponent" | "binary";

interface Suffix {
  readonly notation: Notation;
  /** The base is two for binary notation, and otherwise ten. */
  readonly exponent: number;
}

/** The parts of a quantity, or the parse error. */
type ReadQuantity =
  | {
      readonly kind: "read";
      readonly isNegative: boolean;
      readonly digits: Digits;
      readonly suffix: Suffix;
    }
  | { readonly kind: "wrong"; readonly message: string };

const FORMAT_ERROR =
  "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";
const SUFFIX_ERROR = "unable to parse quantity's suffix";

const PARTS = /^([+-]?)0*([0-9]*)(?:\.([0-9]*))?([eEinumkKMGTP]*[+-]?[0-9]*)$/;
const EXPONENT = /^[eE]([+-]?[0-9]+)$/;
/** Larger exponents and longer inputs are rejected, because they would take minutes to compute. */
const EXPONENT_MAX = 1_000;
const LENGTH_MAX = 1_000;

/** From 10⁻⁹ upwards, in steps of 1000. */
const DECIMAL_SUFFIXES = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];
const BINARY_SUFFIXES = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
const NANO_EXPONENT = -9;
const NANOS = 10n ** 9n;
const BINARY_MAX = 2n ** 63n - 1n;
/** Splits a quantity such as `500m` or `1Gi` into sign, digits and suffix. */
export function readQuantity(written: string): ReadQuantity {
  const text = written.trim();
  const parts = text.length > LENGTH_MAX ? null : PARTS.exec(text);
  if (parts === null || text === "") return { kind: "wrong", message: FORMAT_ERROR };
  const [, sign = "", whole = "", fraction = "", suffixText = ""] = parts;
  const suffix = readSuffix(suffixText);
  if (suffix === undefined) return { kind: "wrong", message: SUFFIX_ERROR };
  return { kind: "read", isNegative: sign === "-", digits: { whole, fraction }, suffix };
}

function readSuffix(text: string): Suffix | undefined {
  const decimal = DECIMAL_SUFFIXES.indexOf(text);
  if (decimal !== -1) return { notation: "decimal", exponent: NANO_EXPONENT + 3 * decimal };
  const binary = BINARY_SUFFIXES.indexOf(text);
  if (binary !== -1) return { notation: "binary", exponent: 10 * binary };
  const exponent = Number(EXPONENT.exec(text)?.[1] ?? Number.NaN);
  return Math.abs(exponent) <= EXPONENT_MAX ? { notation: "exponent", exponent } : undefined;
}

interface Digits {
  /** Without leading zeros, empty for 0. */
  readonly whole: string;
  readonly fraction: string;
}

/** The absolute value in units of 10⁻⁹, rounded up so that a tiny amount is not zero. */
export function nanosOf({ whole, fraction }: Digits, suffix: Suffix): bigint {
  const value = BigInt(whole + fraction);
  if (suffix.notation === "binary") {
    const scaled = value * 2n ** BigInt(suffix.exponent) * NANOS;
    const nanos = dividedUp(scaled, 10n ** BigInt(fraction.length));
    const max = BINARY_MAX * NANOS;
    return nanos > max ? max : nanos;
  }
  const exponent = suffix.exponent - fraction.length - NANO_EXPONENT;
  return exponent >= 0
    ? value * 10n ** BigInt(exponent)
    : dividedUp(value, 10n ** BigInt(-exponent));
}

function dividedUp(value: bigint, by: bigint): bigint {
  return (value + by - 1n) / by;
}
