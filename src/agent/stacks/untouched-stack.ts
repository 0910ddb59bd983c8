import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { settingsOf } from "../../core/config/children/declarations.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { keysOf } from "../../core/plan/model/snapshot.ts";
import { type PossibleScope, wordsOf } from "../../core/plan/stacks/possible-scope.ts";
import { followSameRef } from "../../core/plan/stacks/stack-set.ts";
import type { Checkout } from "../source/checkout.ts";
import { declarationsByName } from "../source/revision-content.ts";
import { findTip } from "./load-failures.ts";
import type { SearchInput } from "./possible-scope-reader.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import type { StackReader } from "./stack-reader.ts";

/** How far back the removal of an orphan is looked for. */
const COMMITS_MAX = 100;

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
  const ownLine = lineOf(own.setup.config, reader);
  // The stack whose files have dropped the orphans, or the declaration of their stack.
  const remover = ownLine.find(({ parent }) => parent?.isRemoved !== true) ?? own.setup.config;
  // Commits of different repositories have no order.
  const line = lineOf(broken.stack, reader).filter((each) => followSameRef(each, remover));
  const head = line.map((each) => findTip(each, reader)).at(-1);
  if (!head) return found;
  const source = reader.sourceOf(remover);
  const { commits = [] } = (await source.readHistory?.(head)) ?? {};
  const parents = new Map(commits.map((each) => [each.id, each.parents[0]]));
  const paths = listBrokenPaths(broken, line, reader);
  const ownPaths = ownLine.flatMap((each) => [
    normalizeFolder(each.source.path),
    ...pathsOf(each, reader),
  ]);
  let later = head;
  for (let count = 0; count < COMMITS_MAX && found.size < orphans.length; count += 1) {
    const commit = parents.get(later);
    if (commit === undefined || (await walker.differ(source, [commit, later], paths))) break;
    const mayRemove = await walker.differ(source, [commit, later], ownPaths);
    later = commit;
    if (!mayRemove) continue;
    const areSame = line.map(
      async (stack) =>
        !(await walker.differ(source, [commit, head], pathsOf(stack, reader))) ||
        declaresSame(stack, commit, broken, reader),
    );
    const verdicts = await Promise.all(areSame);
    if (verdicts.includes(false)) break;
    if (verdicts.includes(undefined)) continue;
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
 * Whether a broken stack, or its ancestor, declared at `commit` what it does now about the broken part.
 * `undefined` if it is invalid at that commit, so that an earlier one must tell.
 */
async function declaresSame(
  stack: StackConfig,
  commit: string,
  broken: BrokenStack,
  reader: StackReader,
): Promise<boolean | undefined> {
  const { checkout, isAtTip } = reader.cachedViewOf(stack);
  if (stack === broken.stack && !(isAtTip && checkout?.declarations?.children.length)) return true;
  if (checkout === undefined) return false;
  const earlier = await reader.checkOut(stack, commit);
  if (earlier === undefined) return undefined;
  const declared = [...broken.input.declarations, ...lineOf(broken.stack, reader)];
  const names = declared.map(({ name }) => name);
  return dequal(inputsOf(names, earlier), inputsOf(names, checkout));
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

/** A stack, and its ancestors from the parent up. */
function lineOf(stack: StackConfig, reader: StackReader): readonly StackConfig[] {
  const parent = reader.parentOf(stack);
  return parent === undefined ? [stack] : [stack, ...lineOf(parent, reader)];
}

/** A parent's declarations of these stacks, and its sources and values that they refer to by name. */
function inputsOf(names: readonly string[], { declarations }: Checkout): unknown {
  const { children = [], dataObjects = [], toolObjects = [] } = declarations ?? {};
  const settings = children.filter(({ name }) => names.includes(name)).map(settingsOf);
  const words = new Set(wordsOf(JSON.stringify(settings)));
  const declaring = new Set(children.map(({ object }) => object));
  return [
    settings,
    toolObjects.flatMap((each) =>
      words.has(each.id.name) && !declaring.has(each) ? each.body : [],
    ),
    dataObjects.filter(({ name }) => words.has(name)),
  ];
}
