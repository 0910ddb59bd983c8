import { LRUCache } from "lru-cache";
import type {
  CommitComparison,
  OpenPullRequest,
  PreviewForge,
} from "../../../ports/preview-forge.ts";
import { SharedReads } from "./reads.ts";

/** The maximum number of head commits whose merge base is kept. */
const HEADS_MAX = 2_000;
/** The maximum number of commit ids that are kept, over all comparisons. */
const COMMITS_MAX = 100_000;

interface CachedComparison extends CommitComparison {
  /** The tip of the base branch for which the comparison holds. */
  readonly tip: string;
}

/**
 * Caches the merge bases of pull requests. A merge base can only change if the base branch is
 * rewritten or gains a commit of that pull request. So when the base branch moves, one comparison
 * of its old and new tip shows which cached merge bases are still valid.
 */
export class MergeBases {
  readonly #forge: Pick<PreviewForge, "compare">;
  readonly #byHead = new LRUCache<string, CachedComparison>({ max: HEADS_MAX });
  readonly #comparisons = new SharedReads<CommitComparison>(
    COMMITS_MAX,
    ({ commits }) => commits?.length ?? 0,
  );

  constructor(forge: Pick<PreviewForge, "compare">) {
    this.#forge = forge;
  }

  /** The newest commit that a pull request shares with `tip`. @throws {ForgeError} */
  async find({ headCommit: head, mergeBase }: OpenPullRequest, tip: string): Promise<string> {
    if (mergeBase !== undefined) return mergeBase;
    const cached = this.#byHead.get(head);
    const comparison =
      cached !== undefined && (await this.#isValidAt(tip, cached))
        ? cached
        : await this.#compare(tip, head);
    this.#byHead.set(head, { ...comparison, tip });
    return comparison.mergeBase;
  }

  async #isValidAt(tip: string, cached: CachedComparison): Promise<boolean> {
    if (cached.tip === tip) return true;
    if (cached.commits === undefined) return false;
    // Ignore errors: the forge may no longer have the old tip. Any other error recurs when `find`
    // compares the new tip with the head.
    const tipComparison = await this.#compare(cached.tip, tip).catch(() => undefined);
    if (tipComparison?.mergeBase !== cached.tip || tipComparison.commits === undefined) {
      return false;
    }
    const newBaseCommits = new Set(tipComparison.commits);
    return !cached.commits.some((commit) => newBaseCommits.has(commit));
  }

  async #compare(base: string, head: string): Promise<CommitComparison> {
    return this.#comparisons.get(`${base} ${head}`, async () =>
      this.#forge.compare({ base, head }),
    );
  }
}
