import { findUnadoptableReason } from "../../drift/adopt/eligibility.ts";
import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { managerRoleOf } from "../../drift/ownership/rules/allow-rules.ts";
import { replacesSecretReference } from "../../drift/secret-references.ts";
import { fileAndLine, type Manifest } from "../../manifests/manifest.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isTerminating, uidOf } from "../../model/object/live-object.ts";
import { findRecovery } from "../../rollout/crashes/recovery.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import {
  listShownVersions,
  readVersions,
  type VersionStatus,
} from "../../rollout/versions/running.ts";
import type { ObjectAction } from "../../state/status/status-document.ts";
import { defersRestart, restartsPods } from "../apply/pod-replacement.ts";
import { resolveEndpoint } from "../context/endpoints.ts";
import type { PlanContext, Queried } from "../context/plan-context.ts";
import { findJobExpiryMs } from "../desired/job-expiry.ts";
import { findJobResultsToStore } from "../desired/job-result.ts";
import { isLiveAsRendered, isSyncedExternally } from "../desired/live-match.ts";
import {
  equalsLastApplied,
  holdsSecrets,
  type ObjectState,
  readAppliedDigest,
  readWrittenRevision,
} from "../desired/object-state.ts";
import { dryRunBody } from "../desired/request-body.ts";
import { chooseReceiptKind } from "../drift/detection.ts";
import { isWritable } from "../drift/revert.ts";
import { updateImageHistory } from "../images/change.ts";
import { modeInManifest } from "../model/mode.ts";
import {
  earliest,
  isBookkeeping,
  type ObjectPlan,
  type PendingChange,
  type PlannedDrift,
} from "../model/plan.ts";
import type { ObjectHistory, Snapshot, StackRules } from "../model/snapshot.ts";
import { findUnappliedProtection } from "../policy/keep.ts";
import { warnOfBlindGates } from "./blind-gates.ts";
import { describeConditions } from "./conditions.ts";
import type { Decision } from "./decision.ts";
import { describeFight, planDrifts } from "./drifts.ts";
import { describeFailingPod } from "./failing-pod.ts";
import { warnOfMixedBuilds } from "./mixed-builds.ts";
import { chooseObservedPhase, choosePhase, type PhaseDecision } from "./phase.ts";
import { reportPods } from "./pod-report.ts";
import { describeRestartRateLimit } from "./restarts.ts";
import { reportStandstill } from "./standstill.ts";

/**
 * Turns the decision for one object into its plan, with its phase, conditions and updated history.
 */
