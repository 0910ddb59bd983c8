import type { StackConfig } from "../../config/agent-config.ts";
import { describeRef } from "../../config/git/ref.ts";
import { repositoryOrFolderKey } from "../../config/values/git.ts";

/** The stacks and everything that they depend on, directly or not. */
export function withDependencies(
  stacks: readonly StackConfig[],
  all: readonly StackConfig[],
): readonly StackConfig[] {
  const found = new Set(stacks);
  for (const { dependsOn } of found) {
    for (const each of all) if (dependsOn?.includes(each.name) === true) found.add(each);
  }
  return [...found];
}

/**
 * The stacks that are promoted together with this one. A branch holds the whole repository, so
 * stacks with the same source and promotion branch move at once.
 */
export function findPromotedTogether(
  stack: StackConfig,
  all: readonly StackConfig[],
): readonly StackConfig[] {
  const branch = stack.promote?.branch;
  if (branch === undefined) return [];
  return all.filter((each) => each.promote?.branch === branch && haveSameCommits(stack, each));
}

/** Whether two stacks follow the same ref of the same repository. */
export function haveSameCommits({ source: a }: StackConfig, { source: b }: StackConfig): boolean {
  return (
    repositoryOrFolderKey(a.url) === repositoryOrFolderKey(b.url) &&
    describeRef(a) === describeRef(b)
  );
}
