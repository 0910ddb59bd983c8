import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort, LeaseState } from "../../ports/lease-port.ts";
import type { Membership } from "./membership.ts";

/** How long a replica that already has its share waits for another one to take a free Lease. */
const FREE_LEASE_WAIT_MS = 12_000;
/** How long to stop handing stacks over after the other replicas left a stack without a leader. */
const HANDOVER_PAUSE_MS = 300_000;

/** Keeps the number of Leases that this replica holds at its share of the stacks. */
export class StackBalancer {
  readonly #membership: Membership;
  readonly #clock: ClockPort;
  /**
   * The Leases that this replica holds or is acquiring. Those being acquired count too, because all
   * stacks try to acquire theirs at once.
   */
  readonly #heldLeases = new Set<string>();
  readonly #freeSinceMs = new Map<string, number>();
  /** The Leases that are divided among the replicas. The Lease of a stack that is being removed is not. */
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

  /** Stops counting a Lease that the caller releases. */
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

  /** Whether a stack should be handed over now. */
  get hasSurplus(): boolean {
    return (
      this.#heldLeases.size > this.#membership.shareOf(this.#balancedLeases.size) &&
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
