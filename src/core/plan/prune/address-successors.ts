import { isJsonEqual } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { dryRunRecreation } from "../apply/recreate.ts";
import type { PlanContext, Queried } from "../context/plan-context.ts";
import { withoutAllocatedAddresses } from "../desired/request-body.ts";
import type { ObjectPlan, Query } from "../model/plan.ts";
import type { Dependents, Orphan } from "./dependents.ts";
import { findHeldBehind } from "./unfinished-rollouts.ts";

/**
 * For each orphaned Service, the Service in Git that is rejected only because it needs the same
 * node port or cluster IP. Objects that switch to the new Service are held until the old one is
 * gone, so they must not hold the old one's prune.
 */
export function findAddressSuccessors(
  prunable: readonly Orphan[],
  context: PlanContext,
): Queried<ReadonlyMap<ObjectKey, ObjectKey>> {
  const queries: Query[] = [];
  const orphanedServices = prunable.filter(({ object }) => kindKey(idOf(object)) === "Service");
  const successors = new Map<ObjectKey, ObjectKey>();
  for (const { ref } of orphanedServices.length === 0 ? [] : context.findPlans(isRejectedService)) {
    const item = context.states.get(objectKey(ref.id));
    if (item === undefined) continue;
    const { created } = item.wanted;
    const addressHolders = orphanedServices.filter(
      ({ object }) => !isJsonEqual(withoutAllocatedAddresses(created, object), created),
    );
    if (addressHolders.length === 0) continue;
    const bodyWithoutAddresses = addressHolders.reduce(
      (body, { object }) => withoutAllocatedAddresses(body, object),
      created,
    );
    // Delete the old Service only if the API server would accept the new one without the node ports
    // and cluster IPs that the old one holds.
    const desired = { ...item.wanted, created: bodyWithoutAddresses };
    const dryRunCreate = dryRunRecreation(item, desired, context);
    queries.push(...dryRunCreate.queries);
    if (dryRunCreate.value?.kind !== "created") continue;
    for (const { key } of addressHolders) successors.set(key, item.key);
  }
  return { value: successors, queries };
}

function isRejectedService({ ref, error, blockers, mode }: ObjectPlan): boolean {
  return (
    kindKey(ref.id) === "Service" &&
    error?.code === "invalid" &&
    blockers.length === 0 &&
    mode.mode === "enforce"
  );
}

/**
 * Leaves out a dependent of an orphaned Service if only its live object refers to that Service, and
 * its change is held behind the Service's successor.
 */
export function withoutDependentsAwaitingSuccessor(
  dependents: Dependents,
  successors: ReadonlyMap<ObjectKey, ObjectKey>,
  context: PlanContext,
): Dependents {
  const result = new Map(dependents);
  for (const [orphan, successor] of successors) {
    const heldKeys = new Set(
      [...findHeldBehind(context, [successor])].map(({ ref }) => objectKey(ref.id)),
    );
    const remaining = dependents
      .get(orphan)
      ?.filter(({ id, isInGit }) => isInGit || !heldKeys.has(objectKey(id)));
    result.set(orphan, remaining ?? []);
  }
  return result;
}
