import { WITHOUT_GIT } from "../../drift/disclosure/rule.ts";
import { isAnyDigestSensitive } from "../../manifests/inputs/render-digest.ts";
import type { SkippedInput } from "../../manifests/manifest.ts";
import { withMissingRule } from "../../model/base/denial.ts";
import type { Problem } from "../../model/base/problem.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { mayDeclareVersion } from "../../model/object/kind-family.ts";
import { kindKey, type ObjectKey, objectKey, parseObjectId } from "../../model/object/object-id.ts";
import { NO_SELF_HEAL } from "../../plan/model/mode.ts";
import {
  isBookkeeping,
  isRevertOrBookkeeping,
  listWrites,
  type ObjectPlan,
  type OrphanPlan,
  type Plan,
  type PlannedDrift,
} from "../../plan/model/plan.ts";
import { CONFLICTS_MAX } from "../../plan/model/snapshot.ts";
import type { StepResult } from "../../plan/model/step-result.ts";
import { because } from "../../rollout/messages/message.ts";
import { hasStatus } from "../../rollout/status-fields.ts";
import { driftIdentity, isResolvedDrift } from "../../state/status/drift-entries.ts";
import type {
  DeclinedStatus,
  DriftStatus,
  ErrorStatus,
  FightStatus,
  ObjectStatus,
  OrphanStatus,
  PlannedWrite,
  PullRequestStatus,
  RestartStatus,
  StackStatus,
  SuspensionStatus,
} from "../../state/status/status-document.ts";
import { isOpenDrift } from "../../state/status/status-predicates.ts";
import { withVerdict } from "../../state/verdict/assessment.ts";
import { diffManifests } from "../diff/change.ts";
import { type DriftMasks, describePlannedDrift } from "../entries/planned-drift.ts";
import { describeSkippedFiles } from "../entries/skipped-files.ts";
import { type CreatedScan, describeCreated } from "./created.ts";
import {
  addRevertProgress,
  findStillContested,
  indexUnresolvedDrift,
  toBlockerStatus,
  toConditionStatus,
  withLastFailure,
} from "./history.ts";
import { ObjectStatuses, type ObjectSummary } from "./object-statuses.ts";

export interface PassSummaryInput extends DriftMasks {
  readonly plan: Plan;
  /** The result of each step, by object key. Empty for a preview. */
  readonly results: ReadonlyMap<ObjectKey, StepResult>;
  /** True for a plan that is not executed. */
  readonly isPreview?: boolean;
  readonly staleState?: { readonly code: string } | undefined;
  /** The results of removing revert-request annotations. */
  readonly acknowledgements?: ReadonlyMap<ObjectKey, StepResult>;
  readonly previous: StackStatus;
  readonly created?: CreatedScan | undefined;
  /** The newest commit of the source, even if it was rejected. */
  readonly tip: string;
  readonly problems: readonly Problem[];
  readonly warnings: readonly { readonly where: string; readonly what: string }[];
  /** Files that were skipped. */
  readonly leftOut: readonly SkippedInput[];
  readonly suspension?: SuspensionStatus | undefined;
  /** API errors of the whole stack, from the repository or the cluster. */
  readonly refusals: readonly ErrorStatus[];
  readonly pullRequest?: PullRequestStatus | undefined;
  /** Changes that users declined in a pull request. */
  readonly declined?: readonly DeclinedStatus[];
  /** The state of the fights after this pass's writes. */
  readonly fights: readonly FightStatus[];
  readonly cycles: readonly (readonly string[])[];
  readonly writes: number;
  /** RFC 3339. */
  readonly now: string;
}

