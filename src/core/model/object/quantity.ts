import type { Json } from "./json.ts";

/** @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/ */
const QUANTITY = /^(\d+(?:\.\d+)?(?:[eE]\d+)?)(?:(m)|([kKMGTPE])(i?))?$/;

/** The number that a quantity such as `500m` or `2Gi` stands for; `undefined` for anything else. */
export function parseQuantity(value: Json | undefined): number | undefined {
  if (typeof value === "number") return value;
  const match = typeof value === "string" ? QUANTITY.exec(value) : null;
  if (match === null) return undefined;
  const [, number, milli, prefix = " ", binary] = match;
  if (milli !== undefined) return Number(number) / 1000;
  return Number(number) * (binary === "i" ? 1024 : 1000) ** " KMGTPE".indexOf(prefix.toUpperCase());
}
