import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import { countOnHold } from "../status/children-status.ts";
import type {
  BlockerStatus,
  DriftStatus,
  ErrorStatus,
  ObjectStatus,
  OrphanStatus,
  StackStatus,
} from "../status/status-document.ts";
import {
  findCondition,
  hasSkippedChange,
  hasUpgradeHold,
  isOpenDrift,
  isPruneHeldByUpgrade,
  isSettled,
  isTipRejected,
  withoutReady,
} from "../status/status-predicates.ts";
import { EFFECTS, REASONS, type Reason } from "./effects.ts";
import { canObjectsProgress, isRecovering, isStalled } from "./stuck-objects.ts";

/** Why a stack is out of sync, in no particular order. */
export function findReasons(status: StackStatus): ReadonlySet<Reason> {
  const reasons = new Set([
    ...status.refusals.map(reasonOfError),
    ...findStackReasons(status),
    ...findObjectReasons(status),
    ...findConditionReasons(status),
    ...findCheckReasons(status),
    ...findChildReasons(status),
  ]);
  const keepsOrphans = HOLDS_THAT_KEEP_ORPHANS.some((each) => reasons.has(each));
  for (const orphan of status.orphans) {
    if (isPruneDue(orphan)) reasons.add(reasonOfOrphan(orphan, status, keepsOrphans));
  }
  const openDrift = status.drift.filter((each) => isOpenDrift(each) || each.action === "open");
  if (status.inSync && reasons.size === 0 && !openDrift.some(isOpenDrift)) return reasons;
  const isRollingOut = reasons.has("RollingOut");
  for (const drift of openDrift) reasons.add(reasonOfDrift(drift, status, isRollingOut));
  for (const reason of findUnlistedReasons(status, reasons)) reasons.add(reason);
  if (reasons.size > 0) return reasons;
  // In a fight, only the pass after a revert shows whether it has lasted.
  return reasons.add(status.drift.some(({ ended }) => ended) ? "Drifted" : "Unverified");
}

const HOLDS_THAT_KEEP_ORPHANS: readonly Reason[] = [
  "RolledBack",
  "HeldByDependencyWindow",
  "ObjectsHeldAfterUpgrade",
];

export function reasonOfError({ id, code, service }: ErrorStatus): Reason {
  if (id !== "") return code === "throttled" ? "ObjectThrottled" : "ObjectRejected";
  if (code === "held-by-parent") return "HeldByParent";
  if (service === "reports" || service === "forge") return "PublishFailed";
  return code === "throttled" ? "Throttled" : "RequestFailed";
}

function applicable(conditions: Partial<Record<Reason, boolean | undefined>>): readonly Reason[] {
  return REASONS.filter((reason) => conditions[reason]);
}

function findStackReasons(status: StackStatus): readonly Reason[] {
  const { healthChecks, hotfixes, problems, revision, rollback } = status;
  return applicable({
    NotEnforcing: status.notEnforcing !== undefined,
    TipInvalid: isTipRejected(status),
    ManifestInvalid: problems.length > 0 && !isTipRejected(status),
    HealthCheckFailed: healthChecks?.some(({ isProgressing }) => !isProgressing),
    HealthCheckPending: healthChecks?.some(({ isProgressing }) => isProgressing),
    RollbackRequested: rollback !== undefined && revision !== rollback.to,
    RolledBack: rollback !== undefined,
    HeldByWindow: status.window !== undefined,
    Hotfixed: hotfixes?.some(({ edits = 0 }) => edits > 0),
    RepairedByHand: status.manualRepairs !== undefined,
    Removed: status.removed,
    Unobserved: status.unobserved,
  });
}

/** Until the objects have rolled out, they decide whether a check can still pass. */
function findCheckReasons({ checks, objects }: StackStatus): readonly Reason[] {
  if (checks === undefined) return [];
  const isPending = checks.some(({ holds, state }) => holds && state !== "failed");
  return applicable({
    HealthCheckFailed: checks.some(({ state }) => state === "failed"),
    HealthCheckPending:
      isPending &&
      withoutReady(objects).every((each) => each.mode === "observe" || isSettled(each)),
  });
}

/** These apply even to an object that is ready or skipped. */
function findConditionReasons({ objects }: StackStatus): readonly Reason[] {
  const notable = withoutReady(objects);
  if (notable.length === 0) return [];
  return applicable({
    ActionRequired: notable.some((each) => findRequiredAction(each) !== undefined),
    VersionSkew: notable.some((each) => findCondition(each, "VersionSkew")),
    RestartMissed: notable.some((each) => findCondition(each, "RestartMissed")),
    ChangeSkipped: notable.some(hasSkippedChange),
    StackOff: notable.some((each) => each.mode === "off" && findCondition(each, "Deferred")),
  });
}

