import {
  type DocumentRef,
  declarationRefOf,
  findDeclaringDocuments,
} from "../../core/children/declarations/declaring-objects.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { isSetStack, type StackConfig } from "../../core/config/agent-config.ts";
import { compareDocuments } from "../../core/manifests/files/document-merge.ts";
import { entriesInFootprint, TreeChanges } from "../../core/manifests/files/footprint.ts";
import { isWithin, normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../core/manifests/manifest.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { canonicalText } from "../../core/model/object/json.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import type { FileChange } from "../../ports/proposal-branch-port.ts";
import { readEditable } from "../adopt/draft-commit.ts";
import {
  differingPaths,
  draftSource,
  type EntriesByPath,
  indexByPath,
} from "../adopt/draft-source.ts";
import { mayOpenPullRequests } from "../publish/incident-pull-request.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { type ParsedContent, readContent } from "../source/render/content.ts";
import { openSourceCache } from "../source/render/source-cache.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import type { RegisteredStack } from "../stacks/registry.ts";
import type { LocalStacks } from "../stacks/tip-state.ts";

/** The maximum number of trial renders of one stack in the search for the files to restore. */
const TRIALS_MAX = 200;

const INSEPARABLE = "other changes would be restored too";

/** A commit and its files. */
interface Commit {
  readonly commit: string;
  readonly tree: EntriesByPath;
}

/** A search for the files to restore so that part of a stack renders as it did at the last good commit. */
interface Search {
  readonly good: Commit;
  /** Whether a tree renders that part as the good commit does. */
  readonly isRestored: (tree: EntriesByPath) => Promise<boolean>;
}

/** Renders an uncommitted tree, with the settings and inputs of a running stack. @throws {AgentError} */
type RenderTree = (tree: EntriesByPath) => Promise<ParsedContent>;

/** Ends the work on a stack whose files cannot be restored. The message says why. */
class UnrestorableError extends Error {}

/**
 * The content of a revert pull request: the branch's tip, with the files of failed stacks restored to their
 * last good commits, one stack after another.
 */
export class RevertDraft {
  readonly #root: StackSetup;
  readonly #stacks: LocalStacks;
  readonly #tip: Commit;
  readonly #mergedTextsByOid = new Map<string, string>();
  #tree: EntriesByPath;
  #files = new Map<string, FileChange>();

  /** @throws {SourceError} */
  static async open(root: StackSetup, stacks: LocalStacks, tip: string): Promise<RevertDraft> {
    return new RevertDraft(root, stacks, { commit: tip, tree: await readTree(root, tip) });
  }

  private constructor(root: StackSetup, stacks: LocalStacks, tip: Commit) {
    this.#root = root;
    this.#stacks = stacks;
    this.#tip = tip;
    this.#tree = tip.tree;
  }

  get files(): ReadonlyMap<string, FileChange> {
    return this.#files;
  }

  /**
   * The running stacks that read a restored file. Parents are left out, because they only read declarations
   * from it.
   */
  findAffectedStacks(): readonly string[] {
    const changes = new TreeChanges([...this.#tip.tree.values()], [...this.#tree.values()]);
    return [this.#root.config, ...this.#root.otherStacksOnBranch()].flatMap((config) => {
      const { footprint = [] } = this.#stacks.get(config.name)?.source.active ?? {};
      // The footprint is the paths that a stack reads. `.` is the whole repository, which would always match.
      const specificPaths = footprint.filter((each) => each !== ".");
      return !declaresChildren(config) && specificPaths.length > 0 && changes.touches(specificPaths)
        ? [config.name]
        : [];
    });
  }

  /**
   * Restores a stack's files and its declaration to `commit`.
   * @param only The ids of the objects to restore. All others must render as before.
   * @returns the reason if nothing was restored.
   * @throws {AgentError}
   */
  async restore(
    name: string,
    commit: string,
    only?: readonly string[],
  ): Promise<string | undefined> {
    const [tree, files] = [this.#tree, new Map(this.#files)];
    try {
      const good = { commit, tree: await readTree(this.#root, commit) };
      const stack = this.#requireRunningStack(name);
      const sharesRestoredFile = await this.#restoreOwnFiles(stack, good, only);
      const withOwnFiles = this.#tree;
      await this.#restoreDeclaration(stack.setup.config, good);
      if (only && this.#tree !== withOwnFiles) throw new UnrestorableError(INSEPARABLE);
      if (sharesRestoredFile || differingPaths(tree, this.#tree).length > 0) return undefined;
      throw new UnrestorableError(`its files are the same as in ${shortCommit(commit)}`);
    } catch (error) {
      [this.#tree, this.#files] = [tree, files];
      if (error instanceof UnrestorableError) return error.message;
      const isUnreadable =
        error instanceof SourceError && ["lost-commit", "unverified-commit"].includes(error.code);
      if (!isUnreadable) throw error;
      return `the last good commit ${shortCommit(commit)} can no longer be read`;
    }
  }

  /**
   * Restores the files that the stack renders.
   * @returns whether one of them was already restored for another stack.
   */
  async #restoreOwnFiles(
    stack: RegisteredStack,
    good: Commit,
    only: readonly string[] | undefined,
  ): Promise<boolean> {
    const { config } = stack.setup;
    const render = this.#rendererOf(stack);
    const [goodContent, newerContent] = [await render(good.tree), await render(this.#tree)];
    const footprint = [...goodContent.footprint, ...newerContent.footprint];
    const paths = this.#pathsIn(footprint, config, good);
    const sharesRestoredFile = paths.some((path) => this.#files.has(path));
    if (only !== undefined) {
      const [wanted, others] = [selectObjects(only, true), selectObjects(only, false)];
      await this.#restoreNeeded(paths, createSearch(good, render, goodContent, wanted));
      const { isRestored: keepsOthers } = createSearch(good, render, newerContent, others);
      if (!(await keepsOthers(this.#tree))) throw new UnrestorableError(INSEPARABLE);
    } else if (declaresChildren(config) || footprint.includes(".")) {
      // Restore only the files that change the render: a parent's folder also holds declarations, and the
      // repository's root holds unrelated files.
      await this.#restoreNeeded(paths, createSearch(good, render, goodContent, objectsOf));
    } else {
      // Restore unchanged files too, because a tree entry does not show a change of the executable bit.
      this.#restoreFiles(
        paths.filter((path) => footprint.some((each) => isWithin(path, each))),
        good,
      );
    }
    return sharesRestoredFile;
  }

  /**
   * Restores the documents that declare a child. It starts at the parent, and moves on to the next ancestor
   * while the declaration refers to documents that have not been found.
   */
  async #restoreDeclaration(child: StackConfig, good: Commit): Promise<void> {
    let refs: readonly DocumentRef[] = [declarationRefOf(child)];
    for (const name of child.parent?.lineage.toReversed() ?? []) {
      const parent = this.#requireRunningStack(name);
      const { config } = parent.setup;
      if (refs.length === 0 || !mayOpenPullRequests(parent.setup)) return;
      const wantedRefs = refs;
      const render = this.#rendererOf(parent);
      const [goodContent, newerContent] = [await render(good.tree), await render(this.#tree)];
      function select(content: ParsedContent): readonly ParsedManifest[] {
        return findDeclaringDocuments(wantedRefs, documentsOf(content)).found;
      }
      // Skip a declaration that did not exist at the good commit, because restoring would remove the child.
      if (select(goodContent).length > 0) {
        const footprint = [...goodContent.footprint, ...newerContent.footprint];
        const paths = this.#pathsIn(footprint, config, good);
        await this.#restoreNeeded(paths, createSearch(good, render, goodContent, select));
      }
      const { missing } = findDeclaringDocuments(wantedRefs, documentsOf(goodContent));
      // The template of a set is part of the declaration of its children.
      refs = [...missing, ...(isSetStack(config) ? [declarationRefOf(config)] : [])];
    }
  }

  /** Restores as few files as `search` needs, and as few YAML documents as possible in each file. */
  async #restoreNeeded(paths: readonly string[], search: Search): Promise<void> {
    const { good, isRestored } = search;
    const tree = this.#tree;
    const changed = new Set(differingPaths(tree, good.tree));
    // The search drops candidates in this order: files added since the good commit, changed files,
    // deleted files. A deleted file cannot be dropped while another restored file lists it.
    function rank(path: string): number {
      return Number(good.tree.has(path)) + Number(!tree.has(path));
    }
    const candidates = paths
      .filter((path) => changed.has(path))
      .toSorted((a, b) => rank(a) - rank(b));
    if (candidates.length === 0 || (await isRestored(tree))) return;
    if (!(await isRestored(withEntries(tree, candidates, good.tree)))) {
      throw new UnrestorableError(`${shortCommit(good.commit)} no longer renders as it did`);
    }
    const needed = await findSufficientSubset(candidates, async (subset) =>
      isRestored(withEntries(tree, subset, good.tree)),
    );
    this.#restoreFiles(needed, good);
    for (const path of needed) await this.#keepOtherDocuments(path, tree, search);
  }

  /**
   * Restores only the needed documents of a file, which may declare several stacks. The other documents
   * stay as in `newer`.
   */
  async #keepOtherDocuments(
    path: string,
    newer: EntriesByPath,
    { good, isRestored }: Search,
  ): Promise<void> {
    const goodText = await this.#readText(good.tree, path);
    const newerText = await this.#readText(newer, path);
    const merge = goodText && newerText ? compareDocuments(goodText, newerText) : undefined;
    if (merge === undefined || merge.changed.length < 2) return;
    const treeWith = (text: string): EntriesByPath => {
      const oid = this.#root.ports.digest(text);
      this.#mergedTextsByOid.set(oid, text);
      return new Map(this.#tree).set(path, { path, kind: "file", oid });
    };
    const needed = await findSufficientSubset(merge.changed, async (subset) =>
      isRestored(treeWith(merge.restore(subset))),
    );
    if (needed.size === merge.changed.length) return;
    const text = merge.restore(needed);
    this.#tree = treeWith(text);
    this.#files.set(path, text);
  }

  async #readText(tree: EntriesByPath, path: string): Promise<string | undefined> {
    const entry = tree.get(path);
    if (entry?.kind !== "file") return undefined;
    return (
      this.#mergedTextsByOid.get(entry.oid) ?? readEditable(this.#root.ports.source, entry.oid)
    );
  }

  #restoreFiles(paths: Iterable<string>, good: Commit): void {
    this.#tree = withEntries(this.#tree, paths, good.tree);
    for (const path of paths) this.#files.set(path, { from: good.commit });
  }

  /**
   * The files of either commit under the `footprint` paths, except those of other stacks in subfolders of
   * this stack.
   */
  #pathsIn(footprint: readonly string[], config: StackConfig, good: Commit): readonly string[] {
    const ownPath = normalizeFolder(config.source.path);
    const nestedStackPaths = this.#root.otherStacksOnBranch().flatMap((other) => {
      const { source, parent } = other;
      const path = normalizeFolder(source.path);
      const hasFolder = parent?.isChartOnly !== true && !isSetStack(other);
      return hasFolder && path !== ownPath && isWithin(path, ownPath) ? [path] : [];
    });
    const entries = entriesInFootprint(
      [...new Set(footprint)],
      [...good.tree.values(), ...this.#tree.values()],
    );
    return [...new Set(entries.map(({ path }) => path))].filter(
      (path) => !nestedStackPaths.some((each) => isWithin(path, each)),
    );
  }

  #rendererOf({ setup, source: { inputs } }: RegisteredStack): RenderTree {
    const { current, activeOptions: running } = inputs;
    const purpose = { kind: "trial", inputs: current, running } as const;
    const { options } = new StackRenderer(toRenderable(setup), purpose);
    const variables = options.variables?.ok === true ? options.variables.value : undefined;
    return async (tree) => {
      const source = draftSource(this.#root.ports.source, tree, this.#mergedTextsByOid);
      // Use an empty failure cache: some of its keys name the commit, which all trials share.
      const cache = { ...options.cache, failures: openSourceCache().failures };
      return readContent(this.#tip.commit, { ...options, cache, source }, variables);
    };
  }

  #requireRunningStack(name: string): RegisteredStack {
    const stack = this.#stacks.get(name);
    if (stack?.source.active !== undefined) return stack;
    throw new SourceError("held-by-parent", `stack ${name} has not read its commit yet`);
  }
}

async function readTree({ ports }: StackSetup, commit: string): Promise<EntriesByPath> {
  return indexByPath(await ports.source.readRepositoryTree(commit));
}

function withEntries(
  tree: EntriesByPath,
  paths: Iterable<string>,
  from: EntriesByPath,
): EntriesByPath {
  const result = new Map(tree);
  for (const path of paths) setOrDelete(result, path, from.get(path));
  return result;
}

function objectsOf({ objects }: ParsedContent): readonly ParsedManifest[] {
  return objects.flat();
}

/** A file may leave out an object's namespace, so only kinds and names are compared. */
function selectObjects(
  ids: readonly string[],
  isListed: boolean,
): (content: ParsedContent) => readonly ParsedManifest[] {
  const listed = ids.flatMap((each) => parseObjectId(each) ?? []);
  const keys = new Set(listed.map((id) => objectKey({ ...id, namespace: "" })));
  return (content) =>
    objectsOf(content).filter(
      ({ id }) => keys.has(objectKey({ ...id, namespace: "" })) === isListed,
    );
}

function documentsOf({ children, objects }: ParsedContent): readonly ParsedManifest[] {
  return [...children.documents, ...children.toolDocuments, ...objects.flat()];
}

function createSearch(
  good: Commit,
  render: RenderTree,
  goodContent: ParsedContent,
  select: (content: ParsedContent) => readonly ParsedManifest[],
): Search {
  function serialize(content: ParsedContent): string {
    // An object with a random value differs in every render, so only its key is compared.
    const texts = select(content).map(({ id, body, rendering }) =>
      (rendering?.generated.length ?? 0) > 0 ? objectKey(id) : canonicalText(body),
    );
    return texts.toSorted().join("\n");
  }
  const goodText = serialize(goodContent);
  // The good and the newer tree have been rendered already.
  let renderCount = 2;
  return {
    good,
    async isRestored(tree) {
      if (renderCount >= TRIALS_MAX) {
        throw new UnrestorableError(
          `too many files have changed since ${shortCommit(good.commit)}`,
        );
      }
      renderCount += 1;
      const content = await render(tree);
      const [problem] = content.problems;
      if (content.retryAtMs !== undefined) {
        throw new SourceError("unreachable", problem?.what ?? "");
      }
      return problem === undefined && serialize(content) === goodText;
    },
  };
}

/**
 * Finds a small subset of `items` for which `isSufficient` is true, by bisection. `isSufficient` must be true for the
 * full set.
 */
async function findSufficientSubset(
  items: readonly string[],
  isSufficient: (subset: ReadonlySet<string>) => Promise<boolean>,
): Promise<ReadonlySet<string>> {
  let kept: ReadonlySet<string> = new Set(items);
  async function tryToDrop(group: readonly string[]): Promise<void> {
    const dropped = new Set(group);
    const rest = new Set([...kept].filter((each) => !dropped.has(each)));
    if (rest.size > 0 && (await isSufficient(rest))) kept = rest;
    else if (group.length > 1) {
      await tryToDrop(group.slice(0, group.length >> 1));
      await tryToDrop(group.slice(group.length >> 1));
    }
  }
  await tryToDrop(items);
  return kept;
}
