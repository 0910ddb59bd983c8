import { SourceError } from "../../../core/model/base/errors.ts";
import type { CommitRelation } from "../../../ports/source-port.ts";
import { CommitReader } from "../store/commit-reader.ts";
import type { RemoteClone } from "./clone.ts";
import type { ReadAhead } from "./read-ahead.ts";

/**
 * A remote repository, read through a shallow clone that is fetched, repaired and replaced as
 * needed.
 */
export class RemoteRepository {
  readonly #clone: RemoteClone;
  readonly #reader: CommitReader;

  constructor(clone: RemoteClone) {
    this.#clone = clone;
    this.#reader = new CommitReader(clone.store);
  }

  async findTip(): Promise<string> {
    const tip = await this.#clone.findAndFetchTip();
    if (tip === undefined) throw await this.#clone.buildMissingRefError();
    return tip;
  }

  async findDefaultBranch(): Promise<string | undefined> {
    return await this.#clone.defaultBranch.find();
  }

  /** Notes files that were listed, so that a partial clone can fetch those that belong together. */
  expectReads(...listing: Parameters<ReadAhead["record"]>): void {
    this.#clone.missingFiles.readAhead.record(...listing);
  }

  /** Runs a read, after fetching `commit` if one is given. */
  async read<Result>(
    commit: string | undefined,
    work: (reader: CommitReader) => Promise<Result>,
  ): Promise<Result> {
    return await this.#clone.withRepair(async () => {
      if (commit !== undefined && !(await this.#hasCommit(commit))) {
        await this.#clone.fetchCommit(commit);
      }
      return await work(this.#reader);
    });
  }

  /**
   * How two commits are related. Returns `unknown` if the remote no longer has one of them, or if
   * the clone's history is still too short after being deepened once.
   */
  async relate(commit: string, other: string): Promise<CommitRelation> {
    if (commit === other) return "same";
    const relateLocally = async (): Promise<CommitRelation> =>
      this.read(undefined, async (reader) => reader.relate(commit, other));
    try {
      for (const each of [commit, other]) await this.read(each, async () => undefined);
    } catch (error) {
      if (error instanceof SourceError && error.code === "lost-commit") return "unknown";
      throw error;
    }
    const relation = await relateLocally();
    if (relation !== "unknown") return relation;
    // Search again even if this call fetches nothing: another may have deepened the clone meanwhile.
    await this.#clone.deepen();
    return relateLocally();
  }

  async isTagged(commit: string): Promise<boolean> {
    return (await this.#clone.listTags()).some(({ oid, peeled = oid }) => peeled === commit);
  }

  /** @returns whether the clone now has more history. */
  async deepen(): Promise<boolean> {
    return await this.#clone.deepen();
  }

  async close(): Promise<void> {
    await this.#clone.close();
  }

  async #hasCommit(commit: string): Promise<boolean> {
    return this.#clone.hasTip(commit) || (await this.#reader.findCommit(commit)) !== undefined;
  }
}
