import type { StackConfig } from "../../core/config/agent-config.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import {
  activeSuspension,
  readStoredState,
  type StateConfigMap,
  type StoredState,
  type Suspension,
  stateConfigMapId,
} from "../../core/plan/inventory/state-config-map.ts";
import type { RolloutRecord } from "../../core/report/documents/rollout-record.ts";
import { inheritSuspension } from "../../core/report/status/suspension.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { readStateObject, StateStore } from "./store.ts";

/** How long to cache the state of an ancestor that does not run in this process. */
const REUSE_MS = 2_000;

interface RunningStacks {
  readonly children: { hasRendered(stack: StackConfig, commit: string): boolean };
  get(name: string): RunningStack | undefined;
}

interface RunningStack {
  readonly state: object;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly source: { readonly pins: { readonly rollback: object | undefined } };
}

/**
 * A state store that also reports a stack as suspended when one of its ancestors is. The suspension
 * is not copied to the child's ConfigMap, so it also applies to children that are added later, and
 * on every replica.
 */
export class InheritingStateStore extends StateStore {
  readonly #setup: StackSetup;
  readonly #runningStacks: RunningStacks;
  /**
   * The last known state. `invalidate` keeps it, so that children can always check for a
   * suspension.
   */
  #lastKnownState: StoredState | undefined;
  readonly #fetchedAncestorStates = new Map<
    string,
    { readonly content: StoredState; readonly atMs: number }
  >();

  constructor(setup: StackSetup, running: RunningStacks, onConfigMapMissing: () => void) {
    super(setup, onConfigMapMissing);
    this.#setup = setup;
    this.#runningStacks = running;
  }

  override get suspension(): Suspension | undefined {
    const ownSuspension = super.suspension;
    if (ownSuspension !== undefined) return ownSuspension;
    const { config, ports } = this.#setup;
    for (const name of suspensionSourcesOf(config)) {
      const suspension = activeSuspension(this.#contentOf(name), ports.clock.now());
      if (suspension === undefined) continue;
      return inheritSuspension(suspension, name, name === config.parent?.formerName);
    }
    return undefined;
  }

  /** The newest rollout of each ancestor. */
  get ancestorRollouts(): readonly RolloutRecord[] {
    const { lineage = [] } = this.#setup.config.parent ?? {};
    return lineage.flatMap((name) =>
      parseRollouts(this.#contentOf(name)?.rollouts?.split("\n", 1)[0]),
    );
  }

  /**
   * Whether `apply.manual` stops all writes, because no sync of the stack or an ancestor is running. An
   * active rollback allows writes, as `lockstep sync` does.
   */
  get awaitsSync(): boolean {
    const { config, stacks } = this.#setup;
    if (config.apply.manual !== true) return false;
    if (this.#runningStacks.get(config.name)?.source.pins.rollback !== undefined) return false;
    // A sync request, here or in an ancestor, counts once this stack has rendered its commit. Where
    // a parent and its child follow different repositories or refs, the parent is checked instead.
    let stackToCompare: StackConfig = config;
    let sharesCommit = true;
    let stack: StackConfig | undefined = config;
    while (stack?.apply.manual === true) {
      if (!sharesCommit) stackToCompare = stack;
      const content = stack === config ? this.#lastKnownState : this.#contentOf(stack.name);
      const commit = content?.requestedSync;
      if (
        commit !== undefined &&
        this.#runningStacks.children.hasRendered(stackToCompare, commit)
      ) {
        return false;
      }
      sharesCommit = stack.parent?.sharesCommit === true;
      stack = stack.parent && stacks.current.get(stack.parent.name);
    }
    return true;
  }

  override async write(change: (newest: StoredState) => Partial<StoredState>): Promise<boolean> {
    const isWritten = await super.write(change);
    if (this.current !== undefined) this.#onStateSeen(this.current.content);
    return isWritten;
  }

  /** Also false while a manual sync is awaited, or an ancestor's state is unknown. */
  override get allowsWrites(): boolean {
    const names = suspensionSourcesOf(this.#setup.config);
    return (
      super.allowsWrites &&
      !this.awaitsSync &&
      names.every((name) => this.#contentOf(name) !== undefined)
    );
  }

  override async read(): Promise<StateConfigMap> {
    for (const name of suspensionSourcesOf(this.#setup.config)) await this.#readAncestor(name);
    const state = await super.read();
    this.#onStateSeen(state.content);
    return state;
  }

  override onWatchUpdate(live: JsonObject): void {
    super.onWatchUpdate(live);
    if (this.current !== undefined) this.#onStateSeen(this.current.content);
  }

  /** Remembers the state. If its suspension or sync request has changed, requeues the stacks that inherit it. */
  #onStateSeen(content: StoredState): void {
    const { config, stacks } = this.#setup;
    const previous = this.#lastKnownState;
    this.#lastKnownState = content;
    if (previous === content) return;
    if (!declaresChildren(config) && config.parent?.isRemoved !== true) return;
    const [before, now] = [previous, content].map((each) =>
      JSON.stringify([each?.suspension, each?.requestedSync]),
    );
    if (previous !== undefined && before === now) return;
    for (const each of stacks.current.all) {
      if (!suspensionSourcesOf(each).includes(config.name)) continue;
      this.#runningStacks.get(each.name)?.queue.requestPass();
    }
  }

  #contentOf(ancestor: string): StoredState | undefined {
    return this.#localContentOf(ancestor) ?? this.#fetchedAncestorStates.get(ancestor)?.content;
  }

  #localContentOf(ancestor: string): StoredState | undefined {
    const state = this.#runningStacks.get(ancestor)?.state;
    return state instanceof InheritingStateStore ? state.#lastKnownState : undefined;
  }

  async #readAncestor(name: string): Promise<void> {
    const { agentNamespace, ports } = this.#setup;
    // The ancestor runs in this process. Drop the fetched copy, or that stale copy would be used while the
    // ancestor restarts.
    if (this.#localContentOf(name) !== undefined) {
      return void this.#fetchedAncestorStates.delete(name);
    }
    const atMs = ports.clock.now();
    if (atMs - (this.#fetchedAncestorStates.get(name)?.atMs ?? -Infinity) < REUSE_MS) return;
    const live = await readStateObject(ports.agentCluster, stateConfigMapId(name, agentNamespace));
    this.#fetchedAncestorStates.set(name, { content: readStoredState(live ?? {}), atMs });
  }
}

/**
 * The stacks whose suspension this one inherits: its ancestors, and its former name, so that a
 * rename does not resume it.
 */
function suspensionSourcesOf({ parent }: StackConfig): readonly string[] {
  const { lineage = [], formerName } = parent ?? {};
  return formerName === undefined ? lineage : [...lineage, formerName];
}
