import { declarationsByName } from "../../core/changes/content.ts";
import { listChangedChildren } from "../../core/children/declarations/newest-declarations.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { followSameRef } from "../../core/config/stack-set.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { keysOf } from "../../core/plan/model/snapshot.ts";
import type { PossibleScope } from "../../core/plan/stacks/possible-scope.ts";
import { findTip } from "./load-failures.ts";
import type { SearchInput } from "./possible-scope-reader.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import type { StackReader } from "./stack-reader.ts";

const NONE = { children: [], isComplete: true };

interface BrokenStack {
  readonly stack: StackConfig;
  readonly scope: PossibleScope;
  readonly input: SearchInput;
}

interface Deps {
  /** The stack that has the orphans. */
  readonly own: RegisteredStack;
  readonly reader: StackReader;
  readonly walker: StackRegistry["commitWalker"];
}

/**
 * Finds the orphans that were still in Git at a commit since which nothing has changed a broken stack.
 * The commit that removed them did not move them there.
 * @throws {AgentError}
 */
export async function findRemovedLater(
  orphans: readonly ObjectKey[],
  broken: BrokenStack,
  deps: Deps,
): Promise<ReadonlySet<ObjectKey>> {
  const { own, reader, walker } = deps;
  const found = new Set<ObjectKey>();
  const ownLine = reader.lineOf(own.setup.config);
  // The stack whose files have dropped the orphans, or the declaration of their stack.
  const remover = ownLine.find(({ parent }) => parent?.isRemoved !== true) ?? own.setup.config;
  // Commits of different repositories have no order.
  const line = reader.lineOf(broken.stack).filter((each) => followSameRef(each, remover));
  const head = line.map((each) => findTip(each, reader)).at(-1);
  if (!head) return found;
  const source = reader.sourceOf(remover);
  const paths = listBrokenPaths(broken, line, reader);
  const ownPaths = ownLine.flatMap((each) => [
    normalizeFolder(each.source.path),
    ...pathsOf(each, reader),
  ]);
  for (const { id: later, parents } of await walker.listRecent(source, head)) {
    const [commit] = parents;
    if (commit === undefined || found.size === orphans.length) break;
    if (await walker.differ(source, [commit, later], paths)) break;
    if (!(await walker.differ(source, [commit, later], ownPaths))) continue;
    const isSame = await hasSameDeclarations(broken, line, [commit, head], deps);
    if (isSame === false) break;
    if (isSame === undefined) continue;
    const removed = ownLine[ownLine.indexOf(remover) - 1];
    const inGit = await listInGit(orphans, { commit, remover, removed }, broken.scope, deps);
    for (const key of inGit) found.add(key);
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

/**
 * Whether a broken stack, and the broken part of what it declares, were declared at `commit` as they are now.
 * `undefined` if a stack of `line` is invalid at that commit, so that an earlier one must tell.
 */
async function hasSameDeclarations(
  broken: BrokenStack,
  line: readonly StackConfig[],
  [commit, head]: readonly [string, string],
  { reader, walker }: Deps,
): Promise<boolean | undefined> {
  const names = [broken.stack, ...broken.input.declarations].map(({ name }) => name);
  const ancestors = reader.lineOf(broken.stack).slice(1);
  let changed: readonly string[] = [];
  for (const stack of line.toReversed()) {
    const { checkout, isAtTip } = reader.cachedViewOf(stack);
    if (stack === broken.stack && !(isAtTip && checkout?.declarations?.children.length)) break;
    const paths = pathsOf(stack, reader);
    const isTouched = await walker.differ(reader.sourceOf(stack), [commit, head], paths);
    if (!isTouched && !changed.includes(stack.name)) continue;
    if (checkout === undefined) return false;
    const earlier = await reader.checkOut(stack, commit);
    if (earlier === undefined) return undefined;
    changed = listChangedChildren(earlier.declarations ?? NONE, checkout.declarations ?? NONE);
    // A change of an ancestor, such as the list of a set, counts only by its result, if that can be rendered.
    const opaque = ancestors.flatMap((each) => (line.includes(each) ? [] : each.name));
    if ([...names, ...opaque].some((name) => changed.includes(name))) return false;
  }
  return true;
}

/** The orphans that their stack had at a commit. `removed` is the child of `remover` that has left Git. */
async function listInGit(
  orphans: readonly ObjectKey[],
  at: { commit: string; remover: StackConfig; removed: StackConfig | undefined },
  { hasUnknownNames, names }: PossibleScope,
  { own: { setup, source }, reader }: Deps,
): Promise<readonly ObjectKey[]> {
  const { commit, remover, removed } = at;
  if (removed !== undefined) {
    // Its declaration may have been copied to the broken stack first.
    if (hasUnknownNames && names.has(removed.name)) return [];
    const earlier = await reader.checkOut(remover, commit);
    if (earlier === undefined || !declarationsByName(earlier).has(removed.name)) return [];
    if (!followSameRef(setup.config, remover) || setup.config.helm.chart) return orphans;
  }
  const [inputs = source.inputs.current] = await source.inputs.readHistory();
  const keys = keysOf(await source.readManifests(commit, inputs));
  return orphans.filter((key) => keys.has(key));
}

function pathsOf(stack: StackConfig, reader: StackReader, unknown = ["."]): readonly string[] {
  return reader.cachedViewOf(stack).checkout?.footprint ?? unknown;
}
