import type { StackConfig } from "../../core/config/agent-config.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { pollScheduleOf } from "../../core/config/values/schedule.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { healthOfStatus } from "../../core/report/status/health.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { ParentFeed } from "../children/parent-feed.ts";
import type { PreviewPublisher } from "../previews/publisher.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { pause } from "../runtime/timers.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import { letChildrenGoFirst } from "./children-first.ts";
import { yieldToEarlierLease } from "./earlier-lease.ts";
import type { KeptWatches } from "./kept-watches.ts";
import type { LeaseClaim, LeaseGroups } from "./lease-group.ts";
import { runStack } from "./loop.ts";
import type { WebhookRouter } from "./webhooks.ts";

/** The delay before a stack that failed to start is tried again. */
const START_BACKOFF: Backoff = { firstMs: 5_000, maxMs: 300_000 };

export interface RunnableStack {
  readonly stack: Reconciler;
  /** Absent unless the stack previews pull requests. */
  readonly openPreviews?: (() => PreviewPublisher) | undefined;
}

export interface ManagedStackDeps {
  readonly clock: ClockPort;
  readonly leases: LeaseGroups;
  readonly keptWatches: KeptWatches;
  readonly schedule: SchedulePort;
  readonly registry: StackRegistry;
  readonly webhooks: WebhookRouter;
  /** @throws {AgentError} */
  readonly open: (config: StackConfig) => Promise<RunnableStack>;
  /** Called after each pass with its outcome, and without one when the status changes during a pass. */
  readonly onStatus: (stack: Reconciler, status: StackStatus, outcome?: PassOutcome) => void;
  readonly onStartError: (config: StackConfig, error: AgentError) => void;
}

interface OpenStack {
  readonly stack: Reconciler;
  readonly previews: PreviewPublisher | undefined;
}

/** A stack with one version of its settings, from its start until its last write. */
export class ManagedStack {
  readonly config: StackConfig;
  readonly #deps: ManagedStackDeps;
  readonly #abortController = new AbortController();
  #reconciler: Reconciler | undefined;
  #isRestarting = false;
  /**
   * Claimed in the constructor, so that the Lease is not released when the instance with the old
   * settings stops. Otherwise a replica with the old settings could take it in between.
   */
  #leaseClaim: LeaseClaim | undefined;
  /** The last commit of another leader that caused a fetch. */
  #followedCommit = "";

  constructor(config: StackConfig, deps: ManagedStackDeps) {
    this.config = config;
    this.#deps = deps;
    this.#leaseClaim = deps.leases.claim(config);
  }

  /** `undefined` until the stack has started. */
  get reconciler(): Reconciler | undefined {
    return this.#reconciler;
  }

  get health(): StackHealth {
    return (
      (this.#reconciler &&
        this.#deps.registry.children.healthOf(this.config, this.#reconciler)) ?? {
        ...healthOfStatus(emptyStatus(this.config.name)),
        isLeader: false,
        isCommitRejected: false,
        isFetchFailing: false,
        fetchedAtMs: undefined,
        passEndedAtMs: undefined,
      }
    );
  }

  /** Waits for `mayStart`, then runs the stack until `stop`. Resolves after its last write. */
  async run(mayStart: Promise<unknown>): Promise<void> {
    try {
      await mayStart;
      const opened = await this.#open();
      if (opened !== undefined) await this.#run(opened);
    } finally {
      await this.#leaveLease();
    }
  }

  /** Ends the run after the current pass. */
  stop(isRestarting = false): void {
    this.#isRestarting = isRestarting;
    this.#abortController.abort();
  }

