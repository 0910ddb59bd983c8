import {
  type Declarations,
  pathsInDeclaration,
} from "../../core/children/declarations/declarations.ts";
import type { Footprint } from "../../core/manifests/files/footprint.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { ChangeFamily } from "../changes/tracker.ts";
import { listCommitChain } from "../changes/unchanged-commits.ts";
import type { ChildStacks } from "../children/child-stacks.ts";
import type { RunningStack } from "../children/running-stack.ts";
import type { StackSetup } from "../runtime/setup.ts";

interface Registry {
  readonly children: Pick<ChildStacks, "feedOf" | "tree" | "treeAt">;
  readonly commitWalker: ChangeFamily["walker"];
  readonly lastRenders: ChangeFamily["handedOver"];
  get(name: string): Pick<RunningStack, "source"> | undefined;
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
    findSettingsAt(commit) {
      function declaredBy(stack: string): Declarations | undefined {
        return registry.get(stack)?.source.changes.declarationsAt?.get(commit);
      }
      return parent?.lineage.some(declaredBy)
        ? registry.children.treeAt(commit, declaredBy, setup).byName.get(name)
        : undefined;
    },
    listChildPaths: (declarations) =>
      // After a start, there is no tree until the first commit has been examined.
      new Map(
        declarations && registry.children.feedOf(name).record.declarations === undefined
          ? declarations.children.map((each) => [each.name, pathsInDeclaration(each)])
          : listChildPaths(name, registry),
      ),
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
