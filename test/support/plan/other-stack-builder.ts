import type { OtherStack } from "../../../src/core/plan/model/snapshot.ts";

/** Another stack, `billing`, renamed from `invoices`. It is not open, and has nothing in Git. */
export function billingStack(overrides: Partial<OtherStack> = {}): OtherStack {
  return {
    name: "billing",
    applySetId: "applyset-billing-v1",
    earlierApplySetIds: new Set(["applyset-invoices-v1"]),
    keys: new Set(),
    manifests: [],
    associations: [],
    rollouts: new Map(),
    waiting: new Map(),
    ...overrides,
  };
}
