import { hasPath } from "../../drift/ownership/fields/field-set.ts";
import { isOwnEntry, readEntriesOf } from "../../drift/ownership/fields/manager-entry.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { labelOf } from "../../model/object/live-object.ts";

export const PART_OF_LABEL_PATH = metadataPath("labels", CONTROL_KEYS.partOf);

/**
 * Whether a live object belongs to the stack: it has the `part-of` label, and Lockstep's Apply
 * entry owns that label. Earlier names of the stack and the manager count too.
 *
 * The label alone is not enough. Endpoints mirror their Service's labels and users copy objects,
 * and neither may be pruned.
 */
export function isMember(
  live: JsonObject,
  identity: {
    readonly applySetId: string;
    readonly earlierApplySetIds: ReadonlySet<string>;
    readonly manager: string;
    readonly renamedFrom: readonly string[];
  },
): boolean {
  const partOf = labelOf(live, CONTROL_KEYS.partOf) ?? "";
  if (partOf !== identity.applySetId && !identity.earlierApplySetIds.has(partOf)) return false;
  const managerNames = [identity.manager, ...identity.renamedFrom];
  return readEntriesOf(live, managerNames).some(
    (entry) =>
      managerNames.some((name) => isOwnEntry(entry, name)) &&
      hasPath(entry.fields, PART_OF_LABEL_PATH),
  );
}
