import { CONFIRM_COMMAND } from "../../base/stored-phrases.ts";
import { describeMark, findProtection } from "../../catalogue/marks/matching.ts";
import { PRUNE_TRAILER } from "../../inventory/stack-parent.ts";
import type { JsonObject } from "../../object/json.ts";
import type { Snapshot } from "../model/look.ts";

/** Why the object is not pruned until the prune of this commit is confirmed; `undefined` if it needs no confirmation. */
export function findMissingConfirmation(
  object: JsonObject,
  { confirmedPrune, desired, rules }: Snapshot,
): string | undefined {
  const mark = findProtection(object, ["confirm"]);
  if (mark === undefined || confirmedPrune === desired.revision) return undefined;
  return `${describeMark(mark)}: ${mark.value} asks for confirmation: add the commit trailer "${PRUNE_TRAILER}: ${rules.name}"${CONFIRM_COMMAND}lockstep sync --stack ${rules.name} --confirm-prune ${desired.revision.slice(0, 10)}`;
}
