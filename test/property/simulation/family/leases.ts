import { recordedLeaseNameOf } from "../../../../src/core/config/children/lease-name.ts";
import { setOrDelete } from "../../../../src/core/model/base/collections.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import type { Heartbeat, LeasePort, LeaseState } from "../../../../src/ports/lease-port.ts";

/** As in `KubernetesLease`: how long after a renewal its holder may write, and others must wait. */
const LEASE_MS = { write: 8_000, expiry: 13_000 } as const;

/** The Leases that the replicas share. */
export class SimLeases {
  /** Called when a replica has acquired any Lease. */
  onAcquired: (replicaId: string) => void = () => undefined;
  readonly #clock: ClockPort;
  readonly #leases = new Map<string, { readonly holder: string; readonly expiresAtMs: number }>();
  readonly #lastHolders = new Map<string, string>();
  readonly #heartbeats = new Map<string, Heartbeat>();

  constructor(clock: ClockPort) {
    this.#clock = clock;
  }

  holderOf(stack: string): string | undefined {
    return this.#leases.get(leaseNameOf(stack))?.holder;
  }

  /** The replica that last acquired a stack's Lease, even if it has released it since. */
  lastHolderOf(stack: string): string | undefined {
    return this.#lastHolders.get(leaseNameOf(stack));
  }

  /** Lets a dead replica's Leases and heartbeat expire at once. */
  expire(replicaId: string): void {
    for (const name of this.#leases.keys()) this.#release(name, replicaId);
    this.#heartbeats.delete(replicaId);
  }

  portOf(replicaId: string): LeasePort {
    return {
      replicaId,
      hold: async (name, mayAcquire) => this.#hold(name, replicaId, mayAcquire),
      release: async (name) => this.#release(name, replicaId),
      remove: async (name) => this.#release(name, replicaId),
      writeHeartbeats: async (changes) => {
        for (const [id, heartbeat] of changes) setOrDelete(this.#heartbeats, id, heartbeat);
        return new Map(this.#heartbeats);
      },
    };
  }

  #hold(name: string, replicaId: string, mayAcquire = () => true): LeaseState {
    const nowMs = this.#clock.now();
    const { holder = "", expiresAtMs = nowMs } = this.#leases.get(name) ?? {};
    const isAcquired = holder !== replicaId;
    if (isAcquired && nowMs < expiresAtMs) return { kind: "not-held", holder, expiresAtMs };
    if (isAcquired && !mayAcquire()) return { kind: "not-held", holder: "", expiresAtMs };
    this.#leases.set(name, { holder: replicaId, expiresAtMs: nowMs + LEASE_MS.expiry });
    this.#lastHolders.set(name, replicaId);
    if (isAcquired) this.onAcquired(replicaId);
    return { kind: "held", renewBeforeMs: nowMs + LEASE_MS.write, isAcquired };
  }

  #release(name: string, replicaId: string): void {
    if (this.#leases.get(name)?.holder === replicaId) this.#leases.delete(name);
  }
}

function leaseNameOf(stack: string): string {
  return recordedLeaseNameOf(stack, stack === "prod" ? undefined : "prod");
}
