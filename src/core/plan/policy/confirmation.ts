import { PRUNE_TRAILER } from "../../inventory/stack-parent.ts";
import type { JsonObject } from "../../object/json.ts";
import { annotationOf } from "../../object/live-object.ts";
import type { Look } from "../model/look.ts";

/** Why the object is not pruned until the prune of this commit is confirmed; `undefined` if it needs no confirmation. */
export function findMissingConfirmation(
  object: JsonObject,
  { confirmedPrune, desired, rules }: Look,
): string | undefined {
  const key = "argocd.argoproj.io/sync-options";
  const options = (annotationOf(object, key) ?? "").split(",").map((each) => each.trim());
  const mark = options.find((each) => each === "Prune=confirm" || each === "Delete=confirm");
  if (mark === undefined || confirmedPrune === desired.revision) return undefined;
  return `annotation ${key}: ${mark} asks for confirmation: add the commit trailer "${PRUNE_TRAILER}: ${rules.name}", or run: lockstep sync --stack ${rules.name} --confirm-prune ${desired.revision.slice(0, 10)}`;
}
