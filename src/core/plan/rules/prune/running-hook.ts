import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Lets the run of a hook finish after Git has removed the hook. */
export function checkRunningHook({ orphan, world }: PruneSubject): PruneCheck {
  const task = findActiveTask(orphan.key, world);
  return task === undefined
    ? PASS
    : holdWith({ reason: "the hook is still running" }, "event", task.queries);
}
