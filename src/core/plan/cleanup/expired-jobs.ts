import type { ObjectKey } from "../../model/object/object-id.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { findJobExpiryMs } from "../desired/job-expiry.ts";
import { findJobResultsToStore } from "../desired/job-result.ts";
import type { OrphanPlan } from "../model/plan.ts";
import { planCleanup } from "./deletion.ts";

const CAUSE = {
  cleanup: "expired-job",
  reason: "the Job has finished, and its TTL removes it",
} as const;

/** Enforces the TTL of the plain Jobs that the agent has created with a longer one. */
export function planExpiredJobDeletes(context: PlanContext): readonly OrphanPlan[] {
  const { snapshot, states } = context;
  if (snapshot.staleState !== undefined) return [];
  return [...context.select(selectExpiry)].flatMap(([key, expiryMs]) => {
    const item = states.get(key);
    if (item?.live === undefined || expiryMs > snapshot.nowMs) return [];
    return { ...planCleanup(item.live, CAUSE, snapshot), jobResults: findJobResultsToStore(item) };
  });
}

function selectExpiry(key: ObjectKey, { states }: PlanContext): number | undefined {
  const item = states.get(key);
  return item && findJobExpiryMs(item);
}
