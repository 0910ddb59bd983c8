import { type ChangeLog, isMadeBy } from "../../core/changes/log.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { followSameRef } from "../../core/config/stack-set.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { keysOf } from "../../core/plan/model/snapshot.ts";
import type { PossibleScope } from "../../core/plan/stacks/possible-scope.ts";
import { mayHaveRedeclared, removesChild } from "../../core/waits/change-order.ts";
import { findTip } from "./load-failures.ts";
import type { SearchInput } from "./possible-scope-reader.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import type { StackReader } from "./stack-reader.ts";

interface BrokenStack {
  readonly stack: StackConfig;
  readonly scope: PossibleScope;
  readonly input: SearchInput;
}

interface Deps {
  /** The stack that has the orphans. */
  readonly own: RegisteredStack;
  readonly reader: StackReader;
  readonly registry: Pick<StackRegistry, "commitWalker" | "recordOf">;
}

/**
 * Finds the orphans that were still in Git at a commit since which nothing has changed a broken stack.
 * The commit that removed them did not move them there.
 *
 * The logs of changes say which commits changed a declaration, and the stack that has the orphans. A stack without a
 * render does not know which files it reads, so the files that were searched for its scope are compared.
 * @throws {AgentError}
 */
export async function findRemovedLater(
  orphans: readonly ObjectKey[],
  broken: BrokenStack,
  deps: Deps,
): Promise<ReadonlySet<ObjectKey>> {
  const { own, reader, registry } = deps;
  const found = new Set<ObjectKey>();
  const ownLine = reader.lineOf(own.setup.config);
  // The stack whose files have dropped the orphans, or the declaration of their stack.
  const remover = ownLine.find(({ parent }) => parent?.isRemoved !== true) ?? own.setup.config;
  // Commits of different repositories have no order.
  const brokenLine = reader.lineOf(broken.stack);
  const line = brokenLine.filter((each) => followSameRef(each, remover));
  const head = line.map((each) => findTip(each, reader)).at(-1);
  if (!head) return found;
  const source = reader.sourceOf(remover);
  const ancestors = line.filter((each) => each !== broken.stack);
  const declared = brokenLine.find(({ parent }) => parent?.name === ancestors[0]?.name);
  const parentLog = findLog(ancestors[0], deps);
  const paths = [
    ...listBrokenPaths(broken, line, reader),
    // Without that log, any file of an ancestor may have changed the declaration.
    ...(parentLog ? [] : ancestors.flatMap((each) => pathsOf(each, reader))),
  ];
  const removed = ownLine[ownLine.indexOf(remover) - 1];
  for (const { id, parents } of await registry.commitWalker.listRecent(source, head)) {
    const [before] = parents;
    if (before === undefined || found.size === orphans.length) break;
    if (parentLog && declared && mayHaveRedeclared(parentLog, declared.name, id)) break;
    if (await registry.commitWalker.differ(source, [before, id], paths)) break;
    const at = { commit: id, before, remover, removed };
    for (const key of await listInGitBefore(orphans, at, broken.scope, deps)) found.add(key);
  }
  return found;
}

/** The broken stack's files in the repository that `line` follows. */
function listBrokenPaths(
  { input, scope, stack }: BrokenStack,
  line: readonly StackConfig[],
  reader: StackReader,
): readonly string[] {
  const isElsewhere = input.isOtherRepository && line[0] !== stack;
  return isElsewhere ? [] : [...scope.paths, ...pathsOf(stack, reader, [])];
}

/** The log of a stack in this process, once it covers the stack's tip. */
function findLog(stack: StackConfig | undefined, { registry }: Deps): ChangeLog | undefined {
  const record = stack && registry.recordOf(stack.name);
  return record?.changedBy === undefined ? undefined : record.log;
}

/**
 * The orphans that their stack had before a commit that changed it.
 * @param at `removed` is the child of `remover` that has left Git.
 */
async function listInGitBefore(
  orphans: readonly ObjectKey[],
  at: { commit: string; before: string; remover: StackConfig; removed: StackConfig | undefined },
  { hasUnknownNames, names }: PossibleScope,
  { own: { setup, source }, registry }: Deps,
): Promise<readonly ObjectKey[]> {
  const { before, commit, remover, removed } = at;
  const log = registry.recordOf(remover.name)?.log;
  // A range does not list its commits.
  if (!log?.changes.some((each) => isMadeBy(each, commit) || each.after !== undefined)) return [];
  if (removed !== undefined) {
    // Its declaration may have been copied to the broken stack first.
    if (hasUnknownNames && names.has(removed.name)) return [];
    if (!removesChild(log, removed.name, commit)) return [];
    if (!followSameRef(setup.config, remover) || setup.config.helm.chart) return orphans;
  }
  const [inputs = source.inputs.current] = await source.inputs.readHistory();
  const keys = keysOf(await source.readManifests(before, inputs));
  return orphans.filter((key) => keys.has(key));
}

function pathsOf(stack: StackConfig, reader: StackReader, unknown = ["."]): readonly string[] {
  return reader.cachedViewOf(stack).checkout?.footprint ?? unknown;
}
