import type { StackConfig } from "../../core/config/agent-config.ts";
import { type AgentError, InternalError } from "../../core/model/base/errors.ts";
import { healthOfStatus } from "../../core/report/status/health.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { StackRegistry } from "../stacks/registry.ts";
import { StackLeases } from "../state/stack-leases.ts";
import { Election } from "./election.ts";
import { signalsOf } from "./lease-signals.ts";
import { LiveViewStore } from "./live-view.ts";
import { type ManagerCallbacks, type ManagerPorts, StackManager } from "./manager.ts";
import { hasReadSource, Standby } from "./standby.ts";
import { WebhookRouter } from "./webhooks.ts";

interface ReplicaOptions extends Omit<ManagerPorts, "registry">, ManagerCallbacks {
  readonly clusterName: string;
  readonly agentNamespace: string;
  readonly signal: AbortSignal;
}

/** What a replica builds for one term, and drops when that ends. */
interface Run {
  readonly manager: StackManager;
  readonly leases: StackLeases;
  readonly registry: StackRegistry;
  readonly deposed: AbortController;
}

/**
 * One process of an agent. It runs all stacks if it is elected and holds their Leases, and otherwise shows what
 * the leader stores.
 */
export class Replica {
  readonly view: LiveViewStore;
  readonly webhooks: WebhookRouter;
  readonly #options: ReplicaOptions;
  readonly #election: Election;
  readonly #standby: Standby;
  readonly #internalError = new AbortController();
  #run: Run;
  #configs: readonly StackConfig[] = [];
  #selected: readonly StackConfig[] = [];
  #wasReady = false;

