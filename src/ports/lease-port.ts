/** Who may write to a stack: one Kubernetes Lease (coordination.k8s.io/v1) per stack. Throws `ClusterError`. */
export interface LeasePort {
  /** This process among the heartbeats. */
  readonly replicaId: string;
  /**
   * Renews our own Lease, acquires a free or expired one, or says who holds it.
   *
   * @param mayAcquire Asked when the Lease is free. If it declines, the state is `taken` with an empty holder.
   */
  hold(name: string, mayAcquire?: () => boolean): Promise<LeaseState>;
  /** Sets or removes heartbeats by replica id, and returns those of all replicas. */
  writeHeartbeats(
    changes: ReadonlyMap<string, Heartbeat | undefined>,
  ): Promise<ReadonlyMap<string, Heartbeat>>;
  /** Gives our own Lease back; nothing happens when it is not ours. */
  release(name: string): Promise<void>;
  /** Deletes a Lease that is our own or names no holder; nothing happens to one that names somebody else. */
  remove(name: string): Promise<void>;
}

export interface Heartbeat {
  /** The same for replicas that run the same stacks. */
  readonly group: string;
  readonly sequence: number;
  /** The number of stacks whose source the replica can read. */
  readonly readable: number;
  /** The number of webhooks that it has accepted. */
  readonly webhooks: number;
}

export type LeaseState = Ownership & {
  /** The Lease vanished or went back in time, so the cluster may have been rebuilt or restored. */
  readonly wasReset?: boolean;
};

type Ownership =
  | {
      readonly kind: "held";
      readonly renewBeforeMs: number;
      /** The Lease was not ours until this call, so another process may have written the stack. */
      readonly isAcquired?: boolean;
    }
  | { readonly kind: "taken"; readonly holder: string; readonly expiresAtMs: number };
