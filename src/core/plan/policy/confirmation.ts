import { describeMark, findProtection } from "../../catalogue/protections/matching.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { PRUNE_TRAILER } from "../inventory/state-config-map.ts";
import type { Snapshot } from "../model/snapshot.ts";

/**
 * Describes the label or annotation that requires a confirmation before the object is pruned.
 * `undefined` if there is none, or if the prune of this commit is already confirmed.
 */
export function findMissingConfirmation(
  object: JsonObject,
  { confirmedPrune, desired, isRollback, rules }: Snapshot,
): string | undefined {
  const protection = findProtection(object, ["confirm"]);
  if (protection === undefined || confirmedPrune === desired.revision) return undefined;
  const cause = `${describeMark(protection)}: ${protection.value} asks for confirmation`;
  if (isRollback === true) return cause;
  return `${cause}: add the commit trailer "${PRUNE_TRAILER}: ${rules.name}"`;
}
