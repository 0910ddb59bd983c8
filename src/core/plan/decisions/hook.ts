import { type Hook, phaseNameOf } from "../../manifests/hook-annotations.ts";
import { joinSentences } from "../../model/base/sentences.ts";
import { textAt } from "../../model/object/json.ts";
import { assessHealth } from "../../rollout/health/health.ts";
import { findUnreadyPod } from "../../rollout/health/stall-cause.ts";
import { TEST_FAILED } from "../../rollout/hooks/state.ts";
import { isActiveHook } from "../../rollout/hooks/task.ts";
import { describeExit } from "../../rollout/pods/containers.ts";
import type { StallCause } from "../../rollout/verdict.ts";
import { planStep } from "../apply/step.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { describeStopping, mayHaveRunningPod } from "../desired/hook-deadline.ts";
import { isTest } from "../desired/hook-tests.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { describeReadinessWait } from "../hooks/readiness.ts";
import { type Condition, earliest, type ObjectPlan } from "../model/plan.ts";
import { describeAnnotating } from "../prune/delete-hooks.ts";
import { type Decision, NOTHING_DECIDED } from "../result/decision.ts";
import { findBackoff } from "../rules/apply/backoff.ts";
import { HOOK_RULES } from "../rules/apply/order.ts";
import { upgradeBlocker } from "../rules/apply/upgrade.ts";
import { runRules } from "../rules/rule.ts";
import { decideGates } from "./gates.ts";
import { completePlan, decideObject } from "./object.ts";

/**
 * The maximum number of blockers reported for a hook. A post hook waits for every other object, and
 * the status has a size limit.
 */
const BLOCKERS_MAX = 20;

/**
 * Plans one hook. A task (a hook Job or Pod) is only created or deleted: it is never updated, and
 * has no drift.
 */
export function decideHook(item: ObjectState, hook: Hook, context: PlanContext): ObjectPlan {
  const plan = planHook(item, context);
  const deleteAtMs = item.hook?.deleteAtMs ?? 0;
  const { timeoutAtMs, retryAtMs } = item.hook ?? {};
  const message = describePhase(hook, context);
  const isDoneOrReady = plan.phase === "Done" || plan.phase === "Ready";
  const wait = describeReadinessWait(item, plan.blockers, context);
  const conditions = wait === undefined ? plan.conditions : [wait.condition, ...plan.conditions];
  return {
    ...plan,
    ...(item.hook?.isNotRun === true && plan.phase === "Done" && { isNotRun: true }),
    ...(item.isMember &&
      item.live &&
      isActiveHook(item.live, context.snapshot.rules.profile) && { isActiveHook: true }),
    blockers: plan.blockers.slice(0, BLOCKERS_MAX),
    conditions: isDoneOrReady ? plan.conditions : [{ type: "Hook", message }, ...conditions],
    requeueAtMs:
      deleteAtMs > context.snapshot.nowMs
        ? deleteAtMs
        : earliest([plan.requeueAtMs, wait?.untilMs, timeoutAtMs, retryAtMs]),
  };
}

function describePhase(hook: Hook, { snapshot }: PlanContext): string {
  const phase = `${phaseNameOf(hook)} phase`;
  if (hook.trigger === "failure") return `${phase}, because the sync has failed`;
  return hook.trigger === "delete"
    ? `${phase}; to go on without the delete hooks, ${describeAnnotating("skip", snapshot)}`
    : `${phase}, on ${hook.operations.join(" and ")}`;
}

function planHook(item: ObjectState, context: PlanContext): ObjectPlan {
  const status = item.hook?.status;
  // `managed`: the hook is not a Job or Pod.
  if (status === "managed" || item.mode.mode === "off") return decideObject(item, context);
  if (status === "pending") return planPendingRun(item, context);
  const plan = completePlan(item, context, NOTHING_DECIDED);
  if (item.hook?.isHeldAfterUpgrade === true) {
    const blockers = [upgradeBlocker(item, "run it")];
    return { ...plan, action: "hold", phase: "DelayingChanges", blockers };
  }
  if (status === "failed" || status === "lost") return withFailure(plan, item, context);
  if (item.hook?.retryAtMs !== undefined) {
    return asWaiting(plan, "helm.installRetries runs it again");
  }
  if (status === "running" && plan.phase === "Stalled") return describeLongRun(plan, item, context);
  // A hook Job or Pod has no drift, so keep only the conditions that say what its pod waits for.
  return { ...plan, conditions: plan.conditions.filter(isWait) };
}

