import type { Checked } from "./checked.ts";

/** A path of member names, `spec.template`, with a bound on its length. @returns the names. */
export function checkMemberPath(text: string): Checked<readonly string[]> {
  if (text.length <= 256 && /^[A-Za-z][A-Za-z0-9]*(?:\.[A-Za-z][A-Za-z0-9]*)*$/.test(text)) {
    return { ok: true, value: text.split(".") };
  }
  return {
    ok: false,
    what: "is not a valid field path",
    expected: "field names separated by dots, such as spec.template",
  };
}
