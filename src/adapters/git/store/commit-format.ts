import type { ObjectStore } from "./object-store.ts";

/** What Lockstep reads of a commit object. */
export interface GitCommit {
  readonly tree: string;
  readonly parents: readonly string[];
  /** The name and email address: `Ada Lovelace <ada@example.com>`. */
  readonly author: string;
  /** In the same format as `author`. */
  readonly committer: string;
  readonly committedAtMs: number;
  readonly message: string;
}

/**
 * Parses a commit object. Returns `undefined` if it has no `tree` header.
 *
 * @see https://git-scm.com/book/en/v2/Git-Internals-Git-Objects
 */
export function parseGitCommit(bytes: Uint8Array): GitCommit | undefined {
  const text = new TextDecoder().decode(bytes);
  const end = text.indexOf("\n\n");
  const headers = (end === -1 ? text : text.slice(0, end)).split("\n");
  const tree = valuesOf(headers, "tree")[0];
  if (tree === undefined) return undefined;
  return {
    tree,
    parents: valuesOf(headers, "parent"),
    author: personOf(headers, "author"),
    committer: personOf(headers, "committer"),
    committedAtMs: Number(valuesOf(headers, "committer")[0]?.split(" ").at(-2)) * 1_000,
    message: end === -1 ? "" : text.slice(end + 2),
  };
}

/** The author or committer, without the timestamp and time zone. */
function personOf(headers: readonly string[], role: string): string {
  return (valuesOf(headers, role)[0] ?? "").replace(/ -?\d+ [+-]\d{4}$/, "");
}

function valuesOf(headers: readonly string[], name: string): readonly string[] {
  const prefix = `${name} `;
  return headers.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
}

/**
 * Whether the store has the commit and its root tree. Its other trees need no check, because they
 * came in the same pack or an earlier one, and a pack is verified as a whole.
 */
export async function hasCommit(store: ObjectStore, id: string): Promise<boolean> {
  const found = await store.find(id);
  const commit = found?.type === "commit" ? parseGitCommit(found.bytes) : undefined;
  return commit !== undefined && (await store.find(commit.tree)) !== undefined;
}
