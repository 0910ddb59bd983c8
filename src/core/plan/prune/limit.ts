import { countText } from "../../base/text.ts";
import { PRUNE_TRAILER } from "../../inventory/stack-parent.ts";
import type { Look } from "../model/look.ts";

/**
 * Why so many objects are not deleted at once without a person's word: an empty source, or more than the limit. A wrong
 * path, a renamed folder or a generator that gave half of its output look just like a wish to delete.
 *
 * @param count How many orphans would go.
 */
export function findPruneBrake(count: number, look: Look): string | undefined {
  const { desired, members, rules } = look;
  if (count === 0 || look.confirmedPrune === desired.revision) return undefined;
  const what = findCause(count, {
    isEmpty: desired.manifests.length === 0,
    of: members.size,
    ...rules.prune,
  });
  return what === undefined
    ? undefined
    : `${what}: to confirm pruning, add the commit trailer "${PRUNE_TRAILER}: ${rules.name}", or run: lockstep sync --stack ${rules.name} --confirm-prune ${desired.revision.slice(0, 10)}`;
}

function findCause(
  count: number,
  limit: {
    readonly isEmpty: boolean;
    readonly of: number;
    readonly objectsMax: number;
    readonly percentMax: number;
  },
): string | undefined {
  if (limit.isEmpty) return "Git contains no objects";
  const isMany = count > limit.objectsMax && count * 100 > limit.percentMax * limit.of;
  return isMany ? `prune limit exceeded (${countText(count, "object")} of ${limit.of})` : undefined;
}
