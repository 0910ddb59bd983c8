import type { StackConfig } from "./agent-config.ts";
import { followsBranch } from "./git/ref.ts";
import { repositoryOrFolderKey } from "./values/git.ts";

/** Commits are promoted from one branch to another. */
interface BranchPromotion {
  readonly from: string;
  readonly to: string;
}

/**
 * The branches through which a commit reaches a top-level stack's own, the nearest first. People write to the last.
 * @param reported Promotions that other clusters make in the stack's repository.
 */
export function listPromotionSources(
  { source, reports }: StackConfig,
  stacks: readonly StackConfig[],
  reported: readonly BranchPromotion[] = [],
): readonly string[] {
  if (!followsBranch(source)) return [];
  const base = reports.pullRequest?.base;
  if (base !== undefined) return base === source.branch ? [] : [base];
  const key = repositoryOrFolderKey(source.url);
  const configured = stacks.flatMap((each) =>
    each.promote && followsBranch(each.source) && repositoryOrFolderKey(each.source.url) === key
      ? { from: each.source.branch, to: each.promote.branch }
      : [],
  );
  const branches = new Set([source.branch]);
  // A Set also iterates over what is added meanwhile, and only once, which ends a cycle.
  for (const branch of branches) {
    for (const { from, to } of [...configured, ...reported]) if (to === branch) branches.add(from);
  }
  return [...branches].slice(1);
}
