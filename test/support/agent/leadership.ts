import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import { NO_LEASE, type Term } from "../../../src/agent/state/term.ts";
import { ClusterError } from "../../../src/core/model/base/errors.ts";

/** A term that lasts until the test changes it. */
export class FakeTerm implements Term {
  isValid = true;
  hasEnded = false;

  async confirm(): Promise<void> {
    if (this.hasEnded) throw new ClusterError("no-lease", NO_LEASE);
    if (!this.isValid) throw new ClusterError("unreachable", "the Lease cannot be renewed");
  }
}

/** Lets another process take the stack's Lease. */
export function loseLease({ setup }: Reconciler): void {
  Object.assign(setup.term, { isValid: false, hasEnded: true });
}

/** Makes the renewal of the Lease overdue, without another process taking it. */
export function expireLease({ setup }: Reconciler): void {
  setup.term.isValid = false;
}

export function renewLease({ setup }: Reconciler): void {
  setup.term.isValid = true;
}
