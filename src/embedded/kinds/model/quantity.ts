import { nanosOf, parseQuantity, readQuantity } from "../../schema/scalars/quantity.ts";

/** A quantity such as `500m` or `2Gi` in units of 10⁻⁹, rounded away from zero, to compare and to add; 0 for another text. */
export function quantityNanos(text: string): bigint {
  const read = readQuantity(text);
  if (read.kind === "wrong") return 0n;
  const size = nanosOf(read.digits, read.suffix);
  return read.isNegative ? -size : size;
}

/** An amount as the server writes it, rounded up to whole units. Both in 10⁻⁹. */
export function quantityText(nanos: bigint, unit: bigint): string {
  const units = nanos > 0n ? (nanos + unit - 1n) / unit : nanos / unit;
  const parsed = parseQuantity(`${units * unit}n`);
  return parsed.kind === "parsed" ? parsed.text : "0";
}
