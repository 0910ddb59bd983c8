import { isJsonList, type Json, parseJson } from "./json.ts";

/** Deeper values are not read: they come from other people and must not exhaust the stack. */
const DEPTH_MAX = 32;

const STRING = /"(?:[^"\\]|\\.)*"/g;

/**
 * Reads the JSON text of one `k:` or `v:` path element without throwing.
 *
 * @returns `undefined` for text that is no JSON, that has something after the value, that repeats a key, or that holds a
 * number which JavaScript would change (an integer beyond 2^53): such a value must not be written back.
 * @see https://www.rfc-editor.org/rfc/rfc8259
 */
export function parseJsonText(text: string): { readonly value: Json } | undefined {
  const value = parseJson(text);
  if (value === undefined || !isWithinLimits(value, DEPTH_MAX)) return undefined;
  // Outside of strings a colon follows each key, and `JSON.parse` keeps a repeated key only once.
  const keysWritten = text.replaceAll(STRING, "").split(":").length - 1;
  return keysWritten === countKeys(value) ? { value } : undefined;
}

function isWithinLimits(value: Json, depthLeft: number): boolean {
  if (depthLeft === 0) return false;
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return true;
  return Object.values(value).every((each) => isWithinLimits(each, depthLeft - 1));
}

function countKeys(value: Json): number {
  if (typeof value !== "object" || value === null) return 0;
  const members = Object.values(value);
  const own = isJsonList(value) ? 0 : members.length;
  return members.reduce<number>((sum, each) => sum + countKeys(each), own);
}
