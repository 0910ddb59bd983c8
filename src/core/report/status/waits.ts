import type { UnenforcedPaths } from "../../drift/fights/summary.ts";
import { textAt } from "../../model/object/json.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import type { Plan } from "../../plan/model/plan.ts";
import { belongsToStack, findLive, keysOf, type Snapshot } from "../../plan/model/snapshot.ts";
import { findOwner } from "../../plan/policy/owner.ts";

/**
 * The other stacks that this one waits for. Each blocks a prune, is about to take over an orphan,
 * or has an object that blocks a write.
 */
export function findAwaitedStacks(plan: Plan, snapshot: Snapshot): ReadonlySet<string> {
  const blockerKeys = [...findBlockerTargets(plan)]
    .filter(([key, id]) => mayBelongToOtherStack(key, id, snapshot))
    .map(([key]) => key);
  const otherStacks = blockerKeys.length === 0 ? [] : snapshot.otherStacks.all();
  const blockingStacks = otherStacks.filter((otherStack) =>
    blockerKeys.some((key) => {
      const object = otherStack.rollouts?.get(key)?.object ?? findLive(key, snapshot);
      return object !== undefined && belongsToStack(object, otherStack);
    }),
  );
  return new Set([
    ...plan.orphans.flatMap((orphan) => orphan.movingTo ?? orphan.blockingStacks),
    ...blockingStacks.map(({ name }) => name),
  ]);
}

/**
 * A cheap check that avoids searching the other stacks. Most blockers point to this stack's own
 * objects.
 */
function mayBelongToOtherStack(key: ObjectKey, id: ObjectId, snapshot: Snapshot): boolean {
  if (snapshot.members.has(key) || kindKey(id) === "Stack") return false;
  if (!isInGit(key, snapshot)) return true;
  const live = findLive(key, snapshot);
  return live !== undefined && findOwner(live, snapshot.rules).kind === "other";
}

function isInGit(key: ObjectKey, { desired, memos }: Snapshot): boolean {
  return memos.call(keysOf, desired.manifests).has(key);
}

/** The unmanaged objects that block a write. The agent watches them by name instead of polling. */
export function findUnmanagedBlockers(plan: Plan, snapshot: Snapshot): readonly ObjectRef[] {
  return [...findBlockerTargets(plan)].flatMap(([key, id]) => {
    const ref = isInGit(key, snapshot) ? undefined : refOf(id, snapshot);
    return ref !== undefined && isUnmanaged(key, snapshot) ? [ref] : [];
  });
}

/**
 * The targets of all blockers. Sync waves produce many blockers with few targets, so ids are
 * deduplicated before their keys are computed.
 */
function findBlockerTargets({ active }: Plan): ReadonlyMap<ObjectKey, ObjectId> {
  const ids = new Set<ObjectId>();
  // `active` has only the objects that need attention in this pass.
  for (const { blockers } of active) for (const { to } of blockers) ids.add(to);
  return new Map([...ids].map((id) => [objectKey(id), id]));
}

function isUnmanaged(key: ObjectKey, { members, otherStacks }: Snapshot): boolean {
  return (
    !members.has(key) && !otherStacks.all().some(({ rollouts }) => rollouts?.has(key) === true)
  );
}

function refOf(id: ObjectId, { rollouts }: Snapshot): ObjectRef | undefined {
  const apiVersion = textAt(rollouts.get(objectKey(id))?.object, "apiVersion");
  return apiVersion === undefined ? undefined : { id, apiVersion };
}

/**
 * The fought-over paths that are no longer reverted, by object key. For an orphan, the empty path
 * stands for the whole object.
 */
export function findUnenforcedFights({
  active,
  orphans,
}: Plan): ReadonlyMap<string, UnenforcedPaths> {
  return new Map([
    ...active
      .filter(({ unenforced }) => unenforced.size > 0)
      .map(({ ref, unenforced }) => [objectKey(ref.id), unenforced] as const),
    ...orphans.map(({ ref }) => [objectKey(ref.id), WHOLE_OBJECT_REMOVED_FROM_GIT] as const),
  ]);
}

const WHOLE_OBJECT_REMOVED_FROM_GIT: UnenforcedPaths = new Map([["", "removed from Git"]]);
