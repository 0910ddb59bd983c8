import { type Digest } from "../../model/base/digest.ts";
import { type Parsed } from "../../model/base/problem.ts";
import { type Variables } from "./variables/substitution.ts";

/**
 * A stand-in for a secret when rendering unmerged content. It is valid as base64, as a name and as
 * a label value.
 */
export function placeholderOf(hexDigest: string): string {
  return `x${hexDigest.slice(0, 23)}`;
}

/** Replaces the values that come from Secrets. A placeholder depends on the variable's name alone. */
export function withPlaceholders(
  variables: Parsed<Variables | undefined>,
  digest: Digest,
): Parsed<Variables | undefined> {
  if (!variables.ok || variables.value === undefined) return variables;
  const { values, secretNames } = variables.value;
  const placeholders = Object.fromEntries(
    secretNames.map((name) => [name, placeholderOf(digest(name))]),
  );
  return { ok: true, value: { ...variables.value, values: { ...values, ...placeholders } } };
}
