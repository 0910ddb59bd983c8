import { isHookTask } from "../../../manifests/hook-annotations.ts";
import { findRecheckTime } from "../../desired/hook-deadline.ts";
import { findAwaitedHook } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Holds the prune of a running hook, until it ends or is overdue. */
export function checkRunningHook({ orphan, context }: PruneSubject): PruneCheck {
  const task = isHookTask(orphan.object, context.snapshot.rules.profile)
    ? findAwaitedHook(orphan.key, context)
    : undefined;
  if (task === undefined) return PASS;
  return holdWith(
    { why: { code: "RunningHook" }, endsByItself: true },
    findRecheckTime(orphan.object, context.snapshot),
    task.queries,
  );
}
