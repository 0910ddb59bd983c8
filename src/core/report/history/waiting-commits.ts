import type { RolloutRecord } from "../documents/rollout-record.ts";
import {
  type CommitSummary,
  EARLIER_COMMITS_MAX,
  type StackChange,
} from "../documents/stack-change.ts";

interface NewCommits {
  /** Newest first. */
  readonly commits: readonly CommitSummary[];
  readonly isIncomplete: boolean;
}

/** Adds commits to a stack's change. It keeps listing the earlier ones until a rollout has begun for them. */
export function addCommits(
  previous: StackChange | undefined,
  { commits: [newest, ...others], isIncomplete }: NewCommits,
  records: readonly RolloutRecord[],
): StackChange | undefined {
  if (newest === undefined) return previous;
  const isWaiting =
    previous !== undefined &&
    !records.some(({ change, commit }) => [commit, change?.commit].includes(previous.commit));
  const waiting = isWaiting ? [previous, ...(previous.earlier ?? [])] : [];
  const earlier = [...others, ...waiting]
    .filter(({ commit }) => commit !== newest.commit)
    .map(({ author, commit, subject }) => ({ commit, subject, author }));
  const hasGap = isIncomplete || (isWaiting && previous.incomplete === true);
  return {
    ...newest,
    ...(earlier.length > 0 && { earlier: earlier.slice(0, EARLIER_COMMITS_MAX) }),
    ...((hasGap || earlier.length > EARLIER_COMMITS_MAX) && { incomplete: true }),
  };
}