export function buildObjectPlan(
  item: ObjectState,
  context: PlanContext,
  decision: Decision,
): Queried<ObjectPlan> {
  const { rules } = context.snapshot;
  const permittedDecision = isWritable(item) ? decision : { ...decision, step: undefined };
  const phase = choosePhase(item, permittedDecision, context);
  const { livePhase, ...observedField } = observeLive(item, phase, context);
  const fight = describeFight(item, decision, context.snapshot);
  const rateLimit = describeRestartRateLimit(item, context.snapshot);
  const pods = reportPods(item, phase.phase, context.snapshot);
  const standstill = reportStandstill(item, livePhase, context.snapshot);
  const nextHistory = {
    ...pods.nextHistory,
    progress: livePhase.progress,
    fights: fight.nextHistory,
    restarts: rateLimit.nextHistory,
  };
  const versions = versionsOf(item, context);
  const failingPod = describeFailingPod(item, phase, context.snapshot);
  const drifts = planDrifts(item, permittedDecision);
  // Computed even if the mode prevents the write, because a plan shows what it would do.
  const replacesPods = restartsPods(item, decision.step, {
    snapshot: context.snapshot,
    drifts: permittedDecision === decision ? drifts : planDrifts(item, decision),
  });
  const recoveries = findRecoveryTimers(item, livePhase, decision, context);
  const timers = [livePhase, fight, rateLimit, failingPod, pods, standstill, ...recoveries];
  const plan: ObjectPlan = {
    ref: item.ref,
    tier: item.tier,
    ...phaseFieldsOf(phase),
    ...observedField,
    action: chooseAction(item, decision),
    blockers: decision.blockers,
    conditions: [
      ...phase.conditions,
      ...failingPod.conditions,
      ...describeConditions(item, permittedDecision, context, versions),
      ...fight.conditions,
      ...rateLimit.conditions,
    ],
    drifts: drifts.map((each) =>
      markUnadoptable(markSensitive(each, item), {
        manifest: item.manifest,
        includesRights: rules.proposesPermissions,
      }),
    ),
    restartsPods: replacesPods,
    pending: findPendingChange(item, decision, context.snapshot),
    version: {
      declared: declaredVersion(item.manifest.body, rules.versionPaths),
      running: versions === undefined ? [] : listShownVersions(versions),
      ...(versions?.notStarted && { notStarted: versions.notStarted }),
    },
    appliedRevision: appliedRevisionOf(item, rules),
    ...compareWithManifest(item),
    takesOver: findPreviousManagers(item, decision, rules),
    error: decision.error,
    ...(failingPod.warning && { warning: failingPod.warning }),
    ...pods.fields,
    ...standstill.fields,
    ...warnOfSkew(item, context),
    lostSources: item.restart.lostSources,
    mode: item.mode,
    skip: item.mode.mode === "off" ? undefined : item.skipStatus.skip,
    step: permittedDecision.step,
    acknowledge: decision.acknowledge,
    hotfixRequest: decision.hotfix.newRequest,
    ...(item.hookPause && { hookPause: item.hookPause.isDrifted ? "drifted" : "pending" }),
    revertedChanges:
      permittedDecision.step === undefined ? [] : (decision.fight?.foreignChanges ?? []),
    unenforced: fight.unenforced,
    waitsForNextPass: decision.waitsForNextPass && isWritable(item),
    isDriftUnknown: decision.drift.isDriftUnknown,
    requeueAtMs: findRequeueTime(item, decision, timers, context.snapshot),
    nextHistory: updateHistory(item, decision, nextHistory, context.snapshot),
  };
  return { value: plan, queries: [phase, failingPod].flatMap(({ queries = [] }) => queries) };
}

function compareWithManifest(
  item: ObjectState,
): Pick<ObjectPlan, "isAdoptable" | "isAppliedAsDeclared"> {
  if (equalsLastApplied(item.lastApplied, item.wanted)) return { isAppliedAsDeclared: true };
  return item.isSharedWithTool && !item.isMember && isLiveAsRendered(item)
    ? { isAdoptable: true }
    : {};
}

function phaseFieldsOf({
  cause,
  isRecovering,
  isUnproven,
  phase,
}: PhaseDecision): Pick<ObjectPlan, "cause" | "isRecovering" | "isUnproven" | "phase"> {
  return { phase, cause, ...(isUnproven && { isUnproven }), ...(isRecovering && { isRecovering }) };
}

function observeLive(
  item: ObjectState,
  phase: PhaseDecision,
  context: PlanContext,
): Pick<ObjectPlan, "observed"> & { readonly livePhase: PhaseDecision } {
  const livePhase = chooseObservedPhase(item, context);
  if (livePhase === undefined) return { livePhase: phase };
  const matchesGit = !item.isPending || isSyncedExternally(item, context.snapshot.memos);
  return { livePhase, observed: { phase: livePhase.phase, cause: livePhase.cause, matchesGit } };
}

/** No event ends a recovery, whether it is the object's own or that of a gate's target. */
function findRecoveryTimers(
  { manifest }: ObjectState,
  { isRecovering }: PhaseDecision,
  { blockers }: Decision,
  context: PlanContext,
): readonly Pick<ObjectPlan, "requeueAtMs">[] {
  const targets = blockers.flatMap(({ reason, to }) => (reason === "Recovering" ? to : []));
  return (isRecovering ? [manifest.id] : targets).map((id) => {
    const { rollout } = resolveEndpoint(context, id);
    return { requeueAtMs: rollout && findRecovery(rollout, context.snapshot.nowMs)?.endsAtMs };
  });
}

function warnOfSkew(item: ObjectState, context: PlanContext): Pick<ObjectPlan, "skewWarnings"> {
  const skewWarnings = [
    ...warnOfBlindGates(item, context),
    ...warnOfMixedBuilds(item, context.snapshot),
  ];
  return skewWarnings.length === 0 ? {} : { skewWarnings };
}

