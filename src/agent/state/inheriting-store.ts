import { isApprovedWithParent } from "../../core/children/settings/holds.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { hasPlaceholderSettings } from "../../core/children/settings/record.ts";
import { findSuspensionInGit } from "../../core/children/suspension.ts";
import { type StackTree } from "../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { ClusterError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { inheritSuspension, suspensionAfterMove } from "../../core/report/status/suspension.ts";
import { parseUpgrade } from "../../core/state/migration/upgrade-record.ts";
import { requireClusterName } from "../../core/state/objects/cluster-name.ts";
import {
  activeSuspension,
  EMPTY_STORED_STATE,
  readStoredState,
  type StateConfigMap,
  type StoredState,
  type Suspension,
  stateConfigMapId,
} from "../../core/state/objects/state-config-map.ts";
import { parseHeldDeclarations } from "../../core/state/records/held-declarations.ts";
import {
  countUnreported,
  fastForward,
  parseRollouts,
  serializeRollouts,
} from "../../core/state/records/rollout-history.ts";
import {
  keepsRollback,
  markRollback,
  type StoredRollback,
} from "../../core/state/records/stored-rollback.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { Target } from "../../core/target/target.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { readControls } from "./controls-copy.ts";
import {
  readIntactState,
  readStateObject,
  type StateChange,
  type StateHooks,
  StateStore,
} from "./store.ts";

/** How long to cache the state of an ancestor that does not run in this process. */
const REUSE_MS = 2_000;

interface PublishedState {
  readonly content: StoredState;
  readonly rollouts: readonly RolloutRecord[];
}

interface RunningStacks {
  readonly children: {
    readonly tree: StackTree;
    feedOf(name: string): {
      readonly record: { readonly state?: PublishedState | undefined };
      publishState(state: PublishedState | undefined): void;
    };
    hasRendered(stack: StackConfig, commit: string): boolean;
    isNewApplication(stack: StackConfig): boolean;
    findPredecessors(child: StackConfig): readonly string[];
    explainKeptByRename(child: StackConfig): string | undefined;
  };
  get(name: string): RunningStack | undefined;
}

interface RunningStack {
  readonly state: object;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly source: {
    readonly target: Pick<Target<{ readonly isSubstitute?: boolean }>, "pin" | "revision">;
    readonly contentKey: string | undefined;
  };
}

/**
 * A state store that also reports a stack as suspended when one of its ancestors is. The suspension
 * is not copied to the child's ConfigMap, so it also applies to children that are added later.
 * A child that was moved or renamed also stays suspended with the stacks that it
 * came from.
 */
