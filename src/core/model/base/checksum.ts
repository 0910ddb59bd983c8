/**
 * A 16-bit polynomial hash modulo a prime, so that every character affects every bit. The names of
 * stacks and Leases in the cluster are derived from it, so the algorithm must not change.
 */
export function checksumOf(text: string): number {
  let value = 0;
  for (const character of text) value = (value * 257 + (character.codePointAt(0) ?? 0)) % 65_521;
  return value;
}
