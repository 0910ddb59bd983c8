import { numberAt, valueAt } from "../../../model/object/json.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/**
 * Holds the prune of a Job that has started, until it finishes. A chart may name a Job after the release's
 * revision, so any upgrade makes that Job an orphan.
 */
export function checkRunningJob({ orphan, context }: PruneSubject): PruneCheck {
  const { key, ref, object } = orphan;
  if (kindKey(ref.id) !== "Job.batch" || valueAt(object, "spec", "suspend") === true) return PASS;
  const hasStarted = ["active", "failed", "succeeded"].some(
    (count) => (numberAt(object, "status", count) ?? 0) > 0,
  );
  const task = hasStarted ? findActiveTask(key, context) : undefined;
  if (task === undefined) return PASS;
  const reason = "the Job is still running; delete it by hand to stop it";
  return holdWith({ reason, endsByItself: true }, "event", task.queries);
}