  /** Tries until the stack opens. @returns `undefined` if it was stopped first. */
  async #open(): Promise<OpenStack | undefined> {
    const { clock, onStartError, registry } = this.#deps;
    const { signal } = this.#abortController;
    for (let count = 1; !signal.aborted; count += 1) {
      const result = await this.#tryOpen();
      if (!signal.aborted) registry.setInTransition(this.config.name, false);
      if (!(result instanceof AgentError)) return result;
      if (!signal.aborted) {
        onStartError(this.config, result);
        registry.children.onStatus(this.config);
      }
      await this.#leaveLease();
      await pause(clock, nextAttemptAtMs(START_BACKOFF, { atMs: 0, count }), signal);
    }
    return undefined;
  }

  async #tryOpen(): Promise<OpenStack | AgentError> {
    let opened: RunnableStack | undefined;
    try {
      opened = await this.#deps.open(this.config);
      return { stack: opened.stack, previews: opened.openPreviews?.() };
    } catch (error) {
      await opened?.stack.close();
      if (error instanceof AgentError) return error;
      throw error;
    }
  }

  async #run({ stack, previews }: OpenStack): Promise<void> {
    const { clock, keptWatches, leases, onStatus, registry, schedule, webhooks } = this.#deps;
    this.#reconciler = stack;
    this.#leaseClaim ??= leases.claim(this.config);
    const { signal } = this.#abortController;
    if (signal.aborted) stack.elector.stepDown();
    const firstLeaseAttempt = signal.aborted ? undefined : this.#leaseClaim.join(stack);
    const stopPreviews = previews?.start(schedule);
    const asParent = declaresChildren(this.config) ? this.#serveChildren(stack) : undefined;
    const { name, parent } = this.config;
    const slots = parent && registry.children.sharedPassSlots(clock);
    const removeRoute = stack.followsParent
      ? undefined
      : webhooks.add(stack, () => previews?.refresh());
    try {
      await firstLeaseAttempt;
      // If the stack's Lease has changed, stay on standby while another replica holds the old one.
      const { standbyEnded } = await yieldToEarlierLease(stack, leases, signal);
      const run = runStack(stack, {
        signal,
        schedule,
        fetch: asParent?.fetch,
        beforePass:
          asParent && (async () => letChildrenGoFirst(stack, asParent.woken, { signal, slots })),
        onSlowStart: () => {
          if (!signal.aborted) registry.children.onSlowStart(stack.setup);
        },
        lease: undefined,
        slots,
        onStatus: (status, outcome) => {
          onStatus(stack, status, outcome);
          this.#followLeader(stack);
          if (stack.cache.version > 0) keptWatches.release(status.name);
          // Tell the parent mid-pass, so that it is not shown as in sync while this child is not.
          if (outcome === undefined) registry.children.onStatus(stack.setup.config);
          if (parent && outcome?.needsRequeue === false) {
            registry.children.feedOf(parent.name).woken.delete(name);
          }
          previews?.onPassEnded();
        },
      });
      await Promise.all([run, standbyEnded]);
    } finally {
      removeRoute?.();
      // Leave the Lease first: stopping the publishers may outlast the pod's grace period.
      await this.#leaveLease();
      await asParent?.stop();
      await stopPreviews?.();
      if (this.#isRestarting && stack.ownStatus.inSync) {
        keptWatches.keep(this.config.name, stack.cache.detachWatches());
      }
      await stack.close();
    }
  }

  /** A standby fetches as soon as the leader records a new commit, so that both show the same manifests and edges. */
  #followLeader({ elector, followsParent, source, state, status }: Reconciler): void {
    const commit = state.current?.content.revision ?? "";
    const isKnown = ["", source.tip, status.revision, this.#followedCommit].includes(commit);
    if (isKnown || followsParent || elector.otherHolder === undefined) return;
    this.#followedCommit = commit;
    source.fetchTrigger.fire();
  }

  /** Starts what a parent does for its children besides its passes. */
  #serveChildren(
    stack: Reconciler,
  ): Record<"fetch" | "stop", () => Promise<void>> & Pick<ParentFeed, "woken"> {
    const { clock, registry, schedule } = this.#deps;
    const { name, parent } = this.config;
    const feed = registry.children.feedOf(name);
    const expression = pollScheduleOf(this.config.schedule, stack.setup.clusterName);
    const stopRequeuing =
      parent === undefined
        ? schedule.repeat(expression, () => registry.children.requeueOutOfSync(name))
        : undefined;
    const stopStoring = feed.announcedRollouts.serve(async (starts) =>
      stack.rollouts.recordForChildren(starts),
    );
    return {
      fetch: feed.serve(stack, clock, this.#abortController.signal),
      woken: feed.woken,
      async stop() {
        stopRequeuing?.();
        await stopStoring();
      },
    };
  }

  async #leaveLease(): Promise<void> {
    const claim = this.#leaseClaim;
    this.#leaseClaim = undefined;
    await claim?.leave();
  }
}
