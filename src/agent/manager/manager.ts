import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import type { OutputMask } from "../../core/model/masking/output-mask.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { ConfiguredStacks } from "../runtime/configured-stacks.ts";
import { untilAborted } from "../runtime/timers.ts";
import { KeptWatches } from "./kept-watches.ts";
import { LeaseGroups } from "./lease-group.ts";
import { type LiveView, type LiveViewStore, openLiveViewStore } from "./live-view.ts";
import { ManagedStack, type ManagedStackDeps, type RunnableStack } from "./managed-stack.ts";
import { assessStart } from "./readiness.ts";
import { Replica } from "./replica.ts";
import { WebhookRouter } from "./webhooks.ts";

/** What all stacks of a process share. */
export interface ManagerPorts extends Pick<ManagedStackDeps, "clock" | "registry" | "schedule"> {
  readonly lease: LeasePort;
  readonly log: LogPort;
  readonly digest: Digest;
  readonly mask: OutputMask;
}

interface ManagerOptions extends ManagerPorts, Pick<ManagedStackDeps, "onStartError" | "onStatus"> {
  readonly clusterName: string;
  readonly agentNamespace: string;
  /** Called at each update of the stacks, before any starts or stops. `changes` may be empty. */
  readonly onChanges?: (changes: StackChanges) => void;
  /** Stops all stacks. */
  readonly signal: AbortSignal;
  /** Opens a stack, which looks up the other stacks in `stacks`. @throws {AgentError} */
  readonly open: (config: StackConfig, stacks: ConfiguredStacks) => Promise<RunnableStack>;
  /** Calls `setStacks` if the configuration has changed. See `ConfiguredStacks.refresh`. */
  readonly refresh: () => Promise<void>;
  /** Called when a changed or removed stack has made its last write. */
  readonly onStopped: (name: string) => void;
}

interface StackChanges {
  readonly added: readonly StackConfig[];
  readonly changed: readonly StackConfig[];
  readonly removed: readonly StackConfig[];
}

