import { intern } from "../../model/base/text.ts";

/** V8 hashes longer strings by their length alone, so looking them up could take quadratic time. */
const SHARED_LENGTH_MAX = 16_000;

/**
 * An equal string that takes as little memory as possible. In V8, a slice keeps its whole parent
 * alive, and has two bytes a character if the parent has. `JSON.parse` makes a flat copy, with one
 * byte a character if that is enough. Equal copies then share their memory.
 */
export function compactString(text: string): string {
  return share(String(JSON.parse(JSON.stringify(text))));
}

/** Makes the string share its memory with equal ones. */
export function share(text: string): string {
  return text.length > SHARED_LENGTH_MAX ? text : intern(text);
}

/** JSON that Go's YAML parser reads as the same value. Unescaped, it rejects these characters or takes them for line breaks. */
export function toPortableJson(value: unknown): string {
  return JSON.stringify(value).replaceAll(
    /[\u007F-\u009F\u2028\u2029\uFEFF\uFFFE\uFFFF]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
