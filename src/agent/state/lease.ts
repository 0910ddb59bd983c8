import { ClusterError } from "../../core/model/base/errors.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort, LeaseState } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";

/** It is half the time for which a renewal allows writes, so that one failed renewal does not stop them. */
export const RENEW_MS = 4_000;

/**
 * How often another's Lease is read while its renewal is due. Its duration counts from the moment at which a
 * renewal is seen, so seeing it late would delay a takeover.
 */
export const POLL_MS = 1_000;

export interface LeaseDeps {
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly lease: LeasePort;
}

/** One Lease, as this process last saw it. */
export class Lease {
  readonly name: string;
  /** When the next `poll` is due. */
  dueAtMs = 0;
  readonly #deps: LeaseDeps;
  #state: LeaseState | undefined;
  #error: ClusterError | undefined;
  #readAtMs = -Infinity;
  #renewalSeenAtMs = -Infinity;

  constructor(name: string, deps: LeaseDeps) {
    this.name = name;
    this.#deps = deps;
  }

  /** Whether the API server's last response named this process as the holder. A renewal may be overdue. */
  get isHeld(): boolean {
    return this.#state?.kind === "held";
  }

  /** When writes must stop, unless the Lease is renewed. Infinite if it is not held. */
  get renewBeforeMs(): number {
    return this.#state?.kind === "held" ? this.#state.renewBeforeMs : Infinity;
  }

  /** Empty if the Lease is free, and `undefined` if it is ours or has not been read. */
  get otherHolder(): string | undefined {
    return this.#state?.kind === "not-held" ? this.#state.holder : undefined;
  }

  /** Whether another process has renewed the Lease so recently that it may still write. */
  get isRenewedByOther(): boolean {
    const ageMs = this.#deps.clock.now() - this.#renewalSeenAtMs;
    return (this.otherHolder ?? "") !== "" && ageMs < 2 * RENEW_MS;
  }

  /** Why the last request failed. */
  get error(): ClusterError | undefined {
    return this.#error;
  }

  get signals(): NonNullable<LeaseState["signals"]> {
    return this.#state?.signals ?? {};
  }

  /**
   * Renews or reads the Lease, or acquires a free one if `mayAcquire`. An API error is only logged.
   * @returns `lost` if it was ours, and another process may have had it since.
   */
  async poll(mayAcquire: () => boolean, signals?: Lease["signals"]): Promise<"lost" | undefined> {
    const { clock, lease } = this.#deps;
    const previous = this.#state;
    const state = await this.#send(async () => lease.hold(this.name, mayAcquire, signals));
    const nowMs = clock.now();
    if (state === undefined) {
      this.dueAtMs = nowMs + (this.isHeld && nowMs < this.renewBeforeMs ? POLL_MS : RENEW_MS);
      return undefined;
    }
    this.#state = state;
    this.dueAtMs = nowMs + RENEW_MS;
    if (state.kind === "not-held") {
      const isRenewed =
        previous?.kind === "not-held" &&
        state.holder !== "" &&
        state.expiresAtMs > previous.expiresAtMs;
      // After an outage or a freeze, the renewal may be as old as the previous read.
      if (isRenewed) this.#renewalSeenAtMs = Math.min(nowMs, this.#readAtMs + RENEW_MS);
      const expiryMs = state.expiresAtMs > nowMs ? state.expiresAtMs + 10 : Infinity;
      this.dueAtMs = Math.min(expiryMs, nowMs + (isRenewed ? RENEW_MS - POLL_MS : POLL_MS));
    }
    this.#readAtMs = nowMs;
    const isKept = state.kind === "held" && state.isAcquired !== true;
    return previous?.kind === "held" && !isKept ? "lost" : undefined;
  }

  /** An API error is only logged, because the Lease expires by itself. */
  async release(isFinal = false): Promise<void> {
    if (!this.isHeld) return;
    this.#state = undefined;
    await this.#send(async () => this.#deps.lease.release(this.name, isFinal));
  }

  /** @returns whether the signals were stored. */
  async signal(signals: Lease["signals"]): Promise<boolean> {
    await this.#send(async () => this.#deps.lease.signal(this.name, signals));
    return this.#error === undefined;
  }

  async #send<Result>(request: () => Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await request();
      this.#error = undefined;
      return result;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const { code, message } = error;
      if (message !== this.#error?.message) this.#deps.log.warn(message, { code });
      this.#error = error;
      return undefined;
    }
  }
}
