import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while an orphan has an invalid order annotation, because its targets are unknown. */
export function checkInvalidOrder({ inputs }: PruneSubject): PruneCheck {
  return holdFor(inputs.orderError, "event");
}