export interface PassSummary extends Pick<ObjectSummary, "positions"> {
  /** The stack's status. Equal input gives an equal status, so an idle pass changes nothing. */
  readonly status: StackStatus;
  /**
   * The drift of this pass only, with its outcome. Drift whose revert conflicted or waits for
   * another write is left to the next pass, which follows at once.
   */
  readonly drift: readonly DriftStatus[];
  /**
   * Drift that earlier passes saw in a fight, and that is absent now. The report lists it as present
   * while the fight continues.
   */
  readonly stillContested: readonly DriftStatus[];
  /** The same drift for pull requests, with its values unredacted. */
  readonly proposalCandidates: readonly PlannedDrift[];
  /**
   * The objects that were checked. The proposal candidates include all of their drift.
   */
  readonly checkedKeys: Pick<ReadonlySet<string>, "has">;
}

/** Turns the passes of one stack into its status, with values redacted. The status of an unchanged object is reused. */
export class StatusSummarizer {
  readonly #objects = new ObjectStatuses();

  summarize(pass: PassSummaryInput): PassSummary {
    const keepsFailures =
      pass.staleState?.code === "StateUnchecked" && pass.previous.revision === pass.plan.revision;
    const objects = this.#objects.update(pass.plan.objects, pass.previous.objects, (plan, before) =>
      withLastFailure(summarizeObject(plan, before, pass), keepsFailures ? before : undefined),
    );
    return summarizeStack(pass, objects);
  }
}

function summarizeStack(
  pass: PassSummaryInput,
  { objects, positions }: ObjectSummary,
): PassSummary {
  const { declined = [] } = pass;
  const earlierDrift = indexUnresolvedDrift(pass.previous);
  // `active` has only the objects that need attention in this pass.
  const driftByPlan = new Map(
    pass.plan.active.map((each) => [each, driftsOf(each, pass, earlierDrift)]),
  );
  const drift = [...driftByPlan.values()].flat();
  const created = describeCreated(pass);
  const currentDrift = [...drift, ...findUncheckedDrift(pass), ...created];
  const stillContested = findStillContested(pass.previous.drift, currentDrift, pass.fights);
  const objectErrors = pass.plan.active.flatMap((each) => errorsOf(each, pass));
  const errors = withPermissionErrors([...pass.refusals, ...objectErrors], pass.plan.active);
  const isVerified =
    pass.plan.active.every((each) => !each.isDriftUnknown && areAllWritesDone(each, pass)) &&
    !drift.some((each) => isOpenDrift(each) || each.action === "contested");
  const status: Omit<StackStatus, "inSync"> = {
    name: pass.previous.name,
    revision: pass.plan.revision,
    tip: pass.tip,
    writes: pass.writes,
    objects,
    drift: [...currentDrift, ...stillContested],
    fights: pass.fights.map((each) => maskFight(each, pass)),
    orphans: pass.plan.orphans.map((each) => summarizeOrphan(each, pass)),
    cycles: pass.cycles,
    problems: pass.problems,
    lints: [...pass.warnings, ...pass.plan.warnings],
    ...describeSkippedFiles(pass.leftOut),
    refusals: errors,
    ...summarizeRestarts(pass),
    ...(pass.pullRequest === undefined ? {} : { pullRequest: pass.pullRequest }),
    ...(declined.length === 0 ? {} : { declined }),
    ...(pass.suspension === undefined ? {} : { suspended: pass.suspension }),
  };
  const nonDeferredPlans = pass.plan.active.filter((each) => !isDeferred(each, pass));
  const uncheckedKeys = new Set<string>(
    pass.plan.active
      .filter(
        (each) => each.isDriftUnknown || isDeferred(each, pass) || each.hookPause === "drifted",
      )
      .map(({ ref }) => objectKey(ref.id)),
  );
  return {
    status: withVerdict(status, isVerified),
    drift: [...nonDeferredPlans.flatMap((each) => driftByPlan.get(each) ?? []), ...created],
    stillContested,
    proposalCandidates: [
      ...nonDeferredPlans.flatMap((each) => proposalCandidatesOf(each, pass)),
      ...(pass.created?.drifts ?? []),
    ],
    positions,
    checkedKeys: {
      has: (id) =>
        positions.has(id) ? !uncheckedKeys.has(id) : pass.created?.stateOf(id) === "known",
    },
  };
}

