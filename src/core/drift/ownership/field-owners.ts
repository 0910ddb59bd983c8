import type { JsonObject } from "../../model/object/json.ts";
import { hasPath } from "./fields/field-set.ts";
import { isOwnEntry, type ManagerEntry, readManagerEntries } from "./fields/manager-entry.ts";
import type { FieldPath } from "./fields/path.ts";

/** The entries of `managedFields` that own a path. */
export function findFieldOwners(live: JsonObject, path: FieldPath): readonly ManagerEntry[] {
  return readManagerEntries(live).entries.filter(({ fields }) => hasPath(fields, path));
}

/** The manager's Apply entry in `managedFields`. */
export function ownEntryOf(live: JsonObject, manager: string): ManagerEntry | undefined {
  return readManagerEntries(live).entries.find((each) => isOwnEntry(each, manager));
}

/** Whether our Apply entry owns the path. If it does, no other client has changed the value. */
export function isOwnPath(live: JsonObject, path: FieldPath, manager: string): boolean {
  return findFieldOwners(live, path).some((entry) => isOwnEntry(entry, manager));
}
