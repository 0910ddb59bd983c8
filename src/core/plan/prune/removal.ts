import { appliedDigestOf } from "../../manifests/inputs/render-digest.ts";
import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Plan } from "../model/plan.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { findDataLoss, holdsData } from "../policy/data-loss.ts";
import type { Orphan } from "./dependents.ts";

/** These hold no data of their own, so they matter only if they are deleted. */
const CONTAINER_KINDS: ReadonlySet<string> = new Set([
  "CustomResourceDefinition.apiextensions.k8s.io",
  "Namespace",
]);

/** The orphans that hold data and do not move to another stack, whether they are pruned or kept. */
export function findDataHolders(orphans: readonly Orphan[], snapshot: Snapshot): readonly Orphan[] {
  return orphans.filter(
    ({ key, ref, object, keepReason }) =>
      holdsData(object, snapshot.rules) &&
      (keepReason === undefined ||
        (!CONTAINER_KINDS.has(kindKey(ref.id)) && findSuccessor(key, snapshot) === undefined)),
  );
}

/** Whether data stays in the cluster after a removed child's prune, as a StatefulSet's claims do. */
export function leavesData(orphans: readonly Orphan[], snapshot: Snapshot): boolean {
  if (snapshot.family?.removal === undefined) return false;
  return findDataHolders(orphans, snapshot).some(({ ref, object, keepReason }) => {
    if (kindKey(ref.id) === "StatefulSet.apps" && claimTemplatesOf(object).length === 0) {
      return false;
    }
    return keepReason !== undefined || findDataLoss(object, snapshot.rules) === undefined;
  });
}

/** `leavesData` for a finished plan. */
export function planLeavesData(plan: Plan, snapshot: Snapshot): boolean {
  const orphans = plan.orphans.flatMap(({ ref, action, reason }) => {
    const key = objectKey(ref.id);
    const object = findLive(key, snapshot);
    return object ? [{ key, ref, object, keepReason: action === "keep" ? reason : undefined }] : [];
  });
  return leavesData(orphans, snapshot);
}

/**
 * Keeps the rendered Secrets of a removed child that leaves data behind. A generated password exists
 * only in its Secret, and a chart that is installed again would generate one that does not open the data.
 */
export function keepPasswords(orphans: readonly Orphan[], snapshot: Snapshot): readonly Orphan[] {
  if (snapshot.family?.removal?.leavesData !== true && !leavesData(orphans, snapshot)) {
    return orphans;
  }
  return orphans.map((each) => {
    const isRendered =
      kindKey(each.ref.id) === "Secret" && appliedDigestOf(each.object) !== undefined;
    const keepReason =
      each.keepReason ?? "it may have the password of data that stays in the cluster";
    return isRendered ? { ...each, keepReason } : each;
  });
}

/** The orphans that another stack has in Git, with the name of that stack. */
export function findMoves({ orphans }: Plan, snapshot: Snapshot): ReadonlyMap<ObjectKey, string> {
  return new Map(
    orphans.flatMap(({ ref, action }) => {
      const key = objectKey(ref.id);
      const successor = action === "keep" ? findSuccessor(key, snapshot) : undefined;
      return successor === undefined ? [] : [[key, successor] as const];
    }),
  );
}

function findSuccessor(key: ObjectKey, { otherStacks }: Snapshot): string | undefined {
  return otherStacks.all().find(({ keys }) => keys?.has(key) === true)?.name;
}
