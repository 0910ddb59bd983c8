import { createHash } from "node:crypto";
import type { TreeEntry } from "../../../src/core/manifests/files/source-tree.ts";
import { SourceError } from "../../../src/core/model/base/errors.ts";
import type { CommitHistory, CommitRelation, SourcePort } from "../../../src/ports/source-port.ts";

/** A file's content, a symlink's target, or a submodule's commit. */
export type FakeEntry =
  string | Buffer | { readonly symlink: string } | { readonly submodule: string };

/**
 * An in-memory repository with one branch. The ancestry of its commits is unknown unless `relation`
 * is set.
 */
export class FakeSource implements SourcePort {
  tip = "";
  defaultBranch: string | undefined;
  /** While set, every request fails with this error. */
  error: SourceError | undefined;
  /** The relation reported for any two commits. */
  relation: CommitRelation = "unknown";
  /** Whether `readCommit` gives a commit's parent, as Git does and an artifact does not. */
  hasParents = false;
  readonly requests: string[] = [];
  onRequest: (line: string) => void | Promise<void> = () => undefined;
  readonly #trees = new Map<string, readonly TreeEntry[]>();
  readonly #messages = new Map<string, string>();
  readonly #blobs = new Map<string, Buffer>();
  readonly #watchers = new Set<() => void>();

  /** Commits these files, keyed by path, as the whole tree, and returns the commit's id. */
  commit(files: Readonly<Record<string, FakeEntry>>, message = "change"): string {
    const entries = Object.entries(files).map(([path, entry]): TreeEntry => {
      if (typeof entry === "object" && "submodule" in entry) {
        return { path, kind: "submodule", oid: entry.submodule };
      }
      const isLink = typeof entry === "object" && "symlink" in entry;
      const bytes = Buffer.from(isLink ? entry.symlink : entry);
      const oid = sha1Of(bytes);
      this.#blobs.set(oid, bytes);
      return { path, kind: isLink ? "symlink" : "file", oid };
    });
    this.tip = sha1Of(JSON.stringify(files) + (message === "change" ? "" : message));
    this.#messages.set(this.tip, message);
    this.#trees.set(this.tip, entries);
    for (const callback of this.#watchers) callback();
    return this.tip;
  }

  /** Makes the tip read as these files, as it might under other rules. */
  replaceTip(files: Readonly<Record<string, FakeEntry>>): void {
    const { tip } = this;
    this.#trees.set(tip, this.#trees.get(this.commit(files)) ?? []);
    this.tip = tip;
  }

  /** Removes a commit, as a force-push or a replaced repository would. */
  removeCommit(commit: string): void {
    this.#trees.delete(commit);
  }

  async findDefaultBranch(): Promise<string | undefined> {
    return Promise.resolve(this.defaultBranch);
  }

  async findTip(): Promise<string> {
    await this.#recordRequest("tip");
    return this.tip;
  }

  /** Removes a commit, as a force-push does. */
  loseCommit(commit: string): void {
    this.#trees.delete(commit);
  }

  async readTree(commit: string): Promise<readonly TreeEntry[]> {
    await this.#recordRequest(`tree ${commit.slice(0, 7)}`);
    const tree = this.#trees.get(commit);
    if (tree === undefined) throw new SourceError("lost-commit", `${commit} is lost`);
    return tree;
  }

  async readRepositoryTree(commit: string): Promise<readonly TreeEntry[]> {
    return await this.readTree(commit);
  }

  async findFile(commit: string, path: string): Promise<TreeEntry | undefined> {
    return this.#trees.get(commit)?.find((entry) => entry.path === path && entry.kind === "file");
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    await this.#recordRequest("blob");
    return this.#blobs.get(blob) ?? Buffer.alloc(0);
  }

  async readCommit(commit: string): ReturnType<SourcePort["readCommit"]> {
    if (!this.#trees.has(commit)) throw new SourceError("lost-commit", `${commit} is lost`);
    const ids = this.hasParents ? [...this.#trees.keys()] : undefined;
    const parents = ids?.slice(0, ids.indexOf(commit)).slice(-1);
    const message = this.#messages.get(commit) ?? "";
    return Promise.resolve({ message, author: "someone", ...(parents && { parents }) });
  }

  async relate(commit: string, other: string): Promise<CommitRelation> {
    return Promise.resolve(commit === other ? "same" : this.relation);
  }

  /** Each commit's parent is the one that was made before it. */
  async readHistory(tip: string): Promise<CommitHistory> {
    await this.#recordRequest("history");
    const ids = [...this.#trees.keys()];
    const commits = ids.slice(0, ids.indexOf(tip) + 1).map((id, index) => ({
      id,
      parents: ids.slice(Math.max(0, index - 1), index),
      message: this.#messages.get(id) ?? "",
      author: "someone",
      committedAtMs: index,
    }));
    return { commits: commits.toReversed(), readTree: async (commit) => this.readTree(commit) };
  }

  watch(onChange: () => void): () => void {
    this.#watchers.add(onChange);
    return () => {
      this.#watchers.delete(onChange);
    };
  }

  async close(): Promise<void> {
    await Promise.resolve();
  }

  async #recordRequest(line: string): Promise<void> {
    this.requests.push(line);
    await this.onRequest(line);
    if (this.error !== undefined) throw this.error;
  }
}

function sha1Of(text: string | Buffer): string {
  return createHash("sha1").update(text).digest("hex");
}