function maskFight(fight: FightStatus, { disclosure, secrets }: PassSummaryInput): FightStatus {
  // `allow` suggests rules that quote the path, so it is dropped if the path had to be masked.
  const { allow: _, ...otherFields } = fight;
  const masked = secrets?.maskPath(fight.path) ?? fight.path;
  const id = parseObjectId(fight.id);
  const { rule = WITHOUT_GIT } = disclosure ?? {};
  const path = id === undefined ? masked : rule.showPath({ id, path: masked });
  return path === fight.path ? fight : { ...otherFields, path };
}

function isDeferred(plan: ObjectPlan, pass: PassSummaryInput): boolean {
  return plan.waitsForNextPass || isRetriedSoon(plan, pass);
}

function summarizeOrphan(orphan: OrphanPlan, pass: PassSummaryInput): OrphanStatus {
  const { ref, action, reason, confirm, dataLoss, ownMode } = orphan;
  const id = objectKey(ref.id);
  const facts = {
    ...(ownMode !== undefined && ownMode !== "none" && { mode: ownMode }),
    ...(orphan.unproven && { unproven: orphan.unproven }),
    ...(orphan.hook === true && { hook: orphan.hook }),
    ...(orphan.cleanup && { cleanup: orphan.cleanup }),
    ...(dataLoss !== undefined && { dataLoss }),
  };
  const result = pass.results.get(id);
  if (result?.kind === "refused") {
    const hold = because({ code: "DeleteRefused", quote: result.error.message });
    return { id, action: "hold", ...hold, ...facts };
  }
  return {
    id,
    action,
    ...describeWrites(orphan, pass),
    reason,
    ...(orphan.why && { why: orphan.why }),
    ...describePruneOrder(orphan, pass),
    ...(orphan.terminating && { terminating: true }),
    ...(confirm !== undefined && { confirm }),
    ...facts,
    ...unappliedProtectionOf(orphan),
    ...describeOutlook(orphan),
    ...(orphan.isActiveHook === true && { activeHook: true }),
  };
}

/** What becomes of an orphan that is not deleted yet. */
function describeOutlook(
  orphan: OrphanPlan,
): Pick<OrphanStatus, "deferred" | "endsByItself" | "movingTo"> {
  return {
    ...(orphan.movingTo !== undefined && { movingTo: orphan.movingTo }),
    ...(orphan.isDeferred === true && { deferred: true }),
    ...(orphan.endsByItself === true && { endsByItself: true }),
  };
}

/** `unappliedMark` is a label or annotation against deletion that is in Git, but not live yet. */
function unappliedProtectionOf({
  unappliedMark,
}: Pick<ObjectPlan["nextHistory"], "unappliedMark">): Pick<ObjectStatus, "unappliedMark"> {
  return unappliedMark === undefined ? {} : { unappliedMark };
}

/**
 * Lists the planned writes that have no result, which in a preview is all of them. A suspended
 * stack lists none, because it sends nothing. `answer` is the public name of the write that removes
 * a revert request.
 */
function describeWrites(
  plan: ObjectPlan | OrphanPlan,
  { results, suspension }: PassSummaryInput,
): Pick<ObjectStatus, "writes"> {
  const isPending = suspension === undefined && !results.has(objectKey(plan.ref.id));
  const writes: PlannedWrite[] = plan.step === undefined ? [] : [...listWrites(plan.step)];
  if ("acknowledge" in plan && plan.acknowledge !== undefined) writes.push("answer");
  return writes.length > 0 && isPending ? { writes } : {};
}

function describePruneOrder(
  { after }: OrphanPlan,
  { isPreview }: PassSummaryInput,
): Pick<OrphanStatus, "after"> {
  return isPreview === true && after !== undefined ? { after } : {};
}

