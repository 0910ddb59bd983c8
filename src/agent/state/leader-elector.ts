import type { StackConfig } from "../../core/config/agent-config.ts";
import { isGroupLeaseName, leaseNameOf } from "../../core/config/children/lease-name.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import { explainStandby } from "../../core/report/messages/stack-state.ts";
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
 * How often a standby polls while the leader's renewal is due. A standby counts the Lease's duration from
 * the moment it sees a renewal, so seeing it late would delay a failover.
 */
const POLL_MS = 1_000;
/** The delay after a failed renewal, while the Lease is still valid. */
const RETRY_MS = 1_000;

/** Shown as the holder while the Lease is free and this replica waits for another to acquire it. */
const NEXT_HOLDER = "being elected";

type LeaseAcquirer = Pick<LeasePort, "hold">;

type LeadershipChange = "acquired" | "lost" | "resumed";

interface ElectorOptions {
  readonly stack: Pick<StackConfig, "name" | "parent">;
  readonly clock: ClockPort;
  readonly log: LogPort;
  /**
   * Called when leadership changes. `resumed` means that an overdue renewal succeeded, and no other
   * process held the Lease in between.
   */
  readonly onChange: (change: LeadershipChange) => void;
  /** Called when `renew` finds another holder than before. */
  readonly onHolderChanged?: () => void;
  /**
   * Called when the cluster may have been rebuilt or restored from a backup, which watches do not
   * report.
   */
  readonly onReset?: () => void;
}

/**
 * Decides whether this process may write a stack. Until the first `acquire`, the process counts as the
 * leader.
 */
