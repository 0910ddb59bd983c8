import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Holds the prune of a hook until its run has finished. */
export function checkRunningHook({ orphan, context }: PruneSubject): PruneCheck {
  const task = findActiveTask(orphan.key, context);
  return task === undefined
    ? PASS
    : holdWith({ reason: "the hook is still running" }, "event", task.queries);
}
