import type { Phase } from "../../documents/status-document.ts";
import { isBuiltInKind } from "../../object/kind-family.ts";
import { isTerminating } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";
import { isHealthUnknown } from "../../rollout/health/health.ts";
import { assessProgress } from "../../rollout/health/progress.ts";
import { findAwaitedReaction } from "../../rollout/owned/reaction.ts";
import type { RolloutReading } from "../../rollout/reading.ts";
import { hasStatus } from "../../rollout/status.ts";
import type { StallCause } from "../../rollout/verdict.ts";
import { assessAsItIs, type World } from "../context/world.ts";
import { isSettledByOthers } from "../desired/live-match.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import type { Look, ObjectMemory } from "../model/look.ts";
import { type Condition, isOfNoChange } from "../model/plan.ts";
import type { Decision } from "./decision.ts";
import { findManualSteps, type ManualStep } from "./manual-steps.ts";
import { explainStall, findFailureTime, type Unready } from "./stall.ts";

/** How long a kind that never writes status stays `ApplyingChanges` before it counts as `Ready` with `HealthUnknown`. */
const HEALTH_GRACE_MS = 60_000;
const NO_CONTROLLER =
  "no controller has written its status, so its dependents stay held; check that its controller is running";

export interface PhaseDecision {
  readonly phase: Phase;
  readonly cause: StallCause | undefined;
  readonly conditions: readonly Condition[];
  readonly progress: ObjectMemory["progress"];
  /** When time alone may change the phase. */
  readonly lookAgainAtMs: number | undefined;
}

/** The phase of an object, as people read it. A held object never stalls; only one that was applied and stands still. */
export function choosePhase(item: ObjectCase, decision: Decision, world: World): PhaseDecision {
  if (decision.isSkipped) return still("Skipped");
  if (item.ended !== undefined) return endedPhase(item.ended);
  if (decision.refusal !== undefined) return refusedPhase(decision.refusal);
  if (decision.blockers.length > 0) return still("DelayingChanges");
  if (item.live === undefined || isTerminating(item.live)) return still("Pending");
  if (decision.step !== undefined && !isOfNoChange(decision.step)) {
    return still("ApplyingChanges");
  }
  const reading = world.look.readings.get(item.key);
  const isWaiting = item.isPending && !isSettledByOthers(item, world.look.memos);
  if (reading === undefined || isWaiting) return still("Pending");
  return withManualSteps(
    phaseOfRollout(item, reading, world),
    findManualSteps(item, reading, world),
  );
}

/** A step without which nothing moves is the cause of a stall, unless a pod of the new template has failed. */
function withManualSteps(decision: PhaseDecision, steps: readonly ManualStep[]): PhaseDecision {
  if (steps.length === 0) return decision;
  const hasFailedPod = (decision.cause?.pod ?? "") !== "";
  const cause = hasFailedPod ? undefined : steps.find((each) => each.cause !== undefined)?.cause;
  const conditions = steps
    .filter((each) => cause === undefined || each.cause !== cause)
    .map(({ message }): Condition => ({ type: "ActionRequired", message }));
  const noted = { ...decision, conditions: [...decision.conditions, ...conditions] };
  return cause === undefined
    ? noted
    : { ...noted, phase: "Stalled", cause, lookAgainAtMs: undefined };
}

function still(phase: Phase): PhaseDecision {
  return { phase, cause: undefined, conditions: [], progress: undefined, lookAgainAtMs: undefined };
}

/** A failed Job opens no gate; another intent is the way on. */
function endedPhase(ended: NonNullable<ObjectCase["ended"]>): PhaseDecision {
  if (ended === "complete") return still("Done");
  const message = "it failed and was deleted; it runs again when its manifest changes in Git";
  return { ...still("Stalled"), cause: { pod: "", reason: "Failed", message } };
}

function refusedPhase(refusal: NonNullable<Decision["refusal"]>): PhaseDecision {
  return {
    ...still(refusal.retry === "after-wait" ? "Pending" : "Stalled"),
    cause: { pod: "", reason: refusal.code, message: refusal.message },
  };
}

/** How far its rollout is, whatever is to be written. */
export function phaseOfRollout(
  item: ObjectCase,
  reading: RolloutReading,
  world: World,
): PhaseDecision {
  const { nowMs, rules } = world.look;
  const verdict = assessAsItIs(item.manifest.id, world);
  if (verdict.kind === "ok") {
    return still(kindKey(item.manifest.id) === "Job.batch" ? "Done" : "Ready");
  }
  const progress = trackProgress(item.memory.progress, { verdict, reading }, world.look);
  const { sinceMs, failsAtMs, reaction } = progress;
  if (isHealthUnknown(reading)) {
    const graceEndsAtMs = sinceMs + HEALTH_GRACE_MS;
    if (nowMs < graceEndsAtMs) {
      return { ...still("ApplyingChanges"), progress, lookAgainAtMs: graceEndsAtMs };
    }
    const message = hasStatus(reading.object) ? verdict.message : NO_CONTROLLER;
    return { ...still("Ready"), progress, conditions: [{ type: "HealthUnknown", message }] };
  }
  const deadlineMs = Math.min(sinceMs + rules.progressDeadlineMs, failsAtMs ?? Infinity);
  if (nowMs >= deadlineMs) {
    const cause = explainStall(
      item,
      { verdict: describeSilence(verdict, reading), reading },
      world,
    );
    return { ...still("Stalled"), progress, cause };
  }
  return {
    ...still("ApplyingChanges"),
    progress,
    conditions: isBuiltInKind(reading.object)
      ? []
      : [{ type: "Waiting", message: verdict.message }],
    lookAgainAtMs: Math.min(deadlineMs, reaction?.untilMs ?? Infinity),
  };
}

function trackProgress(
  known: ObjectMemory["progress"],
  { verdict, reading }: { readonly verdict: Unready; readonly reading: RolloutReading },
  { nowMs, rules }: Look,
): NonNullable<ObjectMemory["progress"]> {
  const fingerprint = assessProgress(reading, { paths: rules.versionPaths, trust: "status" });
  const sinceMs = known?.fingerprint === fingerprint ? known.sinceMs : nowMs;
  const failsAtMs = findFailureTime(verdict, reading, { knownMs: known?.failsAtMs, nowMs });
  const reaction = findAwaitedReaction(known?.reaction, reading, nowMs);
  return {
    fingerprint,
    sinceMs,
    ...(failsAtMs !== undefined && { failsAtMs }),
    ...(reaction !== undefined && { reaction }),
  };
}

function describeSilence(verdict: Unready, { object, owned }: RolloutReading): Unready {
  const isSilent = !isBuiltInKind(object) && !hasStatus(object) && owned?.objects[0] === undefined;
  return isSilent ? { ...verdict, message: NO_CONTROLLER } : verdict;
}
