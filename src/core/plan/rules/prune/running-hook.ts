import { isHookTask } from "../../../manifests/hook-annotations.ts";
import { findDeadlineMs } from "../../../manifests/hooks/task.ts";
import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Holds the prune of a running hook. After the progress deadline, `OVERDUE_HOOK_RULES` apply. */
export function checkRunningHook({ orphan, context }: PruneSubject): PruneCheck {
  const task = isHookTask(orphan.object, context.snapshot.rules.profile)
    ? findActiveTask(orphan.key, context)
    : undefined;
  if (task === undefined) return PASS;
  const deadlineMs = findDeadlineMs(orphan.object, context.snapshot.rules.progressDeadlineMs);
  return holdWith(
    { why: { code: "RunningHook" }, endsByItself: true },
    deadlineMs === Infinity ? "event" : deadlineMs,
    task.queries,
  );
}
