import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while a kind of the stack cannot be listed. */
export function checkFailedLists({ context }: PruneSubject): PruneCheck {
  const [first] = context.snapshot.listFailed;
  if (first === undefined) return PASS;
  const [kind, reason] = first;
  return holdFor(
    `${kind} cannot be listed (${reason}), so the object's dependents are unknown`,
    "event",
  );
}
