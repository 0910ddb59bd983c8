import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Lets the run of a hook finish after Git has removed the hook. */
export function checkRunningHook({ orphan, context }: PruneSubject): PruneCheck {
  const task = findActiveTask(orphan.key, context);
  return task === undefined
    ? PASS
    : holdWith({ reason: "the hook is still running" }, "event", task.queries);
}
