/** Leader election, with a Lease for the agent, and one per stack or group of children. Methods throw `ClusterError`. */
export interface LeasePort {
  /**
   * Renews our Lease, acquires a free or expired one, or reports its holder.
   *
   * @param mayAcquire Called when the Lease is free or expired. If it returns false, the state is
   * `not-held` with an empty holder.
   * @param signals Stored in the same write as the renewal or acquisition.
   */
  hold(name: string, mayAcquire?: () => boolean, signals?: LeaseSignals): Promise<LeaseState>;
  /** Stores signals on an existing Lease, even if another process holds it. Other signals are unchanged. */
  signal(name: string, signals: LeaseSignals): Promise<void>;
  /**
   * Releases the Lease if we hold it.
   * @param isFinal Whether no successor is expected, as after a one-off command.
   */
  release(name: string, isFinal?: boolean): Promise<void>;
  /** Deletes the Lease if we hold it, or if it has no holder. */
  remove(name: string): Promise<void>;
}

/** Each signal is an annotation with this prefix. It is no part of the spec, so it renews nothing. */
export const SIGNAL_PREFIX = "lockstep.dev/signal-";

/** What the replicas of an agent tell each other through the leader's Leases. */
export interface LeaseSignals {
  /** From a standby. It changes when a webhook has arrived there. */
  readonly webhook?: string | undefined;
  /** From the leader: the number of top-level stacks that cannot start or fetch. */
  readonly failing?: string | undefined;
  /** From a standby with fewer such stacks: their number, then a value that changes with each request. */
  readonly takeover?: string | undefined;
  /** From the leader, on a top-level stack's Lease: the stacks whose stored "in sync" must not be shown. */
  readonly unconfirmed?: string | undefined;
  /** From the leader, on the Lease of a stack or group: the errors that keep them from storing a status. */
  readonly refused?: string | undefined;
}

export type LeaseState = { readonly signals?: LeaseSignals } & (
  | {
      readonly kind: "held";
      /**
       * The holder must stop writing at this time (epoch milliseconds), unless it has renewed the
       * Lease.
       */
      readonly renewBeforeMs: number;
      /** Whether the Lease was acquired, or set back by a restore. Others may have written the stack before. */
      readonly isAcquired?: boolean;
    }
  | { readonly kind: "not-held"; readonly holder: string; readonly expiresAtMs: number }
);
