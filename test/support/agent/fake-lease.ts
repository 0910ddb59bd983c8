import { ClusterError } from "../../../src/core/model/base/errors.ts";
import type { LeasePort, LeaseState } from "../../../src/ports/lease-port.ts";

/**
 * A Lease whose current state the test sets in `now`. With `undefined`, the server is unreachable.
 * `released` becomes true when the agent gives up the Lease.
 */
export function fakeLease(leaseState: {
  now: LeaseState | undefined;
}): LeasePort & { released: boolean } {
  return {
    released: false,
    async hold() {
      await Promise.resolve();
      if (leaseState.now === undefined) throw new ClusterError("unreachable", "down");
      return leaseState.now;
    },
    async release() {
      await Promise.resolve();
      this.released = true;
    },
    async remove() {
      await Promise.resolve();
    },
  };
}