/** Starts, restarts and stops stacks, without interrupting the other stacks or what they share. */
export class StackManager {
  readonly webhooks = new WebhookRouter();
  readonly #options: ManagerOptions;
  readonly #deps: ManagedStackDeps;
  /** The configured stacks and their children, including those that this process does not run. */
  readonly #allStacks: ConfiguredStacks;
  readonly #replica: Replica;
  readonly #liveView: LiveViewStore;
  readonly #stacks = new Map<string, ManagedStack>();
  /** The runs that have not ended, including those of changed and removed stacks. */
  readonly #runs = new Map<ManagedStack, Promise<void>>();
  /** By stack name. Resolves when all stopped runs that used the name have finished writing. */
  readonly #writesEndedByName = new Map<string, Promise<unknown>>();
  readonly #internalError = new AbortController();
  readonly #signal: AbortSignal;
  /** The stacks that read a repository themselves. The others get their commits from a parent. */
  #fetchingStackNames: readonly string[] = [];
  #wasReady = false;
  /** The arguments of the last `setStacks`. */
  #configuration: {
    readonly configs: readonly StackConfig[];
    readonly selected: ReadonlySet<string>;
  } = {
    configs: [],
    selected: new Set(),
  };

  constructor(options: ManagerOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#internalError.signal]);
    this.#allStacks = new ConfiguredStacks([], options.refresh);
    this.#liveView = openLiveViewStore(options.clusterName, options.mask, options.agentNamespace);
    this.#replica = new Replica({
      ...options,
      countReadableSources: () =>
        this.#fetchingStackNames
          .flatMap((name) => this.#stacks.get(name)?.reconciler ?? [])
          .filter(({ errors, source }) => source.desired !== undefined && !errors.has("source"))
          .length,
      onPeerWebhook: () => {
        for (const { source, followsParent } of this.#reconcilers) {
          if (!followsParent) source.fetchTrigger.fire();
        }
        this.webhooks.refreshPreviews();
      },
      onInternalError: (error) => this.#internalError.abort(error),
    });
    options.registry.children.onChange = () => this.#update();
    this.webhooks.onAccepted = () => this.#replica.relayWebhook();
    options.registry.relayFetch = this.webhooks.onAccepted;
    this.#deps = {
      ...options,
      leases: new LeaseGroups({
        ...options,
        balancerOf: (name) => this.#replica.balancerOf(name),
        onInternalError: (error) => this.#internalError.abort(error),
      }),
      keptWatches: new KeptWatches(options.clock),
      webhooks: this.webhooks,
      open: async (config) => options.open(config, this.#allStacks),
      onStatus: (stack, status, outcome) => {
        const isCurrent = this.#stacks.get(status.name)?.reconciler === stack;
        if (isCurrent && !stack.status.inSync) this.#clearAncestorsInSync(stack.setup.config);
        if (isCurrent) this.#liveView.update(stack, outcome);
        this.#wasReady = this.isReady;
        options.onStatus(stack, status, outcome);
      },
      onStartError: (config, error) => {
        this.#liveView.showStartError(config.name, error);
        this.#wasReady = this.isReady;
        options.onStartError(config, error);
      },
    };
  }

  get view(): LiveView {
    return this.#liveView.view;
  }

  get health(): readonly StackHealth[] {
    return [...this.#stacks.values()].map(({ health }) => health);
  }

  /** Names the loops that have stopped making progress. */
  get stuckLoops(): readonly string[] {
    const loops = [...this.#runs.keys()].flatMap(({ config, reconciler }) =>
      (reconciler?.watchdog.stuckLoops ?? []).map(
        (loop) => `the ${loop} loop of stack ${config.name}`,
      ),
    );
    return [...loops, ...this.#deps.leases.stuckLoops];
  }

  /**
   * Whether each selected stack has had its first try, and one of them works. An unready pod gets
   * no webhooks and serves no page, so a failing stack must not count against the others, and a
   * ready agent stays ready.
   */
  get isReady(): boolean {
    if (this.#wasReady) return true;
    const states = [...this.#configuration.selected].map((name) =>
      assessStart(this.#liveView.get(name)?.status, this.#stacks.get(name)?.reconciler),
    );
    return states.includes("working") && !states.includes("starting");
  }

  /**
   * Sets the configured stacks. From this call on, every stack sees the new set, and no prune that
   * was planned with the old set is sent. Only the stacks that differ start or stop, in the
   * background. Stopping a stack deletes nothing.
   *
   * @param selected The stacks that this process runs. Their descendants run too. The other stacks
   * still count for dependencies and prunes.
   */
  setStacks(configs: readonly StackConfig[], selected = configs): void {
    this.#wasReady = this.isReady;
    this.#configuration = { configs, selected: new Set(selected.map(({ name }) => name)) };
    this.#update();
  }

  /** Adds or removes the warning about an invalid configuration file in the configured stacks' statuses. */
  setConfigRejected(isRejected: boolean): void {
    const { registry } = this.#options;
    if (registry.isConfigRejected === isRejected) return;
    registry.isConfigRejected = isRejected;
    for (const name of this.#configuration.selected) registry.get(name)?.queue.requestPass();
  }

  /** Starts and stops stacks to match the selected ones and their current descendants. */
  #update(): void {
    const { agentNamespace, onChanges, registry } = this.#options;
    const { configs, selected } = this.#configuration;
    const previous = this.#allStacks.current;
    this.#allStacks.replace(registry.children.expand(configs, agentNamespace));
    const { current } = this.#allStacks;
    if (this.#signal.aborted) return;
    const stacksToRun = current.all.filter(({ name, parent }) =>
      [name, ...(parent?.lineage ?? [])].some((each) => selected.has(each)),
    );
    const changes = this.#compareWithRunning(stacksToRun);
    onChanges?.(changes);
    for (const { name } of changes.removed) this.#stop(name, false);
    for (const { name } of changes.changed) this.#stop(name, true);
    if (current !== previous) {
      const wasStackRemoved = previous.all.some(({ name }) => current.get(name) === undefined);
      for (const stack of this.#reconcilers) stack.onStacksChanged(wasStackRemoved);
    }
    this.#fetchingStackNames = stacksToRun
      .filter(({ parent }) => parent?.sharesCommit !== true)
      .map(({ name }) => name);
    this.#replica.setStacks(stacksToRun);
    this.#liveView.setStacks(stacksToRun);
    const starting = [...changes.changed, ...changes.added];
    for (const config of starting) this.#start(config);
    for (const config of starting) this.#clearAncestorsInSync(config);
  }

  /**
   * Marks the ancestors of a starting or out-of-sync stack as out of sync. This cannot wait for
   * their next passes, because a running pass may hang on a request.
   */
  #clearAncestorsInSync({ parent }: StackConfig): void {
    for (const name of parent?.lineage.toReversed() ?? []) {
      const ancestor = this.#stacks.get(name)?.reconciler;
      if (ancestor?.clearInSyncForChildren() === true) this.#liveView.update(ancestor, undefined);
    }
  }

  /** Waits for the signal, and then stops all stacks. An internal error stops them too, and is thrown. */
  async run(): Promise<void> {
    const { registry } = this.#options;
    await untilAborted(new Promise(() => undefined), this.#signal);
    for (const [name, stack] of this.#stacks) {
      registry.setInTransition(name, true);
      stack.stop();
    }
    await Promise.all([
      ...this.#runs.values(),
      ...this.#writesEndedByName.values(),
      this.#replica.leave(),
    ]);
    for (const name of this.#stacks.keys()) registry.setInTransition(name, false);
    registry.children.close();
    this.#deps.keptWatches.releaseAll();
    this.#internalError.signal.throwIfAborted();
  }

  get #reconcilers(): readonly Reconciler[] {
    return [...this.#stacks.values()].flatMap(({ reconciler }) => reconciler ?? []);
  }

  #compareWithRunning(stacksToRun: readonly StackConfig[]): StackChanges {
    const names = new Set(stacksToRun.map(({ name }) => name));
    return {
      added: stacksToRun.filter(({ name }) => !this.#stacks.has(name)),
      changed: stacksToRun.filter((each) => (this.#stacks.get(each.name)?.config ?? each) !== each),
      removed: [...this.#stacks.values()]
        .map(({ config }) => config)
        .filter(({ name }) => !names.has(name)),
    };
  }

  #start(config: StackConfig): void {
    const stack = new ManagedStack(config, this.#deps);
    const earlierWritesEnded = namesOf(config).map(async (name) =>
      this.#writesEndedByName.get(name),
    );
    this.#options.registry.setInTransition(config.name, true);
    this.#stacks.set(config.name, stack);
    const run = stack
      .run(Promise.all([...earlierWritesEnded, this.#replica.joined]))
      .catch((error: unknown) => this.#internalError.abort(error))
      .finally(() => this.#runs.delete(stack));
    this.#runs.set(stack, run);
  }

  #stop(name: string, isRestarting: boolean): void {
    const { onStopped, registry } = this.#options;
    const stack = this.#stacks.get(name);
    if (stack === undefined) return;
    this.#stacks.delete(name);
    registry.setInTransition(name, true);
    stack.stop(isRestarting);
    const run = Promise.resolve(this.#runs.get(stack)).finally(() => onStopped(name));
    for (const usedName of namesOf(stack.config)) {
      const writesEnded = Promise.all([this.#writesEndedByName.get(usedName), run]).finally(() => {
        if (this.#writesEndedByName.get(usedName) !== writesEnded) return;
        this.#writesEndedByName.delete(usedName);
        if (!this.#stacks.has(usedName)) registry.setInTransition(usedName, false);
      });
      this.#writesEndedByName.set(usedName, writesEnded);
    }
  }
}

/** A stack's current and earlier names. It may write the objects and state of any of them. */
function namesOf({ name, renamedFrom }: StackConfig): readonly string[] {
  return [name, ...renamedFrom];
}
