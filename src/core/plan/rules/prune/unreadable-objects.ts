import { selectUnreadable } from "../../prune/orphans.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds every prune while an applied object cannot be read, because that object may depend on any
 * orphan.
 */
export function checkUnreadableObjects({ context }: PruneSubject): PruneCheck {
  const [first] = context.select(selectUnreadable);
  if (first === undefined) return PASS;
  const [object, quote] = first;
  return holdFor({ code: "UnreadableDependent", object, quote }, "event");
}
