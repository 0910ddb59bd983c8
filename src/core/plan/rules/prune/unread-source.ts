import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while the stack runs its last good revision, because the tip may have the object again. */
export function checkUnreadSource({ context }: PruneSubject): PruneCheck {
  return context.snapshot.isTipUnknown ? holdFor({ code: "SourceUnread" }, "event") : PASS;
}
