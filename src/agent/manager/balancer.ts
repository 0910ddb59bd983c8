import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort, LeaseState } from "../../ports/lease-port.ts";
import type { Membership } from "./membership.ts";

/** How long a replica that already has its share waits for another one to take a free Lease. */
const FREE_LEASE_WAIT_MS = 12_000;
/** How long handovers pause after this replica had to take a free Lease beyond its share. */
const HANDOVER_PAUSE_MS = 300_000;

/** Limits this replica to its share of the Leases. */
export class StackBalancer {
  readonly #membership: Membership;
  readonly #clock: ClockPort;
  /**
   * The Leases that this replica holds or is acquiring. Those being acquired count too, because all
   * stacks try to acquire theirs at once.
   */
  readonly #heldLeases = new Set<string>();
  readonly #freeSinceMs = new Map<string, number>();
  /** The Leases to divide among the replicas. A removed stack's Lease is not among them. */
  #balancedLeases: ReadonlySet<string> = new Set();
  #handoverPausedUntilMs = 0;

  constructor(membership: Membership, clock: ClockPort) {
    this.#membership = membership;
    this.#clock = clock;
  }

  setLeases(names: readonly string[]): void {
    const previous = this.#balancedLeases;
    this.#balancedLeases = new Set(names);
    for (const name of previous) if (!this.#balancedLeases.has(name)) this.drop(name);
  }

  /** Stops counting a Lease as held. It does not release the Lease. */
  drop(name: string): void {
    this.#heldLeases.delete(name);
    this.#freeSinceMs.delete(name);
  }

  /**
   * Like `lease.hold`, but a replica that already has its share first leaves a free Lease to the
   * others for a while.
   */
  async hold(lease: LeasePort, name: string): Promise<LeaseState> {
    const state = await lease.hold(name, () => this.#tryReserve(name));
    if (state.kind === "held" && this.#balancedLeases.has(name)) this.#heldLeases.add(name);
    else this.#heldLeases.delete(name);
    if (state.kind === "held" || state.holder !== "") this.#freeSinceMs.delete(name);
    return state;
  }

  /** Whether a Lease should be handed over now. */
  get hasSurplus(): boolean {
    return (
      this.#heldLeases.size > this.#membership.shareOf(this.#balancedLeases.size) &&
      this.#clock.now() >= this.#handoverPausedUntilMs &&
      this.#membership.arePeersReady
    );
  }

  /** Stops counting a Lease if `hasSurplus`. @returns whether the caller must release it. */
  dropIfSurplus(name: string): boolean {
    return this.hasSurplus && this.#heldLeases.delete(name);
  }

  #tryReserve(name: string): boolean {
    if (!this.#balancedLeases.has(name)) return false;
    this.#heldLeases.delete(name);
    if (this.#heldLeases.size >= this.#membership.shareOf(this.#balancedLeases.size)) {
      const nowMs = this.#clock.now();
      const sinceMs = this.#freeSinceMs.get(name) ?? nowMs;
      this.#freeSinceMs.set(name, sinceMs);
      if (nowMs - sinceMs < FREE_LEASE_WAIT_MS) return false;
      this.#handoverPausedUntilMs = nowMs + HANDOVER_PAUSE_MS;
    }
    this.#heldLeases.add(name);
    return true;
  }
}
