import pLimit from "p-limit";
import { isGroupLeaseName } from "../../core/config/children/lease-name.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort, LeaseState } from "../../ports/lease-port.ts";

/** How long one response serves all stacks of a group. */
const REUSE_MS = 500;

/**
 * Lets the stacks of a one-off command hold and release their Leases independently, although a
 * group of child stacks shares one Lease. Requests for that Lease are merged, and it is released
 * when no stack holds it any more.
 *
 * @returns a function that opens the port of one stack.
 */
export function shareLeases(lease: LeasePort, clock: ClockPort): () => LeasePort {
  const groups = new Map<string, SharedLease>();
  function groupOf(name: string): SharedLease {
    const group = groups.get(name) ?? new SharedLease(name, lease, clock);
    groups.set(name, group);
    return group;
  }
  return () => {
    const user = Symbol();
    return {
      hold: async (name, mayAcquire) =>
        isGroupLeaseName(name) ? groupOf(name).hold(user) : lease.hold(name, mayAcquire),
      release: async (name, isFinal) =>
        isGroupLeaseName(name) ? groupOf(name).release(user) : lease.release(name, isFinal),
      remove: async (name) => lease.remove(name),
      signal: async (name, signals) => lease.signal(name, signals),
    };
  };
}

class SharedLease {
  readonly #name: string;
  readonly #lease: LeasePort;
  readonly #clock: ClockPort;
  readonly #queue = pLimit(1);
  /** For each stack that holds the Lease: the value of `#acquisitionCount` at its last `hold`. */
  readonly #acquisitionByUser = new Map<symbol, number>();
  #acquisitionCount = 0;
  #lastResponse: { readonly state: Promise<LeaseState>; readonly atMs: number } | undefined;

  constructor(name: string, lease: LeasePort, clock: ClockPort) {
    this.#name = name;
    this.#lease = lease;
    this.#clock = clock;
  }

  async hold(user: symbol): Promise<LeaseState> {
    return this.#queue(async () => {
      const last = this.#lastResponse;
      const isRecent = last !== undefined && this.#clock.now() - last.atMs < REUSE_MS;
      const state = await (isRecent ? last.state : this.#renew());
      if (state.kind !== "held") {
        this.#acquisitionByUser.delete(user);
        return state;
      }
      const isAcquired = this.#acquisitionByUser.get(user) !== this.#acquisitionCount;
      this.#acquisitionByUser.set(user, this.#acquisitionCount);
      return { ...state, isAcquired };
    });
  }

  async release(user: symbol): Promise<void> {
    await this.#queue(async () => {
      this.#acquisitionByUser.delete(user);
      if (this.#acquisitionByUser.size > 0) return;
      this.#lastResponse = undefined;
      await this.#lease.release(this.#name);
    });
  }

  async #renew(): Promise<LeaseState> {
    const request = this.#lease.hold(this.#name);
    try {
      const state = await request;
      if (state.kind === "held" && state.isAcquired === true) this.#acquisitionCount += 1;
      return state;
    } finally {
      // A failure is shared too, so that the stacks do not wait for one time-out each.
      this.#lastResponse = { state: request, atMs: this.#clock.now() };
    }
  }
}