/** The diff of a held change, and whether a change restarts pods. Only a preview runs the dry run that shows that. */
function describeChange(
  plan: ObjectPlan,
  { isPreview }: PassSummaryInput,
): Pick<ObjectStatus, "restartsPods" | "diff"> {
  const { ref, pending, restartsPods } = plan;
  const isHeld = plan.blockers.length > 0 || plan.error !== undefined;
  const diff = isHeld && pending !== undefined ? diffManifests(ref.id, pending) : undefined;
  return {
    ...(isPreview === true && restartsPods !== undefined && { restartsPods }),
    ...(diff && { diff }),
  };
}

function describePodChange({ nextHistory }: ObjectPlan): Pick<ObjectStatus, "podChange"> {
  if (nextHistory.podChange === undefined) return {};
  const { content: _, ...podChange } = nextHistory.podChange;
  return { podChange };
}

function summarizeObject(
  plan: ObjectPlan,
  before: ObjectStatus | undefined,
  pass: PassSummaryInput,
): ObjectStatus {
  const id = objectKey(plan.ref.id);
  return {
    id,
    tier: plan.tier,
    phase: phaseOf(plan, pass),
    ...(plan.isNotRun && { notRun: true }),
    ...(plan.isActiveHook && { activeHook: true }),
    ...(plan.isGoingBack && { goingBack: true }),
    ...describePodChange(plan),
    action: plan.action,
    ...describeWrites(plan, pass),
    ...describeChange(plan, pass),
    conditions: plan.conditions.map((each) => toConditionStatus(each, before, pass.now)),
    version: { ...plan.version, declared: plan.version.declared ?? null },
    blockers: plan.blockers.map((each) => toBlockerStatus(each, before, pass.now)),
    ...(plan.isRecovering && { recovering: true }),
    ...(plan.crashes && { crashes: plan.crashes }),
    ...(plan.outage && { outage: plan.outage }),
    ...(plan.disruptions && { disruptions: plan.disruptions }),
    ...(plan.standstill && { standstill: plan.standstill }),
    ...describeHandling(plan),
    ...unappliedProtectionOf(plan.nextHistory),
    appliedRevision: appliedRevisionOf(plan, pass),
    ...digestToRestore(plan),
    ...(plan.takesOver.length > 0 ? { takesOver: plan.takesOver } : {}),
    ...(plan.cause === undefined ? {} : { cause: plan.cause }),
    ...(plan.warning && { warning: plan.warning }),
  };
}

/**
 * The applied digest of an object that is deleted or whose change waits, so that it can be restored
 * after a restart. A Secret's digest is included only if it is keyed, because a plain hash would
 * let readers test guesses of the values.
 */
function digestToRestore(plan: ObjectPlan): Pick<ObjectStatus, "appliedDigest"> {
  const { ref, mode, phase, step, nextHistory } = plan;
  const { appliedDigest } = nextHistory;
  const isWaiting = step === undefined && ["Pending", "DelayingChanges", "Stalled"].includes(phase);
  if (appliedDigest === undefined || !(isWaiting || mode.mark === NO_SELF_HEAL)) return {};
  return kindKey(ref.id) !== "Secret" || isAnyDigestSensitive(appliedDigest)
    ? { appliedDigest }
    : {};
}

/** The applied revision after this pass. Empty for an object that was deleted for a recreate. */
function appliedRevisionOf(plan: ObjectPlan, pass: PassSummaryInput): string {
  const result = resultOf(plan, pass)?.kind;
  if (result === "deleted") return "";
  return result === "written" && plan.step !== undefined
    ? plan.step.revision
    : plan.appliedRevision;
}

/**
 * The phase after this pass. A written change is rolling out. In a suspended stack it stays
 * pending, because it is not sent.
 */
