import { prunesByItself } from "../../core/children/settings/holds.ts";
import type { StateOwners } from "../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { type ObjectId, objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { keysOf } from "../../core/plan/model/snapshot.ts";
import { indexCounterparts, seemsToSucceed } from "../../core/plan/prune/replacing-stack.ts";
import { readStoredState } from "../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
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

/**
 * Why a removed child must stop pruning: a new child takes over some of its objects, and one of the two
 * does not prune. The stored status tells only until that takeover, so the result has to be stored.
 */
export function explainKeptByRename(removed: StackConfig, lookup: StackLookup): string | undefined {
  const state = lookup.stateConfigMapOf(removed.name);
  if (!removed.prune.isEnabled || state === undefined) return undefined;
  const { keptBecause, pruneOffUnder } =
    lookup.running(removed.name)?.state.current?.content ?? readStoredState(state);
  if (keptBecause !== undefined) return keptBecause;
  const successor = lookup
    .index()
    .byRoot.get(rootNameOf(removed))
    ?.find(
      (each) =>
        (!prunesByItself(each) || pruneOffUnder !== undefined) &&
        isRenameOf(each, { name: removed.name, state }, lookup),
    );
  return (
    successor && `it is now stack ${successor.name}, and pruning is off under one of the names`
  );
}

function isRenameOf(
  { name, parent }: StackConfig,
  removed: { readonly name: string; readonly state: JsonObject },
  lookup: StackLookup,
): boolean {
  if (parent === undefined || (parent.isRemoved ?? parent.invalid) !== undefined) return false;
  if (parent.formerName === removed.name) return true;
  const { source, rollouts } = lookup.running(name) ?? {};
  const desired = source?.active?.desired;
  const isNew = rollouts?.records.every(({ commit }) => commit === desired?.revision) === true;
  if (desired === undefined || !isNew) return false;
  const keys = lookup.memos.call(keysOf, desired.manifests);
  // Unrelated stacks share Namespaces and CRDs.
  return lookup.memos
    .call(readObjectIds, removed.state)
    .some((id) => id.namespace !== "" && keys.has(objectKey(id)));
}

/** Whether the child is removed, or its parent has not read the commit that may remove it. */
function mayBeRemoved(name: string, lookup: StackLookup): boolean {
  const { parent } = lookup.tree().byName.get(name) ?? {};
  if (parent === undefined || parent.isRemoved === true) return true;
  return lookup.feedOf(parent.name)?.isBehind !== false;
}

export function readObjectIds(stateConfigMap: JsonObject): readonly ObjectId[] {
  const { objects = [], orphans = [] } = readStatus(readStoredState(stateConfigMap).status) ?? {};
  return [...objects, ...orphans].flatMap(({ id }) => parseObjectId(id) ?? []);
}
