import { SharedPool } from "../../../core/model/base/shared-pool.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { ForgePort } from "../../../ports/forge-port.ts";
import type { ForgeComment, PreviewForge } from "../../../ports/preview-forge.ts";
import { MergeBases } from "./merge-bases.ts";
import type { PullRequestChanges } from "./merged-source.ts";
import { PullRequestList } from "./pull-request-list.ts";
import { SharedReads } from "./reads.ts";

/** The maximum number of changed files that are kept, over all pull requests. */
const CHANGED_FILES_MAX = 100_000;
/** The maximum total length of the comments that are kept. */
const COMMENTS_LENGTH_MAX = 8 * 1024 * 1024;

export interface RepositoryAccess {
  /** Equal for stacks with the same repository and branch, and the same credentials for both Git and the forge. */
  readonly key: string;
  readonly branch: string;
  readonly clock: ClockPort;
  readonly openForge: () => ForgePort & { readonly previews: PreviewForge };
}

/** The forge client and caches that the previews of all stacks on one branch share. */
export class PreviewRepository {
  readonly forge: ReturnType<RepositoryAccess["openForge"]>;
  readonly pulls: PullRequestList;
  readonly mergeBases: MergeBases;
  /** Called when the pull requests should be read again. */
  readonly listeners = new Set<() => void>();
  /** The changes of pull requests, by merge base and head commit. */
  readonly changes = new SharedReads<PullRequestChanges>(CHANGED_FILES_MAX, ({ size }) => size);
  /** The preview comments of all stacks, by pull request number. */
  readonly comments = new SharedReads<readonly ForgeComment[]>(COMMENTS_LENGTH_MAX, (comments) =>
    comments.reduce((sum, { body }) => sum + body.length, 0),
  );

  constructor({ branch, clock, openForge }: RepositoryAccess) {
    this.forge = openForge();
    const { previews } = this.forge;
    this.pulls = new PullRequestList(
      async () => previews.listOpen(branch),
      clock,
      () => {
        for (const listener of this.listeners) listener();
      },
    );
    this.mergeBases = new MergeBases(previews);
  }

  async close(): Promise<void> {
    this.pulls.stop();
    await this.forge.close();
  }
}

/** The open repositories, by `RepositoryAccess.key`. */
export class PreviewRepositories extends SharedPool<PreviewRepository> {}
