import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** To a revision from a stale state, everything that later commits have added looks like an orphan. */
export function checkStaleState({ context }: PruneSubject): PruneCheck {
  return holdFor(context.snapshot.staleState, "event");
}
