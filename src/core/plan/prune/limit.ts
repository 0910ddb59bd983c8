import { countText } from "../../base/text.ts";
import { PRUNE_TRAILER } from "../../inventory/stack-parent.ts";
import { isHookTask } from "../../manifest/hook-annotations.ts";
import { isTerminating } from "../../object/live-object.ts";
import type { Look } from "../model/look.ts";
import type { Orphan } from "./dependents.ts";

/**
 * Why so many objects are not deleted at once without a person's word: an empty source, or more than the limit. A wrong
 * path, a renamed folder or a generator that gave half of its output look just like a wish to delete.
 *
 * @param going The orphans that would go.
 */
export function findPruneBrake(going: readonly Orphan[], look: Look): string | undefined {
  const { desired, members, rules } = look;
  const count = going.filter(({ object }) => !isTerminating(object) && !isHookTask(object)).length;
  if (count === 0 || look.confirmedPrune === desired.revision) return undefined;
  const isEmpty = desired.manifests.length === 0;
  const isMany =
    count > rules.prune.objectsMax && count * 100 > rules.prune.percentMax * members.size;
  if (!isEmpty && !isMany) return undefined;
  const what = isEmpty
    ? "Git contains no objects"
    : `prune limit exceeded (${countText(count, "object")} of ${members.size})`;
  return `${what}: to confirm pruning, add the commit trailer "${PRUNE_TRAILER}: ${rules.name}", or run: lockstep sync --stack ${rules.name} --confirm-prune ${desired.revision.slice(0, 10)}`;
}
