import type { Json } from "./json.ts";

/**
 * Matches a Kubernetes quantity: a number, then `m` or a decimal or binary prefix.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/
 */
const QUANTITY = /^(\d+(?:\.\d+)?(?:[eE]\d+)?)(?:(m)|([kKMGTPE])(i?))?$/;

/** The number that a quantity such as `500m` or `2Gi` stands for; `undefined` for anything else. */
export function parseQuantity(value: Json | undefined): number | undefined {
  if (typeof value === "number") return value;
  const match = typeof value === "string" ? QUANTITY.exec(value) : null;
  if (match === null) return undefined;
  const [, number, milli, prefix = " ", binary] = match;
  if (milli !== undefined) return Number(number) / 1000;
  // The prefix's position in the string is the exponent: 0 for none, 1 for K, 2 for M.
  return Number(number) * (binary === "i" ? 1024 : 1000) ** " KMGTPE".indexOf(prefix.toUpperCase());
}
