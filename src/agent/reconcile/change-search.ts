import type { Footprint } from "../../core/manifests/files/footprint.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { withDeadline } from "../runtime/timers.ts";
import type { CommitWalker, HistoryCommit } from "../source/commit-walker.ts";
import { type Comparer, isKnownUnchanged } from "../source/comparer.ts";

/** The search only serves texts, so a slow Git server must not delay a rollout for longer. */
const SEARCH_MS = 15_000;

/** How many commits are rendered to see whether they changed more than a comment or a README. */
const RENDERS_MAX = 3;

export interface ChangeQuery {
  /** The newest commit at which the stack is known to be as before. */
  readonly base: string;
  readonly head: string;
  /** Whether the stack is known to differ. Otherwise only `paths` can tell. */
  readonly isChanged: boolean;
  readonly paths: Footprint;
  /** Set if a render shows all that a commit changes. */
  readonly comparer: Pick<Comparer, "compareCommits"> | undefined;
  /** For a child: the comparer of its parent, which renders its declaration. */
  readonly parentComparer: Pick<Comparer, "compareCommits"> | undefined;
}

export interface FoundCommits {
  /** Newest first. Empty if nothing changed the stack. */
  readonly commits: readonly HistoryCommit[];
  /** Other commits of the range may have changed it too. */
  readonly isIncomplete: boolean;
  /** Set if the history was not searched. Then `commits` has the head in place of those after this one. */
  readonly after?: string;
}

/** Finds the commits of a range that changed a stack. One new commit needs no history. */
export async function searchChanges(
  { config, ports }: Pick<StackSetup, "config" | "ports">,
  walker: CommitWalker,
  query: ChangeQuery,
): Promise<FoundCommits> {
  const { base, head, isChanged, paths } = query;
  const range = [base, head] as const;
  // The head may be another team's commit, so neither its message nor its author is shown.
  let found: FoundCommits =
    base === head
      ? { commits: [{ id: head, message: "", author: "" }], isIncomplete: true }
      : {
          commits: [{ id: head, message: "one of these commits", author: "" }],
          isIncomplete: true,
          after: base,
        };
  async function search(signal: AbortSignal): Promise<void> {
    if (!isChanged && !(await walker.differ(ports.source, range, paths))) {
      found = { commits: [], isIncomplete: false };
      return;
    }
    const { author, message, parents } = await ports.source.readCommit(head);
    // An artifact or a local folder has no parents.
    const isOnlyCommit = base === head || (parents?.includes(base) ?? true);
    const newest = [{ id: head, message, author }];
    if (isOnlyCommit) found = { commits: newest, isIncomplete: false };
    const steps = isOnlyCommit ? undefined : await walker.walk(ports.source, range);
    if (steps === undefined) return;
    const { parent } = config;
    const own = steps.filter(({ files }) => files.touches(paths));
    const declaring = steps.filter(
      ({ files }) => parent?.sharesCommit === true && files.touches([parent.file]),
    );
    // A file may declare several children, so it counts only if no file of this one has changed.
    if (own.length === 0) {
      found = { commits: declaring.length > 0 ? declaring : newest, isIncomplete: false };
      const forChild = await dropSiblings(declaring, config.name, query, signal);
      if (forChild.length > 0) found = { ...found, commits: forChild };
      return;
    }
    found = { commits: own, isIncomplete: declaring.some((each) => !own.includes(each)) };
    found = { ...found, commits: await dropIneffective(own, query, signal) };
  }
  const limit = { timeoutMs: SEARCH_MS, signal: new AbortController().signal };
  await withDeadline(ports.clock, limit, search).catch(tolerate(SourceError));
  return found;
}

/** Drops the newest commits while the one before them renders to the same objects. */
async function dropIneffective(
  commits: readonly HistoryCommit[],
  { comparer, head }: ChangeQuery,
  signal: AbortSignal,
): Promise<readonly HistoryCommit[]> {
  let count = 0;
  for (const { id } of commits.slice(1, RENDERS_MAX + 1)) {
    const difference = signal.aborted ? undefined : await comparer?.compareCommits(id, head, {});
    if (difference === undefined || !isKnownUnchanged(difference)) break;
    count += 1;
  }
  return commits.slice(count);
}

/** Of the commits to a file that declares several children, drops the newest that concern only the others. */
async function dropSiblings(
  commits: readonly HistoryCommit[],
  child: string,
  { base, parentComparer }: ChangeQuery,
  signal: AbortSignal,
): Promise<readonly HistoryCommit[]> {
  const kept: HistoryCommit[] = [];
  for (const [index, commit] of commits.entries()) {
    const isCompared = commits.length > 1 && index < RENDERS_MAX && !signal.aborted;
    const before = commits[index + 1]?.id ?? base;
    const changed = isCompared
      ? await parentComparer?.compareCommits(before, commit.id, { onlyChildren: [child] })
      : undefined;
    if (typeof changed !== "object" || changed.has(child)) kept.push(commit);
  }
  return kept;
}
