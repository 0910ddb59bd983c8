import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort, LeaseState } from "../../ports/lease-port.ts";
import type { Membership } from "./membership.ts";

/** How long a free Lease is left to the other replicas. */
const FREE_LEASE_WAIT_MS = 12_000;
/** How long to stop handing stacks over after the other replicas left a stack without a leader. */
const BACKOFF_MS = 300_000;

/** Keeps the number of Leases that this replica holds at its share of the stacks. */
export class StackBalancer {
  readonly #membership: Membership;
  readonly #stackCount: number;
  readonly #clock: ClockPort;
  /**
   * The Leases that this replica holds or is acquiring. Those being acquired count too, because all
   * stacks try to acquire theirs at once.
   */
  readonly #heldLeases = new Set<string>();
  readonly #freeSinceMs = new Map<string, number>();
  #handoverPausedUntilMs = 0;

  constructor(membership: Membership, stackCount: number, clock: ClockPort) {
    this.#membership = membership;
    this.#stackCount = stackCount;
    this.#clock = clock;
  }

  /**
   * Like `lease.hold`, but a replica that already has its share first leaves a free Lease to the
   * others for a while.
   */
  async hold(lease: LeasePort, name: string): Promise<LeaseState> {
    const state = await lease.hold(name, () => this.#reserve(name));
    if (state.kind === "held") this.#heldLeases.add(name);
    else this.#heldLeases.delete(name);
    if (state.kind === "held" || state.holder !== "") this.#freeSinceMs.delete(name);
    return state;
  }

  /** Whether a stack should be handed over now. */
  get hasSurplus(): boolean {
    return (
      this.#heldLeases.size > this.#membership.shareOf(this.#stackCount) &&
      this.#clock.now() >= this.#handoverPausedUntilMs &&
      this.#membership.arePeersReady
    );
  }

  /**
   * Gives up a Lease if this replica holds too many. If it returns true, the caller must release
   * the Lease.
   */
  dropIfSurplus(name: string): boolean {
    return this.hasSurplus && this.#heldLeases.delete(name);
  }

  #reserve(name: string): boolean {
    this.#heldLeases.delete(name);
    if (this.#heldLeases.size >= this.#membership.shareOf(this.#stackCount)) {
      const nowMs = this.#clock.now();
      const sinceMs = this.#freeSinceMs.get(name) ?? nowMs;
      this.#freeSinceMs.set(name, sinceMs);
      if (nowMs - sinceMs < FREE_LEASE_WAIT_MS) return false;
      this.#handoverPausedUntilMs = nowMs + BACKOFF_MS;
    }
    this.#heldLeases.add(name);
    return true;
  }
}