export class LeaderElector {
  /** `stack` is the name of the top-level stack, for log lines. */
  readonly #options: Omit<ElectorOptions, "stack"> & {
    readonly stack: string;
    readonly leaseName: string;
  };
  readonly #followers = new Set<LeaderElector>();
  /** The elector that this one follows. */
  #groupElector: LeaderElector | undefined;
  /** Infinite before the first `acquire`, and `undefined` after stepping down. */
  #leadsUntilMs: number | undefined = Number.POSITIVE_INFINITY;
  #otherHolder: string | undefined;
  #otherExpiresAtMs = Number.POSITIVE_INFINITY;
  #isSuspended = false;
  #term = 0;
  #nextAttemptDelayMs = RENEW_MS;

  constructor(options: ElectorOptions) {
    const { stack } = options;
    this.#options = { ...options, stack: rootNameOf(stack), leaseName: leaseNameOf(stack) };
  }

  get isLeader(): boolean {
    if (this.#isSuspended) return false;
    return this.#groupElector?.isLeader ?? this.#options.clock.now() < (this.#leadsUntilMs ?? 0);
  }

  /**
   * A counter that increases whenever leadership changes. A plan from an earlier term must not be
   * executed.
   */
  get term(): number {
    return this.#term;
  }

  get otherHolder(): string | undefined {
    return (this.#groupElector ?? this).#otherHolder;
  }

  /**
   * Makes this elector lead whenever `group` does. `group` holds one Lease for several stacks. If
   * `group` already leads, reports `acquired`, because another process may have written this stack.
   * @returns a function that stops following. This elector then leads until the group's last renewal runs
   * out.
   */
  follow(group: LeaderElector): () => void {
    this.#groupElector = group;
    group.#followers.add(this);
    if (group.isLeader) this.#report("acquired");
    return () => {
      group.#followers.delete(this);
      this.#groupElector = undefined;
      this.#leadsUntilMs = group.#leadsUntilMs;
      this.#otherHolder = group.#otherHolder;
    };
  }

  /** Stops leading, even if this process holds the Lease, until the returned function is called. */
  suspend(): () => void {
    this.#isSuspended = true;
    this.#report("lost");
    return () => {
      this.#isSuspended = false;
      if (this.isLeader) this.#report("acquired");
    };
  }

  /** Acquires or renews the Lease. @throws {ClusterError} */
  async acquire(lease: LeaseAcquirer): Promise<LeaseState> {
    if (this.#leadsUntilMs === Number.POSITIVE_INFINITY) this.#leadsUntilMs = undefined;
    const state = await lease.hold(this.#options.leaseName);
    this.observe(state);
    return state;
  }

  /** Like `acquire`, but logs API errors. A Lease that cannot be renewed lasts until it expires. */
  async tryAcquire(lease: LeaseAcquirer): Promise<void> {
    const { log, stack } = this.#options;
    const state = await warnOnApiError(log, stack, async () => this.acquire(lease));
    if (state !== undefined) return;
    this.#nextAttemptDelayMs = this.isLeader ? RETRY_MS : RENEW_MS;
    if (!this.isLeader) this.stepDown();
  }

  /** Like `tryAcquire`, but also reports a change of the holder. */
  async renew(lease: LeaseAcquirer): Promise<void> {
    const previousHolder = this.#otherHolder;
    await this.tryAcquire(lease);
    const holder = this.#otherHolder;
    if (holder === previousHolder) return;
    const { leaseName, log, onHolderChanged, stack } = this.#options;
    onHolderChanged?.();
    if (isGroupLeaseName(leaseName)) {
      const leader = holder === undefined ? "this agent" : "another agent";
      const fields = { stack, lease: leaseName, ...(holder !== undefined && { holder }) };
      log.info(`${leader} now leads a group of child stacks`, fields);
    } else if (holder === undefined) {
      log.info("acquired the stack's Lease; this agent is now the leader", { stack });
    } else log.info(explainStandby(), { stack, holder });
  }

  observe(state: LeaseState): void {
    if (state.wasReset === true) {
      for (const each of [this, ...this.#followers]) each.#options.onReset?.();
    }
    this.#nextAttemptDelayMs = RENEW_MS;
    // Another process holds the Lease.
    if (state.kind === "not-held") {
      const remainingMs = state.expiresAtMs - this.#options.clock.now();
      const hasHolderRenewed = remainingMs > 0 && state.expiresAtMs > this.#otherExpiresAtMs;
      this.#otherExpiresAtMs = state.expiresAtMs;
      this.#nextAttemptDelayMs = hasHolderRenewed ? RENEW_MS - POLL_MS : POLL_MS;
      if (remainingMs > 0) {
        this.#nextAttemptDelayMs = Math.min(remainingMs + 10, this.#nextAttemptDelayMs);
      }
      this.#otherHolder = state.holder === "" ? NEXT_HOLDER : state.holder;
      this.stepDown();
      return;
    }
    const isAcquired = this.#leadsUntilMs === undefined || state.isAcquired === true;
    const wasLeader = this.isLeader;
    this.#otherHolder = undefined;
    this.#leadsUntilMs = state.renewBeforeMs;
    if (isAcquired || !wasLeader) this.#report(isAcquired ? "acquired" : "resumed");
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
      await this.release(lease, true);
    }
  }

  /** Releases the Lease. An API error is only logged, because the Lease expires by itself. */
  async release(lease: LeasePort, isFinal = false): Promise<void> {
    const { leaseName, log, stack } = this.#options;
    if (!this.isLeader) return;
    await warnOnApiError(log, stack, async () => lease.release(leaseName, isFinal));
  }

  /**
   * Stops leading at once, calls `drain` to wait for the running writes, then releases the Lease.
   * @throws {ClusterError}
   */
  async handOver(lease: LeasePort, drain: () => Promise<void>): Promise<void> {
    const { leaseName, log, stack } = this.#options;
    if (isGroupLeaseName(leaseName)) {
      log.info("handing a group of child stacks over to another replica", {
        stack,
        lease: leaseName,
      });
    } else log.info("handing the stack over to another replica", { stack });
    this.#otherHolder = NEXT_HOLDER;
    this.stepDown();
    await drain();
    await lease.release(leaseName);
  }

  /** For a Lease that is no longer observed. */
  forgetOtherHolder(): void {
    this.#otherHolder = undefined;
  }

  /** Stops leading, and leaves the Lease as it is. */
  stepDown(): void {
    if (this.#leadsUntilMs === undefined) return;
    this.#leadsUntilMs = undefined;
    this.#report("lost");
  }

  #report(change: LeadershipChange): void {
    if (change !== "resumed") this.#term += 1;
    this.#options.onChange(change);
    for (const follower of this.#followers) follower.#report(change);
  }
}
