import { declaresChildren, mayExchangeChildren } from "../../children/settings/names.ts";
import { type StackTree } from "../../children/tree.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import type { Problem } from "../../model/base/problem.ts";
import { markdownCode } from "../messages/markdown.ts";

/** The stacks after a merge. */
interface MergedTree {
  readonly tree: StackTree;
  /** Whether a stack rejects the merge commit. */
  readonly isInvalid: (name: string) => boolean;
}

/** Why the agent would not apply a merge to a child yet, as Markdown; `undefined` if it would. */
export function explainHold(child: StackConfig, merged: MergedTree): string | undefined {
  const ancestor = findInvalidAncestor(child, merged);
  if (ancestor !== undefined) {
    return `nothing is applied until stack ${markdownCode(ancestor)} above it is valid.`;
  }
  if (child.parent?.isRemoved !== true) return undefined;
  const { tree, isInvalid } = merged;
  const removedAncestors = child.parent.lineage
    .flatMap((name) => tree.byName.get(name) ?? [])
    .filter(({ parent }) => parent?.isRemoved === true);
  const [dependent] = [child, ...removedAncestors].flatMap((each) => findDependents(each, tree));
  if (dependent !== undefined) {
    return `nothing is pruned while stack ${markdownCode(dependent.name)} depends on it.`;
  }
  const parent = tree.byName.get(child.parent.name) ?? child;
  const origin = { name: child.name, file: child.parent.file };
  // The child may be moving to a parent whose declarations are invalid or unreadable. `tool` is set
  // on stacks declared by Flux or Argo CD objects.
  const possibleNewParent = tree.stacks.find(
    (each) =>
      declaresChildren(each) &&
      each.parent?.isRemoved !== true &&
      (isInvalid(each.name)
        ? each.parent?.tool === undefined
        : tree.children.get(each.name)?.isUndeclared(origin) === false) &&
      mayExchangeChildren(each, parent),
  );
  return (
    possibleNewParent &&
    `nothing is pruned until stack ${markdownCode(possibleNewParent.name)}, which may declare it, is valid.`
  );
}

/** An error for each stack that keeps a removed child in its `dependsOn`. */
export function findDanglingDependencies(child: StackConfig, tree: StackTree): readonly Problem[] {
  if (child.parent?.isRemoved !== true) return [];
  return findDependents(child, tree).map(({ name, parent }) => ({
    where: parent?.file ?? "the agent's configuration",
    what: `stack ${name} depends on stack ${child.name}, which is removed`,
    expected: `no ${child.name} in its dependsOn`,
  }));
}

function findDependents({ name }: StackConfig, { stacks }: StackTree): readonly StackConfig[] {
  return stacks.filter(
    ({ dependsOn = [], parent }) => parent?.isRemoved !== true && dependsOn.includes(name),
  );
}

/**
 * Among the ancestors that share the child's commit, finds the highest one that rejects the merge.
 * Commits are passed down from parent to child, so the merge would never reach the child.
 */
function findInvalidAncestor({ parent }: StackConfig, merged: MergedTree): string | undefined {
  if (parent?.sharesCommit !== true) return undefined;
  const config = merged.tree.byName.get(parent.name);
  const higherAncestor = config && findInvalidAncestor(config, merged);
  return higherAncestor ?? (merged.isInvalid(parent.name) ? parent.name : undefined);
}
