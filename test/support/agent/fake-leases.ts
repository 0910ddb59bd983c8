import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { LeasePort, LeaseSignals, LeaseState } from "../../../src/ports/lease-port.ts";

/** As in `KubernetesLease`: how long after a renewal its holder may write, and others must wait. */
const LEASE_MS = { write: 8_000, expiry: 13_000 } as const;

/** The Leases that the processes of a test share. */
export class FakeLeases {
  readonly #clock: ClockPort;
  readonly #leases = new Map<string, { holder: string; expiresAtMs: number }>();
  readonly #signals = new Map<string, LeaseSignals>();
  readonly #lastHolders = new Map<string, string>();
  readonly #acquiredAtMs = new Map<string, number>();
  #count = 0;

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  holderOf(name: string): string | undefined {
    return this.#leases.get(name)?.holder;
  }

  /** The process that last acquired a Lease, even if it has released it since. */
  lastHolderOf(name: string): string | undefined {
    return this.#lastHolders.get(name);
  }

  lastAcquiredAtMs(name: string): number | undefined {
    return this.#acquiredAtMs.get(name);
  }

  /** Lets a dead process's Leases expire at once. */
  expire(holder: string): void {
    for (const name of this.#leases.keys()) this.#release(name, holder);
  }

  portOf(holder: string): LeasePort {
    return {
      hold: async (name, mayAcquire, signals) => {
        const state = this.#hold(name, holder, mayAcquire);
        if (state.kind === "held" && signals) this.#signal(name, signals);
        return { ...state, signals: this.#signals.get(name) };
      },
      release: async (name) => this.#release(name, holder),
      remove: async (name) => this.#release(name, holder),
      signal: async (name, signals) => this.#signal(name, signals),
    };
  }

  /**
   * A port that keeps track of the stacks' Leases that it holds, and reports their releases and removals. To it,
   * those in `foreignLeases` belong to a process outside the test.
   */
  join(onEvent: (event: string) => void) {
    this.#count += 1;
    const port = this.portOf(`replica-${this.#count}`);
    const [heldLeases, foreignLeases] = [new Set<string>(), new Set<string>()];
    const lease: LeasePort = {
      ...port,
      hold: async (name, mayAcquire, signals) => {
        const expiresAtMs = this.#clock.now() + LEASE_MS.expiry;
        if (foreignLeases.has(name)) await port.release(name);
        const state: LeaseState = foreignLeases.has(name)
          ? { kind: "not-held", holder: "other", expiresAtMs }
          : await port.hold(name, mayAcquire, signals);
        if (state.kind !== "held") heldLeases.delete(name);
        else if (!name.startsWith("lockstep.leader.")) heldLeases.add(name);
        return state;
      },
      async release(name) {
        await port.release(name);
        if (heldLeases.delete(name)) onEvent(`release ${name}`);
      },
      remove: async (name) => onEvent(`remove ${name}`),
    };
    return { lease, heldLeases, foreignLeases };
  }

  #hold(name: string, holder: string, mayAcquire = () => true): LeaseState {
    const nowMs = this.#clock.now();
    const { holder: other = "", expiresAtMs = nowMs } = this.#leases.get(name) ?? {};
    const isAcquired = other !== holder;
    if (isAcquired && nowMs < expiresAtMs) return { kind: "not-held", holder: other, expiresAtMs };
    if (isAcquired && !mayAcquire()) return { kind: "not-held", holder: "", expiresAtMs };
    this.#leases.set(name, { holder, expiresAtMs: nowMs + LEASE_MS.expiry });
    this.#lastHolders.set(name, holder);
    if (isAcquired) this.#acquiredAtMs.set(name, nowMs);
    return { kind: "held", renewBeforeMs: nowMs + LEASE_MS.write, isAcquired };
  }

  #signal(name: string, signals: LeaseSignals): void {
    this.#signals.set(name, { ...this.#signals.get(name), ...signals });
  }

  #release(name: string, holder: string): void {
    if (this.holderOf(name) === holder) this.#leases.delete(name);
  }
}
