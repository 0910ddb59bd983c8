import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";

/** Gives the stack's Lease to this process, or to another process if `isLeader` is false. */
export function setLeader({ elector }: Reconciler, isLeader: boolean): void {
  elector.observe(
    isLeader
      ? { kind: "held", renewBeforeMs: Number.MAX_SAFE_INTEGER }
      : { kind: "not-held", holder: "other", expiresAtMs: 0 },
  );
}

/** Expires the Lease, without another process taking it. */
export function expireLease({ elector, setup }: Reconciler): void {
  elector.observe({ kind: "held", renewBeforeMs: setup.ports.clock.now() });
}
