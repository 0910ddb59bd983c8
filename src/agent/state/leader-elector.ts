import { stackObjectName } from "../../core/model/base/stack-object-name.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort, LeaseState } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import { warnOnApiError } from "../runtime/errors.ts";
import { pause } from "../runtime/timers.ts";

/**
 * The renewal interval. It is half the time for which a renewal allows writes, so that one failed
 * renewal does not stop them.
 */
const RENEW_MS = 4_000;

/**
 * How often a standby polls while the leader's renewal is due. A standby measures the Lease's
 * expiry from when it sees a renewal.
 */
const POLL_MS = 1_000;
/** The delay after a failed renewal, while the Lease is still valid. */
const RETRY_MS = 1_000;

/** Shown as the holder while the Lease is free and this replica leaves it to another. */
const NEXT_HOLDER = "being elected";

type LeaseAcquirer = Pick<LeasePort, "hold">;

interface ElectorOptions {
  readonly stack: string;
  readonly clock: ClockPort;
  readonly log: LogPort;
  /**
   * Called when leadership changes. `resumed` means that an overdue renewal succeeded, and no other
   * process held the Lease in between.
   */
  readonly onChange: (change: "acquired" | "lost" | "resumed") => void;
  /**
   * Called when the cluster may have been rebuilt or restored from a backup, which watches do not
   * report.
   */
  readonly onReset?: () => void;
}

/**
 * Decides whether this process may write a stack. Until the first `acquire`, it counts as the
 * leader.
 */
export class LeaderElector {
  readonly #options: ElectorOptions;
  #leadsUntilMs: number | undefined = Number.POSITIVE_INFINITY;
  #otherHolder: string | undefined;
  #otherExpiresAtMs = Number.POSITIVE_INFINITY;
  #term = 0;
  #nextAttemptDelayMs = RENEW_MS;

  constructor(options: ElectorOptions) {
    this.#options = options;
  }

  get isLeader(): boolean {
    return this.#options.clock.now() < (this.#leadsUntilMs ?? 0);
  }

  /**
   * A counter that increases whenever leadership changes. A plan from an earlier term must not be
   * executed.
   */
  get term(): number {
    return this.#term;
  }

  get otherHolder(): string | undefined {
    return this.#otherHolder;
  }

  /** Acquires or renews the Lease. @throws {ClusterError} */
  async acquire(lease: LeaseAcquirer): Promise<LeaseState> {
    if (this.#leadsUntilMs === Number.POSITIVE_INFINITY) this.#leadsUntilMs = undefined;
    const state = await lease.hold(stackObjectName(this.#options.stack));
    this.observe(state);
    return state;
  }

  /** Like `acquire`, but logs API errors. A Lease that cannot be renewed lasts until it expires. */
  async tryAcquire(lease: LeaseAcquirer): Promise<void> {
    const { log, stack } = this.#options;
    const state = await warnOnApiError(log, stack, async () => this.acquire(lease));
    if (state !== undefined) return;
    this.#nextAttemptDelayMs = this.isLeader ? RETRY_MS : RENEW_MS;
    if (!this.isLeader) this.#stepDown();
  }

  observe(state: LeaseState): void {
    if (state.wasReset === true) this.#options.onReset?.();
    this.#nextAttemptDelayMs = RENEW_MS;
    // Another process holds the Lease.
    if (state.kind === "not-held") {
      const remainingMs = state.expiresAtMs - this.#options.clock.now();
      const isRenewed = remainingMs > 0 && state.expiresAtMs > this.#otherExpiresAtMs;
      this.#otherExpiresAtMs = state.expiresAtMs;
      this.#nextAttemptDelayMs = isRenewed ? RENEW_MS - POLL_MS : POLL_MS;
      if (remainingMs > 0) {
        this.#nextAttemptDelayMs = Math.min(remainingMs + 10, this.#nextAttemptDelayMs);
      }
      this.#otherHolder = state.holder === "" ? NEXT_HOLDER : state.holder;
      this.#stepDown();
      return;
    }
    const isAcquired = this.#leadsUntilMs === undefined || state.isAcquired === true;
    const wasLeader = this.isLeader;
    this.#otherHolder = undefined;
    this.#leadsUntilMs = state.renewBeforeMs;
    if (isAcquired) this.#term += 1;
    if (isAcquired || !wasLeader) this.#options.onChange(isAcquired ? "acquired" : "resumed");
  }

  /** Calls `renew` at the renewal interval until the signal aborts. */
  async runRenewLoop(renew: () => Promise<void>, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await pause(this.#options.clock, this.#nextAttemptDelayMs, signal);
      if (!signal.aborted) await renew();
    }
  }

  /** Renews the Lease while `work` runs, then releases it. A lost Lease is not acquired again. */
  async whileLeading<Result>(lease: LeasePort, work: () => Promise<Result>): Promise<Result> {
    const abortController = new AbortController();
    const renewLoop = this.runRenewLoop(async () => {
      if (this.#leadsUntilMs !== undefined) await this.tryAcquire(lease);
    }, abortController.signal);
    try {
      return await work();
    } finally {
      abortController.abort();
      await renewLoop;
      await this.release(lease);
    }
  }

  /** Releases the Lease. An API error is only logged, because the Lease expires by itself. */
  async release(lease: LeasePort): Promise<void> {
    const { log, stack } = this.#options;
    if (this.isLeader) {
      await warnOnApiError(log, stack, async () => lease.release(stackObjectName(stack)));
    }
  }

  /**
   * Stops leading at once, waits with `drain` for the running writes, then releases the Lease.
   * @throws {ClusterError}
   */
  async handOver(lease: LeasePort, drain: () => Promise<void>): Promise<void> {
    const { log, stack } = this.#options;
    log.info("handing the stack over to another replica", { stack });
    this.#otherHolder = NEXT_HOLDER;
    this.#stepDown();
    await drain();
    await lease.release(stackObjectName(stack));
  }

  #stepDown(): void {
    if (this.#leadsUntilMs === undefined) return;
    this.#leadsUntilMs = undefined;
    this.#term += 1;
    this.#options.onChange("lost");
  }
}
