import type { Json } from "../object/json.ts";
import type { Mismatch } from "../ownership/fields/atomic-values.ts";
import { formatPath } from "../ownership/fields/path.ts";

/** Elsewhere `1.10` and `1.1` may be two versions. */
const QUANTITY_FIELD = /\/(?:(?:requests|limits)\/[^/]+|cpu|memory|storage|size|sizeLimit)$/;

/** @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/ */
const QUANTITY = /^(\d+(?:\.\d+)?)(?:(m)|([kKMGTP])(i?))?$/;

/** @see https://pkg.go.dev/time#ParseDuration */
const DURATION = /^(?=\d)(?:([\d.]+)h)?(?:([\d.]+)m)?(?:([\d.]+)s)?$/;

/** Whether a Go client only rewrote a value in its canonical form: `0.5` as `500m`, or `1h` as `1h0m0s`. */
export function isCanonicalForm({ path, live, desired }: Mismatch): boolean {
  const parse = QUANTITY_FIELD.test(formatPath(path)) ? parseQuantity : parseSeconds;
  const value = parse(live);
  return value !== undefined && value === parse(desired);
}

function parseQuantity(value: Json | undefined): number | undefined {
  if (typeof value === "number") return value;
  const match = typeof value === "string" ? QUANTITY.exec(value) : null;
  if (match === null) return undefined;
  const [, number, milli, prefix = " ", binary] = match;
  if (milli !== undefined) return Number(number) / 1000;
  return Number(number) * (binary === "i" ? 1024 : 1000) ** " KMGTP".indexOf(prefix.toUpperCase());
}

function parseSeconds(value: Json | undefined): number | undefined {
  const match = typeof value === "string" ? DURATION.exec(value) : null;
  if (match === null) return undefined;
  const [, hours = 0, minutes = 0, seconds = 0] = match;
  return Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
}
