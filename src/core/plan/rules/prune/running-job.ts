import { numberAt, valueAt } from "../../../model/object/json.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/**
 * Holds the prune of a Job that has started, until it finishes. Such an orphan is not always
 * removed on purpose: a chart may put the release's revision in a Job's name, so that every upgrade
 * orphans it. The Jobs of a closed environment are stopped.
 */
export function checkRunningJob({ orphan, context }: PruneSubject): PruneCheck {
  const { key, ref, object } = orphan;
  if (context.snapshot.family?.removal?.closing !== undefined) return PASS;
  if (kindKey(ref.id) !== "Job.batch" || valueAt(object, "spec", "suspend") === true) return PASS;
  const hasStarted = ["active", "failed", "succeeded"].some(
    (count) => (numberAt(object, "status", count) ?? 0) > 0,
  );
  const task = hasStarted ? findActiveTask(key, context) : undefined;
  if (task === undefined) return PASS;
  return holdWith({ why: { code: "RunningJob" }, endsByItself: true }, "event", task.queries);
}