export class InheritingStateStore extends StateStore {
  /** Makes a stack that only plans show what `sync --prune` would do. */
  previewsPrune = false;
  readonly #setup: StackSetup;
  readonly #runningStacks: RunningStacks;
  /**
   * The last known state. `invalidate` keeps it, so that children can always check for a
   * suspension.
   */
  #lastKnownState: StoredState | undefined;
  /** The children that this one seems to replace, until its first rollout begins. */
  #predecessors: readonly string[] = [];
  readonly #readSuspensionInGit = memoize(
    ({ status }: StoredState) => readStatus(status)?.suspendedInGit,
  );
  /** How often a stack was synced since the agent's upgrade, and which of its children wait for its sync. */
  readonly #readWaits = memoize(({ heldDeclarations, upgrade }: StoredState) => ({
    syncs: parseUpgrade(upgrade).syncs ?? 0,
    children: new Set(parseHeldDeclarations(heldDeclarations)?.unapproved),
  }));
  readonly #fetchedAncestorStates = new Map<string, PublishedState & { readonly atMs: number }>();

  constructor(setup: StackSetup, running: RunningStacks, hooks: StateHooks) {
    super(setup, hooks);
    this.#setup = setup;
    this.#runningStacks = running;
    // The state that an earlier instance published may be outdated.
    running.children.feedOf(setup.config.name).publishState(undefined);
  }

  override get suspension(): Suspension | undefined {
    const ownSuspension = super.suspension;
    if (ownSuspension !== undefined) return ownSuspension;
    const { config, ports } = this.#setup;
    for (const name of this.#suspensionSources()) {
      const suspension = activeSuspension(this.#contentOf(name), ports.clock.now());
      if (suspension === undefined) continue;
      if (config.parent?.lineage.includes(name) === true) {
        return inheritSuspension(suspension, name);
      }
      const isReplaced = name === config.parent?.formerName || this.#predecessors.includes(name);
      return inheritSuspension(suspension, name, isReplaced ? "replaced" : "left");
    }
    // A stack that is itself suspended in Git is only observed.
    if (config.parent?.suspendedInGit !== undefined) return undefined;
    for (const name of this.#formerStacks(this.#predecessors)) {
      const cause = this.#suspensionInGitOf(name);
      if (cause !== undefined) return suspensionAfterMove(name, cause);
    }
    return undefined;
  }

  /** The rollouts of each ancestor, newest first. The parent's come last. */
  get ancestorHistories(): readonly (readonly RolloutRecord[])[] {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    return lineage.map((name) => this.#stateOf(name)?.rollouts ?? []);
  }

  /** Whether this is a rollback that an ancestor asked for, and a user has since resumed or replaced that one. */
  hasResumed({ inheritedFrom = "", since }: StoredRollback): boolean {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    const index = lineage.indexOf(inheritedFrom);
    return (index < 0 ? [] : lineage.slice(index)).some((name) => {
      const content = this.#contentOf(name);
      return content !== undefined && !keepsRollback(content, since);
    });
  }

  /** A rollback needs no approval, unless a parent that is not manual leads to files that the stack never ran. */
  get #isInApprovedRollback(): boolean {
    const { config, stacks } = this.#setup;
    const { pin, revision } = this.#runningStacks.get(config.name)?.source.target ?? {};
    const { name = "", sharesCommit } = config.parent ?? {};
    const isStored = Boolean(this.#lastKnownState?.rollback);
    if (isStored || !sharesCommit || !pin?.rollback?.inheritedFrom) {
      return pin?.rollback !== undefined;
    }
    return (
      revision?.isSubstitute === true || isApprovedWithParent(config, stacks.current.get(name))
    );
  }

  /** How often someone has synced the stack or an ancestor since the agent was upgraded. */
  get syncsSinceUpgrade(): number {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    const states = [this.#lastKnownState, ...lineage.map((name) => this.#contentOf(name))];
    return states.reduce((sum, each) => sum + (each ? this.#readWaits(each).syncs : 0), 0);
  }

  /** Whether the stack writes only in a sync: it is manual, or an ancestor has yet to apply its declaration. */
  get needsApproval(): boolean {
    const { apply, name, parent } = this.#setup.config;
    if (apply.manual === true || parent === undefined) return apply.manual === true;
    return parent.lineage.some((ancestor, index) => {
      const content = this.#contentOf(ancestor);
      return content && this.#readWaits(content).children.has(parent.lineage[index + 1] ?? name);
    });
  }

  /** Whether `needsApproval` stops all writes, because no sync that covers the stack is running. */
  get awaitsSync(): boolean {
    if (!this.needsApproval || this.#isInApprovedRollback) return false;
    const isRemoved = this.#setup.config.parent?.isRemoved === true;
    return this.#listApprovals().length === 0 || (isRemoved && this.awaitsPrune);
  }

  /** Whether a manual Application keeps its orphans, because no `sync --prune` is running. */
  get awaitsPrune(): boolean {
    return (
      this.#setup.config.parent?.isManualInTool === true &&
      !this.previewsPrune &&
      !this.#listApprovals().some((each) => each.requestedPrune === each.requestedSync)
    );
  }

  /** The states, here or in an ancestor, whose sync request covers this stack. */
  #listApprovals(): readonly StoredState[] {
    const { config, stacks } = this.#setup;
    const approvals: StoredState[] = [];
    // A request counts once this stack has rendered its commit. Where a parent and its child follow
    // different repositories or refs, the parent is checked instead.
    let stackToCompare: StackConfig = config;
    for (let stack = config; ;) {
      const content = stack === config ? this.#lastKnownState : this.#contentOf(stack.name);
      if (content && this.isApprovedBy(content, stackToCompare)) approvals.push(content);
      const above = stacks.current.get(stack.parent?.name ?? "");
      if (above === undefined || !isApprovedWithParent(stack, above)) return approvals;
      if (stack.parent?.sharesCommit !== true) stackToCompare = above;
      stack = above;
    }
  }

  /** Whether a state has a sync request for this stack's content, or for a commit that `compared` has rendered. */
  isApprovedBy(content: StoredState | undefined, compared = this.#setup.config): boolean {
    const { approvedContent, requestedSync: commit } = content ?? {};
    if (commit === undefined) return false;
    const stacks = this.#runningStacks;
    return (
      stacks.children.hasRendered(compared, commit) ||
      approvedContent?.includes(stacks.get(this.#setup.config.name)?.source.contentKey ?? "") ===
        true
    );
  }

  protected override async update(
    change: StateChange,
    cluster: ClusterPort,
    isForced?: boolean,
  ): Promise<boolean> {
    const isWritten = await super.update(
      (newest) => {
        const changes = change(newest);
        return Object.keys(changes).length === 0
          ? changes
          : { ...this.#movableState(), ...changes };
      },
      cluster,
      isForced,
    );
    if (this.current !== undefined) this.#onStateSeen(this.current.content);
    return isWritten;
  }

  /** Also false while a manual sync is awaited, or an ancestor's state is unknown. */
  override get allowsReverts(): boolean {
    return (
      super.allowsReverts &&
      !this.awaitsSync &&
      this.#suspensionSources().every((name) => this.#contentOf(name) !== undefined)
    );
  }

  /** A child's rollout begins with a record in the state of each ancestor. */
  override get refusedStack(): string | undefined {
    return (
      super.refusedStack ??
      this.#setup.config.parent?.lineage.find((name) => {
        const { state } = this.#runningStacks.get(name) ?? {};
        return state instanceof StateStore && state.refusal !== undefined;
      })
    );
  }

  protected override setRefusal(error: ClusterError | undefined): void {
    super.setRefusal(error);
    if (error === undefined) this.#requeueHeirs();
  }

  override async read(): Promise<StateConfigMap> {
    const { config } = this.#setup;
    for (const name of config.parent?.lineage ?? []) await this.#readAncestor(name);
    const state = await super.read();
    this.#onStateSeen(state.content);
    const isNewChild = config.parent !== undefined && state.content.rollouts === undefined;
    this.#predecessors = isNewChild ? this.#runningStacks.children.findPredecessors(config) : [];
    for (const name of this.#formerStacks(this.#predecessors)) await this.#readAncestor(name);
    return this.current ?? state;
  }

  /** Copies what a renamed child's former name has stored since this state was created. @throws {ClusterError} */
  async followFormerName(source: { readonly emptyContent: string }): Promise<void> {
    const name = this.#setup.config.parent?.formerName;
    if (name === undefined) return;
    await this.#followRollouts(name, source.emptyContent);
    await this.#followRollback(name);
  }

  /**
   * This state may be left over from an earlier use of the name. A closed window or a rollback would then
   * take the stack back behind the rollouts that it has missed.
   */
  async #followRollouts(name: string, emptyContent: string): Promise<void> {
    const former = this.#stateOf(name);
    if (former === undefined) return;
    await this.write((newest) => {
      const records = fastForward(this.rolloutsOf(newest), former.rollouts, emptyContent);
      if (records === undefined) return {};
      const { failure, reportedRollouts } = former.content;
      const rollouts = serializeRollouts(records, countUnreported(records, reportedRollouts));
      return { rollouts, reportedRollouts, failure };
    });
  }

  /** A user who does not know of the rename yet may begin or end a rollback under the former name. */
  async #followRollback(name: string): Promise<void> {
    const { agentNamespace, ports } = this.#setup;
    const copied = this.current?.content.copiedRollback;
    if (copied?.startsWith(`${name} `) !== true) return;
    if (markRollback(name, this.#contentOf(name)?.rollback) === copied) return;
    // The cache may be older than the copy.
    const live = await readStateObject(ports.agentCluster, stateConfigMapId(name, agentNamespace));
    if (live === undefined) return;
    const { rollback = "" } = readIntactState(live);
    const copiedRollback = markRollback(name, rollback);
    await this.write((newest) =>
      newest.copiedRollback !== copiedRollback ? { rollback, copiedRollback } : {},
    );
  }

  override onWatchUpdate(live: JsonObject): void {
    super.onWatchUpdate(live);
    if (this.current !== undefined) this.#onStateSeen(this.current.content);
  }

  /** Publishes the state. If something has changed that other stacks inherit, requeues them. */
  #onStateSeen(content: StoredState): void {
    const { config } = this.#setup;
    const previous = this.#lastKnownState;
    this.#lastKnownState = content;
    this.#runningStacks.children
      .feedOf(config.name)
      .publishState({ content, rollouts: this.rolloutsOf(content) });
    if (previous === content) return;
    if (!this.#mayBeInherited(previous, content)) return;
    const [before, now] = [previous, content].map((each) =>
      JSON.stringify([
        each?.suspension,
        each?.requestedSync,
        each?.approvedContent,
        each?.requestedPrune,
        each && this.#readWaits(each).syncs,
        each && [...this.#readWaits(each).children],
        each?.keptBecause,
        config.parent?.isRemoved ? each?.rollback : Boolean(each?.rollback),
        each?.keptRollbacks,
      ]),
    );
    if (previous === undefined || before !== now) this.#requeueHeirs();
  }

  #requeueHeirs(): void {
    const { config, stacks } = this.#setup;
    for (const { name } of stacks.current.all) {
      const { state, queue } = this.#runningStacks.get(name) ?? {};
      if (!(state instanceof InheritingStateStore)) continue;
      if (state.#suspensionSources().includes(config.name)) queue?.requestPass();
    }
  }

  #mayBeInherited(previous: StoredState | undefined, content: StoredState): boolean {
    const { config } = this.#setup;
    const { children } = this.#runningStacks;
    // Thousands of stacks that could declare children may start together, before any has one.
    const isStarting =
      children.isNewApplication(config) && !children.tree.children.has(config.name);
    return (
      (declaresChildren(config) && !isStarting) ||
      config.parent?.isRemoved === true ||
      (previous?.suspension ?? content.suspension) !== undefined
    );
  }

  /** The stacks whose suspension this one inherits. */
  #suspensionSources(): readonly string[] {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    return [...lineage, ...this.#formerStacks(this.#predecessors)];
  }

  /**
   * The stacks that this child or an ancestor came from: former names, former parents and their
   * ancestors. Each name is yielded before its state is used, so that the caller can read it first.
   */
  *#formerStacks(predecessors: readonly string[]): Generator<string> {
    const { config, stacks } = this.#setup;
    if (config.parent === undefined) return;
    const currentNames = [...config.parent.lineage, config.name];
    const names = new Set([...currentNames, ...predecessors]);
    // A configured stack takes its suspension along when it is renamed.
    const { renamedFrom = [] } = stacks.current.get(rootNameOf(config)) ?? {};
    for (const name of names) {
      if (!currentNames.includes(name)) yield name;
      for (const each of this.#originsOf(name)) if (!renamedFrom.includes(each)) names.add(each);
    }
  }

  /**
   * A stack's former name, its recorded parent, and the stacks that it is recorded as suspended with.
   * For a renamed stack also its new name, which now has its suspension in Git.
   */
  #originsOf(name: string): readonly string[] {
    const { config, stacks } = this.#setup;
    const isOwn = name === config.name;
    const { child, suspendedWith = [] } =
      (isOwn ? this.#lastKnownState : this.#contentOf(name)) ?? {};
    const { formerName, isRemoved } = (isOwn ? config : stacks.current.get(name))?.parent ?? {};
    const newName =
      !isOwn && isRemoved === true
        ? stacks.current.all.find(({ parent }) => parent?.formerName === name)?.name
        : undefined;
    return [formerName, newName, child?.parent, ...suspendedWith].filter(
      (each) => each !== undefined,
    );
  }

  /**
   * What a child needs after a move or its removal. It is part of every write, because the same write
   * replaces the recorded parent.
   */
  #movableState(): Pick<StoredState, "suspendedWith" | "keptBecause"> {
    const { config, ports, stacks } = this.#setup;
    if (config.parent === undefined) return {};
    // Any other predecessor may turn out to be still declared.
    const removed = this.#predecessors.filter(
      (name) => stacks.current.get(name)?.parent?.isRemoved,
    );
    const suspended = [...this.#formerStacks(removed)].filter((name) => {
      const content = this.#contentOf(name);
      if (content === undefined || this.#suspensionInGitOf(name) !== undefined) return true;
      return activeSuspension(content, ports.clock.now()) !== undefined;
    });
    const suspendedWith = suspended.length === 0 ? undefined : suspended.toSorted();
    if (config.parent.isRemoved === true) {
      const keptBecause = this.#runningStacks.children.explainKeptByRename(config);
      return { suspendedWith, ...(keptBecause && { keptBecause }) };
    }
    const children = this.#runningStacks.children.tree.children.get(config.name);
    const isUnknown = declaresChildren(config) || hasPlaceholderSettings(config);
    if (children === undefined && isUnknown) return { suspendedWith };
    const { pruneBan, suspension } =
      children?.leftOut?.find(({ selfDeclaration }) => selfDeclaration)?.selfDeclaration ?? {};
    return { suspendedWith, keptBecause: pruneBan ?? suspension };
  }

  /** Until the stack's declarations are known after a restart, its stored status tells. */
  #suspensionInGitOf(name: string): string | undefined {
    const { tree } = this.#runningStacks.children;
    const stack = tree.byName.get(name);
    const isKnown =
      stack !== undefined &&
      stack.parent?.invalid?.hasLastGood !== false &&
      (!declaresChildren(stack) || tree.children.has(name));
    const content = isKnown ? undefined : this.#contentOf(name);
    return findSuspensionInGit(name, tree) ?? (content && this.#readSuspensionInGit(content));
  }

  #contentOf(ancestor: string): StoredState | undefined {
    return this.#stateOf(ancestor)?.content;
  }

  #stateOf(ancestor: string): PublishedState | undefined {
    return this.#localStateOf(ancestor) ?? this.#fetchedAncestorStates.get(ancestor);
  }

  #localStateOf(ancestor: string): PublishedState | undefined {
    const stacks = this.#runningStacks;
    return stacks.get(ancestor) && stacks.children.feedOf(ancestor).record.state;
  }

  async #readAncestor(name: string): Promise<void> {
    const { agentNamespace, clusterNames, ports } = this.#setup;
    // The ancestor runs in this process. Drop the fetched copy, or that stale copy would be used while the
    // ancestor restarts.
    if (this.#localStateOf(name) !== undefined) {
      return void this.#fetchedAncestorStates.delete(name);
    }
    const atMs = ports.clock.now();
    if (atMs - (this.#fetchedAncestorStates.get(name)?.atMs ?? -Infinity) < REUSE_MS) return;
    const id = stateConfigMapId(name, agentNamespace);
    const live = await readStateObject(ports.agentCluster, id);
    const content =
      live === undefined
        ? { ...EMPTY_STORED_STATE, ...(await readControls(ports.agentCluster, id)) }
        : readStoredState(live);
    requireClusterName(name, content, clusterNames);
    const rollouts = parseRollouts(content.rollouts);
    this.#fetchedAncestorStates.set(name, { content, rollouts, atMs });
  }
}
