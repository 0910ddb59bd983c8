import pLimit from "p-limit";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import type { Declarations } from "../../core/config/children/declarations.ts";
import {
  buildStackTree,
  declaresChildren,
  type StackTree,
} from "../../core/config/children/tree.ts";
import { Memos } from "../../core/model/base/memoize.ts";

/**
 * Finds all children once, level by level, for work outside a running agent.
 * @param read Returns a parent's declarations, or `undefined` if its checkout fails.
 */
export async function discoverChildren(
  {
    agent,
    stacks,
  }: Pick<AgentConfig, "stacks"> & { readonly agent: { readonly namespace: string } },
  read: (parent: StackConfig) => Promise<Declarations | undefined>,
  concurrency = 1,
): Promise<StackTree> {
  const declarationsByParent = new Map<string, Declarations | undefined>();
  const memos = new Memos();
  for (;;) {
    const tree = buildStackTree({
      configured: stacks,
      agentNamespace: agent.namespace,
      memos,
      declarationsOf: ({ name }) => declarationsByParent.get(name),
    });
    const unreadParents = tree.stacks.filter(
      (each) => declaresChildren(each) && !declarationsByParent.has(each.name),
    );
    if (unreadParents.length === 0) return tree;
    // Read the valid parents first: an invalid declaration may only lack a source that one of them
    // declares.
    const validParents = unreadParents.filter(({ parent }) => parent?.invalid === undefined);
    await pLimit(concurrency).map(
      validParents.length > 0 ? validParents : unreadParents,
      async (parent) => {
        declarationsByParent.set(parent.name, await read(parent));
      },
    );
  }
}
