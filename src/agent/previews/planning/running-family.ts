import { LRUCache } from "lru-cache";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { type StackTree, type TreeInput } from "../../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { followSameRef } from "../../../core/config/stack-set.ts";
import {
  entriesInFootprint,
  type Footprint,
  TreeChanges,
} from "../../../core/manifests/files/footprint.ts";
import { isWithin, normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import { Memos } from "../../../core/model/base/memoize.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { findTipState, type LocalStacks } from "../../stacks/tip-state.ts";
import { openMergedSources } from "../repository/merged-source.ts";
import {
  type Merge,
  type PreviewBaseline,
  type PreviewedStack,
  PreviewPlanner,
  type PreviewPorts,
} from "./planner.ts";
import { withoutSecrets } from "./settings.ts";

/** The maximum number of stacks whose renders are kept for the next pull request. */
const PLANNERS_MAX = 100;

export interface FamilyPorts extends PreviewPorts {
  readonly localStacks: LocalStacks;
}

/** What a merge does to the running stacks, as far as that is known without a render. */
export interface Impact {
  readonly changes: TreeChanges;
  /** The stacks whose files change. */
  readonly touchedStacks: ReadonlySet<string>;
  /** Identifies the inputs of the preview. `undefined` if no stack is affected. */
  readonly inputKey: string | undefined;
}

/**
 * Whether a descendant of `root` on the same ref is still starting or rendering the tip. A preview
 * would then have no baseline for that stack.
 */
export function hasDescendantBehindTip(root: StackConfig, localStacks: LocalStacks): boolean {
  return (
    declaresChildren(root) &&
    localStacks.children.tree.stacks.some(
      (each) =>
        each.parent?.lineage[0] === root.name &&
        each.parent.environment === undefined &&
        followSameRef(each, root) &&
        findTipState(each.name, localStacks) === "behind",
    )
  );
}

/** A top-level stack and its descendants at one tip. The open pull requests are compared with them. */
export class RunningFamily {
  readonly root: PreviewedStack;
  readonly ports: FamilyPorts;
  readonly tree: StackTree;
  /** The top-level stack, and then its descendants. */
  readonly stacks: readonly StackConfig[];
  readonly #memos = new Memos();
  readonly #source: SourcePort;
  readonly #tip: string;
  readonly #planners = new LRUCache<string, PreviewPlanner>({ max: PLANNERS_MAX });
  #sourceAt: Promise<Merge["sourceAt"]> | undefined;

  constructor(root: PreviewedStack, ports: FamilyPorts, source: SourcePort) {
    const { config } = root.setup;
    this.root = root;
    this.ports = ports;
    this.tree = ports.localStacks.children.tree;
    this.stacks = [
      config,
      ...this.tree.stacks.filter((each) => each.parent && rootNameOf(each) === config.name),
    ];
    this.#source = source;
    this.#tip = root.source.tip;
  }

  /** What the running tree is built from. */
  get treeInput(): TreeInput {
    const { children } = this.ports.localStacks;
    const { config, agentNamespace } = this.root.setup;
    const configured = this.tree.stacks.filter(({ parent }) => parent === undefined);
    return {
      configured: this.tree.byName.has(config.name) ? configured : [...configured, config],
      agentNamespace,
      memos: this.#memos,
      previous: this.tree,
      states: children.nameOwners,
      liveArgoOf: (namespace) => children.argo.contentOf(namespace),
      declarationsOf: ({ name }) =>
        this.tree.children.has(name) ? children.feedOf(name).record.declarations : undefined,
    };
  }

  get(name: string): PreviewedStack | undefined {
    return name === this.root.setup.config.name ? this.root : this.ports.localStacks.get(name);
  }

  /** What a stack has at the tip. An ancestor's window or rollback keeps the tip from it, so that is unknown. */
  tipCheckoutOf(name: string): PreviewedStack["source"]["active"] {
    const { active, target, tipRevision } = this.get(name)?.source ?? {};
    const { rollback, window } = target?.status ?? {};
    const isHeldByAncestor =
      target?.kind !== "pinned" && (rollback?.inheritedFrom ?? window?.inheritedFrom) !== undefined;
    return isHeldByAncestor ? undefined : (tipRevision ?? active);
  }

  /** Whether a stack reads the branch that the pull requests are merged into. */
  isOnBranch(stack: StackConfig): boolean {
    return followSameRef(stack, this.root.setup.config);
  }

  /** Whether the changes may alter what a running stack renders. */
  mayTouch(stack: StackConfig, changes: TreeChanges): boolean {
    if (!this.isOnBranch(stack)) return false;
    const active = this.get(stack.name)?.source.active;
    const isCurrent = findTipState(stack.name, this.ports.localStacks) === "current";
    return changes.touches((isCurrent ? active?.footprint : undefined) ?? ["."]);
  }

  /** Finds the stacks that a merge affects, without rendering any. */
  async assessImpact(merge: Merge): Promise<Impact> {
    const changes = new TreeChanges(
      await this.#source.readRepositoryTree(this.#tip),
      await merge.sourceAt(".").readRepositoryTree(merge.head),
    );
    const touchedStacks = new Set<string>();
    const keys: unknown[] = [];
    for (const stack of this.stacks.filter((each) => this.#isPreviewable(each))) {
      const key = await this.#computeChangedInputKey(stack, merge, changes);
      if (key !== undefined) touchedStacks.add(stack.name);
      if (stack.parent === undefined) keys.push(key);
      else if (key !== undefined || changes.touches([stack.parent.file])) {
        keys.push(key, await this.#readChildKeyParts(stack));
      }
    }
    // Add all stacks to the key if a declaration or a child's `dependsOn` must be validated. The
    // result depends on the other stacks' names, order and dependencies.
    const needsAllStacksInKey = this.stacks.some(
      (each) =>
        touchedStacks.has(each.name) &&
        (declaresChildren(each) || (each.parent !== undefined && each.dependsOn !== undefined)),
    );
    if (needsAllStacksInKey) {
      keys.push(
        this.tree.stacks.map((each) => [each.name, each.parent?.isRemoved, each.dependsOn]),
      );
    }
    const inputKey = touchedStacks.size === 0 ? undefined : JSON.stringify(keys);
    return { changes, touchedStacks, inputKey };
  }

  /** The Git blob ids and paths of the files that a footprint (a list of paths) covers at the tip. */
  async readFootprintKey(footprint: Footprint): Promise<readonly string[]> {
    if (footprint.length === 0) return [];
    const tree = await this.#source.readRepositoryTree(this.#tip);
    return entriesInFootprint(footprint, tree).map(({ path, oid }) => `${oid} ${path}`);
  }

  #isPreviewable(stack: StackConfig): boolean {
    const { invalid, isRemoved } = stack.parent ?? {};
    return this.isOnBranch(stack) && isRemoved !== true && invalid?.hasLastGood !== false;
  }

  /**
   * The key of a stack's render inputs, or `undefined` if the merge does not change them. A stack with
   * child folders is always checked, because its footprint (the paths that it reads) omits those folders.
   */
  async #computeChangedInputKey(
    stack: StackConfig,
    merge: Merge,
    changes: TreeChanges,
  ): Promise<string | undefined> {
    const { children, parent } = stack;
    const mayChange =
      parent === undefined || (children?.folders.length ?? 0) > 0 || this.mayTouch(stack, changes);
    return mayChange ? (await this.plannerOf(stack)).computeInputKeyIfChanged(merge) : undefined;
  }

  /** The parts of the input key for a child whose files or declaration the merge changes. */
  async #readChildKeyParts(stack: StackConfig): Promise<unknown> {
    const { suspended, chart } = this.get(stack.name)?.status ?? {};
    return [
      await (await this.plannerOf(stack)).readTipInputKey(),
      withoutSecrets(stack),
      suspended,
      chart?.version,
    ];
  }

  /** The planner of a stack on the branch, with its running settings. */
  async plannerOf(stack: StackConfig): Promise<PreviewPlanner> {
    const cached = this.#planners.get(stack.name);
    if (cached !== undefined) return cached;
    const source = await this.sourceOf(stack);
    const setup = this.get(stack.name)?.setup ?? this.setupOf(stack, source);
    const children = this.tree.children.get(stack.name)?.stacks ?? [];
    const declaredChildPaths = children.flatMap((child) => {
      const { sharesCommit, isRemoved, file } = child.parent;
      const path = normalizeFolder(child.source.path);
      return sharesCommit && isRemoved !== true && !isWithin(file, path) ? [path] : [];
    });
    const baseline = this.baselineOf(stack, source);
    const planner = new PreviewPlanner(
      { setup, source, baseline, tip: this.#tip, declaredChildPaths },
      this.ports,
    );
    this.#planners.set(stack.name, planner);
    return planner;
  }

  /** What a pull request is compared with. `undefined` if the stack is not running in this process. */
  baselineOf(config: StackConfig, source: SourcePort): PreviewBaseline | undefined {
    const stack = this.get(config.name);
    if (stack === undefined) return undefined;
    // A direct child that is up to date has the same files at the tip as at its own, older
    // revision. Use the tip, which is already fetched.
    const isCurrentDirectChild =
      config.parent?.lineage.length === 1 &&
      config.parent.sharesCommit &&
      this.root.source.target.tip.state !== "invalid" &&
      findTipState(config.name, this.ports.localStacks) === "current";
    // Compare a pinned stack with the tip, so that changes held by a rollback or window are not attributed
    // to the pull request.
    const targets = [stack.source.target, this.root.source.target];
    const isPinnedWithValidTip =
      targets.some(({ kind }) => kind === "pinned") &&
      this.isOnBranch(config) &&
      targets.every(({ tip }) => tip.state !== "invalid");
    const isAtTip = isCurrentDirectChild || isPinnedWithValidTip;
    return { stack, source, commit: isAtTip ? this.#tip : stack.source.desired?.revision };
  }

  /** A source for the stack's path at the tip. A child shares the clone of the top-level stack. */
  async sourceOf({ parent, source }: StackConfig): Promise<SourcePort> {
    if (parent === undefined) return this.#source;
    const commits = { tip: this.#tip, mergeBase: this.#tip, head: this.#tip };
    // An empty merge gives a view of the tip for any path.
    this.#sourceAt ??= openMergedSources(this.#source, commits, new Map());
    return (await this.#sourceAt)(source.path);
  }

  /** A setup with the stack's own identity and access policy. It decrypts and publishes nothing. */
  setupOf(stack: StackConfig, source: SourcePort): PreviewedStack["setup"] {
    const { openRenderers } = this.ports;
    return this.root.setup.readOnlySetupOf(stack, { openOtherSource: () => source, openRenderers });
  }
}
