import type { TreeEntry } from "../core/manifest/files/source-tree.ts";

/** How one commit stands to another. `unknown`: history is too short to say. */
export type Relation = "same" | "ancestor" | "descendant" | "diverged" | "unknown";

/** A folder or file of the working tree that stands in for a stack's source. */
export interface LocalPath {
  readonly isFile: boolean;
  /**
   * The source, and the stack's path in it. With a configured `stackPath`, a folder is either that path or the
   * repository's root. Otherwise the folder or file is the whole stack.
   */
  open(stackPath: string | undefined): { readonly source: SourcePort; readonly path: string };
}

/** One branch of one repository, read only. Every method throws `SourceError`. */
export interface SourcePort {
  /** Asks the remote for the branch's tip and fetches it when it is new. The commit's id, 40 hex digits. */
  findTip(): Promise<string>;
  /** All entries of the commit's tree under the stack's path. A commit that was lost is fetched by its id. */
  readTree(commit: string): Promise<readonly TreeEntry[]>;
  /** All entries of the commit's tree, also those outside the stack's path. An entry's `oid` is a hash of its content. */
  readRepositoryTree(commit: string): Promise<readonly TreeEntry[]>;
  /** The regular file at a path from the repository's root, if there is one. It lists no folder but those on the way. */
  findFile(commit: string, path: string): Promise<TreeEntry | undefined>;
  /** A blob's exact bytes; throws `too-large` over 128 MiB. For a symlink: its target. */
  readBytes(blob: string): Promise<Uint8Array>;
  /** A blob as UTF-8 text, for editing; throws `too-large` over 4 MiB. For a symlink: its target. */
  readText(blob: string): Promise<string>;
  readCommit(commit: string): Promise<{
    readonly message: string;
    readonly author: string;
    /** Absent for a folder. */
    readonly committedAtMs?: number;
  }>;
  /** How `commit` stands to `other`: `ancestor` = `commit` comes before `other`. */
  relate(commit: string, other: string): Promise<Relation>;
  /** Calls back when refs of a local folder change; remote repositories never call. Returns the stop function. */
  watch(onChange: () => void): () => void;
  close(): Promise<void>;
}
