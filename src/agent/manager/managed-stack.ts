import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { pollScheduleOf } from "../../core/config/values/schedule.ts";
import { AgentError, ClusterError, InternalError } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { ParentFeed } from "../children/parent-feed.ts";
import type { PreviewPublisher } from "../previews/publisher.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { LeaseClaim, StackLeases } from "../state/stack-leases.ts";
import { letChildrenGoFirst, letRelativesRenderFirst } from "./children-first.ts";
import { yieldToEarlierLease } from "./earlier-lease.ts";
import { storeErrorStatus } from "./error-status.ts";
import type { KeptRuns } from "./kept-runs.ts";
import { runStack } from "./loop.ts";
import type { WebhookRouter } from "./webhooks.ts";

/** The delay before a stack that failed is opened again. One that ran for `maxMs` starts over at `firstMs`. */
const START_BACKOFF = { firstMs: 5_000, maxMs: 300_000 } satisfies Backoff;

export interface RunnableStack {
  readonly stack: Reconciler;
  /** Absent unless the stack previews pull requests. */
  readonly openPreviews?: (() => PreviewPublisher) | undefined;
}

export interface ManagedStackDeps {
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly leases: StackLeases;
  readonly keptRuns: KeptRuns;
  readonly schedule: SchedulePort;
  readonly registry: StackRegistry;
  readonly webhooks?: WebhookRouter;
  /** Shows a top-level stack that waits for its Leases, until the signal aborts. @throws {AgentError} */
  readonly standBy?: (config: StackConfig, claim: LeaseClaim, signal: AbortSignal) => Promise<void>;
  /** Opens a stack for the term of `leases`. @throws {AgentError} */
  readonly open: (config: StackConfig) => Promise<RunnableStack>;
  /** Called after each pass with its outcome, and without one when the status changes during a pass. */
  readonly onStatus: (stack: Reconciler, status: StackStatus, outcome?: PassOutcome) => void;
  /** Called when a stack cannot start, or an `InternalError` stops it. The stack is tried again. */
  readonly onStartError: (config: StackConfig, error: AgentError) => void;
  /** Called when a stack that failed has closed, and the others must read it from Git. */
  readonly onFailedStackClosed: (config: StackConfig) => void;
}

/** A stack with one version of its settings, from its start until its last write. */
export class ManagedStack {
  readonly config: StackConfig;
  readonly #deps: ManagedStackDeps;
  readonly #abortController = new AbortController();
  readonly #passesEnded = new Trigger();
  #reconciler: Reconciler | undefined;
  /** The newest attempt to run the stack. An error aborts it, and is the reason. */
  #attempt: AbortController | undefined;
  #isRestarting = false;
  /**
   * Claimed in the constructor, so that the Lease is not released when the instance with the old
   * settings stops. Otherwise a replica with the old settings could take it in between.
   */
  #leaseClaim: LeaseClaim | undefined;

  constructor(config: StackConfig, deps: ManagedStackDeps) {
    this.config = config;
    this.#deps = deps;
    this.#leaseClaim = deps.leases.claimFor(config);
  }

  /** `undefined` until the stack has started, and after it has failed. */
  get reconciler(): Reconciler | undefined {
    return this.#reconciler;
  }

