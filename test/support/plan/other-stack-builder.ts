import type { OtherStack, OtherStackLists } from "../../../src/core/plan/model/snapshot.ts";

/**
 * Another stack, `billing`, renamed from `invoices`. It has no manifests and no rollout statuses.
 */
export function billingStack(overrides: Partial<OtherStack> = {}): OtherStack {
  return {
    name: "billing",
    applySetId: "applyset-billing-v1",
    earlierApplySetIds: new Set(["applyset-invoices-v1"]),
    keys: new Set(),
    manifests: [],
    associations: [],
    rollouts: new Map(),
    pruneBlockersByOrphan: new Map(),
    ...overrides,
  };
}

/** A snapshot's `otherStacks`, in which both lists have all of these stacks. */
export function listsOf(stacks: readonly OtherStack[]): OtherStackLists {
  return { all: () => stacks, referring: () => stacks };
}
