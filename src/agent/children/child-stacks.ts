import { dequal } from "dequal";
import { LRUCache } from "lru-cache";
import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { listConversionWarnings } from "../../core/children/conversion/conversion.ts";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { isLeaf, withLeaf } from "../../core/children/leaves.ts";
import { withEnvironments } from "../../core/children/settings/environments.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import {
  buildStackTree,
  listPreloads,
  type StackTree,
  type TreeInput,
} from "../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { isForeignEnvironment } from "../../core/config/environments/settings.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { Memos, memoize, once } from "../../core/model/base/memoize.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { Slots } from "../../core/model/base/slots.ts";
import type { RolloutStart } from "../../core/report/history/children.ts";
import {
  type ChildState,
  childStateOf,
  summarizeChildren,
} from "../../core/report/status/children.ts";
import { wordsOf } from "../../core/rollout/messages/message.ts";
import { keepsRollback } from "../../core/state/holds/stored-rollback.ts";
import { readStoredState } from "../../core/state/objects/state-config-map.ts";
import type { ChildrenStatus } from "../../core/state/status/children-status.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { awaitsOnlyRollouts } from "../../core/state/verdict/assessment.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { mapInSlices, takeTurnsInGroups } from "../runtime/turns.ts";
import type { SourceLink } from "../target/tracker.ts";
import { listFollowers } from "./affected-children.ts";
import { ArgoWatch } from "./argo-watch.ts";
import { compareChildren } from "./comparison.ts";
import { preloadEmbeddedYaml } from "./embedded-yaml.ts";
import { FamilyMember } from "./family-member.ts";
import { ParentFeed } from "./parent-feed.ts";
import { FIRST_RECORD, type ParentRecord, pinFor } from "./parent-record.ts";
import { explainKeptByRename, findPredecessors } from "./predecessors.ts";
import { findMoveWaits, findNewData, type NewData } from "./probable-moves.ts";
import { ProjectRelatives } from "./project-relatives.ts";
import { PruneTotals } from "./prune-totals.ts";
import { findRemovalHold, indexTree, type StackLookup } from "./removal-holds.ts";
import type { RunningStack } from "./running-stack.ts";
import { StartingRelatives } from "./starting-relatives.ts";
import { StateWatch } from "./state-watch.ts";
import type { DeclaredFamily } from "./tree-walk.ts";
import { createUpgradeLink } from "./upgrade-link.ts";

/**
 * How many children render and plan a new commit at once. More would only use more memory, and make
 * requests queue for so long that they count as slow.
 */
const PASS_LIMITS = { count: 8, slowMs: 5_000, slowMax: 2_000 };

const EARLIER_TREES_MAX = 20;

/** The child stacks that the parents in this process declare, and the link between each child and its parent. */
export class ChildStacks {
  /** Called when the declarations have changed. It must call `expand` before it returns. */
  onChange: (() => void) | undefined;
  readonly argo = new ArgoWatch(() => this.onChange?.());
  /** Await it where thousands of children may resume at once. */
  readonly takeTurn = takeTurnsInGroups();
  readonly starting: StartingRelatives;
  readonly projects: ProjectRelatives;
  readonly #feeds = new Map<string, ParentFeed>();
  readonly #memos = new Memos();
  /** A parent summarizes all its children whenever one of them changes. */
  readonly #stateOfStatus = memoize((status: StackStatus) => childStateOf(status.name, status));
  #tree: StackTree = { stacks: [], children: new Map(), byName: new Map(), lastGood: new Map() };
  /** By commit. All children that a push redeclares ask for the same ones. */
  readonly #earlierTrees = new LRUCache<string, StackTree>({ max: EARLIER_TREES_MAX });
  /** A new leaf changes nothing in it. */
  #index = once(() => indexTree(this.#tree));
  /**
   * Each child's state when its parent last summarized it, or was last requeued for it. A change
   * requeues the parent.
   */
  readonly #reportedStates = new Map<string, ChildState>();
  /** Each child's newest rollout when its parent was last requeued. A change requeues the parent. */
  readonly #reportedRollouts = new Map<string, RolloutRecord | undefined>();
  #passSlots: Slots | undefined;
  readonly #lookup: StackLookup;
  readonly #pruneTotals: PruneTotals;
  /** The watch of all state ConfigMaps. It is open while a parent runs. */
  #stateWatch: StateWatch | undefined;

