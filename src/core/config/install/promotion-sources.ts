import type { StackConfig } from "../agent-config.ts";
import { followsBranch } from "../git/ref.ts";
import { repositoryOrFolderKey } from "../values/git.ts";

/**
 * The branches whose commits reach the stack's own branch by one or more promotions, the nearest first.
 * @param stacks The top-level stacks of the configuration.
 */
export function listPromotionSources(
  { source }: StackConfig,
  stacks: readonly StackConfig[],
): readonly string[] {
  if (!followsBranch(source)) return [];
  const repository = repositoryOrFolderKey(source.url);
  const peers = stacks.filter(
    (each) => followsBranch(each.source) && repositoryOrFolderKey(each.source.url) === repository,
  );
  const branches = new Set([source.branch]);
  // A Set also iterates over what is added meanwhile, and only once, which ends a cycle.
  for (const branch of branches) {
    for (const each of peers) if (each.promote?.branch === branch) branches.add(each.source.branch);
  }
  return [...branches].slice(1);
}
