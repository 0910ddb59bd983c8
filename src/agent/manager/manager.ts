import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import type { OutputMask } from "../../core/model/masking/output-mask.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import type { InternalErrorMetrics, StackHealth } from "../../ports/metrics-port.ts";
import type { Reconciler, StackPlace } from "../reconcile/reconciler.ts";
import { ConfiguredStacks } from "../runtime/configured-stacks.ts";
import { untilAborted, withDeadline } from "../runtime/timers.ts";
import { KeptRuns } from "./kept-runs.ts";
import type { LiveViewStore } from "./live-view.ts";
import { ManagedStack, type ManagedStackDeps, type RunnableStack } from "./managed-stack.ts";

/** What all stacks of a process share. */
export interface ManagerPorts
  extends Pick<ManagedStackDeps, "clock" | "log" | "registry" | "schedule"> {
  readonly lease: LeasePort;
  readonly digest: Digest;
  readonly mask: OutputMask;
  readonly metrics?: InternalErrorMetrics;
  /** Call it when the stacks of a term have been dropped, so that their memory is given back. */
  readonly expectGarbage?: () => void;
}

export interface ManagerCallbacks extends Pick<ManagedStackDeps, "onStartError" | "onStatus"> {
  /** Called at each update of the stacks, before any starts or stops. `changes` may be empty. */
  readonly onChanges?: (changes: StackChanges) => void;
  /** @throws {AgentError} */
  readonly open: (config: StackConfig, place: StackPlace) => Promise<RunnableStack>;
  /** Calls `setStacks` if the configuration has changed. See `ConfiguredStacks.refresh`. */
  readonly refresh: () => Promise<void>;
  /** Called when a changed or removed stack has made its last write. */
  readonly onStopped: (name: string) => void;
}

interface ManagerOptions
  extends ManagerPorts,
    ManagerCallbacks,
    Pick<ManagedStackDeps, "leases" | "standBy" | "webhooks"> {
  readonly agentNamespace: string;
  /** Stops all stacks. */
  readonly signal: AbortSignal;
  readonly view?: Pick<LiveViewStore, "setStacks" | "showStartError" | "update">;
}

/** How long an agent that stops waits for its reports to be pushed. Its successor finds the rest in the state. */
const PUBLISH_MS = 3_000;

interface StackChanges {
  readonly added: readonly StackConfig[];
  readonly changed: readonly StackConfig[];
  readonly removed: readonly StackConfig[];
}

/** Starts, restarts and stops the stacks of one term, without interrupting the other stacks or what they share. */
export class StackManager {
  readonly #options: ManagerOptions;
  readonly #deps: ManagedStackDeps;
  /** The configured stacks and their children, including those that this process does not run. */
  readonly #allStacks: ConfiguredStacks;
  readonly #stacks = new Map<string, ManagedStack>();
  /** The runs that have not ended, including those of changed and removed stacks. */
  readonly #runs = new Map<ManagedStack, Promise<void>>();
  /** By stack name. Resolves when all stopped runs that used the name have finished writing. */
  readonly #writesEndedByName = new Map<string, Promise<unknown>>();
  readonly #internalError = new AbortController();
  readonly #signal: AbortSignal;
  #selectedStacks: readonly StackConfig[] = [];
  #configs: readonly StackConfig[] = [];
  #selectedNames: ReadonlySet<string> = new Set();

