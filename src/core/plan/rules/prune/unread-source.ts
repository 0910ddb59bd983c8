import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds every prune while the stack runs its last good revision, and has not read Git since it started. */
export function checkUnreadSource({ context }: PruneSubject): PruneCheck {
  const reason = "Git has not been read since the agent started, and may still define this object";
  return holdFor(context.snapshot.isSourceUnread === true ? reason : undefined, "event");
}
