import { isHookTask } from "../../../manifests/hook-annotations.ts";
import { type ObjectId, objectKey } from "../../../model/object/object-id.ts";
import { findStallCause } from "../../../rollout/health/stall-cause.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { type PlanContext, type Queried, selectOrphan } from "../../context/plan-context.ts";
import { describeStopping, findRecheckTime } from "../../desired/hook-deadline.ts";
import { findActiveTask, findAwaitedHook } from "../../hooks/cleanup.ts";
import { findKeepReason } from "../../policy/keep.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/**
 * Holds a hook until earlier runs have finished: its own, and those of hooks that Git has since
 * renamed or removed. Once overdue, the hook's own run is replaced and the other runs are pruned.
 */
export function checkEarlierRuns({ item, context }: ObjectSubject): ApplyCheck {
  const orphanedRuns = context.computeOncePerPlan(findActiveOrphans);
  const ownRun = findAwaitedHook(item.key, context);
  const runs = ownRun === undefined ? orphanedRuns : [ownRun, ...orphanedRuns];
  if (runs.length === 0) return PASS;
  const blockers = runs.map(
    ({ value: to }): Blocker => ({
      to,
      gate: "ready",
      origin: "hook:earlier-run",
      reason: "NotReady",
      want: "finished",
      have: `an earlier run has not finished${describeStuckPod(to, context)}; ${describeStopping(to)}`,
    }),
  );
  return holdWith(
    { blockers },
    ownRun === undefined ? "event" : findRecheckTime(item.live ?? {}, context.snapshot),
    runs.flatMap(({ queries }) => queries),
  );
}

function describeStuckPod(task: ObjectId, { snapshot }: PlanContext): string {
  const rollout = snapshot.rollouts.get(objectKey(task));
  const cause = rollout && findStallCause(rollout);
  return cause?.pod ? ` (pod ${cause.pod}: ${cause.reason})` : "";
}

/**
 * The running Jobs and Pods of hooks that Git no longer has. A run is left out if it is overdue
 * and protected from pruning, because it would hold the other hooks for ever.
 */
function findActiveOrphans(context: PlanContext): readonly Queried<ObjectId>[] {
  const { snapshot } = context;
  return [...context.select(selectOrphan)]
    .filter(([, object]) => isHookTask(object, snapshot.rules.profile))
    .flatMap(([key, object]) => {
      const isKept = findKeepReason(object, snapshot) !== undefined;
      return (isKept ? findAwaitedHook(key, context) : findActiveTask(key, context)) ?? [];
    });
}
