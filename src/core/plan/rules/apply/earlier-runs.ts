import type { ObjectId } from "../../../model/object/object-id.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { type PlanContext, type Queried, selectOrphan } from "../../context/plan-context.ts";
import { findActiveTask } from "../../hooks/cleanup.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/**
 * Holds a hook until unfinished runs have finished: its own, and those of hooks that Git has since
 * renamed or removed.
 */
export function checkEarlierRuns({ item, context }: ObjectSubject): ApplyCheck {
  const orphans = context.shared(findActiveOrphans);
  const ownRun = findActiveTask(item.key, context);
  const runs = ownRun === undefined ? orphans : [ownRun, ...orphans];
  if (runs.length === 0) return PASS;
  const blockers = runs.map(
    ({ value: to }): Blocker => ({
      to,
      gate: "ready",
      origin: "hook:earlier-run",
      reason: "NotReady",
      want: "finished",
      have: "an earlier run has not finished",
    }),
  );
  return holdWith(
    { blockers },
    "event",
    [...orphans, ...(ownRun ? [ownRun] : [])].flatMap(({ queries }) => queries),
  );
}

function findActiveOrphans(context: PlanContext): readonly Queried<ObjectId>[] {
  return [...context.select(selectOrphan).keys()].flatMap(
    (key) => findActiveTask(key, context) ?? [],
  );
}
