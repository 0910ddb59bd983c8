import { kindKey } from "../../../model/object/object-id.ts";
import { findCycleMembers } from "../../prune/inputs.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds a prune while listing is forbidden for the kind of the orphan, or of another orphan in its
 * dependency cycle. The cached object may then be outdated.
 */
export function checkForbiddenLists({ orphan, inputs, context }: PruneSubject): PruneCheck {
  for (const { ref } of findCycleMembers(orphan.key, inputs)) {
    const name = kindKey(ref.id);
    const quote = context.snapshot.listForbidden.get(name);
    if (quote !== undefined) return holdFor({ code: "ListForbidden", name, quote }, "event");
  }
  return PASS;
}
