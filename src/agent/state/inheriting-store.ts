import { declaresChildren } from "../../core/children/settings/names.ts";
import { hasPlaceholderSettings } from "../../core/children/settings/record.ts";
import { findSuspensionInGit } from "../../core/children/suspension.ts";
import { type StackTree } from "../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { ClusterError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { markRollback } from "../../core/state/holds/stored-rollback.ts";
import { activeSuspension } from "../../core/state/holds/suspension.ts";
import { requireClusterName } from "../../core/state/objects/cluster-name.ts";
import {
  EMPTY_STORED_STATE,
  readStoredState,
  type StateConfigMap,
  type StoredState,
  stateConfigMapId,
} from "../../core/state/objects/state-config-map.ts";
import {
  countUnreported,
  fastForward,
  parseRollouts,
  serializeRollouts,
} from "../../core/state/records/rollout-history.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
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
    isNewApplication(stack: StackConfig): boolean;
    findPredecessors(child: StackConfig): readonly string[];
    explainKeptByRename(child: StackConfig): string | undefined;
  };
  get(name: string): RunningStack | undefined;
}

interface RunningStack {
  readonly state: object;
  readonly queue: Pick<WorkQueue, "requestPass">;
}

/**
 * A state store that also reads the states from which a stack inherits holds: those of its ancestors, and of the
 * stacks that a move or a rename has taken it from. Nothing is copied to the child's ConfigMap, so a suspension
 * also applies to children that are added later.
 */
export class InheritingStateStore extends StateStore {
  /** The children that this one seems to replace, until its first rollout begins. */
  predecessors: readonly string[] = [];
  readonly #setup: StackSetup;
  readonly #runningStacks: RunningStacks;
  #lastSeen: StoredState | undefined;
  readonly #readSuspensionInGit = memoize(
    ({ status }: StoredState) => readStatus(status)?.suspendedInGit,
  );
  readonly #fetchedAncestorStates = new Map<string, PublishedState & { readonly atMs: number }>();

  constructor(setup: StackSetup, running: RunningStacks, hooks: StateHooks) {
    super(setup, hooks);
    this.#setup = setup;
    this.#runningStacks = running;
    // The state that an earlier instance published may be outdated.
    running.children.feedOf(setup.config.name).publishState(undefined);
  }

  /** Unlike `current`, it stays while the state is being read again. */
  get lastKnown(): StoredState | undefined {
    return this.current?.content ?? this.#lastSeen;
  }

  /** The rollouts of each ancestor, newest first. The parent's come last. */
  get ancestorHistories(): readonly (readonly RolloutRecord[])[] {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    return lineage.map((name) => this.#stateOf(name)?.rollouts ?? []);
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
    this.predecessors = isNewChild ? this.#runningStacks.children.findPredecessors(config) : [];
    for (const name of this.#formerStacks(this.predecessors)) await this.#readAncestor(name);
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
    if (markRollback(name, this.contentOf(name)?.rollback) === copied) return;
    // The cache may be older than the copy.
    const live = await readStateObject(ports.agentCluster, stateConfigMapId(name, agentNamespace));
    if (live === undefined) return;
    const { rollback } = readIntactState(live);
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
    const previous = this.#lastSeen;
    this.#lastSeen = content;
    this.#runningStacks.children
      .feedOf(config.name)
      .publishState({ content, rollouts: this.rolloutsOf(content) });
    if (previous === content) return;
    if (!this.#mayBeInherited(previous, content)) return;
    const isRemoved = config.parent?.isRemoved === true;
    const isSame =
      previous && describeInherited(previous, isRemoved) === describeInherited(content, isRemoved);
    if (!isSame) this.#requeueHeirs();
  }

  #requeueHeirs(): void {
    const { config, stacks } = this.#setup;
    for (const { name } of stacks.current.all) {
      const { state, queue } = this.#runningStacks.get(name) ?? {};
      if (!(state instanceof InheritingStateStore)) continue;
      if (state.listSuspensionSources().includes(config.name)) queue?.requestPass();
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

  /** The stacks whose suspension this one inherits, beginning with its ancestors. */
  listSuspensionSources(): readonly string[] {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    return [...lineage, ...this.#formerStacks(this.predecessors)];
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
    const { child, suspendedWith = [] } = this.contentOf(name) ?? {};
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
    const removed = this.predecessors.filter((name) => stacks.current.get(name)?.parent?.isRemoved);
    const suspended = [...this.#formerStacks(removed)].filter((name) => {
      const content = this.contentOf(name);
      if (content === undefined || this.findSuspensionInGit(name) !== undefined) return true;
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
  findSuspensionInGit(name: string): string | undefined {
    const { tree } = this.#runningStacks.children;
    const stack = tree.byName.get(name);
    const isKnown =
      stack !== undefined &&
      stack.parent?.invalid?.hasLastGood !== false &&
      (!declaresChildren(stack) || tree.children.has(name));
    const content = isKnown ? undefined : this.contentOf(name);
    return findSuspensionInGit(name, tree) ?? (content && this.#readSuspensionInGit(content));
  }

  /** The last known state of this stack, or of one that it inherits from. */
  contentOf(name: string): StoredState | undefined {
    return name === this.#setup.config.name ? this.lastKnown : this.#stateOf(name)?.content;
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

/** The part of a state that other stacks inherit, for comparing. */
function describeInherited(state: StoredState, isRemoved: boolean): string {
  return JSON.stringify([
    state.suspension,
    state.requestedSync,
    state.approvedContent,
    state.requestedPrune,
    state.upgrade?.syncs ?? 0,
    state.heldDeclarations?.unapproved ?? [],
    [...(state.switched ?? [])],
    state.keptBecause,
    isRemoved ? state.rollback : Boolean(state.rollback),
    state.keptRollbacks,
  ]);
}
