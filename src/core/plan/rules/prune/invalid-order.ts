import { heldFor } from "../../../rollout/messages/message.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds every prune while an orphan has an invalid order annotation, because it is then unknown
 * which objects that orphan depends on.
 */
export function checkInvalidOrder({ inputs }: PruneSubject): PruneCheck {
  return holdFor(heldFor(inputs.orderError), "event");
}
