import { isHookTask } from "../../manifests/hook-annotations.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { findJobExpiryMs, findTtlEndMs } from "../desired/job-expiry.ts";
import { findJobResultsToStore } from "../desired/job-result.ts";
import { chooseMode } from "../model/mode.ts";
import { earliest, type OrphanPlan } from "../model/plan.ts";
import { findSkip } from "../model/skip.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { findDeleteProtection } from "../policy/keep.ts";
import { isHeldAfterUpgrade } from "../policy/upgrade.ts";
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

/** Enforces the TTL of a Job that Git no longer has and that is not pruned, as Kubernetes would have. */
export function withJobExpiry(plan: OrphanPlan, { snapshot }: PlanContext): OrphanPlan {
  if (plan.action !== "keep" || kindKey(plan.ref.id) !== "Job.batch") return plan;
  const job = findLive(objectKey(plan.ref.id), snapshot);
  const expiryMs = job && findTtlEndMs(job);
  if (job === undefined || expiryMs === undefined) return plan;
  if (mayStillBeDeclared(plan, snapshot) || !mayDelete(job, plan, snapshot)) return plan;
  // An upgrade of the agent deletes nothing, and its hold ends as soon as no object differs.
  if (isHeldAfterUpgrade(objectKey(plan.ref.id), snapshot)) return plan;
  if (snapshot.upgradedAt === snapshot.desired.revision) return plan;
  return expiryMs > snapshot.nowMs
    ? { ...plan, requeueAtMs: earliest([plan.requeueAtMs, expiryMs]) }
    : planCleanup(job, CAUSE, snapshot);
}

/** Such a Job is the only record that it has run. */
function mayStillBeDeclared({ movingTo, ref }: OrphanPlan, snapshot: Snapshot): boolean {
  const { desired, isRollback, isTipUnknown, mayBeBehind, unparsed } = snapshot;
  return (
    movingTo !== undefined ||
    unparsed.length > 0 ||
    desired.skipped?.has(objectKey(ref.id)) === true ||
    [isRollback, isTipUnknown, mayBeBehind].includes(true)
  );
}

function mayDelete(job: JsonObject, plan: OrphanPlan, snapshot: Snapshot): boolean {
  const { family, nowMs, rules, staleState } = snapshot;
  if ((staleState ?? family?.removal ?? plan.keptAs ?? plan.unproven) !== undefined) return false;
  if (findSkip(job, rules, nowMs).skip !== undefined) return false;
  if (isHookTask(job, rules.profile) && findDeleteProtection(job) !== undefined) return false;
  const { mode } = chooseMode(
    plan.ref.id,
    plan.ownMode === "none" ? undefined : plan.ownMode,
    rules,
  );
  return mode !== "observe" && mode !== "off";
}
