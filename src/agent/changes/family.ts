import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Footprint } from "../../core/manifests/files/footprint.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { ChangeFamily } from "./tracker.ts";

type Registry = Pick<StackRegistry, "children" | "commitWalker" | "get" | "lastRenders">;

/** The stack, followed by the ancestors whose commits it gets. */
export function listCommitChain({
  config,
  stacks,
}: Pick<StackSetup, "config" | "stacks">): readonly StackConfig[] {
  const chain = [config];
  for (const { parent } of chain) {
    const next = parent?.sharesCommit ? stacks.current.get(parent.name) : undefined;
    if (next !== undefined) chain.push(next);
  }
  return chain;
}

export function openChangeFamily(setup: StackSetup, registry: Registry): ChangeFamily {
  const { name, parent } = setup.config;
  return {
    walker: registry.commitWalker,
    handedOver: registry.lastRenders,
    listAncestors: () =>
      listCommitChain(setup).flatMap((each) =>
        each.parent && (each.parent.sharesCommit || each.parent.isRemoved)
          ? { child: each.name, log: registry.get(each.parent.name)?.source.changes.log }
          : [],
      ),
    listChildPaths: () => new Map(listChildPaths(name, registry)),
    skipUnrelated: (commit) =>
      parent?.sharesCommit === true
        ? registry.children.feedOf(parent.name).findUnchangedThrough(name, commit)
        : commit,
    parentCommit: () =>
      parent?.sharesCommit === false
        ? registry.children.feedOf(parent.name).record.commit
        : undefined,
  };
}

function listChildPaths(parent: string, registry: Registry): readonly [string, Footprint][] {
  return (registry.children.tree.children.get(parent)?.stacks ?? [])
    .filter((each) => each.parent.sharesCommit)
    .map(({ name, source }) => {
      const own = registry.get(name)?.source.active?.footprint ?? [normalizeFolder(source.path)];
      return [name, [...own, ...listChildPaths(name, registry).flatMap(([, paths]) => paths)]];
    });
}
