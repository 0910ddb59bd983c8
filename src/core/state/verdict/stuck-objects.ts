import { once } from "../../model/base/memoize.ts";
import { LOOP_CRASHES } from "../../rollout/crashes/streak.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import type { BlockerStatus, ObjectStatus, StackStatus } from "../status/status-document.ts";
import { awaitsRestart, isDeadlocked, withoutReady } from "../status/status-predicates.ts";

/**
 * Whether a container must still stay up, or is about to get another try. The kubelet backs off after the
 * second exit, but only the third makes a loop.
 */
export function isRecovering({ cause, outage, recovering }: ObjectStatus): boolean {
  const mayStillStart = (cause?.exits ?? LOOP_CRASHES) < LOOP_CRASHES && outage?.isFailing !== true;
  return recovering ?? mayStillStart;
}

export function isStalled(object: ObjectStatus): boolean {
  return object.phase === "Stalled" && !isRecovering(object);
}

/**
 * Whether any object may still progress by itself. None does if each is Ready, Done, Stalled, Skipped,
 * rejected, only observed, deadlocked, or held by such an object or by a gate that needs a user.
 */
export function canObjectsProgress(status: StackStatus): boolean {
  const rejectedIds = new Set(status.refusals.map((each) => each.id));
  const unfinishedObjects = withoutReady(status.objects).filter(
    (each) => !isInFinalState(each) && !rejectedIds.has(each.id),
  );
  return (
    unfinishedObjects.some(({ blockers }) => blockers.length === 0) ||
    !areAllStuck(unfinishedObjects, status)
  );
}

/**
 * Whether every held object is permanently blocked. Objects are ordered with targets first, so one
 * iteration of the outer loop usually resolves a whole chain.
 */
function areAllStuck(heldObjects: readonly ObjectStatus[], { objects }: StackStatus): boolean {
  const targets = new Set(heldObjects.flatMap(({ blockers }) => blockers.map(({ to }) => to)));
  const byId = once(
    () => new Map(objects.flatMap((each) => (targets.has(each.id) ? [[each.id, each]] : []))),
  );
  const notProvenStuck = new Map(heldObjects.map((each) => [each.id, each]));
  const targetStates: TargetStates = {
    isQuiescent: (id) => !notProvenStuck.has(id) && byId().has(id),
    isReady: (id) => byId().get(id)?.phase === "Ready",
  };
  for (let previousSize = -1; previousSize !== notProvenStuck.size;) {
    previousSize = notProvenStuck.size;
    for (const [id, each] of notProvenStuck) {
      if (isPermanentlyHeld(each, targetStates)) notProvenStuck.delete(id);
    }
  }
  return notProvenStuck.size === 0;
}

function isInFinalState(object: ObjectStatus): boolean {
  const isFinalPhase = ["Ready", "Done", "Skipped"].includes(object.phase) || isStalled(object);
  const isFinished = isFinalPhase && !willRestart(object);
  return isFinished || isOnlyObserved(object) || isDeadlocked(object);
}

/**
 * Whether a restart is pending and worth waiting for. Rate-limited restarts are not, because a
 * Secret or ConfigMap that keeps changing causes them endlessly.
 */
function willRestart(object: ObjectStatus): boolean {
  return awaitsRestart(object) && !object.conditions.some(({ type }) => type === "RestartsSlowed");
}

/** Whether the object has a pending change that `observe` mode will never apply. */
function isOnlyObserved({ mode, phase }: ObjectStatus): boolean {
  return mode === "observe" && (phase === "Pending" || phase === "DelayingChanges");
}

interface TargetStates {
  isQuiescent(id: string): boolean;
  isReady(id: string): boolean;
}

/** Whether any of the object's gates is permanently closed. */
function isPermanentlyHeld(object: ObjectStatus, targetStates: TargetStates): boolean {
  // `Waiting` marks a wait with a time limit. For example, the post hook of an install eventually
  // stops waiting for a stalled workload.
  if (object.conditions.some(({ type }) => type === "Waiting")) return false;
  return object.blockers.some((blocker) => isStuck(object, blocker, targetStates));
}

function isStuck(
  object: ObjectStatus,
  blocker: BlockerStatus,
  targetStates: TargetStates,
): boolean {
  // Once a CRD is ready, the API server will soon serve its kind.
  const isAboutToBeServed =
    blocker.reason === "NotServed" && blocker.to !== object.id && targetStates.isReady(blocker.to);
  if (isAboutToBeServed) return false;
  if (blocker.denied) return true;
  const isStackUnavailable = blocker.reason === "Unreadable" || blocker.reason === "TargetNotFound";
  if (isStackUnavailable && blocker.origin === STACK_ORIGIN) return true;
  // If a `NotServed` blocker points to a CRD, the kind may yet be served, so the CRD's own state
  // decides.
  const isReasonConclusive = blocker.reason !== "NotServed" || blocker.to === object.id;
  return (
    (isReasonConclusive && reasonInfo(blocker.reason).endsBy === "user") ||
    targetStates.isQuiescent(blocker.to)
  );
}
