/** Two versions of a YAML file, which can be combined document by document. */
export interface DocumentMerge {
  /** The keys (kind, name and namespace) of the documents that differ. */
  readonly changed: readonly string[];
  /** The newer text, with the documents of `keys` reverted to the older version. */
  restore(keys: ReadonlySet<string>): string;
}

/**
 * Compares two versions of a YAML file. Returns `undefined` if two documents of one version have the
 * same key.
 */
export function compareDocuments(older: string, newer: string): DocumentMerge | undefined {
  const [before, after] = [splitDocuments(older), splitDocuments(newer)];
  if (before === undefined || after === undefined) return undefined;
  const keys = [...new Set([...after.keys(), ...before.keys()])];
  return {
    changed: keys.filter(
      (key) => withoutSeparator(before.get(key)) !== withoutSeparator(after.get(key)),
    ),
    restore: (keysToRestore) =>
      keys
        .flatMap((key) => (keysToRestore.has(key) ? before : after).get(key) ?? [])
        .reduce((text, next) => {
          if (text === "") return next;
          return `${text}${text.endsWith("\n") ? "" : "\n"}${SEPARATOR.test(next) ? "" : "---\n"}${next}`;
        }, ""),
  };
}

const SEPARATOR = /^---[ \t]*\r?\n/;

function withoutSeparator(document: string | undefined): string | undefined {
  return document?.replace(SEPARATOR, "");
}

/** Splits a file into documents by key. Each document keeps the `---` before it. */
function splitDocuments(text: string): ReadonlyMap<string, string> | undefined {
  const documents = text.split(/^(?=---[ \t]*\r?$)/m);
  const byKey = new Map(documents.map((each) => [keyOf(each), each]));
  return byKey.size === documents.length ? byKey : undefined;
}

function keyOf(document: string): string {
  const metadata = document.slice(Math.max(0, document.search(/^metadata:/m)));
  return [
    /^kind:.*/m.exec(document),
    /\bname:[^,}\n]*/.exec(metadata),
    /\bnamespace:[^,}\n]*/.exec(metadata),
  ].join("\n");
}
