import pLimit from "p-limit";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { buildStackTree, type StackTree, type TreeInput } from "../../core/children/tree.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import { TimeSlices } from "../runtime/turns.ts";
import { preloadEmbeddedYaml } from "./embedded-yaml.ts";

export interface TreeWalk
  extends Pick<TreeInput, "configured" | "agentNamespace" | "states" | "previous" | "liveArgoOf">,
    Partial<Pick<TreeInput, "memos" | "declarationsOf">> {
  /** Which stacks to read. By default, the parents that are not removed. */
  readonly isWanted?: (stack: StackConfig) => boolean;
  /** How many stacks are read at once. The default is one. */
  readonly concurrency?: number;
}

/** What is known of a tree that has been built. */
export type DeclaredFamily = Pick<TreeWalk, "states" | "liveArgoOf" | "declarationsOf"> & {
  readonly previous: StackTree;
};

/**
 * Reads stacks from the top down, and returns the tree that a running agent would build from their
 * declarations. Only an ApplicationSet is read again, if a later stack has the cluster Secret.
 *
 * @param read Gets a stack and the tree so far. If it returns no declarations, those of
 * `walk.declarationsOf` apply. Without either, the stack's children are unknown.
 */
export async function resolveTree(
  walk: TreeWalk,
  read: (stack: StackConfig, tree: StackTree) => Promise<Declarations | undefined>,
): Promise<StackTree> {
  const { isWanted = isActiveParent, memos = new Memos(), concurrency = 1 } = walk;
  const results = new Map<string, Declarations | undefined>();
  const readKeys = new Set<string>();
  const slices = new TimeSlices();
  const input: TreeInput = {
    ...walk,
    memos,
    declarationsOf: (parent) => results.get(parent.name) ?? walk.declarationsOf?.(parent),
  };
  let tree = walk.previous ?? buildStackTree(input);
  let level = walk.configured.filter(isWanted);
  while (level.length > 0) {
    const treeSoFar = tree;
    await pLimit(concurrency).map(level, async (stack) => {
      readKeys.add(keyOf(stack));
      const declarations = await read(stack, treeSoFar);
      results.set(stack.name, declarations);
      if (declarations !== undefined) await preloadEmbeddedYaml(declarations, memos, slices);
    });
    if (level.some(({ name }) => results.get(name) !== undefined)) tree = buildStackTree(input);
    const unread = tree.stacks.filter(
      (each) =>
        !readKeys.has(keyOf(each)) && results.has(each.parent?.name ?? "") && isWanted(each),
    );
    level = chooseNextLevel(unread, tree);
  }
  return tree;
}

function keyOf({ name, parent }: StackConfig): string {
  return JSON.stringify([name, parent?.argocd?.cluster]);
}

function isActiveParent(stack: StackConfig): boolean {
  return declaresChildren(stack) && stack.parent?.isRemoved !== true;
}

/**
 * Valid children come first, because an invalid declaration may only lack a source that one of them
 * declares. Undeclared children come last, because an unread stack may declare them or free their names.
 */
function chooseNextLevel(unread: readonly StackConfig[], { children }: StackTree): StackConfig[] {
  const valid = unread.filter(({ parent }) => (parent?.invalid ?? parent?.isRemoved) === undefined);
  if (valid.length > 0) return valid;
  const declared = unread.filter(({ name, parent }) =>
    children.get(parent?.name ?? "")?.declarations.some((each) => each.name === name),
  );
  return declared.length > 0 ? declared : [...unread];
}
