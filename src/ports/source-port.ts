import type { TreeEntry } from "../core/manifests/files/source-tree.ts";

/** How one commit relates to another. `unknown` means that the available history is too short. */
export type CommitRelation = "same" | "ancestor" | "descendant" | "diverged" | "unknown";

/** A tip and its nearest ancestors. */
export interface CommitHistory {
  /** The tip comes first. */
  readonly commits: readonly {
    readonly id: string;
    readonly parents: readonly string[];
    readonly message: string;
    readonly author: string;
    readonly committedAtMs: number;
  }[];
  /** Like `readRepositoryTree`, for display only: the tip's signature covers its ancestors. */
  readonly readTree: (commit: string) => Promise<readonly TreeEntry[]>;
}

/** A local folder or file that is used instead of a stack's source. */
export interface LocalPath {
  readonly isFile: boolean;
  /**
   * Returns the source, and the stack's path within the source. With a configured `stackPath`, the
   * local folder may be the repository's root or any folder in it. Without one, the local folder
   * or file is the whole stack.
   */
  open(stackPath: string | undefined): {
    readonly source: SourcePort;
    readonly path: string;
    /** The local folder's path in the repository, unless it is the root. */
    readonly subfolder?: string;
    /** Opens a child's path in the same repository. */
    readonly openChild: (path: string) => SourcePort;
  };
}

/** Reads a Git ref, an artifact or a local folder. Every method throws `SourceError`. */
export interface SourcePort {
  /** Resolves the tip and fetches it if it is new. Returns the commit's id. */
  findTip(): Promise<string>;
  /**
   * The branch that the server's `HEAD` named at the last `findTip`. `undefined` if there is no server,
   * as for a work tree, or if that branch does not exist.
   */
  findDefaultBranch?(): Promise<string | undefined>;
  /**
   * All entries of the commit's tree under the stack's path, or the submodule that the path is in. A
   * commit that is not in the clone is fetched by its id.
   */
  readTree(commit: string): Promise<readonly TreeEntry[]>;
  /** All entries of the commit's tree, also those outside the stack's path. An entry's `oid` is a hash of its content. */
  readRepositoryTree(commit: string): Promise<readonly TreeEntry[]>;
  /**
   * The regular file at a path from the repository's root, if there is one. It reads only the
   * file's parent folders.
   */
  findFile(commit: string, path: string): Promise<TreeEntry | undefined>;
  /**
   * A blob's exact bytes. For a symlink: its target. Throws `too-large` over 128 MiB, and
   * `UnfetchedFileError` if a partial clone lacks it during an outage.
   */
  readBytes(blob: string): Promise<Uint8Array>;
  readCommit(commit: string): Promise<{
    readonly message: string;
    readonly author: string;
    /** Absent for an artifact or a local folder. */
    readonly committedAtMs?: number;
    readonly parents?: readonly string[];
  }>;
  /**
   * With `source.verify`: a commit with its signature, in base64, once that has been verified. For an
   * artifact with `verify`: an id of its signer.
   */
  readSignedCommit?(commit: string): Promise<string | undefined>;
  /** Verifies a result of `readSignedCommit` with the present keys, without the repository. */
  verifySignedCommit?(commit: string, signed: string): Promise<void>;
  /** How `commit` relates to `other`. `ancestor` means that `commit` comes before `other`. */
  relate(commit: string, other: string): Promise<CommitRelation>;
  /** For an artifact's range: the tag for which `findTip` returned the commit, if it recently did. */
  findTag?(commit: string): string | undefined;
  /** Whether any tag of the repository names the commit. */
  isTagged?(commit: string): Promise<boolean | undefined>;
  /**
   * Up to 500 commits that lead to `tip`. A shallow clone is deepened once, unless that is too large.
   * An artifact or a local folder has none.
   */
  readHistory?(tip: string): Promise<CommitHistory | undefined>;
  /**
   * Calls back when the ref of a local repository changes. Other sources have no such events.
   * Returns a function that stops it.
   */
  watch?(onChange: () => void): () => void;
  close(): Promise<void>;
}