  /** @param isInTransition Whether this process is starting, restarting or stopping a stack. */
  constructor(
    running: (name: string) => RunningStack | undefined,
    isInTransition: (name: string) => boolean,
  ) {
    this.#lookup = {
      running,
      isInTransition,
      memos: this.#memos,
      tree: () => this.#tree,
      index: () => this.#index(),
      feedOf: (name) => this.#feeds.get(name),
      recordOf: (name) => this.#feeds.get(name)?.record ?? FIRST_RECORD,
      recordedNames: () => this.#stateWatch?.owners.keys() ?? [],
      stateConfigMapOf: (name) => this.#stateWatch?.stateConfigMapOf(name),
      endedJobs: () => this.#stateWatch?.endedJobs,
    };
    this.#pruneTotals = new PruneTotals(this.#lookup);
    this.starting = new StartingRelatives(this.#lookup);
    this.projects = new ProjectRelatives(this.#lookup, this.starting);
  }

  /** Whether this process runs children. Only the stack manager, which runs them, sets `onChange`. */
  get runsChildren(): boolean {
    return this.onChange !== undefined;
  }

  /** The result of the last `expand`. */
  get tree(): StackTree {
    return this.#tree;
  }

  /** The configured stacks, followed by all children that are known so far. */
  expand(configured: readonly StackConfig[], agentNamespace: string): readonly StackConfig[] {
    if (!configured.some(declaresChildren)) this.close();
    this.#tree = buildStackTree({ ...this.#treeInput, configured, agentNamespace });
    this.#index = once(() => indexTree(this.#tree));
    this.#earlierTrees.clear();
    this.#onTreeChanged();
    for (const map of [this.#feeds, this.#reportedStates, this.#reportedRollouts]) {
      for (const name of map.keys()) if (!this.#tree.byName.has(name)) map.delete(name);
    }
    return this.#tree.stacks;
  }

  /** The tree at an earlier commit. A parent for which `declaredBy` has nothing declares what it does now. */
  treeAt(
    commit: string,
    declaredBy: (parent: string) => Declarations | undefined,
    { agentNamespace }: Pick<StackSetup, "agentNamespace">,
  ): StackTree {
    const tree =
      this.#earlierTrees.get(commit) ??
      buildStackTree({
        ...this.#treeInput,
        agentNamespace,
        configured: this.#tree.stacks.filter(({ parent }) => parent === undefined),
        // The shared ones must keep giving the running stacks the same settings.
        memos: new Memos(),
        declarationsOf: ({ name }) => declaredBy(name) ?? this.#lookup.recordOf(name).declarations,
      });
    this.#earlierTrees.set(commit, tree);
    return tree;
  }

  /** The family as the running parents declare it. */
  get family(): DeclaredFamily & Pick<TreeInput, "declarationsOf"> {
    return {
      previous: this.#tree,
      states: this.#stateWatch?.owners,
      liveArgoOf: (namespace) => this.argo.knownContentOf(namespace),
      declarationsOf: ({ name }) => this.#lookup.recordOf(name).declarations,
    };
  }

  get #treeInput(): Omit<TreeInput, "agentNamespace" | "configured"> {
    return {
      ...this.family,
      memos: this.#memos,
      isStalled: ({ name }) => this.#lookup.recordOf(name).isStalled,
      isAdmitted: (declaration) => this.projects.isAdmitted(declaration),
      isStarting: ({ name }) => !this.#lookup.recordOf(name).hasFirstResult,
    };
  }

  #onDeclarationsChanged(name: string, { declarations }: ParentRecord): void {
    const tree = withLeaf(this.#tree, name, declarations, this.#treeInput);
    if (tree === undefined || !this.runsChildren) return this.onChange?.();
    this.#tree = tree;
    this.#onTreeChanged();
  }

  #onTreeChanged(): void {
    this.#pruneTotals.requeueWaiters(undefined);
    this.starting.onProgress();
  }

  /** Whether the stack has a project, and is known to have no state, not even under a former name. */
  isNewApplication({ name, parent }: StackConfig): boolean {
    if (!profileOf({ parent }).hasProject || parent?.formerName !== undefined) return false;
    const watch = this.#stateWatch;
    return watch?.owners.has(name) === false && watch.problem === undefined;
  }

  /** The semaphore that limits how many children render and plan a new commit at once. */
  sharedPassSlots(clock: ClockPort): Slots {
    this.#passSlots ??= new Slots(PASS_LIMITS, (...timer) => clock.after(...timer));
    return this.#passSlots;
  }

  /**
   * For each stack name, the owner that its state ConfigMap records. It is at least as recent as
   * the last `expand`.
   */
  get nameOwners(): StateWatch["owners"] | undefined {
    return this.#stateWatch?.owners;
  }

  /**
   * Requeues the descendants of `root` that are not in sync or are being removed. They have no
   * schedule of their own, and may wait for something that causes no event, such as a permission.
   */
  requeueOutOfSync(root: string): void {
    for (const stack of this.#tree.stacks) {
      const child =
        stack.parent?.lineage[0] === root ? this.#lookup.running(stack.name) : undefined;
      if (child === undefined) continue;
      const isWatched = child.ownStatus.inSync || awaitsOnlyRollouts(child.ownStatus);
      if (isWatched && stack.parent?.isRemoved !== true) continue;
      child.queue.requestPass();
      // Some source errors, such as a full disk, are cleared only by a fetch. A child that is held
      // by its parent needs no fetch here, because the parent wakes it.
      const error = child.errors.get("source");
      const hasOwnError = error !== undefined && error.code !== "held-by-parent";
      if (hasOwnError && this.followsParent(stack)) child.source.fetchTrigger.fire();
    }
  }

  /** Requeues the descendants of `ancestor` whose status still says that they wait for a manual sync. */
  requeueAwaitingSync(ancestor: string): void {
    for (const stack of this.#tree.stacks) {
      const child = descendsFrom(stack, ancestor) ? this.#lookup.running(stack.name) : undefined;
      if (child !== undefined && statusPredatesSync(child)) child.queue.requestPass();
    }
  }

  /**
   * Whether a stack has rendered its content as of `commit`. A child's tip may be an earlier
   * commit, because a child stays at the last commit that touched it.
   */
  hasRendered({ name, parent }: StackConfig, commit: string, isAncestor = false): boolean {
    const source = this.#lookup.running(name)?.source;
    if (source === undefined) return false;
    const passesTipOn = isAncestor && this.#lookup.recordOf(name).isAhead === true;
    if (!passesTipOn && source.active?.desired.revision !== source.tip) return false;
    if (source.tip === commit) return true;
    if (parent?.sharesCommit !== true) return false;
    const parentConfig = this.#tree.byName.get(parent.name);
    if (this.#feeds.get(parent.name)?.isCurrent(name, source.tip) !== true) return false;
    return parentConfig !== undefined && this.hasRendered(parentConfig, commit, true);
  }

  /** Whether a trailer has let a stack, or the ancestor between them, go ahead of `ancestor`. */
  isReleasedFrom(ancestor: string, { name, parent }: StackConfig): boolean {
    const { released } = this.#lookup.recordOf(ancestor);
    return [...(parent?.lineage ?? []), name].some((each) => released.has(each));
  }

  /** Like `isReleasedFrom`, but false while the window holds a later declaration. */
  followsTipOf(ancestor: string, { name, parent }: StackConfig): boolean {
    const { released } = this.#lookup.recordOf(ancestor);
    const release = [...(parent?.lineage ?? []), name]
      .map((each) => released.get(each))
      .find(Boolean);
    return release !== undefined && release.isHeld !== true;
  }

  /** Whether a relative has begun to roll out `commit` by a trailer that overrides an ancestor's window. */
  hasOverrideBegun({ parent }: StackConfig, commit: string): boolean {
    return (parent?.lineage ?? []).some(
      (name) => this.#lookup.recordOf(name).begunOverride === commit,
    );
  }

  /** Stops watching the state ConfigMaps and Argo CD's namespaces. */
  close(): void {
    this.argo.stop();
    this.#stateWatch?.stop();
    this.#stateWatch = undefined;
  }

  createFamilyMember(setup: StackSetup, stack: RunningStack): FamilyMember {
    return new FamilyMember({ setup, stack, lookup: this.#lookup, totals: this.#pruneTotals });
  }

  /** Every stack has a feed, because a renamed child inherits the suspension of its former name too. */
  feedOf(parent: string): ParentFeed {
    const feed =
      this.#feeds.get(parent) ??
      new ParentFeed(parent, this.#lookup, (last) => this.#onDeclarationsChanged(parent, last));
    this.#feeds.set(parent, feed);
    return feed;
  }

  /**
   * Whether the stack gets its commits from a parent in this process, and not from Git. A command
   * such as `plan` runs no children, and pins the commit of each stack instead.
   */
  followsParent({ parent }: StackConfig): boolean {
    return parent?.sharesCommit === true && this.#feeds.get(parent.name)?.isServed === true;
  }

  /** Connects a stack's source to its parent's, and to those of its children. */
  createSourceLink(
    { agentNamespace, background, config, ports, term }: StackSetup,
    stack: RunningStack,
  ): SourceLink {
    const { lineage = [] } = config.parent ?? {};
    const declaredConfig = this.#tree.byName.get(config.name);
    const isBeingReplaced = (): boolean =>
      (term && config.parent) !== undefined && this.#lookup.running(config.name) !== stack;
    return {
      // An instance that is being replaced still has its old declaration, so it must not follow the
      // parent's new pin.
      parentPin: () => {
        const record = this.#feeds.get(config.parent?.name ?? "")?.record;
        return isBeingReplaced() ? undefined : record && pinFor(record, config.name);
      },
      ancestorPins: () =>
        this.#lookup.running(config.name) === stack
          ? lineage.map((name, index) =>
              pinFor(this.#lookup.recordOf(name), lineage[index + 1] ?? config.name),
            )
          : undefined,
      ...createUpgradeLink(config, this.#lookup.recordOf),
      compareChildren: async (before, after, options) =>
        declaresChildren(config)
          ? compareChildren(
              { ...options, before, after, active: stack.source.active },
              listFollowers(config.name, this.#lookup),
              { ...this.#lookup, source: ports.source },
            )
          : new Set(),
      hasOpenRequest: () =>
        this.#listChildren(config).some(({ name }) => {
          const child = this.#lookup.running(name);
          if (child === undefined) return this.#lookup.isInTransition(name);
          // A child that cannot run must not keep a fix from its parent.
          return child.holds.rollback.ofParent.openRequest && !child.errors.has("cluster");
        }),
      isKeptByChild: (since) =>
        this.#listChildren(config).some(({ name }) => {
          const { content } = this.#lookup.running(name)?.state.current ?? {};
          return keepsRollback(
            content ?? readStoredState(this.#lookup.stateConfigMapOf(name) ?? {}),
            since,
          );
        }),
      onParentFollowed: () => this.#lookup.running(config.parent?.name ?? "")?.queue.requestPass(),
      findTip: async () => {
        const tip = await this.findTip(config, ports.source);
        if (config.parent !== undefined) await this.takeTurn(ports.clock);
        // An instance that is being replaced keeps its tip, because the new commit may be the one that
        // changed or removed its declaration.
        return isBeingReplaced() ? stack.source.tip : tip;
      },
      awaitsParentCommit: () =>
        lineage.some((name) => this.#feeds.get(name)?.isDelayed(config.name)) ||
        // If the declaration changed, only the replacing instance gets the commit that changed it.
        (isBeingReplaced() && this.#tree.byName.get(config.name) !== declaredConfig),
      onTipMoved: () => {
        if (declaresChildren(config)) {
          this.feedOf(config.name).onTipMoved(stack, { background, ports });
        }
      },
      onActivated: async () => {
        if (!declaresChildren(config) || config.parent?.invalid?.isParentUnread) return;
        if (this.#lookup.running(config.name) === stack) {
          await this.#watchStates({ agentNamespace, ports });
          await this.#prepareInputs({ agentNamespace, config, ports }, stack);
          this.#updateStates([config.name]);
        }
        await this.#publish(stack);
      },
    };
  }

  async #publish(stack: RunningStack): Promise<void> {
    const { background, config, ports } = stack.setup;
    const { state, tip } = stack.source.target;
    await this.feedOf(config.name).publish(stack, ports, {
      isUpgradeAwaited: this.#stateWatch?.mayAwaitUpgrade !== false,
      searchChanges: async (files) => this.starting.searchChanges(config, files, ports),
    });
    if (state !== "pending") this.projects.onPublished(config.name, stack, tip.commit);
    if (this.feedOf(config.name).record.isProvisional === true) stack.holds.project.check();
    background.watch(this.starting.search(this.#listNewApplications(config), ports, true));
  }

  /**
   * Starts following what a parent's children depend on outside Git: pull requests, and Argo CD's settings.
   * Then it does the slow parts of the next `expand`, which cannot pause.
   */
  async #prepareInputs(
    { agentNamespace, config, ports }: Pick<StackSetup, "agentNamespace" | "config" | "ports">,
    { environments, holds, source: { active } }: RunningStack,
  ): Promise<void> {
    if (!this.runsChildren) return;
    if (active !== undefined) await environments?.follow(active.desired.revision);
    const declarations = withEnvironments(active?.declarations, environments?.current);
    await this.argo.watch(config, declarations, ports);
    if (declarations === undefined) return;
    await preloadEmbeddedYaml(declarations, this.#memos);
    // Such a parent publishes other declarations than its own.
    if (holds.has("declarations") || this.#lookup.recordOf(config.name).isAhead) return;
    const input = { ...this.#treeInput, agentNamespace };
    await mapInSlices(listPreloads(config.name, declarations, input), (preload) => preload());
  }

  #listNewApplications({ name }: StackConfig): readonly StackConfig[] {
    const { stacks = [] } = this.#tree.children.get(name) ?? {};
    const isAnyStarting = this.#tree.toolObjects?.isComplete === false;
    return isAnyStarting ? stacks.filter((each) => this.isNewApplication(each)) : [];
  }

  /** Lists the recorded children of a parent whose first fetch hangs. */
  onSlowStart(setup: StackSetup): void {
    if (!declaresChildren(setup.config)) return;
    setup.background.watch(this.#watchStates(setup));
    this.feedOf(setup.config.name).onStalled();
  }

  async #watchStates(setup: Pick<StackSetup, "agentNamespace" | "ports">): Promise<void> {
    if (!this.runsChildren) return;
    this.#stateWatch ??= new StateWatch(setup, (name, hasNewOwner) => {
      this.#updateStates(name === undefined ? this.#feeds.keys() : [name]);
      if (hasNewOwner) this.#onOwnerChanged(name);
    });
    await this.#stateWatch.initialList;
  }

  /** A parent passes commits on between its plans, so it must see a rollback or a suspension at once. */
  #updateStates(names: Iterable<string>): void {
    for (const name of names) {
      const live = this.#feeds.get(name)?.isServed && this.#stateWatch?.stateConfigMapOf(name);
      if (live) this.#lookup.running(name)?.state.onWatchUpdate(live);
    }
  }

  /** @throws {SourceError} */
  async findTip(stack: StackConfig, source: SourcePort): Promise<string> {
    if (stack.parent?.invalid?.isParentUnread) {
      const { hold } = this.#lookup.recordOf(stack.parent.name);
      throw new SourceError("held-by-parent", `its parent, stack ${stack.parent.name}, ${hold}`);
    }
    if (stack.parent === undefined || !this.followsParent(stack)) return source.findTip();
    return this.feedOf(stack.parent.name).findTip(stack.name);
  }

  /** Summarizes a parent's children. `undefined` if it declares none or this process runs none. */
  summarize(parent: StackConfig): ChildrenStatus | undefined {
    if (!declaresChildren(parent) || !this.runsChildren) return undefined;
    const children = this.#tree.children.get(parent.name);
    const { stacks = this.#listChildren(parent), rejected = [] } = children ?? {};
    const states = stacks.map((each) => ({ child: each, state: this.#childStateOf(each) }));
    for (const { state } of states) this.#reportedStates.set(state.name, state);
    // An environment decides nothing about its set, or about the stacks above.
    const environments = states.filter(({ child }) => isForeignEnvironment(child, parent));
    const { error } = this.#lookup.running(parent.name)?.environments ?? {};
    const summary = summarizeChildren(
      states.flatMap(({ child, state }) => (isForeignEnvironment(child, parent) ? [] : state)),
      [
        ...rejected,
        ...this.#findProblemsHoldingRemoval(parent, stacks),
        ...[this.#stateWatch?.problem].filter((each) => each !== undefined),
      ],
      [
        ...(error === undefined ? [] : [{ where: "children.pullRequests", what: error }]),
        ...listConversionWarnings(children ?? {}),
      ],
    );
    if (environments.length === 0) return summary;
    const { total, inSync, progressing } = summarizeChildren(
      environments.map(({ state }) => state),
      [],
    );
    return { ...summary, environments: { total, inSync, progressing } };
  }

  /** Whether a change of the tree may alter what a stack's status says about its children. */
  concernsChildrenOf(stack: StackConfig, status: StackStatus): boolean {
    if (!declaresChildren(stack)) return false;
    return !isLeaf(this.#tree, stack.name) || !dequal(status.children, this.summarize(stack));
  }

  #listChildren({ name }: StackConfig): readonly StackConfig[] {
    return this.#index().byParent.get(name) ?? [];
  }

  /**
   * The children that follow a parent's rollouts. One that a trailer has released from the parent's window
   * is ahead of them, and an environment has no part in them.
   */
  listFollowers(parent: StackConfig): readonly StackConfig[] {
    const { released } = this.#lookup.recordOf(parent.name);
    const { stacks = [] } = this.#tree.children.get(parent.name) ?? {};
    return stacks.filter((each) => !released.has(each.name) && !isForeignEnvironment(each, parent));
  }

  /** Resolves once a child's ancestors have stored the rollouts to which its own belongs. @throws {ClusterError} */
  async waitForAncestorRollouts({ name, parent }: StackConfig, start: RolloutStart): Promise<void> {
    const feed = parent && this.#feeds.get(parent.name);
    if (feed === undefined) return;
    if (parent?.environment !== undefined && feed.record.declarations?.environments) return;
    const isReleased = feed.record.released.has(name);
    await feed.announcedRollouts.add(parent?.sharesCommit ? { ...start, isReleased } : undefined);
  }

  /**
   * The errors of the parent's unreadable files, if a child is missing from the readable
   * declarations. Such errors may hold that child's removal.
   */
  #findProblemsHoldingRemoval(
    { name }: StackConfig,
    children: readonly StackConfig[],
  ): readonly Problem[] {
    const declarations = this.#lookup.running(name)?.source.active?.declarations;
    if (declarations?.isComplete !== false) return [];
    const declaredNames = new Set(declarations.children.map((each) => each.name));
    return children.every((each) => declaredNames.has(each.name))
      ? []
      : (declarations.unreadable ?? []);
  }

  /** See `findPredecessors`. Only a suspension makes them matter, so there are none without one. */
  findPredecessors(child: StackConfig): readonly string[] {
    const watch = this.#stateWatch;
    if (watch === undefined) return [];
    const mayMatter =
      watch.suspendedNames.size > 0 || this.#lookup.index().anyStackIsSuspendedInGit;
    return mayMatter ? findPredecessors(child, watch.owners, this.#lookup) : [];
  }

  /** See `findMoveWaits`. */
  findMoveWaits(child: StackConfig, isStarting: boolean): ReturnType<typeof findMoveWaits> {
    return this.runsChildren ? findMoveWaits(child, isStarting, this.#lookup) : [];
  }

  /** Whether this process runs the stack, and the children that it declares. */
  runsParent(name: string): boolean {
    const { isInTransition, running } = this.#lookup;
    return this.runsChildren && (running(name) !== undefined || isInTransition(name));
  }

  /** The data that a new child would create, if `findMoveWaits` cannot see its whole family. */
  findUnjudgedData(child: StackConfig): NewData | undefined {
    return this.runsParent(rootNameOf(child)) ? undefined : findNewData(child, this.#lookup);
  }

  /** See `explainKeptByRename`. */
  explainKeptByRename(child: StackConfig): string | undefined {
    return explainKeptByRename(child, this.#lookup);
  }

  /** For a removed child, why its removal is held; `undefined` if it is not. */
  findRemovalHold(child: StackConfig): string | undefined {
    // Holds come from the running family. `plan` runs none, and shows what the removal will do.
    const why = this.runsChildren ? findRemovalHold(child, this.#lookup) : undefined;
    return why && wordsOf(why);
  }

  /**
   * A stack's health. An idle child that follows its parent neither fetches nor runs passes, so it
   * reports its parent's times to avoid looking stuck.
   */
  healthOf(config: StackConfig, { errors, health, isIdle }: RunningStack): StackHealth {
    // The cause is in the parent. Hide the child's failed fetch, so that it raises no second alert.
    if (errors.get("source")?.code === "held-by-parent") {
      return { ...health, isFetchFailing: false };
    }
    if (!this.followsParent(config) || !isIdle || health.passEndedAtMs === undefined) return health;
    const name = config.parent?.name ?? "";
    const [parent, parentConfig] = [this.#lookup.running(name), this.#tree.byName.get(name)];
    if (parent === undefined || parentConfig === undefined) return health;
    const { fetchedAtMs, passEndedAtMs = 0 } = this.healthOf(parentConfig, parent);
    return { ...health, fetchedAtMs, passEndedAtMs: Math.max(passEndedAtMs, health.passEndedAtMs) };
  }

  /**
   * Call it when a stack's status changes. It requeues the stacks whose prunes wait for that stack,
   * and the parent if the stack's summary or rollout has changed.
   */
  onStatus(stack: StackConfig): void {
    this.#pruneTotals.requeueWaiters(rootNameOf(stack));
    if (stack.parent === undefined) return;
    const state = this.#childStateOf(stack);
    const rollout = this.#lookup.running(stack.name)?.rollouts.records[0];
    const isSameRollout = dequal(this.#reportedRollouts.get(stack.name), rollout);
    if (isSameRollout && dequal(this.#reportedStates.get(stack.name), state)) return;
    this.#reportedRollouts.set(stack.name, rollout);
    this.#reportedStates.set(stack.name, state);
    this.#lookup.running(stack.parent.name)?.queue.requestPass();
  }

  /** @param name The stack name whose recorded owner changed. `undefined` after a list or a failed watch. */
  #onOwnerChanged(name: string | undefined): void {
    if (name !== undefined && this.#canSkipRebuild(name)) return;
    this.onChange?.();
    if (name !== undefined) return;
    for (const each of this.#tree.stacks.filter(declaresChildren)) {
      this.#lookup.running(each.name)?.queue.requestPass();
    }
  }

  /**
   * Whether a change of owner leaves the tree as it is. That is usual when a child starts: its
   * state ConfigMap names the parent that declares it, and no stack has former children.
   */
  #canSkipRebuild(name: string): boolean {
    const { parent } = this.#tree.byName.get(name) ?? {};
    const owner = this.#stateWatch?.owners.get(name) ?? "foreign";
    if (owner === "foreign" || owner.parent !== parent?.name) return false;
    return parent.isRemoved !== true && !this.#lookup.index().anyStackHasFormerChildren;
  }

  stateOf(name: string, status: StackStatus | undefined): ChildState {
    return status ? this.#stateOfStatus(status) : childStateOf(name, undefined);
  }

  #childStateOf({ name, parent }: StackConfig): ChildState {
    const child = this.#lookup.running(name);
    const { window } = pinFor(this.#lookup.recordOf(parent?.name ?? ""), name);
    // A held child gets no new tip, so nothing else shows that its status is outdated.
    const predatesWindow = window?.stacks.has(name) === true && child?.status.inSync === true;
    const state = this.stateOf(name, predatesWindow ? undefined : child && currentStatusOf(child));
    const isStopped = child === undefined && !this.#lookup.isInTransition(name);
    return isStopped ? { ...state, isProgressing: false } : state;
  }
}

/**
 * The child's status, or `undefined` if it comes from a pass that began before the child's newest commit, manual
 * sync or answer to its parent's rollback.
 */
export function currentStatusOf({ holds, source, status }: RunningStack): StackStatus | undefined {
  const { ofParent, requested } = holds.rollback;
  const { allowsDowngrade, inheritedFrom, since } = requested ?? {};
  const predatesRollback =
    ofParent.isAboutToAnswer ||
    (inheritedFrom !== undefined &&
      (status.rollback?.since !== since || status.rollback?.allowsDowngrade !== allowsDowngrade));
  const isOutdated = predatesRollback || statusPredatesSync({ holds, status });
  return status.tip === source.tip && !isOutdated ? status : undefined;
}

/** Whether a manual stack's status is from before the sync that is now running. */
function statusPredatesSync({ holds, status }: Pick<RunningStack, "holds" | "status">): boolean {
  return status.suspended?.manual === true && !holds.has("approval");
}
