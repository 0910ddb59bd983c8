import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { CommitRelation, SourcePort } from "../../../ports/source-port.ts";
import type { CommitVerifier } from "../signing/commit-verifier.ts";
import { relateCommits } from "../store/ancestry.ts";
import type { GitCommit } from "../store/commit-format.ts";
import { CommitReader } from "../store/commit-reader.ts";
import type { RemoteClone } from "./clone.ts";

/**
 * A remote repository, read through a shallow clone that is fetched, repaired and replaced as
 * needed.
 */
export class RemoteRepository implements SourcePort {
  readonly #clone: RemoteClone;
  readonly #verifier: CommitVerifier | undefined;
  readonly #path: string;
  readonly #reader: CommitReader;

  constructor(options: {
    readonly clone: RemoteClone;
    readonly verifier: CommitVerifier | undefined;
    readonly path: string;
  }) {
    this.#clone = options.clone;
    this.#verifier = options.verifier;
    this.#path = options.path;
    this.#reader = new CommitReader(options.clone.store);
  }

  async findTip(): Promise<string> {
    const tip = await this.#clone.findAndFetchTip();
    if (tip === undefined) throw await this.#clone.buildMissingRefError();
    // Reading the commit verifies its signature.
    if (this.#verifier !== undefined) await this.readCommit(tip);
    return tip;
  }

  async findDefaultBranch(): Promise<string | undefined> {
    return await this.#clone.defaultBranch.find();
  }

  async readTree(commit: string, path: string = this.#path): Promise<readonly TreeEntry[]> {
    return await this.#readVerified(commit, async () => await this.#reader.readTree(commit, path));
  }

  async readRepositoryTree(commit: string): Promise<readonly TreeEntry[]> {
    return await this.readTree(commit, ".");
  }

  async findFile(commit: string, path: string): Promise<TreeEntry | undefined> {
    return await this.#readVerified(commit, async () => await this.#reader.findFile(commit, path));
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    return await this.#clone.withRepair(async () => await this.#reader.readBytes(blob));
  }

  async readText(blob: string): Promise<string> {
    return await this.#clone.withRepair(async () => await this.#reader.readText(blob));
  }

  async readCommit(commit: string): Promise<GitCommit> {
    return await this.#readVerified(commit, async () => await this.#reader.readCommit(commit));
  }

  async readSignedCommit(commit: string): Promise<string | undefined> {
    return await this.#readVerified(commit, async () =>
      this.#verifier?.copy(this.#clone.store, commit),
    );
  }

  async verifySignedCommit(commit: string, signed: string): Promise<void> {
    await this.#verifier?.verifyCopy(commit, signed);
  }

  /**
   * How two commits are related. Returns `unknown` if the remote no longer has one of them, or if
   * the clone's history is still too short after being deepened once.
   */
  async relate(commit: string, other: string): Promise<CommitRelation> {
    if (commit === other) return "same";
    try {
      await this.#clone.withRepair(async () => {
        await this.#ensureFetched(commit);
        await this.#ensureFetched(other);
      });
    } catch (error) {
      if (error instanceof SourceError && error.code === "lost-commit") return "unknown";
      throw error;
    }
    const relation = await this.#relateLocally(commit, other);
    if (relation !== "unknown" || !(await this.#clone.deepen())) return relation;
    return await this.#relateLocally(commit, other);
  }

  /** Does nothing, because a remote repository has no change events. */
  watch(): () => void {
    return () => undefined;
  }

  async close(): Promise<void> {
    await this.#clone.close();
  }

  /**
   * Fetches a commit, verifies its signature, and runs `work`. Every read of a commit's files or
   * message must use this.
   */
  async #readVerified<Result>(commit: string, work: () => Promise<Result>): Promise<Result> {
    return await this.#clone.withRepair(async () => {
      await this.#ensureFetched(commit);
      await this.#verifier?.verify(this.#clone.store, commit);
      return await work();
    });
  }

  async #ensureFetched(commit: string): Promise<void> {
    if ((await this.#reader.findCommit(commit)) === undefined) {
      await this.#clone.fetchCommit(commit);
    }
  }

  async #relateLocally(commit: string, other: string): Promise<CommitRelation> {
    return await this.#clone.withRepair(
      async () =>
        await relateCommits({ commit, other }, async (id) => await this.#reader.readParents(id)),
    );
  }
}