function phaseOf(plan: ObjectPlan, pass: PassSummaryInput): ObjectStatus["phase"] {
  const { step } = plan;
  if (step === undefined) return plan.phase;
  if (isRevertOrBookkeeping(step)) {
    return startsRollout(plan, pass) ? "ApplyingChanges" : plan.phase;
  }
  if (pass.suspension !== undefined) return "Pending";
  return resultOf(plan, pass)?.kind === "written" ? "ApplyingChanges" : plan.phase;
}

/**
 * Whether a revert changed the spec of a ready object that has a controller. Its health was
 * assessed before that write, and is now outdated.
 */
function startsRollout(plan: ObjectPlan, pass: PassSummaryInput): boolean {
  const result = resultOf(plan, pass);
  const writtenObject = result?.kind === "written" ? result.object : undefined;
  if (writtenObject === undefined || plan.phase !== "Ready" || !hasStatus(writtenObject)) {
    return false;
  }
  return (
    mayDeclareVersion(kindKey(plan.ref.id)) &&
    !isJsonEqual(writtenObject["spec"] ?? null, plan.step?.live?.["spec"] ?? null)
  );
}

function driftsOf(
  plan: ObjectPlan,
  pass: PassSummaryInput,
  earlierDrift: ReadonlyMap<string, DriftStatus>,
): DriftStatus[] {
  const isApplied =
    plan.step !== undefined &&
    !isBookkeeping(plan.step) &&
    resultOf(plan, pass)?.kind === "written";
  return plan.drifts.map((planned) => {
    const drift = describePlannedDrift({ ...planned, action: actionOf(planned, plan, pass) }, pass);
    const { seenAt = pass.now, user } = earlierDrift.get(driftIdentity(drift)) ?? {};
    return addRevertProgress({ ...(user && { user }), ...drift, seenAt }, pass.fights, isApplied);
  });
}

function proposalCandidatesOf(plan: ObjectPlan, pass: PassSummaryInput): readonly PlannedDrift[] {
  if (plan.hookPause === "drifted") return [];
  return plan.drifts.map((planned) => ({ ...planned, action: actionOf(planned, plan, pass) }));
}

/**
 * Whether the step was skipped or conflicted, and the next pass retries it. False after
 * `CONFLICTS_MAX` conflicts.
 */
function isRetriedSoon(plan: ObjectPlan, pass: PassSummaryInput): boolean {
  const result = resultOf(plan, pass);
  if (result?.kind === "skipped") return true;
  return result?.kind === "conflict" && plan.nextHistory.conflictCount < CONFLICTS_MAX;
}

/**
 * The outcome of a planned drift action. A revert counts as done only if its write succeeded, or
 * the object was deleted for a recreate. A preview shows the planned revert.
 */
function actionOf(
  planned: PlannedDrift,
  plan: ObjectPlan,
  pass: PassSummaryInput,
): PlannedDrift["action"] {
  if (planned.action === "contested") return actionOfContested(pass);
  if (planned.action !== "reverted" || pass.isPreview === true) return planned.action;
  const result = resultOf(plan, pass);
  if (result?.kind === "written" || result?.kind === "deleted") return "reverted";
  return result?.kind === "refused" ? "failed" : "open";
}

/**
 * The outcome of contested drift. A suspended stack schedules no reverts, and its preview shows
 * what a sync would do after a resume.
 */
function actionOfContested({ isPreview, suspension }: PassSummaryInput): PlannedDrift["action"] {
  if (suspension === undefined) return "contested";
  return isPreview === true ? "reverted" : "open";
}

/**
 * Adds an error for each missing permission that blocks an object. The error names the RBAC rule, and
 * is added once however many objects are blocked.
 */