function isWait({ type }: Condition): boolean {
  return type === "Waiting";
}

function describeLongRun(plan: ObjectPlan, item: ObjectState, context: PlanContext): ObjectPlan {
  // As in Helm, a running test fails only by its outcome or its timeout.
  if (isTest(item)) return asWaiting(plan, "the test fails at its timeout");
  const conditions = plan.conditions.filter(isWait);
  if (item.live === undefined || !mayHaveRunningPod(item.live, context.snapshot)) {
    return { ...plan, conditions };
  }
  const message = `its pod still runs, so no commit or retry replaces it; ${describeStopping(item.ref.id)}`;
  return { ...plan, conditions: [...conditions, { type: "Waiting", message }] };
}

function asWaiting(plan: ObjectPlan, outlook: string): ObjectPlan {
  const message = `${plan.cause?.message ?? "it has not finished"}; ${outlook}`;
  const conditions = [{ type: "Waiting", message }] as const;
  return { ...plan, phase: "ApplyingChanges", cause: undefined, conditions };
}

function withFailure(plan: ObjectPlan, item: ObjectState, context: PlanContext): ObjectPlan {
  // No commit changes the hooks of a child that Git does not declare.
  const byCommit = item.manifest.hook?.trigger === "delete" ? "" : "commit a change or ";
  const retry = `. To retry, ${byCommit}run lockstep retry ${context.snapshot.rules.name}`;
  const podCause = findFailedPod(item, context);
  const failure = joinSentences([podCause?.message, describeFailure(item, context)]);
  if (item.jobOutcome === "complete") {
    return { ...plan, conditions: [{ type: "Hook", message: `${failure}. This is ignored` }] };
  }
  const reason = isTest(item) ? TEST_FAILED : "Failed";
  const message = failure + retry;
  return {
    ...plan,
    conditions: [],
    cause: { pod: "", ...podCause, reason, message, finding: failure },
  };
}

/** The pod of a failed run. Once it is gone, the run's record stands in. */
function findFailedPod(
  { hook, key }: ObjectState,
  { snapshot }: PlanContext,
): Omit<StallCause, "reason"> | undefined {
  if (hook?.status !== "failed") return undefined;
  const rollout = snapshot.rollouts.get(key);
  const { failure } = hook;
  return (
    (rollout && findUnreadyPod(rollout)) ??
    (failure && {
      ...failure,
      message: `container ${failure.container} ${describeExit(failure.lastExit)}`,
    })
  );
}

function describeFailure(item: ObjectState, { snapshot }: PlanContext): string {
  const { hook, key } = item;
  const subject = isTest(item) ? "the test" : "the hook";
  if (hook?.isTimedOut === true) return "the test did not finish within its timeout";
  if (hook?.status === "lost") return `${subject} was deleted before its outcome was recorded`;
  const rollout = snapshot.rollouts.get(key);
  if (textAt(rollout?.object, "status", "phase") === "Succeeded") {
    return `${subject} was evicted, so its exit code 0 does not show that it finished`;
  }
  const health = rollout && assessHealth(rollout);
  return health?.kind === "failed" ? `${subject} failed (${health.message})` : `${subject} failed`;
}

function planPendingRun(item: ObjectState, context: PlanContext): ObjectPlan {
  const { holds, untilMs } = runRules(HOOK_RULES, { item, context });
  const [hold] = holds;
  const decision =
    hold === undefined ? decideDeleteOfPreviousRun(item, context) : { ...hold, untilMs };
  return decision === undefined
    ? decideObject(item, context)
    : completePlan(item, context, { ...NOTHING_DECIDED, ...decision });
}

/**
 * Plans the delete of the previous run's Job or Pod. To keep its logs for as long as possible, the
 * delete waits until the next run may start. A later pass creates the next run.
 */
function decideDeleteOfPreviousRun(
  item: ObjectState,
  context: PlanContext,
): Partial<Decision> | undefined {
  if (item.live === undefined) return undefined;
  const write = { kind: "change", desired: item.wanted } as const;
  const error = findBackoff(item, write, context);
  if (error !== undefined) return { error };
  const gatedWrite = { kind: write.kind, body: item.wanted.body, isRecreate: true };
  const { blockers, hasQueries, after, untilMs } = decideGates(item, context, gatedWrite);
  if (blockers.length > 0) return { blockers, untilMs };
  const step = planStep(item, { ...write, drift: NOTHING_DECIDED.drift, after }, context.snapshot);
  return {
    hasQueries,
    step: { ...step, why: "recreate", transfer: [], retainedFields: [], releases: [] },
  };
}
