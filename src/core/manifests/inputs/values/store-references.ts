/**
 * What the backends of helm-secrets replace with a value from a secret store.
 *
 * Source: scripts/lib/backends/vals.sh and examples/backends in github.com/jkroepke/helm-secrets.
 */
const REFERENCE = /ref\+[\w-]{1,40}:\/\/|(?<!\w)(?:op:\/\/|!(?:vault|gopass|doppler)(?= ))/;

/** A `#` that follows a quote may be part of a string, so it does not count. */
const COMMENT = /^([^"']*?)(?<!\S)#.*/s;

/** The entry of `children.accept` that passes the references in an Application's values as text. */
export const STORE_REFERENCES_FIELD = "Application.spec.source.helm.values";

export interface StoreReference {
  readonly line: number;
  /** Its start, such as `ref+vault://`. The rest may hold a token. */
  readonly prefix: string;
}

/** The first reference to a secret store, outside YAML's comments. */
export function findStoreReference(text: string): StoreReference | undefined {
  if (!REFERENCE.test(text)) return undefined;
  for (const [index, line] of text.split("\n").entries()) {
    const [prefix] = REFERENCE.exec(line.replace(COMMENT, "$1")) ?? [];
    if (prefix !== undefined) return { line: index + 1, prefix };
  }
  return undefined;
}
