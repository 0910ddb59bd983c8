import { nanosOf, parseQuantity, splitQuantity } from "../../schema/scalars/quantity.ts";

/**
 * Parses a quantity such as `500m` or `2Gi` into units of 10⁻⁹, rounded away from zero. Returns 0
 * if it is invalid.
 */
export function quantityNanos(quantity: string): bigint {
  const parts = splitQuantity(quantity);
  if (parts.kind === "invalid") return 0n;
  const absoluteNanos = nanosOf(parts.digits, parts.suffix);
  return parts.isNegative ? -absoluteNanos : absoluteNanos;
}

/**
 * Formats a quantity canonically, rounded up to a multiple of `unit`. Both arguments are in units of
 * 10⁻⁹.
 */
export function formatNanos(nanos: bigint, unit: bigint): string {
  const units = nanos > 0n ? (nanos + unit - 1n) / unit : nanos / unit;
  const parsed = parseQuantity(`${units * unit}n`);
  return parsed.kind === "parsed" ? parsed.text : "0";
}
