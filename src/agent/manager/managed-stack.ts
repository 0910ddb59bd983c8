import type { StackConfig } from "../../core/config/agent-config.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import { stackObjectName } from "../../core/model/base/stack-object-name.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { PreviewPublisher } from "../previews/publisher.ts";
import type { PassOutcome, Reconciler } from "../reconcile/reconciler.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { warnOnApiError } from "../runtime/errors.ts";
import { pause } from "../runtime/timers.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { StackBalancer } from "./balancer.ts";
import { runStack } from "./loop.ts";
import type { WebhookRouter } from "./webhooks.ts";

/** The delay before a stack that failed to start is tried again. */
const START_BACKOFF: Backoff = { firstMs: 5_000, maxMs: 300_000 };

export interface RunnableStack {
  readonly stack: Reconciler;
  /** Absent unless the stack previews pull requests. */
  readonly openPreviews?: (() => PreviewPublisher) | undefined;
}

export interface ManagedStackParts {
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly lease: LeasePort;
  readonly schedule: SchedulePort;
  readonly registry: StackRegistry;
  readonly balancer: StackBalancer;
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
  readonly #parts: ManagedStackParts;
  readonly #abortController = new AbortController();
  #reconciler: Reconciler | undefined;
  #mayHoldLease: boolean;
  #hasSuccessor = false;

  /** @param hasPredecessor Whether it replaces a stack of the same name, which leaves it the Lease. */
  constructor(config: StackConfig, parts: ManagedStackParts, hasPredecessor: boolean) {
    this.config = config;
    this.#parts = parts;
    this.#mayHoldLease = hasPredecessor;
  }

  /** `undefined` until the stack has started. */
  get reconciler(): Reconciler | undefined {
    return this.#reconciler;
  }

  get health(): StackHealth {
    return (
      (this.#reconciler &&
        this.#parts.registry.children.healthOf(this.config, this.#reconciler)) ?? {
        name: this.config.name,
        isInSync: false,
        isSuspended: false,
        isLeader: false,
        isCommitRejected: false,
        isFetchFailing: false,
        fetchedAtMs: undefined,
        passEndedAtMs: undefined,
      }
    );
  }

  /** Runs the stack from `ready` until `stop`. When this resolves, it writes nothing more. */
  async run(ready: Promise<unknown>): Promise<void> {
    await ready;
    const opened = await this.#open();
    if (opened === undefined) await this.#releaseLease();
    else await this.#run(opened);
  }

  /**
   * Ends the run after the current pass. A successor gets the Lease, so that no replica with the
   * old settings takes the stack in between.
   */
  stop({ hasSuccessor }: { readonly hasSuccessor: boolean }): void {
    this.#hasSuccessor = hasSuccessor;
    this.#abortController.abort();
  }

  /** Tries until the stack opens. @returns `undefined` if it was stopped first. */
  async #open(): Promise<OpenStack | undefined> {
    const { clock, onStartError, registry } = this.#parts;
    const { signal } = this.#abortController;
    for (let count = 1; !signal.aborted; count += 1) {
      const result = await this.#tryOpen();
      if (!signal.aborted) registry.setInTransition(this.config.name, false);
      if (!(result instanceof AgentError)) return result;
      if (!signal.aborted) onStartError(this.config, result);
      await this.#releaseLease();
      await pause(clock, nextAttemptAtMs(START_BACKOFF, { atMs: 0, count }), signal);
    }
    return undefined;
  }

  async #tryOpen(): Promise<OpenStack | AgentError> {
    let opened: RunnableStack | undefined;
    try {
      opened = await this.#parts.open(this.config);
      return { stack: opened.stack, previews: opened.openPreviews?.() };
    } catch (error) {
      await opened?.stack.close();
      if (error instanceof AgentError) return error;
      throw error;
    }
  }

  async #run({ stack, previews }: OpenStack): Promise<void> {
    const { balancer, lease, onStatus, schedule, webhooks } = this.#parts;
    this.#reconciler = stack;
    const stopPreviews = previews?.start(schedule);
    const removeRoute = stack.followsParent
      ? undefined
      : webhooks.add(stack, () => previews?.refresh());
    try {
      await runStack(stack, {
        signal: this.#abortController.signal,
        schedule,
        lease,
        balancer,
        keepsLease: true,
        onStatus(status, outcome) {
          onStatus(stack, status, outcome);
          previews?.onPassEnded();
        },
      });
    } finally {
      removeRoute?.();
      this.#mayHoldLease = stack.elector.isLeader;
      // Release first: the publishers may take longer than a shutdown is given.
      await this.#releaseLease();
      await stopPreviews?.();
      await stack.close();
    }
  }

  async #releaseLease(): Promise<void> {
    if (this.#hasSuccessor || !this.#mayHoldLease) return;
    const { balancer, lease, log } = this.#parts;
    const name = stackObjectName(this.config.name);
    this.#mayHoldLease = false;
    balancer.drop(name);
    await warnOnApiError(log, this.config.name, async () => lease.release(name));
  }
}
