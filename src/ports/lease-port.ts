/** Leader election, with a Lease per stack or group of children. Methods throw `ClusterError`. */
export interface LeasePort {
  /** Identifies this process among the agent's replicas. */
  readonly replicaId: string;
  /**
   * Renews our Lease, acquires a free or expired one, or reports its holder.
   *
   * @param mayAcquire Called when the Lease is free or expired. If it returns false, the state is
   * `not-held` with an empty holder.
   */
  hold(name: string, mayAcquire?: () => boolean): Promise<LeaseState>;
  /** Sets or removes heartbeats by replica id, and returns those of all replicas. */
  writeHeartbeats(
    changes: ReadonlyMap<string, Heartbeat | undefined>,
  ): Promise<ReadonlyMap<string, Heartbeat>>;
  /**
   * Releases the Lease if we hold it.
   * @param isFinal Whether no successor is expected, as after a one-off command.
   */
  release(name: string, isFinal?: boolean): Promise<void>;
  /** Deletes the Lease if we hold it, or if it has no holder. */
  remove(name: string): Promise<void>;
}

/** What a replica of the agent regularly writes to tell the others that it is alive. */
export interface Heartbeat {
  /**
   * Identifies the set of stacks that the replica is configured with. Stacks are distributed only
   * among replicas with the same group.
   */
  readonly group: string;
  /** Changes with each heartbeat, which shows that the replica is alive. */
  readonly sequence: number;
  /**
   * The number of stacks whose source the replica can read. A replica hands no stacks over while a
   * peer's number is lower than its own.
   */
  readonly readable: number;
  /**
   * The number of webhooks that the replica has accepted. A change tells the other replicas that a
   * webhook arrived.
   */
  readonly webhooks: number;
}

export type LeaseState = LeaseHolder & {
  /**
   * Whether the Lease was deleted or replaced by an older state, which suggests that the cluster was
   * rebuilt or restored.
   */
  readonly wasReset?: boolean;
};

type LeaseHolder =
  | {
      readonly kind: "held";
      /**
       * The holder must stop writing at this time (epoch milliseconds), unless it has renewed the
       * Lease.
       */
      readonly renewBeforeMs: number;
      /**
       * Whether this call acquired the Lease. If so, another process may have written the stack
       * before.
       */
      readonly isAcquired?: boolean;
    }
  | { readonly kind: "not-held"; readonly holder: string; readonly expiresAtMs: number };