  constructor(options: ReplicaOptions) {
    const { clock, log } = options;
    this.#options = options;
    this.view = new LiveViewStore(options);
    this.#election = new Election(options, {
      isReady: () => this.isReady,
      countFailing: () => this.#selected.filter(({ name }) => this.#isFailing(name)).length,
      countUnreadable: async () => this.#countUnreadable(),
      onElected: () => this.#run.leases.pollNow(),
      onDeposed: () => this.#run.deposed.abort(),
      onRelayedWebhook: () => this.webhooks.triggerAll(),
    });
    this.#standby = new Standby({
      clock,
      log,
      view: this.view,
      election: this.#election,
      open: async (config, stacks) =>
        (await options.open(config, { stacks, registry: new StackRegistry() })).stack,
      onChildrenChanged: () => this.#listStacks(),
      onInternalError: (config, error) => this.#onStackError(config, new InternalError(error)),
    });
    this.webhooks = new WebhookRouter({
      listOthers: () => this.#standby.fetchingStacks,
      relay: () => this.#election.relayWebhook(),
    });
    this.#run = this.#prepareRun();
  }

  /** The stacks that this replica runs. A standby has none. */
  get running(): StackRegistry {
    return this.#run.registry;
  }

  /** The configured stacks and their descendants, wherever they run. */
  get stacks(): readonly StackConfig[] {
    return this.#withStoredChildren(this.#run.manager.allStacks);
  }

  get health(): readonly StackHealth[] {
    const { manager } = this.#run;
    return this.#withStoredChildren(manager.selectedStacks).flatMap(({ name }) => {
      const health = manager.healthOf(name);
      const status = health ? undefined : this.view.statusOf(name);
      return health ?? (status ? { ...healthOfStatus(status), ...NOT_RUNNING } : []);
    });
  }

  /** Names the loops that have stopped making progress. */
  get stuckLoops(): readonly string[] {
    const { leases, manager } = this.#run;
    return [...manager.stuckLoops, ...leases.watchdog.stuckLoops.map(() => "the lease loop")];
  }

  /**
   * Whether each selected stack has had its first try, and one of them works. An unready pod gets
   * no webhooks and serves no page, so a failing stack must not count against the others, and a
   * ready agent stays ready.
   */
  get isReady(): boolean {
    if (this.#wasReady) return true;
    const states = this.#selected.map(({ name }) => this.#assessStart(name));
    this.#wasReady = states.includes("working") && !states.includes("starting");
    return this.#wasReady;
  }

  /** For opening a stack as a command does. `undefined` while it starts. */
  setupOf(name: string): StackSetup | undefined {
    return this.running.get(name)?.setup ?? this.#standby.setupOf(name);
  }

  /** The revision that a stack runs. A standby reads the stored one. */
  async readDesired(name: string): Promise<Reconciler["source"]["desired"]> {
    return (this.running.get(name) ?? (await this.#standby.load(name, "revision")))?.source.desired;
  }

  /** Makes the leader fetch, unless it has this tip. A child may get its commits from an ancestor. */
  requestFetch({ name, parent }: StackConfig, tip?: string): void {
    const from = parent?.sharesCommit === true && this.setupOf(parent.name)?.config;
    if (from) return this.requestFetch(from, tip);
    const { source } = this.running.get(name) ?? {};
    if (tip !== undefined && (source ?? this.view.statusOf(name))?.tip === tip) return;
    source?.fetchTrigger.fire();
    this.#election.relayWebhook();
  }

  /** See `StackManager.setStacks`. */
  setStacks(configs: readonly StackConfig[], selected = configs): void {
    this.#wasReady = this.isReady;
    [this.#configs, this.#selected] = [configs, selected];
    this.#election.setStacks(selected.map(({ name }) => name));
    this.#run.manager.setStacks(configs, selected);
  }

  setConfigRejected(isRejected: boolean): void {
    this.#run.manager.setConfigRejected(isRejected);
  }

  /** Call it after `setStacks`. It runs until the signal aborts. An internal error outside the stacks is thrown. */
  async run(): Promise<void> {
    const { log, signal } = this.#options;
    for (;;) {
      await this.#runTerm(this.#run);
      this.#internalError.signal.throwIfAborted();
      if (signal.aborted) return;
      log.info("this agent is no longer the leader, and has stopped its stacks");
      const { isConfigRejected } = this.running;
      this.#run = this.#prepareRun();
      this.setStacks(this.#configs, this.#selected);
      this.setConfigRejected(isConfigRejected);
      this.#options.expectGarbage?.();
    }
  }

  async #runTerm({ manager }: Run): Promise<void> {
    const stop = new AbortController();
    const election = this.#election
      .run(stop.signal)
      .catch((error: unknown) => this.#internalError.abort(error));
    await manager.run(async () => {
      stop.abort();
      await election;
      await this.#election.resign();
    });
  }

  #prepareRun(): Run {
    const options = this.#options;
    const [registry, deposed] = [new StackRegistry(), new AbortController()];
    const leases = new StackLeases({
      ...options,
      election: this.#election,
      signalsOf: (lease) => signalsOf(lease, manager, registry),
    });
    const end = AbortSignal.any([deposed.signal, leases.lost]);
    end.addEventListener("abort", () => this.view.withdraw(), { once: true });
    const manager: StackManager = new StackManager({
      ...options,
      registry,
      leases,
      webhooks: this.webhooks,
      signal: AbortSignal.any([options.signal, end, this.#internalError.signal]),
      onStartError: (config, error) => this.#onStackError(config, error),
      standBy: async (...wait) => this.#standby.show(...wait),
      view: {
        setStacks: () => this.#listStacks(),
        update: (stack, outcome) => {
          if (end.aborted) return;
          this.view.update(stack, outcome);
          if (outcome && this.#standby.forgetChildren(stack.setup.config.name)) this.#listStacks();
          this.#wasReady = this.isReady;
        },
        showStartError: (name, error) => this.view.showStartError(name, error),
      },
    });
    return { manager, leases, registry, deposed };
  }

  #onStackError(config: StackConfig, error: AgentError): void {
    const { log, metrics, onStartError } = this.#options;
    if (error instanceof InternalError) {
      const { code, stack: trace } = error;
      log.error(`internal error; please report it: ${trace}`, { stack: config.name, code });
      metrics?.internalErrorCaught(config.name);
    }
    onStartError(config, error);
  }

  #listStacks(): void {
    this.#standby.setStacks(this.stacks);
    this.view.setStacks(this.#withStoredChildren(this.#run.manager.selectedStacks));
  }

  #withStoredChildren(stacks: readonly StackConfig[]): readonly StackConfig[] {
    const { children } = this.#standby;
    if (children.length === 0) return stacks;
    const names = new Set(stacks.map(({ name }) => name));
    const others = children.filter(
      ({ name, parent }) => !names.has(name) && names.has(parent?.lineage[0] ?? ""),
    );
    return [...stacks, ...others];
  }

  #assessStart(name: string): "starting" | "failing" | "working" {
    // A standby's source may hang, which must not count against its other stacks.
    const isWorking = this.#standby.isWorking(name);
    if (isWorking !== undefined) return isWorking ? "working" : "failing";
    const status = this.view.get(name)?.isStandby === true ? undefined : this.view.statusOf(name);
    if (status === undefined) return "starting";
    if (status.tip === "" && status.revision === "") {
      return status.refusals.length > 0 ? "failing" : "starting";
    }
    const stack = this.#run.manager.get(name);
    return stack !== undefined && canWork(stack) ? "working" : "failing";
  }

  #isFailing(name: string): boolean {
    return (
      this.#run.manager.get(name)?.errors.has("source") ?? this.#assessStart(name) === "failing"
    );
  }

  async #countUnreadable(): Promise<number> {
    const results = await Promise.all(
      this.#selected.map(async ({ name }) => {
        const stack = this.#run.manager.get(name) ?? this.#standby.rootOf(name);
        // The stack's own fetch reports the error.
        return stack?.setup.ports.source.findTip().catch(() => undefined);
      }),
    );
    return results.filter((tip) => tip === undefined).length;
  }
}

const NOT_RUNNING = {
  holdsLease: false,
  isCommitRejected: false,
  isFetchFailing: false,
  fetchedAtMs: undefined,
  passEndedAtMs: undefined,
} as const;

/** Only the leader can work with a stored revision. It also reverts to one while the state cannot be written. */
function canWork(stack: Reconciler): boolean {
  const { errors, source, state } = stack;
  const hasNothingToRevert = errors.has("state") && state.current?.content.revision === "";
  if (errors.has("cluster") || hasNothingToRevert) return false;
  return hasReadSource(stack) || source.active !== undefined;
}
