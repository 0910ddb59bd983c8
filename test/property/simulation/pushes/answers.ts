import { Memos } from "../../../../src/core/model/base/memoize.ts";
import { readHistories, traceCommit } from "../../../../src/core/report/commits/trace.ts";
import type { PageStack } from "../../../../src/core/report/page-document.ts";
import { blamedChangeOf } from "../../../../src/core/state/status/named-commit.ts";

/** What Lockstep says about a series. A commit is its index in the series. */
export interface Answers {
  /** For each commit, its state by stack. */
  readonly states: readonly Readonly<Record<string, string>>[];
  /** By stack, the commits that its present failure names. */
  readonly blame: Readonly<Record<string, readonly number[]>>;
}

export async function readAnswers(
  pages: readonly PageStack[],
  commits: readonly string[],
): Promise<Answers> {
  const stacks = await readHistories(pages, new Memos());
  const states = commits.map((commit) => {
    const trace = traceCommit({ stacks, showsAllCommits: true }, commit);
    if (trace.kind !== "found") return { "every stack": trace.kind };
    return Object.fromEntries(trace.stacks.map(({ name, state }) => [name, state]));
  });
  const blame = stacks.map(({ records, stack }) => {
    // A parent's rollout may succeed for a child while its own workload still crashes.
    const isStalled = stack.status.objects.some(({ phase }) => phase === "Stalled");
    const newest = records.find(({ outcome }) => !isStalled || outcome === "failed");
    const named = newest?.outcome === "failed" ? (newest.blamed ?? [blamedChangeOf(newest)]) : [];
    return [stack.status.name, named.map(({ commit }) => commits.indexOf(commit))] as const;
  });
  return { states, blame: Object.fromEntries(blame) };
}