function withPermissionErrors(
  errors: readonly ErrorStatus[],
  plans: readonly ObjectPlan[],
): readonly ErrorStatus[] {
  const all = [...errors];
  const reportedMessages = new Set(all.map(({ message }) => message));
  for (const { ref, blockers } of plans) {
    for (const { denied, have: message } of blockers) {
      if (!denied || reportedMessages.has(message)) continue;
      reportedMessages.add(message);
      all.push({ id: objectKey(ref.id), code: "forbidden", message });
    }
  }
  // Append the missing RBAC rule to each message. `StackErrors` has already done that for errors
  // that name a service.
  return all.map((each) =>
    each.service === undefined ? { ...each, message: withMissingRule(each.message) } : each,
  );
}

function errorsOf(plan: ObjectPlan, pass: PassSummaryInput): ErrorStatus[] {
  const result = resultOf(plan, pass);
  const refusal = result?.kind === "refused" ? result.error : undefined;
  // The plan's error about an immutable field has the remedies too.
  const isForeseen = refusal?.code === "immutable" && plan.error?.code === "immutable";
  const error = isForeseen ? plan.error : (refusal ?? plan.error);
  if (error === undefined || result?.kind === "written") return [];
  return [{ id: objectKey(plan.ref.id), code: error.code, message: error.message }];
}

function resultOf(plan: ObjectPlan, pass: PassSummaryInput): StepResult | undefined {
  return pass.results.size === 0 ? undefined : pass.results.get(objectKey(plan.ref.id));
}

/** Whether all planned writes of the object succeeded. In a preview, none has. */
function areAllWritesDone(plan: ObjectPlan, pass: PassSummaryInput): boolean {
  const isAcknowledged =
    plan.acknowledge === undefined ||
    pass.acknowledgements?.get(objectKey(plan.ref.id))?.kind === "written";
  return isAcknowledged && (plan.step === undefined || resultOf(plan, pass)?.kind === "written");
}

/** The previous status's unresolved drift, for objects that this pass could not check. */
function findUncheckedDrift({ plan, previous }: PassSummaryInput): readonly DriftStatus[] {
  const uncheckedIds = new Set<string>(
    plan.active.flatMap((each) => (each.isDriftUnknown ? [objectKey(each.ref.id)] : [])),
  );
  if (uncheckedIds.size === 0) return [];
  return previous.drift.filter((each) => uncheckedIds.has(each.id) && !isResolvedDrift(each));
}

const RESTARTS_MAX = 20;

/** The restarts of this pass, grouped by Secret or ConfigMap, followed by earlier ones. */
function summarizeRestarts({
  plan,
  results,
  previous,
  now,
}: PassSummaryInput): Pick<StackStatus, "restarts"> {
  const restarts = plan.active.flatMap(({ ref, step }) => {
    const consumer = objectKey(ref.id);
    if (step === undefined || results.get(consumer)?.kind !== "written") return [];
    return step.defersRestart ? [] : step.restartsFor.map((source) => ({ source, consumer }));
  });
  const newRestarts = [...Map.groupBy(restarts, ({ source }) => source)].map(
    ([source, group]): RestartStatus => ({
      source,
      consumers: group.map(({ consumer }) => consumer),
      at: now,
    }),
  );
  const all = [...newRestarts, ...(previous.restarts ?? [])].slice(0, RESTARTS_MAX);
  return all.length === 0 ? {} : { restarts: all };
}

/**
 * The status fields of an object that is not simply enforced: its mode, its skip label, and the
 * paths that the step stops managing (`releases`).
 */
function describeHandling({
  mode,
  skip,
  step,
}: ObjectPlan): Pick<ObjectStatus, "mode" | "modeFrom" | "modeSetBy" | "skip" | "releases"> {
  const isDefaultMode = mode.mode === "enforce" && mode.origin === "stack";
  return {
    ...(isDefaultMode ? {} : { mode: mode.mode, modeFrom: mode.origin }),
    ...(mode.mark === undefined ? {} : { modeSetBy: mode.mark }),
    ...(skip === undefined
      ? {}
      : { skip: { label: skip.label, by: skip.by, at: skip.at, until: skip.until } }),
    ...(step === undefined || step.releases.length === 0 ? {} : { releases: step.releases }),
  };
}
