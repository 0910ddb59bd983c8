/**
 * A polynomial hash modulo a prime, so that every character affects every bit. It is part of stored
 * names, and must not change.
 */
export function checksumOf(text: string): number {
  let value = 0;
  for (const character of text) value = (value * 257 + (character.codePointAt(0) ?? 0)) % 65_521;
  return value;
}
