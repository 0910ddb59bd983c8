import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while a kind of the stack cannot be listed. */
export function checkFailedLists({ context }: PruneSubject): PruneCheck {
  const [first] = context.snapshot.listFailed;
  if (first === undefined) return PASS;
  const [name, quote] = first;
  return holdFor({ code: "ListFailed", name, quote }, "event");
}
