import { IGNORE_HEALTH_KEY } from "../../catalogue/protections/health-mark.ts";
import { isBuiltInKind, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { isHealthUnknown } from "../../rollout/health/health.ts";
import { describeManualWait } from "../../rollout/health/manual-wait.ts";
import { fingerprintProgress } from "../../rollout/health/progress.ts";
import { awaitReaction, continueAwaitingReaction } from "../../rollout/owned/operator-reaction.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { hasStatus } from "../../rollout/status-fields.ts";
import { isUnproven, reservationOf, type StallCause } from "../../rollout/verdict.ts";
import type { Phase } from "../../state/status/status-document.ts";
import { assessLiveRollout, findInputChange, isHealthIgnored } from "../context/endpoints.ts";
import { type PlanContext } from "../context/plan-context.ts";
import { isSyncedExternally } from "../desired/live-match.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { type Condition, isRevertOrBookkeeping, type Query } from "../model/plan.ts";
import type { ObjectHistory, Snapshot } from "../model/snapshot.ts";
import type { Decision } from "./decision.ts";
import { findManualSteps, type ManualStep } from "./manual-steps.ts";
import { awaitsController } from "./missing-status.ts";
import { explainStall, findFailureTime, type Unready } from "./stall.ts";
import { findProgressTime } from "./standstill.ts";

/**
 * How long a custom resource that reports no health stays `ApplyingChanges` before it counts as
 * `Ready` with `HealthUnknown`, unless it needs a controller that has not answered.
 */
const HEALTH_GRACE_MS = 60_000;
const NO_CONTROLLER =
  "no controller has written its status; check that its controller is running, or add a rule to the stack's health";
const ASSUMED_READY =
  "no controller has written its status. It counts as ready for its stack and for dependsOn, but opens no gate";

export interface PhaseDecision {
  readonly phase: Phase;
  readonly cause: StallCause | undefined;
  readonly conditions: readonly Condition[];
  readonly progress: ObjectHistory["progress"];
  /** When to plan again, because a timer that affects the phase expires. */
  readonly requeueAtMs: number | undefined;
  readonly isUnproven?: true;
  readonly isRecovering?: true;
  /** Reads whose results add detail to `cause`. They never change the phase. */
  readonly queries?: readonly Query[];
}

/** The phase that users see. Waiting for a gate never makes an object `Stalled`. */
export function choosePhase(
  item: ObjectState,
  decision: Decision,
  context: PlanContext,
): PhaseDecision {
  if (decision.isSkipped) return plainPhase("Skipped");
  if (item.jobOutcome !== undefined) {
    return withIgnoredHealth(deletedJobPhase(item.jobOutcome), item, context);
  }
  if (decision.error !== undefined) return writeErrorPhase(decision.error);
  if (decision.blockers.length > 0) return plainPhase("DelayingChanges");
  if (item.live === undefined || isTerminating(item.live)) return plainPhase("Pending");
  if (decision.step !== undefined && !isRevertOrBookkeeping(decision.step)) {
    return plainPhase("ApplyingChanges");
  }
  const rollout = context.snapshot.rollouts.get(item.key);
  const awaitsApply = item.isPending && !isSyncedExternally(item, context.snapshot.memos);
  if (rollout === undefined || awaitsApply) return plainPhase("Pending");
  const phase = withManualSteps(
    phaseOfRollout(item, rollout, context),
    findManualSteps(item, rollout, context),
  );
  return withIgnoredHealth(phase, item, context);
}

/** For an object that another tool deploys: the phase of what is live, whatever Git has since. */
export function chooseObservedPhase(
  item: ObjectState,
  context: PlanContext,
): PhaseDecision | undefined {
  const rollout = item.mode.mode === "observe" && context.snapshot.rollouts.get(item.key);
  if (!rollout || item.live === undefined || isTerminating(item.live)) return undefined;
  return withIgnoredHealth(phaseOfRollout(item, rollout, context), item, context);
}

/** An applied object that is left out of the stack's health counts as ready, and says that it is not. */
function withIgnoredHealth(
  decision: PhaseDecision,
  item: ObjectState,
  context: PlanContext,
): PhaseDecision {
  const { phase, cause, progress } = decision;
  const isUnready = phase === "ApplyingChanges" || phase === "Stalled";
  if (!isUnready || !isHealthIgnored(item, context.snapshot)) return decision;
  const verdict = assessLiveRollout(item.manifest.id, context);
  const detail = cause?.message ?? (verdict.kind === "ok" ? "it is changing" : verdict.message);
  const message = `it counts as ready because of ${IGNORE_HEALTH_KEY}: ${detail}`;
  return { ...plainPhase("Ready"), progress, conditions: [{ type: "HealthIgnored", message }] };
}

/**
 * Adds the manual steps as conditions. The first step that blocks the rollout is reported as the
 * cause of a stall instead, unless there is already a cause that names a pod.
 */
function withManualSteps(decision: PhaseDecision, steps: readonly ManualStep[]): PhaseDecision {
  if (steps.length === 0) return decision;
  const causeNamesPod = (decision.cause?.pod ?? "") !== "";
  const cause = causeNamesPod ? undefined : steps.find((each) => each.cause !== undefined)?.cause;
  const conditions = steps
    .filter((each) => cause === undefined || each.cause !== cause)
    .map(({ message }): Condition => ({ type: "ActionRequired", message }));
  const withConditions = { ...decision, conditions: [...decision.conditions, ...conditions] };
  return cause === undefined
    ? withConditions
    : { ...withConditions, phase: "Stalled", cause, requeueAtMs: undefined };
}

function plainPhase(phase: Phase): PhaseDecision {
  return { phase, cause: undefined, conditions: [], progress: undefined, requeueAtMs: undefined };
}

/**
 * The phase of a finished and deleted Job. A failed one opens no gate until its manifest changes.
 */
function deletedJobPhase(jobOutcome: NonNullable<ObjectState["jobOutcome"]>): PhaseDecision {
  if (jobOutcome === "complete") return plainPhase("Done");
  const message = "it failed and was deleted; it runs again when its manifest changes in Git";
  return { ...plainPhase("Stalled"), cause: { pod: "", reason: "Failed", message } };
}

function writeErrorPhase(error: NonNullable<Decision["error"]>): PhaseDecision {
  return {
    ...plainPhase(error.retry === "after-wait" ? "Pending" : "Stalled"),
    cause: { pod: "", reason: error.code, message: error.message },
  };
}

/** The phase of the live rollout, regardless of pending changes. */
export function phaseOfRollout(
  item: ObjectState,
  rollout: RolloutStatus,
  context: PlanContext,
): PhaseDecision {
  const verdict = assessLiveRollout(item.manifest.id, context);
  const { isSuspended = false, message: result = "" } = reservationOf(rollout.scriptVerdict) ?? {};
  const suspension = isSuspended ? ([{ type: "Suspended", message: result }] as const) : [];
  if (verdict.kind === "ok") {
    const isDone = kindKey(item.manifest.id) === "Job.batch" && !isSuspended;
    return { ...plainPhase(isDone ? "Done" : "Ready"), conditions: suspension };
  }
  const inputPhase = phaseOfInputChange(item, verdict, rollout, context);
  if (inputPhase !== undefined) return inputPhase;
  if (isUnproven(verdict)) return unprovenPhase(verdict);
  // A suspension has stopped the rollout, so no deadline applies.
  if (verdict.kind === "waiting" && isSuspended) {
    const conditions = [...suspension, { type: "Waiting", message: verdict.message }] as const;
    return { ...plainPhase("ApplyingChanges"), conditions };
  }
  const manualStep = describeManualWait(rollout.object, verdict);
  // A hook that stalls can be replaced by a later commit, so it keeps its deadline.
  if (manualStep !== undefined && item.hook === undefined) {
    const message = `${verdict.message}; ${manualStep}`;
    const conditions = [{ type: "Waiting", message, needsPerson: true }] as const;
    return { ...plainPhase("ApplyingChanges"), conditions };
  }
  return phaseOfProgress(item, verdict, rollout, context);
}

/** The phase of a rollout to which the progress deadline applies. */
function phaseOfProgress(
  item: ObjectState,
  verdict: Unready,
  rollout: RolloutStatus,
  context: PlanContext,
): PhaseDecision {
  const { nowMs, rules } = context.snapshot;
  const progress = trackProgress(item.history.progress, verdict, rollout, context.snapshot);
  const { sinceMs, failsAtMs, reaction } = progress;
  if (verdict.kind !== "failed" && isHealthUnknown(rollout)) {
    const graceEndsAtMs = sinceMs + HEALTH_GRACE_MS;
    if (nowMs < graceEndsAtMs) {
      return { ...plainPhase("ApplyingChanges"), progress, requeueAtMs: graceEndsAtMs };
    }
    const isAssumedReady = item.history.progress?.isAssumedReady === true;
    if (isAssumedReady || !awaitsController(item, rollout, context.snapshot)) {
      const message = hasStatus(rollout.object) ? verdict.message : ASSUMED_READY;
      return {
        ...plainPhase("Ready"),
        progress: { ...progress, isAssumedReady: true },
        conditions: [{ type: "HealthUnknown", message }],
      };
    }
  }
  const deadlineMs = Math.min(sinceMs + rules.progressDeadlineMs, failsAtMs ?? Infinity);
  if (nowMs >= deadlineMs) {
    const unready = explainMissingStatus(verdict, rollout);
    const { value: cause, queries } = explainStall(item, unready, rollout, context);
    return { ...plainPhase("Stalled"), progress, cause, queries };
  }
  return {
    ...plainPhase("ApplyingChanges"),
    progress,
    conditions: isOrdinaryWait(rollout) ? [] : [{ type: "Waiting", message: verdict.message }],
    requeueAtMs: Math.min(deadlineMs, reaction?.untilMs ?? Infinity),
  };
}

/** The pods of a built-in workload explain its rollout, unless a script holds it. */
function isOrdinaryWait({ object, scriptVerdict }: RolloutStatus): boolean {
  const isHeldByScript = scriptVerdict !== undefined && scriptVerdict.kind !== "ok";
  return workloadFamilyOf(object) !== undefined && !isHeldByScript;
}

/** The pods or the rollout's record measure this wait, and no progress deadline applies to it. */
function unprovenPhase(verdict: Unready): PhaseDecision {
  if (verdict.kind === "failed") {
    return { ...plainPhase("Stalled"), cause: verdict.cause, isUnproven: true };
  }
  const conditions = [{ type: "Waiting", message: verdict.message }] as const;
  const recovery = verdict.reason === "Recovering" && ({ isRecovering: true } as const);
  return { ...plainPhase("ApplyingChanges"), conditions, isUnproven: true, ...recovery };
}

/** A change of an operator's input counts like one of the resource: it ends a failure and restarts the timers. */
function phaseOfInputChange(
  { key }: ObjectState,
  verdict: Unready,
  rollout: RolloutStatus,
  context: PlanContext,
): PhaseDecision | undefined {
  const change = findInputChange(key, rollout, context);
  if (change === "none") return undefined;
  if (change === "pending") return verdict.kind === "failed" ? plainPhase("Pending") : undefined;
  const reaction = change === "referenced" ? awaitReaction(rollout) : undefined;
  const progress = { fingerprint: "", sinceMs: context.snapshot.nowMs };
  return {
    ...plainPhase("ApplyingChanges"),
    progress: { ...progress, ...(reaction && { reaction }) },
  };
}

function trackProgress(
  previous: ObjectHistory["progress"],
  verdict: Unready,
  rollout: RolloutStatus,
  snapshot: Snapshot,
): NonNullable<ObjectHistory["progress"]> {
  const { nowMs, rules } = snapshot;
  const fingerprint = fingerprintProgress(rollout, { paths: rules.versionPaths, trust: "status" });
  const sinceMs = findProgressTime(previous, fingerprint, snapshot);
  const failsAtMs = findFailureTime(verdict, rollout, previous, nowMs);
  const reaction = continueAwaitingReaction(previous?.reaction, rollout, nowMs);
  return {
    fingerprint,
    sinceMs,
    ...(failsAtMs !== undefined && { failsAtMs }),
    ...(reaction !== undefined && { reaction }),
  };
}

function explainMissingStatus(verdict: Unready, { object, owned, rule }: RolloutStatus): Unready {
  // A script may judge an object that has no status.
  if (rule?.lua !== undefined) return verdict;
  const hasNoSignOfController =
    !isBuiltInKind(object) && !hasStatus(object) && owned?.objects[0] === undefined;
  return hasNoSignOfController ? { ...verdict, message: NO_CONTROLLER } : verdict;
}
