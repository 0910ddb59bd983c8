import type { LeftPlaces } from "../drift/fights/summary.ts";
import { textAt } from "../object/json.ts";
import { type ObjectId, type ObjectKey, type ObjectRef, objectKey } from "../object/object-id.ts";
import { isOfSibling, keysOf, type Look } from "../plan/model/look.ts";
import type { Plan } from "../plan/model/plan.ts";

/**
 * The other stacks that this one waits for, because they use one of its orphans or their objects
 * block one of its writes.
 */
export function findAwaited(plan: Plan, { siblings }: Look): ReadonlySet<string> {
  const blocking = siblings.length === 0 ? [] : [...findBlocking(plan).keys()];
  const above = siblings.filter((sibling) =>
    blocking.some((key) => {
      const reading = sibling.readings?.get(key);
      return reading !== undefined && isOfSibling(reading.object, sibling);
    }),
  );
  return new Set([
    ...plan.orphans.flatMap(({ behind }) => behind),
    ...above.map(({ name }) => name),
  ]);
}

/**
 * The unmanaged objects that block a write. The agent watches them by name, so that it need not
 * poll.
 */
export function findHolders(plan: Plan, look: Look): readonly ObjectRef[] {
  return [...findBlocking(plan)]
    .filter(
      ([key]) => isOutsider(key, look) && !look.memos.call(keysOf, look.desired.manifests).has(key),
    )
    .flatMap(([, id]) => refOf(id, look) ?? []);
}

/**
 * Sync waves produce many blockers with few targets, so ids are deduplicated before their keys are
 * computed.
 */
function findBlocking({ active }: Plan): ReadonlyMap<ObjectKey, ObjectId> {
  const ids = new Set<ObjectId>();
  for (const { blockers } of active) for (const { to } of blockers) ids.add(to);
  return new Map([...ids].map((id) => [objectKey(id), id]));
}

function isOutsider(key: ObjectKey, { members, siblings }: Look): boolean {
  return !members.has(key) && !siblings.some(({ readings }) => readings?.has(key) === true);
}

function refOf(id: ObjectId, { readings }: Look): ObjectRef | undefined {
  const apiVersion = textAt(readings.get(objectKey(id))?.object, "apiVersion");
  return apiVersion === undefined ? undefined : { id, apiVersion };
}

/**
 * The fought-over paths that are no longer reverted, by object key. For an orphan, that is the
 * whole object.
 */
export function findLeftFights({ active, orphans }: Plan): ReadonlyMap<string, LeftPlaces> {
  return new Map([
    ...active
      .filter(({ left }) => left.size > 0)
      .map(({ ref, left }) => [objectKey(ref.id), left] as const),
    ...orphans.map(({ ref }) => [objectKey(ref.id), DROPPED] as const),
  ]);
}

const DROPPED: LeftPlaces = new Map([["", "removed from Git"]]);
