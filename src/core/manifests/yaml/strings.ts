/** V8 hashes longer strings by their length alone, so looking them up could take quadratic time. */
const SHARED_LENGTH_MAX = 16_000;

/**
 * An equal string that takes as little memory as possible. In V8, a slice keeps its whole parent
 * alive, and has two bytes a character if the parent has. `JSON.parse` makes a flat copy, with one
 * byte a character if that is enough. Property names are kept once for the whole process and are
 * garbage collected, so using the copy as one shares it without a cache.
 */
export function compactString(text: string): string {
  const copy = String(JSON.parse(JSON.stringify(text)));
  if (copy.length > SHARED_LENGTH_MAX) return copy;
  // Without a prototype the object is a hash table, so V8 creates no hidden class for the name.
  const names: Record<string, unknown> = { __proto__: null };
  names[copy] = true;
  return Object.keys(names)[0] ?? copy;
}
