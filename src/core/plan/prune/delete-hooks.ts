// When the delete hooks of a removed child run. In each phase, they are the child's only manifests.

import { type Hook, hookEventsOf } from "../../manifests/hook-annotations.ts";
import type { Manifest, Warning } from "../../manifests/manifest.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import { compareUtf16 } from "../../model/base/text.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { PRUNE_TRAILER } from "../../state/objects/state-config-map.ts";
import type { PendingDeleteHooks, RemovalStage } from "../model/family.ts";
import type { ObjectPlan, Plan } from "../model/plan.ts";
import { findStackWithKey, type Snapshot } from "../model/snapshot.ts";
import type { Orphan } from "./dependents.ts";
import { ENCLOSING_KINDS, findAbandonedData, leavesData } from "./removal.ts";

/** An annotation on the state ConfigMap: `skip`, or the keys of the hooks that a user confirms. */
export const DELETE_HOOKS_ANNOTATION = "lockstep.dev/delete-hooks";

export function describeAnnotating(value: string, { rules }: Snapshot): string {
  return `annotate ConfigMap ${stackObjectName(rules.name)} with ${DELETE_HOOKS_ANNOTATION}=${value}`;
}

/**
 * The manifests of a phase, sorted by key. A support object does not replace a main object that
 * is still there.
 */
export function selectPhase(
  hooks: readonly Manifest[],
  phase: Hook["phase"],
  applied: readonly Manifest[],
): readonly Manifest[] {
  const mainKeys = new Set(applied.flatMap(({ id, hook }) => (hook ? [] : objectKey(id))));
  return hooks
    .filter(({ hook }) => hook?.phase === phase)
    .filter(
      ({ id, hook }) => phase === "post" || hook?.isTask === true || !mainKeys.has(objectKey(id)),
    )
    .toSorted((a, b) => compareUtf16(objectKey(a.id), objectKey(b.id)));
}

/**
 * Whether the removal deletes a main object, and no other stack takes one over. A closed environment does not
 * wait for the confirmation of its hooks, and goes without them.
 */
export function isUninstall(
  hooks: PendingDeleteHooks,
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): boolean {
  const { appliedIds } = hooks;
  const isClosing = snapshot.family?.removal?.closing !== undefined;
  if (isClosing && findEndangered(hooks, orphans, snapshot) !== undefined) return false;
  // Unrelated stacks share Namespaces and CRDs.
  const isMoving = [...appliedIds, ...orphans.map(({ ref }) => ref.id)].some(
    (id) => !ENCLOSING_KINDS.has(kindKey(id)) && findStackWithKey(objectKey(id), snapshot),
  );
  return (
    !isMoving &&
    orphans.some(
      ({ keepReason, object }) =>
        keepReason === undefined && hookEventsOf(object, snapshot.rules.profile).length === 0,
    )
  );
}

export function explainBlockedHooks(snapshot: Snapshot): string | undefined {
  const { obstacle, keys = [] } = snapshot.deleteHooks ?? {};
  if (obstacle === undefined) return undefined;
  return `the delete hook ${keys.join(", ")} cannot run: ${obstacle}. To go on without it, ${describeAnnotating("skip", snapshot)}`;
}

/** What no orphan's reason shows: the hooks in a preview, and an obstacle after the last prune. */
export function warnOfDeleteHooks(
  orphans: Plan["orphans"],
  snapshot: Snapshot,
): readonly Warning[] {
  const isPreviewed = orphans.some(({ startsDeleteHooks, step }) => startsDeleteHooks && step);
  const what = isPreviewed
    ? `the removal runs ${snapshot.deleteHooks?.keys.join(", ")}`
    : explainBlockedHooks(snapshot);
  return what === undefined ? [] : [{ where: "delete hooks", what }];
}

/** Names data or a CRD that Lockstep keeps, and that an unconfirmed hook may be written to delete. */
function findEndangered(
  hooks: PendingDeleteHooks,
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): string | undefined {
  if (hooks.stage !== "due" || hooks.isConfirmed) return undefined;
  const pruned = new Set(orphans.flatMap(({ key, keepReason }) => (keepReason ? [] : key)));
  const [kept] = [
    ...findAbandonedData(orphans, snapshot)
      .filter((each) => leavesData(each, snapshot))
      .map(({ key }) => `the data of ${key}`),
    ...hooks.appliedIds
      .filter((id) => isCrd(id))
      .map(objectKey)
      .filter((key) => !pruned.has(key)),
  ];
  return kept;
}

export function explainUnconfirmedHooks(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): string | undefined {
  const hooks = snapshot.deleteHooks;
  if (hooks === undefined || hooks.obstacle !== undefined) return undefined;
  const kept = findEndangered(hooks, orphans, snapshot);
  if (kept === undefined || !isUninstall(hooks, orphans, snapshot)) return undefined;
  const trailers = hooks.keys.map((key) => `"${PRUNE_TRAILER}: ${key}"`).join(" and ");
  return `Lockstep keeps ${kept}, which the delete hook ${hooks.keys.join(", ")} may destroy: to run it, add the commit trailer ${trailers}, or ${describeAnnotating(hooks.keys.join(), snapshot)}; to go on without it, use the value skip`;
}

/**
 * The stage after a plan; `undefined` if it stays the same.
 * @param isRemoved Whether another stack is being removed too. It may be waiting for this one.
 */
export function findNextStage(
  plan: Plan,
  snapshot: Snapshot,
  isRemoved: (stack: string) => boolean,
): RemovalStage | undefined {
  const { deleteHooks, listFailed } = snapshot;
  const { orphans } = plan;
  switch (deleteHooks?.stage) {
    case undefined:
      return undefined;
    case "due": {
      const mayStay = orphans.some(
        ({ confirm, keptAs, blockingStacks }) =>
          confirm !== undefined || keptAs === "held" || !blockingStacks.every(isRemoved),
      );
      const isReady = !mayStay && orphans.some(({ startsDeleteHooks }) => startsDeleteHooks);
      return isReady ? "pre-delete" : undefined;
    }
    case "pre-delete":
      return hasPhaseEnded(plan, snapshot) ? "prune" : undefined;
    case "prune": {
      const isPruned = orphans.every((each) => each.action === "keep" || each.startsDeleteHooks);
      if (!isPruned || listFailed.size > 0) return undefined;
      return deleteHooks.hasPostHooks ? "post-delete" : "done";
    }
    case "post-delete":
      return hasPhaseEnded(plan, snapshot) ? "done" : undefined;
  }
}

function hasPhaseEnded(plan: Plan, { deleteHooks, desired }: Snapshot): boolean {
  if (deleteHooks?.obstacle !== undefined) return false;
  const hooks = new Map(desired.manifests.map(({ id, hook }) => [objectKey(id), hook]));
  return plan.objects.every((each) => hasEnded(each, hooks.get(objectKey(each.ref.id))));
}

/** Argo CD waits until a support object is healthy, and Helm only until it exists. */
function hasEnded({ phase, step, error }: ObjectPlan, hook: Hook | undefined): boolean {
  if ((step ?? error) !== undefined) return false;
  if (phase === "Done" || hook?.isTask === true) return phase === "Done";
  return hook?.tool === "argo"
    ? phase === "Ready"
    : !["Pending", "DelayingChanges"].includes(phase);
}
