import { PASS } from "../rule.ts";
import { type ApplyCheck, blockSelf, type ObjectSubject } from "./subject.ts";

/**
 * Holds an object if it cannot be read, or if its last applied commit cannot. That commit may be
 * newer than the active revision, so a write could undo it.
 */
export function checkReadable({ item }: ObjectSubject): ApplyCheck {
  const { observation, lastApplied } = item;
  if (observation?.kind === "unreadable") {
    const denied = observation.isForbidden === true && { denied: true as const };
    const have = observation.reason;
    return blockSelf(item, { reason: "Unreadable", want: "readable", have, ...denied });
  }
  if (lastApplied.kind !== "unreachable") return PASS;
  const have = `it was last applied from commit ${lastApplied.revision.slice(0, 10)}, which cannot be read because the repository is unreachable`;
  return blockSelf(item, { reason: "Unreadable", want: "a known commit", have });
}
