import { LRUCache } from "lru-cache";
import { type Footprint, TreeChanges } from "../../core/manifests/files/footprint.ts";
import type { CommitHistory, SourcePort } from "../../ports/source-port.ts";

/** The longest range that is searched. */
const RANGE_MAX = 100;

export type HistoryCommit = Pick<CommitHistory["commits"][number], "author" | "id" | "message">;

/** A commit, and how it differs from the one before it. */
export interface CommitStep extends HistoryCommit {
  readonly files: TreeChanges;
}

/**
 * Finds which files the commits of a range changed. All stacks share it, because many of them ask about
 * the same commits. Methods throw `SourceError`.
 */
export class CommitWalker {
  readonly #comparisons = new LRUCache<string, Promise<TreeChanges>>({ max: RANGE_MAX });

  /** Whether two commits differ in any of the paths. */
  async differ(
    source: SourcePort,
    [before, after]: readonly [string, string],
    paths: Footprint,
  ): Promise<boolean> {
    const files = await this.#compare(async (id) => source.readRepositoryTree(id), before, after);
    return files.touches(paths);
  }

  /**
   * The commits after `base` up to `head`, newest first. A merge stands for the commits of its branch.
   * `undefined` if `base` is not among the recent ancestors.
   */
  async walk(
    source: SourcePort,
    [base, head]: readonly [string, string],
  ): Promise<readonly CommitStep[] | undefined> {
    const history = await source.readHistory?.(head);
    const range = history && findRange(history, base, head);
    if (history === undefined || range === undefined) return undefined;
    const steps: CommitStep[] = [];
    for (const [index, commit] of range.entries()) {
      const before = range[index + 1]?.id ?? base;
      steps.push({ ...commit, files: await this.#compare(history.readTree, before, commit.id) });
    }
    return steps;
  }

  async #compare(
    readTree: CommitHistory["readTree"],
    before: string,
    after: string,
  ): Promise<TreeChanges> {
    async function read(): Promise<TreeChanges> {
      return new TreeChanges(await readTree(before), await readTree(after));
    }
    const key = `${before} ${after}`;
    const comparison = this.#comparisons.get(key) ?? read();
    this.#comparisons.set(key, comparison);
    return comparison.catch((error: unknown) => {
      this.#comparisons.delete(key);
      throw error;
    });
  }
}

function findRange(
  { commits }: CommitHistory,
  base: string,
  head: string,
): readonly HistoryCommit[] | undefined {
  const byId = new Map(commits.map((each) => [each.id, each]));
  const range: HistoryCommit[] = [];
  let next = byId.get(head);
  while (next !== undefined && range.length < RANGE_MAX) {
    range.push(next);
    if (next.parents.includes(base)) return range;
    next = byId.get(next.parents[0] ?? "");
  }
  return undefined;
}
