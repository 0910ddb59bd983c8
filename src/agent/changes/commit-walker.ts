import { LRUCache } from "lru-cache";
import { type Footprint, TreeChanges } from "../../core/manifests/files/footprint.ts";
import type { CommitHistory, SourcePort } from "../../ports/source-port.ts";

/** The longest range that is searched. */
const RANGE_MAX = 100;

type HistoryCommit = Pick<CommitHistory["commits"][number], "author" | "id" | "message">;

export type RecentCommit = CommitHistory["commits"][number];

/** A commit, and how it differs from the one before it. */
interface CommitStep extends HistoryCommit {
  readonly files: TreeChanges;
}

/**
 * Finds which files the commits of a range changed. All stacks share it, because many of them ask about
 * the same commits. Methods throw `SourceError`.
 */
export class CommitWalker {
  readonly #comparisons = new LRUCache<string, Promise<TreeChanges>>({ max: RANGE_MAX });
  readonly #recent = new LRUCache<string, Promise<readonly RecentCommit[]>>({ max: 16 });
  #slowHead = "";

  /** `head` and its first parents, newest first. */
  async listRecent(source: SourcePort, head: string): Promise<readonly RecentCommit[]> {
    async function read(): Promise<readonly RecentCommit[]> {
      const history = await source.readHistory?.(head);
      return history === undefined ? [] : listFirstParents(history, head);
    }
    return readOnce(this.#recent, head, read);
  }

  /** Whether two commits differ in any of the paths. */
  async differ(
    source: SourcePort,
    commits: readonly [string, string],
    paths: Footprint,
  ): Promise<boolean> {
    return (await this.compare(source, commits)).touches(paths);
  }

  async compare(
    source: SourcePort,
    [before, after]: readonly [string, string],
  ): Promise<TreeChanges> {
    return this.#compare(async (id) => source.readRepositoryTree(id), before, after);
  }

  /**
   * The commits after `base` up to `head`, newest first. A merge stands for the commits of its branch.
   * `undefined` if `base` is not among the recent ancestors.
   * @param signal If it aborts before the history is there, no other stack waits for that history.
   */
  async walk(
    source: SourcePort,
    [base, head]: readonly [string, string],
    signal: AbortSignal,
  ): Promise<readonly CommitStep[] | undefined> {
    if (head === this.#slowHead) return undefined;
    const giveUp = (): void => void (this.#slowHead = head);
    signal.addEventListener("abort", giveUp);
    const history = await source
      .readHistory?.(head)
      .finally(() => signal.removeEventListener("abort", giveUp));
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
    return readOnce(this.#comparisons, `${before} ${after}`, read);
  }
}

/** Shares a read between its callers. A failed read is not kept. */
async function readOnce<Value>(
  cache: LRUCache<string, Promise<Value>>,
  key: string,
  read: () => Promise<Value>,
): Promise<Value> {
  const result = cache.get(key) ?? read();
  cache.set(key, result);
  return result.catch((error: unknown) => {
    cache.delete(key);
    throw error;
  });
}

function findRange(
  history: CommitHistory,
  base: string,
  head: string,
): readonly HistoryCommit[] | undefined {
  const commits = listFirstParents(history, head);
  const index = commits.findIndex(({ parents }) => parents.includes(base));
  return index < 0 ? undefined : commits.slice(0, index + 1);
}

function listFirstParents({ commits }: CommitHistory, head: string): readonly RecentCommit[] {
  const byId = new Map(commits.map((each) => [each.id, each]));
  const range: RecentCommit[] = [];
  let next = byId.get(head);
  while (next !== undefined && range.length < RANGE_MAX) {
    range.push(next);
    next = byId.get(next.parents[0] ?? "");
  }
  return range;
}