  /** Waits for `mayStart`, then runs the stack until `stop`. Resolves after its last write. */
  async run(mayStart: Promise<unknown>): Promise<void> {
    try {
      await mayStart;
      const { clock, leases, registry } = this.#deps;
      await registry.children.takeTurn(clock);
      const { signal } = this.#abortController;
      for (let count = 1; !signal.aborted && !leases.hasEnded; count += 1) {
        const startedAtMs = clock.now();
        if (!(await this.#runOnce())) return;
        if (clock.now() - startedAtMs > START_BACKOFF.maxMs) count = 1;
        this.#leaveLease();
        await pause(clock, nextAttemptAtMs(START_BACKOFF, { atMs: 0, count }), signal);
      }
    } finally {
      this.#passesEnded.fire();
      this.#leaveLease();
    }
  }

  /** Resolves once the stack has stopped, and only its publishers may still write. */
  async waitForLastPass(): Promise<void> {
    await this.#passesEnded.wait();
  }

  /** Ends the run after the current pass. */
  stop(isRestarting = false): void {
    this.#isRestarting = isRestarting;
    this.#abortController.abort();
  }

  /** Stops the stack for an internal error. It is then opened again, because its memory may be inconsistent. */
  fail(error: unknown): void {
    this.#deps.registry.collectSecrets();
    const secrets = this.#reconciler?.source.inputs.secrets;
    this.#endAttempt(new InternalError(error, (text) => secrets?.maskValue(text) ?? text));
  }

  #endAttempt(error: AgentError): void {
    if (this.#attempt?.signal.aborted !== false) return;
    this.#attempt.abort(error);
    this.#setInTransition(true);
    // Once the stack has been stopped, only internal errors are reported.
    if (error instanceof InternalError || !this.#abortController.signal.aborted) {
      this.#deps.onStartError(this.config, error);
    }
  }

  /** Opens the stack, and runs it until it is stopped or fails. @returns whether it failed. */
  async #runOnce(): Promise<boolean> {
    const { leases, onFailedStackClosed, open } = this.#deps;
    const attempt = (this.#attempt = new AbortController());
    const signal = AbortSignal.any([this.#abortController.signal, attempt.signal]);
    let opened: RunnableStack | undefined;
    try {
      await this.#waitForLeases(signal);
      if (signal.aborted || leases.hasEnded) return attempt.signal.aborted;
      opened = await open(this.config);
      opened.stack.setup.background.onError = (error) => {
        if (this.#attempt === attempt) this.fail(error);
      };
      await this.#run(opened, signal);
    } catch (error) {
      if (error instanceof AgentError && this.#reconciler === undefined) this.#endAttempt(error);
      else this.fail(error);
    } finally {
      await opened?.stack.close().catch((error: unknown) => this.fail(error));
      await this.#storeInternalError(opened?.stack.setup);
      this.#reconciler = undefined;
      this.#setInTransition(false);
      if (attempt.signal.aborted) onFailedStackClosed(this.config);
    }
    return attempt.signal.aborted;
  }

  async #storeInternalError(setup: StackSetup | undefined): Promise<void> {
    const { leases, log, registry } = this.#deps;
    const { name, parent } = this.config;
    const error: unknown = this.#attempt?.signal.reason;
    const writer = setup ?? (parent && registry.get(parent.name)?.setup);
    const mayWrite = leases.isValid && this.#leaseClaim?.isGranted === true;
    if (!(error instanceof InternalError) || writer === undefined || !mayWrite) return;
    await storeErrorStatus(this.config, error, writer).catch((cause: unknown) => {
      const { code } = cause instanceof AgentError ? cause : error;
      log.warn("cannot store the internal error in the stack's status", { stack: name, code });
    });
  }

  async #waitForLeases(signal: AbortSignal): Promise<void> {
    const { leases, log, standBy } = this.#deps;
    const claim = (this.#leaseClaim ??= leases.claimFor(this.config));
    claim.isUnneeded = () => this.#reconciler?.state.isReleased === true;
    await leases.waitUntil(() => claim.isGranted || claim.leases.every(isPolled), signal);
    if (claim.isGranted || signal.aborted || leases.hasEnded) return;
    // Meanwhile the other stacks read this one from Git and its state, like that of another agent.
    this.#setInTransition(false);
    const granted = new AbortController();
    const wait = leases.waitUntil(() => claim.isGranted, signal).finally(() => granted.abort());
    if (this.config.parent === undefined) await standBy?.(this.config, claim, granted.signal);
    await wait;
    if (!claim.isGranted) return;
    this.#setInTransition(true);
    log.info("acquired the stack's Lease; this agent is now the leader", {
      stack: this.config.name,
    });
  }

  #setInTransition(isInTransition: boolean): void {
    if (this.#abortController.signal.aborted) return;
    this.#deps.registry.setInTransition(this.config.name, isInTransition);
  }

  async #run({ stack, openPreviews }: RunnableStack, signal: AbortSignal): Promise<void> {
    const { clock, keptRuns, leases, onStatus, registry, schedule } = this.#deps;
    keptRuns.handOverTo(stack);
    const previews = openPreviews?.();
    this.#reconciler = stack;
    this.#setInTransition(false);
    const stopPreviews = previews?.start(schedule);
    const asParent = declaresChildren(this.config) ? this.#serveChildren(stack, signal) : undefined;
    const { name, parent } = this.config;
    const slots = parent && registry.children.sharedPassSlots(clock);
    const renderFirst = once(async () =>
      letRelativesRenderFirst(stack, registry.children, { signal, slots }),
    );
    const removeRoute = this.#routeWebhooks(stack, previews);
    try {
      await yieldToEarlierLease(stack, leases, signal, () => this.#setInTransition(true));
      await registry.children.takeTurn(clock);
      this.#setInTransition(signal.aborted);
      await runStack(stack, {
        signal,
        schedule,
        fetch: asParent?.fetch,
        beforePass:
          asParent &&
          (async () => {
            await renderFirst();
            await letChildrenGoFirst(stack, asParent.woken, { signal, slots });
          }),
        onSlowStart: () => {
          if (!signal.aborted) registry.children.onSlowStart(stack.setup);
        },
        slots,
        onStatus: (status, outcome) => {
          if (this.#attempt?.signal.aborted === true) return;
          onStatus(stack, status, outcome);
          if (stack.cache.version > 0) keptRuns.release(status.name);
          // Tell the parent mid-pass, so that it is not shown as in sync while this child is not.
          if (outcome === undefined) registry.children.onStatus(stack.setup.config);
          if (parent && outcome?.needsRequeue === false) {
            registry.children.feedOf(parent.name).woken.delete(name);
          }
          previews?.onPassEnded();
        },
      });
    } catch (error) {
      this.fail(error);
    } finally {
      removeRoute?.();
      if (this.#abortController.signal.aborted) this.#passesEnded.fire();
      if (leases.lost.aborted) stack.readers.notifier?.endUnstoredOutage();
      await asParent?.stop();
      await stopPreviews?.();
      this.#keepForRestart(stack);
    }
  }

  #keepForRestart(stack: Reconciler): void {
    if (!this.#isRestarting || !stack.ownStatus.inSync || this.#attempt?.signal.aborted) return;
    this.#deps.keptRuns.keep(stack);
  }

  #routeWebhooks(stack: Reconciler, previews?: PreviewPublisher): (() => void) | undefined {
    if (stack.followsParent) return undefined;
    return this.#deps.webhooks?.add(stack, () => previews?.refresh());
  }

  /** Starts what a parent does for its children besides its passes. */
  #serveChildren(
    stack: Reconciler,
    signal: AbortSignal,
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
      stack.rollouts.recordForChildren(starts).catch((error: unknown) => {
        if (error instanceof ClusterError) throw error;
        this.fail(error);
      }),
    );
    return {
      fetch: feed.serve(stack, clock, signal),
      woken: feed.woken,
      async stop() {
        stopRequeuing?.();
        await stopStoring();
      },
    };
  }

  #leaveLease(): void {
    if (this.#leaseClaim !== undefined) this.#deps.leases.leave(this.#leaseClaim);
    this.#leaseClaim = undefined;
  }
}

function isPolled({ error, isHeld, otherHolder }: LeaseClaim["leases"][number]): boolean {
  return isHeld || (error ?? otherHolder) !== undefined;
}