function markSensitive(planned: PlannedDrift, item: ObjectState): PlannedDrift {
  if (!holdsSecrets(item) && !replacesSecretReference(item.manifest.body, planned.drift)) {
    return planned;
  }
  return { ...planned, drift: { ...planned.drift, isSensitive: true } };
}

function findRequeueTime(
  item: ObjectState,
  { untilMs, drift }: Decision,
  parts: readonly Pick<ObjectPlan, "requeueAtMs">[],
  { nowMs }: Snapshot,
): number | undefined {
  const { restart, skipStatus } = item;
  const expiryMs = findJobExpiryMs(item) ?? 0;
  const expiresAtMs = expiryMs > nowMs ? expiryMs : undefined;
  const restartAtMs = restart.isDue ? undefined : restart.dueAtMs;
  const listingEndsMs = drift.leftInPlace.map((each) => each.untilMs);
  const timesMs = [...parts.map(({ requeueAtMs }) => requeueAtMs), ...listingEndsMs];
  return earliest([untilMs, ...timesMs, skipStatus.skip?.endsAtMs, restartAtMs, expiresAtMs]);
}

function versionsOf(item: ObjectState, { snapshot }: PlanContext): VersionStatus | undefined {
  const rollout = snapshot.rollouts.get(item.key);
  const source = { paths: snapshot.rules.versionPaths, trust: "status" } as const;
  return rollout && readVersions(rollout, source, snapshot.memos);
}

/** The object's history, updated with this pass's observations. */
function updateHistory(
  item: ObjectState,
  decision: Decision,
  updates: Pick<ObjectHistory, "progress" | "crashes" | "outage" | "fights" | "restarts">,
  snapshot: Snapshot,
): ObjectHistory {
  const { rules, nowMs } = snapshot;
  const ownLive = findOwnLiveObject(item);
  const images = updateImageHistory(item, snapshot);
  return {
    ...item.history,
    ...updates,
    ...(images && { images }),
    verified: decision.drift.verified,
    receipt: chooseReceiptKind(item, decision.drift),
    uid: ownLive === undefined ? item.history.uid : uidOf(ownLive),
    appliedDigest: readAppliedDigest(ownLive, item.history, rules),
    appliedRevision: appliedRevisionOf(item, rules),
    awaitedOwner: findAwaitedOwner(item),
    preflight: decision.preflight ?? item.history.preflight,
    ...findJobResultsToStore(item),
    ownMode: modeInManifest(item.manifest.body) ?? "none",
    // A protection against deletion that is in Git, but not on the live object yet.
    unappliedMark: item.live && findUnappliedProtection(item.manifest.body, item.live),
    acceptedRevertManager:
      typeof item.revertRequest?.scope === "object" ? item.revertRequest.scope.manager : "",
    // Forget the last rejected write once the object has no error.
    refused: decision.error === undefined ? undefined : item.history.refused,
    sourcesChangedAtMs:
      item.restart.changedSources.length === 0
        ? undefined
        : (item.history.sourcesChangedAtMs ?? nowMs),
    recordedSources: item.restart.recordedSources,
    sourceReads: item.restart.sourceReads,
  };
}

function chooseAction(item: ObjectState, decision: Decision): ObjectAction {
  if (decision.isSkipped) return "skip";
  const { step } = decision;
  if (step?.why === "create" || step?.why === "change") return "apply";
  if (step?.why === "restart" && step.defersRestart) return "apply";
  // A step that only does bookkeeping leaves the desired state unchanged.
  if (step !== undefined && step.why !== "release" && step.why !== "record") return step.why;
  return actionWithoutWrite(item, decision);
}

function actionWithoutWrite(item: ObjectState, decision: Decision): ObjectAction {
  if (decision.waitsForNextPass) return item.restart.waitsForConfigWrite ? "apply" : "revert";
  // A restart follows in a later pass if this pass changes the workload's Secrets or ConfigMaps.
  const isRestartAhead = item.mode.mode === "enforce" && item.restart.predictedSources.length > 0;
  if (isRestartAhead && !defersRestart(item)) return "restart";
  const isHeld = decision.blockers.length > 0 || decision.error !== undefined;
  const isMissing = item.live === undefined && item.jobOutcome === undefined;
  return isHeld || isMissing ? "hold" : "keep";
}

