import type { ObjectKey } from "../../object/object-id.ts";
import { parseObjectId } from "../../object/object-id.ts";
import type { World } from "../context/world.ts";
import type { OrphanPlan } from "../model/plan.ts";

/** Why nothing may be pruned: an applied object cannot be read, so what it depends on is unknown. */
export function findUnreadableHold(world: World): string | undefined {
  const [first] = world.select(selectUnreadable);
  return first && `waits for ${first[0]}, which cannot be read (${first[1]}) and may depend on it`;
}

/** An orphan that cannot be read is not gone: it keeps its place in the status, and what is remembered about it. */
export function holdUnreadable(world: World): readonly OrphanPlan[] {
  return [...world.select(selectUnreadable)].flatMap(([key, cause]): OrphanPlan[] => {
    const id = world.cases.has(key) ? undefined : parseObjectId(key);
    if (id === undefined) return [];
    const ownMode = world.look.memory.get(key)?.ownMode;
    return [
      {
        // The API version is unknown, and only a step would need it.
        ref: { id, apiVersion: "" },
        action: "hold",
        reason: `it cannot be read (${cause})`,
        ...(ownMode === undefined ? {} : { ownMode }),
        behind: [],
        lookAgainAtMs: undefined,
        step: undefined,
      },
    ];
  });
}

function selectUnreadable(key: ObjectKey, { cases, look }: World): string | undefined {
  const sighting = look.sightings.get(key);
  if (sighting?.kind !== "unreadable") return undefined;
  const wasApplied = look.members.has(key) || (cases.get(key)?.memory.uid ?? "") !== "";
  return wasApplied ? sighting.reason : undefined;
}