function findObjectReasons(status: StackStatus): readonly Reason[] {
  const unsettled = withoutReady(status.objects).filter((each) => !isSettled(each));
  if (unsettled.length === 0) return [];
  const waitsForWindow = unsettled.some(({ blockers }) =>
    blockers.some(({ reason }) => reason === "WaitingForWindow"),
  );
  const waiting = unsettled.filter(
    (each) =>
      each.phase !== "Stalled" &&
      !isRecovering(each) &&
      !hasUpgradeHold(each) &&
      !(waitsForWindow && each.blockers.length > 0),
  );
  return [
    ...applicable({
      Stalled: unsettled.some(isStalled),
      Recovering: unsettled.some(isRecovering),
      HeldByDependencyWindow: waitsForWindow,
      ObjectsHeldAfterUpgrade: unsettled.some(hasUpgradeHold),
    }),
    ...(waiting.length === 0 ? [] : [reasonOfWaitingObjects(waiting, unsettled, status)]),
  ];
}

function reasonOfWaitingObjects(
  waiting: readonly ObjectStatus[],
  unsettled: readonly ObjectStatus[],
  status: StackStatus,
): Reason {
  if (canObjectsProgress(status)) return "RollingOut";
  if (waiting.some(({ mode }) => mode !== "observe")) return "Held";
  return unsettled.every(({ phase }) => phase === "Pending")
    ? "ChangeObserved"
    : "HeldChangeObserved";
}

/** The gate or condition of an object that only a user can resolve. */
export function findRequiredAction({
  blockers,
  conditions,
}: ObjectStatus): BlockerStatus | ObjectStatus["conditions"][number] | undefined {
  return (
    blockers.find(
      ({ confirm, origin, reason }) =>
        confirm !== undefined ||
        (origin === STACK_ORIGIN && ["Cycle", "TargetNotFound", "ProbableMove"].includes(reason)),
    ) ?? conditions.find(({ type }) => type === "ActionRequired" || type === "Deadlock")
  );
}

function findChildReasons({ children }: StackStatus): readonly Reason[] {
  if (children === undefined) return [];
  const { inSync, progressing, rejected, total } = children;
  return applicable({
    DeclarationRejected: rejected.length > 0,
    ChildrenFailing: inSync + progressing + countOnHold(children) < total,
    ChildrenProgressing: progressing > 0,
    ChildrenOnHold: countOnHold(children) > 0,
  });
}

function isPruneDue({ action, deferred }: OrphanStatus): boolean {
  return action !== "keep" || deferred === true;
}

function reasonOfOrphan(orphan: OrphanStatus, status: StackStatus, keepsOrphans: boolean): Reason {
  if (orphan.action === "prune") return "Pruning";
  if (orphan.endsByItself === true) return "PruneWaiting";
  if (isPruneHeldByUpgrade(orphan)) return "ObjectsHeldAfterUpgrade";
  if (keepsOrphans || isHotfixed(orphan.id, status)) return "PruneDeferred";
  if (orphan.deferred === true) return "PruneSkipped";
  return (status.otherAgent ?? status.suspendedInGit) === undefined ? "PruneHeld" : "PruneObserved";
}

function reasonOfDrift(drift: DriftStatus, status: StackStatus, isRollingOut: boolean): Reason {
  const { action, id } = drift;
  if (isHotfixed(id, status)) return "Hotfixed";
  if (withoutReady(status.objects).some((each) => each.id === id && each.skip !== undefined)) {
    return "EditSkipped";
  }
  if (drift.leftAtZero === true && drift.mode === undefined) return "ScaledToZero";
  if (action !== "open") return action === "observed" ? "DriftObserved" : "Drifted";
  // A held manifest stops every write of its object. One whose first write was rejected has no state to revert to.
  const cannotRevert = status.refusals.some(
    (error) =>
      error.id === id &&
      (error.code === "refused-component" ||
        status.objects.find((each) => each.id === id)?.appliedRevision === ""),
  );
  const isGatedForGood =
    drift.class === "missing" &&
    !isRollingOut &&
    status.objects.some((each) => each.id === id && each.blockers.length > 0);
  return cannotRevert || isGatedForGood ? "Drifted" : "Reverting";
}

function isHotfixed(id: string, { hotfixes = [] }: StackStatus): boolean {
  return hotfixes.some((each) => each.id === id);
}

/** The reasons that show only in the summary fields of a status. */
function findUnlistedReasons(status: StackStatus, listed: ReadonlySet<Reason>): readonly Reason[] {
  const { orphans, reconciling, revision, rollout } = status;
  const isExplained = [...listed].some((each) => EFFECTS[each].rollout === rollout);
  return applicable({
    Hotfixed: orphans.some((each) => isPruneDue(each) && isHotfixed(each.id, status)),
    NoRevision: revision === "",
    Reconciling: reconciling,
    NotRolledOut: rollout === "incomplete" && !isExplained,
    NotPruned: rollout === "pruning" && !isExplained,
  });
}