  constructor(options: ManagerOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([
      options.signal,
      options.leases.lost,
      this.#internalError.signal,
    ]);
    this.#allStacks = new ConfiguredStacks([], options.refresh);
    const { leases, registry, view } = options;
    const place = { stacks: this.#allStacks, registry, term: leases };
    registry.children.onChange = () => this.#update();
    registry.failStack = (name, error) => {
      this.#stacks.get(name)?.fail(error);
      return this.#stacks.has(name);
    };
    leases.onValidityChanged = () => {
      for (const { queue } of this.#reconcilers) queue.requestPass();
    };
    this.#deps = {
      ...options,
      keptRuns: new KeptRuns(options.clock),
      open: async (config) => options.open(config, place),
      onStatus: (stack, status, outcome) => {
        const isCurrent = this.get(status.name) === stack;
        if (isCurrent && !stack.status.inSync) this.#clearAncestorsInSync(stack.setup.config);
        if (isCurrent) view?.update(stack, outcome);
        options.onStatus(stack, status, outcome);
      },
      onStartError: (config, error) => {
        const isCurrent = this.#stacks.get(config.name)?.config === config;
        if (isCurrent) view?.showStartError(config.name, error);
        this.#clearAncestorsInSync(config);
        try {
          options.onStartError(config, error);
        } catch (fatalError) {
          this.#internalError.abort(fatalError);
        }
      },
      onFailedStackClosed: (config) => {
        registry.children.onStatus(config);
        for (const stack of this.#reconcilers) stack.onStacksChanged(false);
      },
    };
  }

  get allStacks(): readonly StackConfig[] {
    return this.#allStacks.current.all;
  }

  /** Those that this process runs once it holds their Leases. */
  get selectedStacks(): readonly StackConfig[] {
    return this.#selectedStacks;
  }

  /** `undefined` until the stack has started. */
  get(name: string): Reconciler | undefined {
    return this.#stacks.get(name)?.reconciler;
  }

  healthOf(name: string): StackHealth | undefined {
    const stack = this.get(name);
    return stack && this.#options.registry.children.healthOf(stack.setup.config, stack);
  }

  /** Names the loops that have stopped making progress. */
  get stuckLoops(): readonly string[] {
    return [...this.#runs.keys()].flatMap(({ config, reconciler }) =>
      (reconciler?.watchdog.stuckLoops ?? []).map(
        (loop) => `the ${loop} loop of stack ${config.name}`,
      ),
    );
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
    this.#configs = configs;
    this.#selectedNames = new Set(selected.map(({ name }) => name));
    this.#update();
  }

  /** Adds or removes the warning about an invalid configuration file in the configured stacks' statuses. */
  setConfigRejected(isRejected: boolean): void {
    const { registry } = this.#options;
    if (registry.isConfigRejected === isRejected) return;
    registry.isConfigRejected = isRejected;
    for (const name of this.#selectedNames) registry.get(name)?.queue.requestPass();
  }

  /** Starts and stops stacks to match the selected ones and their current descendants. */
  #update(): void {
    const { agentNamespace, onChanges, registry } = this.#options;
    const previous = this.#allStacks.current;
    this.#allStacks.replace(registry.children.expand(this.#configs, agentNamespace));
    const { current } = this.#allStacks;
    if (this.#signal.aborted) return;
    const stacksToRun = current.all.filter(({ name, parent }) =>
      [name, ...(parent?.lineage ?? [])].some((each) => this.#selectedNames.has(each)),
    );
    const changes = this.#compareWithRunning(stacksToRun);
    onChanges?.(changes);
    for (const { name } of changes.removed) this.#stop(name, false);
    for (const { name } of changes.changed) this.#stop(name, true);
    if (current !== previous) {
      const wasStackRemoved = previous.all.some(({ name }) => current.get(name) === undefined);
      for (const stack of this.#reconcilers) stack.onStacksChanged(wasStackRemoved);
    }
    this.#selectedStacks = stacksToRun;
    this.#options.view?.setStacks(stacksToRun);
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
      const ancestor = this.get(name);
      if (ancestor?.clearInSyncForChildren()) this.#options.view?.update(ancestor, undefined);
    }
  }

  /**
   * Renews the Leases until the signal aborts or one is lost, and then stops all stacks. So does an internal error
   * outside the stacks, or whatever `onStartError` throws. It is then thrown.
   * @param handOver For an agent. It is called once the Leases are released.
   */
  async run(handOver?: () => Promise<void>): Promise<void> {
    const { clock, leases, registry } = this.#options;
    const stopRenewing = new AbortController();
    const renewals = leases
      .run(stopRenewing.signal)
      .catch((error: unknown) => this.#internalError.abort(error));
    await untilAborted(new Promise(() => undefined), this.#signal);
    for (const [name, stack] of this.#stacks) {
      registry.setInTransition(name, true);
      stack.stop();
    }
    const closed = Promise.all([...this.#runs.values(), ...this.#writesEndedByName.values()]);
    await Promise.all([...this.#runs.keys()].map(async (each) => each.waitForLastPass()));
    const limit = { timeoutMs: PUBLISH_MS, signal: leases.lost };
    await (handOver ? withDeadline(clock, limit, async () => closed) : closed);
    stopRenewing.abort();
    await renewals;
    await leases.release();
    await handOver?.();
    await closed;
    for (const name of this.#stacks.keys()) registry.setInTransition(name, false);
    registry.children.close();
    this.#deps.keptRuns.releaseAll();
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
      .run(Promise.all(earlierWritesEnded))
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
