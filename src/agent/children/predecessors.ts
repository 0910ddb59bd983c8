import type { StackConfig } from "../../core/config/agent-config.ts";
import type { StateOwners } from "../../core/config/children/names.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { type ObjectId, parseObjectId } from "../../core/model/object/object-id.ts";
import { readStoredState } from "../../core/plan/inventory/state-config-map.ts";
import { readStatus } from "../../core/plan/inventory/stored-status.ts";
import { indexCounterparts, seemsToSucceed } from "../../core/plan/prune/replacing-stack.ts";
import type { StackLookup } from "./removal-holds.ts";

/**
 * The children that a new child seems to replace, under any parent, name and path. They are compared by
 * their stored statuses, because after a restart the new child may start before them.
 */
export function findPredecessors(
  child: StackConfig,
  owners: StateOwners,
  lookup: StackLookup,
): readonly string[] {
  const manifests = lookup.running(child.name)?.source.active?.desired.manifests;
  if (manifests === undefined) return [];
  return [...owners.values()].flatMap((recorded) => {
    if (recorded === "foreign" || recorded.root !== rootNameOf(child)) return [];
    const { name } = recorded;
    const state = lookup.stateConfigMapOf(name);
    if (name === child.name || state === undefined || !mayBeRemoved(name, lookup)) return [];
    const ids = lookup.memos.call(readObjectIds, state);
    const counterparts = lookup.memos.call(indexCounterparts, manifests, child.name);
    return seemsToSucceed({ name, ids }, counterparts) ? name : [];
  });
}

/** Whether the child is removed, or its parent has not read the commit that may remove it. */
function mayBeRemoved(name: string, lookup: StackLookup): boolean {
  const { parent } = lookup.tree().byName.get(name) ?? {};
  if (parent === undefined || parent.isRemoved === true) return true;
  return lookup.relayOf(parent.name)?.isBehind !== false;
}

function readObjectIds(stateConfigMap: JsonObject): readonly ObjectId[] {
  const { objects = [], orphans = [] } = readStatus(readStoredState(stateConfigMap).status) ?? {};
  return [...objects, ...orphans].flatMap(({ id }) => parseObjectId(id) ?? []);
}
