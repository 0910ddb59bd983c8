/**
 * The result of validating one value. `what` continues a sentence that starts with the key's name:
 * `is out of range`. Neither text quotes the value, which may be a secret.
 */
export type Checked<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly what: string; readonly expected: string };

export function invalid(what: string, expected: string): Checked<never> {
  return { ok: false, what, expected };
}
