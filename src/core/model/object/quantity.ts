import type { Json } from "./json.ts";

/**
 * Matches a Kubernetes quantity: a signed number, then a binary suffix, a decimal suffix or an exponent.
 * @see https://github.com/kubernetes/apimachinery/blob/master/pkg/api/resource/suffix.go
 */
const QUANTITY = /^([+-]?(?:\d+(?:\.\d*)?|\.\d+))(?:([KMGTPE])i|([numkMGTPE])|[eE]([+-]?\d+))?$/;

/** Each suffix is 1000 times the previous one. The space stands for no suffix. */
const DECIMAL_SUFFIXES = "num kMGTPE";

/** The number that a quantity such as `500m` or `2Gi` stands for; `undefined` for anything else. */
export function parseQuantity(value: Json | undefined): number | undefined {
  if (typeof value === "number") return value;
  const match = typeof value === "string" ? QUANTITY.exec(value) : null;
  if (match === null) return undefined;
  const [, number, binary, decimal = " ", exponent] = match;
  if (binary !== undefined) return Number(number) * 1024 ** " KMGTPE".indexOf(binary);
  const suffixExponent = 3 * (DECIMAL_SUFFIXES.indexOf(decimal) - DECIMAL_SUFFIXES.indexOf(" "));
  // Parse the exponent as text. Multiplying would round, and make `1.005k` differ from `1005`.
  return Number(`${number}e${exponent ?? suffixExponent}`);
}
