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
  /** The changes of pull requests, by merge base and head commit. */
  readonly changes = new SharedReads<PullRequestChanges>(CHANGED_FILES_MAX, ({ size }) => size);
  /** The preview comments of all stacks, by pull request number. */
  readonly comments = new SharedReads<readonly ForgeComment[]>(COMMENTS_LENGTH_MAX, (comments) =>
    comments.reduce((sum, { body }) => sum + body.length, 0),
  );

  constructor({ branch, clock, openForge }: RepositoryAccess, onListExpired: () => void) {
    this.forge = openForge();
    const { previews } = this.forge;
    this.pulls = new PullRequestList(async () => previews.listOpen(branch), clock, onListExpired);
    this.mergeBases = new MergeBases(previews);
  }
}

/** Opens a repository for its first stack, and closes it after its last. */
export class PreviewRepositories {
  readonly #openByKey = new Map<
    string,
    { readonly repository: PreviewRepository; readonly listeners: Set<() => void> }
  >();

  /**
   * @param onListExpired Called when the pull requests should be read again. Each stack must pass
   * its own function, because the function also identifies the stack in `leave`.
   */
  join(
    access: RepositoryAccess,
    onListExpired: () => void,
  ): { readonly repository: PreviewRepository; readonly leave: () => Promise<void> } {
    const existing = this.#openByKey.get(access.key);
    const listeners = existing?.listeners ?? new Set();
    const repository =
      existing?.repository ??
      new PreviewRepository(access, () => {
        for (const listener of listeners) listener();
      });
    this.#openByKey.set(access.key, { repository, listeners: listeners.add(onListExpired) });
    return {
      repository,
      leave: async () => {
        if (!listeners.delete(onListExpired) || listeners.size > 0) return;
        this.#openByKey.delete(access.key);
        repository.pulls.stop();
        await repository.forge.close();
      },
    };
  }
}
