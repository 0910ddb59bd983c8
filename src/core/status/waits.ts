import type { LeftPlaces } from "../drift/fights/summary.ts";
import { textAt } from "../object/json.ts";
import { type ObjectId, type ObjectKey, type ObjectRef, objectKey } from "../object/object-id.ts";
import { isOfSibling, keysOf, type Look } from "../plan/model/look.ts";
import type { Plan } from "../plan/model/plan.ts";

/** The other stacks of the config for which something here waits: an orphan that they use, or a target of their live dependents. */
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
 * Objects of outsiders that hold a write of ours. Who follows them by name hears when they let go, and needs not ask the cluster
 * meanwhile.
 */
export function findHolders(plan: Plan, look: Look): readonly ObjectRef[] {
  return [...findBlocking(plan)]
    .filter(
      ([key]) => isOutsider(key, look) && !look.memos.call(keysOf, look.desired.manifests).has(key),
    )
    .flatMap(([, id]) => refOf(id, look) ?? []);
}

/** Waves make many blockers that name few objects. */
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

/** What a pass found fought for and not taken back any more, by object key. Of an orphan that is all of it. */
export function findLeftFights({ active, orphans }: Plan): ReadonlyMap<string, LeftPlaces> {
  return new Map([
    ...active
      .filter(({ left }) => left.size > 0)
      .map(({ ref, left }) => [objectKey(ref.id), left] as const),
    ...orphans.map(({ ref }) => [objectKey(ref.id), DROPPED] as const),
  ]);
}

const DROPPED: LeftPlaces = new Map([["", "removed from Git"]]);