/** A stack that only uses a shared object does not wait for its owner. */
function findAwaitedOwner({
  isOwnedByOther,
  owner,
  sharing,
  takeOver,
}: ObjectState): ObjectHistory["awaitedOwner"] {
  const isHeld = isOwnedByOther && sharing === undefined && takeOver.kind === "awaits-removal";
  return isHeld && owner.kind === "other" ? owner : undefined;
}

function appliedRevisionOf(item: ObjectState, rules: StackRules): string {
  const live = findOwnLiveObject(item);
  const annotatedRevision =
    live === undefined ? undefined : readWrittenRevision(live, item.history.appliedRevision, rules);
  // A take-over annotation works once, and the revision shows whether it was used. So if another
  // stack owns the object, the revision is kept only while Git has that annotation.
  const dropsRevision =
    item.owner.kind === "other" && ["not-wanted", "awaits-removal"].includes(item.takeOver.kind);
  return annotatedRevision ?? (dropsRevision ? "" : item.history.appliedRevision);
}

/**
 * Our live object, unless it is terminating. A recreate clears the object's history when it deletes
 * the object, and the terminating object must not fill that history again.
 */
function findOwnLiveObject({ live, owner }: ObjectState): JsonObject | undefined {
  return live === undefined || owner.kind !== "ours" || isTerminating(live) ? undefined : live;
}

/**
 * The other field managers of an existing object that this stack takes over, now or once its gates
 * open.
 */
function findPreviousManagers(
  item: ObjectState,
  decision: Decision,
  rules: StackRules,
): readonly string[] {
  const { blockers, heldStep, step } = decision;
  const isHeld = heldStep !== undefined && blockers.length > 0 && item.owner.kind !== "other";
  if (item.live === undefined || item.owner.kind === "ours" || (step === undefined && !isHeld)) {
    return [];
  }
  const managers = readManagerEntries(item.live)
    .entries.filter((entry) => !["own", "subresource"].includes(managerRoleOf(entry, rules)))
    .map((entry) => entry.manager);
  return [...new Set(managers)].toSorted();
}

/**
 * Adds the reason why a drift cannot be adopted into Git. Ignored drift and ownership-only drift
 * get none.
 */
export function markUnadoptable(
  planned: PlannedDrift,
  { manifest, includesRights }: { readonly manifest: Manifest; readonly includesRights: boolean },
): PlannedDrift {
  if (planned.action === "ignored") return planned;
  const reason = findUnadoptableReason(planned.drift, { manifest, includesRights });
  if (reason === undefined || reason === "ownership") return planned;
  return { ...planned, unadoptable: { reason, where: fileAndLine(manifest.location) } };
}

/**
 * The change to show as a diff. A running agent gets only held changes; a single-pass command also
 * gets those that are about to be applied.
 */
function findPendingChange(
  item: ObjectState,
  decision: Decision,
  snapshot: Snapshot,
): PendingChange | undefined {
  const { live, manifest, lastApplied } = item;
  const isHeld = item.isPending && (decision.blockers.length > 0 || decision.error !== undefined);
  if (decision.isSkipped || decision.hasQueries || item.observation?.kind === "unreadable") {
    return undefined;
  }
  const step = snapshot.isSinglePass === true ? changingStep(decision) : undefined;
  if (step === undefined && !(isHeld && live !== undefined)) return undefined;
  return {
    step: step && {
      ...step,
      desired: dryRunBody(item, {
        body: step.desired,
        created: step.desired,
        expected: step.expected,
      }),
    },
    live,
    applied: lastApplied.kind === "known" ? lastApplied.desired.body : undefined,
    wanted: item.wanted.body,
    isSensitive: holdsSecrets(item),
    generated: manifest.rendering?.generated ?? [],
  };
}

function changingStep({ heldStep, step }: Decision): PendingChange["step"] {
  return heldStep ?? (step === undefined || isBookkeeping(step) ? undefined : step);
}
