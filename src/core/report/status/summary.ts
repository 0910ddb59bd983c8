import {
  isReportable,
  type ProposalCandidate,
  withholdValues,
} from "../../drift/proposals/proposal.ts";
import type { SecretValues } from "../../manifests/inputs/secret-values.ts";
import type { SkippedInput } from "../../manifests/manifest.ts";
import { WITHHELD } from "../../model/base/credential-names.ts";
import { withMissingRule } from "../../model/base/denial.ts";
import { groupBy } from "../../model/base/group-by.ts";
import type { Problem } from "../../model/base/problem.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import { mayDeclareVersion } from "../../model/object/kind-family.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import {
  keepsDesiredState,
  listWrites,
  type ObjectPlan,
  type OrphanPlan,
  type Plan,
  type PlannedDrift,
} from "../../plan/model/plan.ts";
import { CONFLICTS_MAX, type WriteError } from "../../plan/model/snapshot.ts";
import { hasStatus } from "../../rollout/status-fields.ts";
import { diffManifests } from "../diff/change.ts";
import { driftIdentity, withoutRevertTime } from "../documents/drift-entries.ts";
import { maskMessage, withoutSetItem } from "../documents/redaction.ts";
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
} from "../documents/status-document.ts";
import { isOpen } from "../documents/status-predicates.ts";
import { describeDrift } from "../entries/drift.ts";
import { describeLeftOut } from "../entries/left-out.ts";
import {
  addRevertTime,
  findFirstSeenTimes,
  findStillContested,
  isResolved,
  toBlockerStatus,
  toConditionStatus,
  withDriftHistory,
} from "./history.ts";
import { ObjectStatuses, type ObjectSummary } from "./object-statuses.ts";

/** The result of an object's step. */
export type StepResult =
  /** `object` is the server's response to a write. */
  | { readonly kind: "written" | "deleted" | "skipped"; readonly object?: JsonObject | undefined }
  /** `isHalfDone`: the ownership transfer succeeded before the apply failed. */
  | { readonly kind: "conflict"; readonly isHalfDone?: boolean }
  | { readonly kind: "refused"; readonly error: WriteError; readonly isHalfDone?: boolean };

export interface PassResult {
  readonly plan: Plan;
  /** The result of each step, by object key. Empty for a preview. */
  readonly results: ReadonlyMap<ObjectKey, StepResult>;
  /** True for a plan that is not executed. */
  readonly isPreview?: boolean;
  /** The results of removing revert-request annotations. */
  readonly acknowledgements?: ReadonlyMap<ObjectKey, StepResult>;
  readonly previous: StackStatus;
  /**
   * Known secret values to mask. Users may have pasted them into objects that hold no secret in
   * Git.
   */
  readonly secrets?: SecretValues;
  readonly tip: string;
  readonly problems: readonly Problem[];
  readonly warnings: readonly { readonly where: string; readonly what: string }[];
  readonly leftOut: readonly SkippedInput[];
  readonly suspension?: SuspensionStatus | undefined;
  /** Errors of the whole stack, from the repository or the cluster. */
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
   * Contested drift of earlier passes that is absent now. The report lists it as present while the
   * fight continues.
   */
  readonly standing: readonly DriftStatus[];
  /**
   * The entries of `drift` that may appear in a pull request. Their values are unredacted or
   * withheld.
   */
  readonly found: readonly ProposalCandidate[];
  /**
   * The objects that were checked. The proposal candidates include all of their reportable drift.
   */
  readonly judged: Pick<ReadonlySet<string>, "has">;
}

/** Turns the passes of one stack into its status, with values redacted. The status of an unchanged object is reused. */
export class StatusSummarizer {
  readonly #objects = new ObjectStatuses();

  summarize(record: PassResult): PassSummary {
    const objects = this.#objects.update(
      record.plan.objects,
      record.previous.objects,
      (plan, before) => summarizeObject(plan, before, record),
    );
    return summarizeStack(record, objects);
  }
}

function summarizeStack(
  record: PassResult,
  { objects, positions, areSettled }: ObjectSummary,
): PassSummary {
  const { declined = [] } = record;
  const seen = findFirstSeenTimes(record.previous);
  const drift = record.plan.active.flatMap((each) => driftsOf(each, record, seen));
  const present = [...drift, ...findUncheckedDrift(record)];
  const standing = findStillContested(record.previous.drift, present, record.fights);
  const refused = record.plan.active.flatMap((each) => errorsOf(each, record));
  const refusals = withPermissionErrors([...record.refusals, ...refused], record.plan.active).map(
    maskMessage,
  );
  const status: StackStatus = {
    name: record.previous.name,
    revision: record.plan.revision,
    tip: record.tip,
    inSync:
      record.problems.length === 0 &&
      refusals.length === 0 &&
      areSettled &&
      record.plan.active.every((each) => !each.isDriftUnknown && hasNothingToDo(each, record)) &&
      !drift.some(isOpen) &&
      record.plan.orphans.every(({ action }) => action === "keep"),
    writes: record.writes,
    objects,
    drift: withDriftHistory(record.previous.drift, [...present, ...standing]),
    fights: record.fights.map((each) => maskFight(each, record)),
    orphans: record.plan.orphans.map((each) => summarizeOrphan(each, record)),
    cycles: record.cycles,
    problems: record.problems,
    lints: [...record.warnings, ...record.plan.warnings],
    ...describeLeftOut(record.leftOut),
    refusals,
    ...summarizeRestarts(record),
    ...(record.pullRequest === undefined ? {} : { pullRequest: record.pullRequest }),
    ...(declined.length === 0 ? {} : { declined }),
    ...(record.suspension === undefined ? {} : { suspended: record.suspension }),
  };
  const judged = record.plan.active.filter((each) => !isDeferred(each, record));
  const unchecked = new Set<string>(
    record.plan.active
      .filter((each) => each.isDriftUnknown || isDeferred(each, record))
      .map(({ ref }) => objectKey(ref.id)),
  );
  const described = judged.flatMap((each) => driftsOf(each, record, seen));
  return {
    status,
    drift: described.map(withoutRevertTime),
    standing,
    found: judged.flatMap((each) => proposalCandidatesOf(each, record)),
    positions,
    judged: { has: (id) => positions.has(id) && !unchecked.has(id) },
  };
}

function maskFight(fight: FightStatus, { secrets }: PassResult): FightStatus {
  const { allow: _, ...rest } = fight;
  const path = secrets?.maskPath(fight.path) ?? fight.path;
  return path === fight.path ? fight : { ...rest, path };
}

function isDeferred(plan: ObjectPlan, record: PassResult): boolean {
  return plan.waitsForNextPass || isRetriedSoon(plan, record);
}

function summarizeOrphan(orphan: OrphanPlan, record: PassResult): OrphanStatus {
  const { ref, action, reason, confirm, ownMode } = orphan;
  const id = objectKey(ref.id);
  const mode = ownMode === undefined || ownMode === "none" ? {} : { mode: ownMode };
  const hook = orphan.hook === true ? { hook: orphan.hook } : {};
  const loss = orphan.dataLoss === undefined ? {} : { dataLoss: orphan.dataLoss };
  const result = record.results.get(id);
  if (result?.kind !== "refused") {
    const writes = describeWrites(orphan, record);
    const confirmation = confirm === undefined ? {} : { confirm };
    return {
      id,
      action,
      ...writes,
      reason,
      ...(orphan.terminating && { terminating: true }),
      ...confirmation,
      ...mode,
      ...hook,
      ...loss,
      ...markOf(orphan),
      ...(orphan.endsByItself === true && { endsByItself: true }),
    };
  }
  return {
    id,
    action: "hold",
    reason: maskMessage(result.error).message,
    ...mode,
    ...hook,
    ...loss,
  };
}

function markOf({
  unappliedMark,
}: Pick<ObjectPlan["nextHistory"], "unappliedMark">): Pick<ObjectStatus, "unappliedMark"> {
  return unappliedMark === undefined ? {} : { unappliedMark };
}

/**
 * Lists the planned writes that have no result, which in a preview is all of them. A suspended
 * stack lists none, because it sends nothing.
 */
function describeWrites(
  plan: ObjectPlan | OrphanPlan,
  { results, suspension }: PassResult,
): Pick<ObjectStatus, "writes"> {
  const isSent = suspension === undefined && !results.has(objectKey(plan.ref.id));
  const answers: readonly PlannedWrite[] =
    "acknowledge" in plan && plan.acknowledge !== undefined ? ["answer"] : [];
  const writes = [...(plan.step === undefined ? [] : listWrites(plan.step)), ...answers];
  return writes.length > 0 && isSent ? { writes } : {};
}

/** Whether the change restarts pods. Only a preview runs the dry run that shows this. */
function describeRestart(
  { restartsPods }: ObjectPlan,
  { isPreview }: PassResult,
): Pick<ObjectStatus, "restartsPods"> {
  return isPreview === true && restartsPods !== undefined ? { restartsPods } : {};
}

function describeHeldDiff({
  ref,
  pending,
  blockers,
  error,
}: ObjectPlan): Pick<ObjectStatus, "diff"> {
  const isHeld = blockers.length > 0 || error !== undefined;
  const diff = isHeld && pending !== undefined ? diffManifests(ref.id, pending) : undefined;
  return diff === undefined ? {} : { diff };
}

function summarizeObject(
  plan: ObjectPlan,
  before: ObjectStatus | undefined,
  record: PassResult,
): ObjectStatus {
  const id = objectKey(plan.ref.id);
  const status: ObjectStatus = {
    id,
    tier: plan.tier,
    phase: phaseOf(plan, record),
    action: plan.action,
    ...describeWrites(plan, record),
    ...describeRestart(plan, record),
    ...describeHeldDiff(plan),
    conditions: plan.conditions.map((each) => toConditionStatus(each, before, record.now)),
    version: { declared: plan.version.declared ?? null, running: plan.version.running },
    blockers: plan.blockers.map((each) => toBlockerStatus(each, before, record.now)),
    ...describeHandling(plan),
    ...markOf(plan.nextHistory),
    appliedRevision: appliedRevisionOf(plan, record),
    ...(plan.takesOver.length > 0 ? { takesOver: plan.takesOver } : {}),
    ...(plan.cause === undefined ? {} : { cause: maskMessage(plan.cause) }),
  };
  const hasMessages = plan.cause !== undefined || plan.conditions.length + plan.blockers.length > 0;
  return hasMessages ? (record.secrets?.maskMessages(status) ?? status) : status;
}

/**
 * The applied revision after this pass. It is empty for an object that was deleted for a recreate.
 */
function appliedRevisionOf(plan: ObjectPlan, record: PassResult): string {
  const result = resultOf(plan, record)?.kind;
  if (result === "deleted") return "";
  return result === "written" && plan.step !== undefined
    ? plan.step.revision
    : plan.appliedRevision;
}

/**
 * The phase after this pass. A written change is rolling out. In a suspended stack it stays
 * pending, because it is not sent.
 */
function phaseOf(plan: ObjectPlan, record: PassResult): ObjectStatus["phase"] {
  const { step } = plan;
  if (step === undefined) return plan.phase;
  if (keepsDesiredState(step)) return startsRollout(plan, record) ? "ApplyingChanges" : plan.phase;
  if (record.suspension !== undefined) return "Pending";
  return resultOf(plan, record)?.kind === "written" ? "ApplyingChanges" : plan.phase;
}

/**
 * Whether a revert changed the spec of a ready object that has a controller. Its health was
 * assessed before that write, and is now outdated.
 */
function startsRollout(plan: ObjectPlan, record: PassResult): boolean {
  const result = resultOf(plan, record);
  const written = result?.kind === "written" ? result.object : undefined;
  if (written === undefined || plan.phase !== "Ready" || !hasStatus(written)) return false;
  return (
    mayDeclareVersion(kindKey(plan.ref.id)) &&
    !isJsonEqual(written["spec"] ?? null, plan.step?.live?.["spec"] ?? null)
  );
}

function driftsOf(
  plan: ObjectPlan,
  record: PassResult,
  seen: ReadonlyMap<string, string>,
): DriftStatus[] {
  return plan.drifts.map((planned) => {
    const action = actionOf(planned, plan, record);
    const shown = withoutPasted(planned, record);
    const described = describeDrift(shown.drift, { ...shown, action });
    const isRolled = action === "reverted" && planned.rollsPods === true;
    const drift: DriftStatus = isRolled ? { ...described, rollsPods: true } : described;
    const seenAt = seen.get(driftIdentity(drift)) ?? record.now;
    return addRevertTime({ ...drift, seenAt }, record.fights);
  });
}

/**
 * Masks a secret that was pasted into the live value. This must happen before the value is
 * truncated.
 */
function withoutPasted(planned: PlannedDrift, { secrets }: PassResult): PlannedDrift {
  const { drift } = planned;
  if (secrets?.isPasted(drift.live, drift.desired) !== true) return planned;
  return { ...planned, drift: { ...drift, path: withoutSetItem(drift.path), live: WITHHELD } };
}

function proposalCandidatesOf(plan: ObjectPlan, record: PassResult): readonly ProposalCandidate[] {
  return plan.drifts
    .filter(({ drift }) => isReportable(drift))
    .map((planned) => withholdValues({ ...planned, action: actionOf(planned, plan, record) }));
}

/**
 * Whether the step was skipped or conflicted, and the next pass retries it. False after
 * `CONFLICTS_MAX` conflicts.
 */
function isRetriedSoon(plan: ObjectPlan, record: PassResult): boolean {
  const result = resultOf(plan, record);
  if (result?.kind === "skipped") return true;
  return result?.kind === "conflict" && plan.nextHistory.conflictCount < CONFLICTS_MAX;
}

/**
 * The outcome of a planned drift action. A revert counts as done only if its write succeeded, or
 * the object was deleted for a recreate.
 */
function actionOf(
  planned: PlannedDrift,
  plan: ObjectPlan,
  record: PassResult,
): PlannedDrift["action"] {
  if (planned.action === "contested") return actionOfContested(record);
  if (planned.action !== "reverted" || record.results.size === 0) return planned.action;
  const result = resultOf(plan, record);
  if (result?.kind === "written" || result?.kind === "deleted") return "reverted";
  return result?.kind === "refused" ? "failed" : "open";
}

/**
 * The outcome of contested drift. A suspended stack schedules no reverts, and its preview shows
 * what a sync would do after a resume.
 */
function actionOfContested({ isPreview, suspension }: PassResult): PlannedDrift["action"] {
  if (suspension === undefined) return "contested";
  return isPreview === true ? "reverted" : "open";
}

/**
 * Adds an error for each missing permission that holds an object. It names the RBAC rule, and is
 * reported once however many objects it holds.
 */
function withPermissionErrors(
  refusals: readonly ErrorStatus[],
  plans: readonly ObjectPlan[],
): readonly ErrorStatus[] {
  const all = [...refusals];
  const reported = new Set(all.map(({ message }) => message));
  for (const { ref, blockers } of plans) {
    for (const { denied, have: message } of blockers) {
      if (!denied || reported.has(message)) continue;
      reported.add(message);
      all.push({ id: objectKey(ref.id), code: "forbidden", message });
    }
  }
  // `StackErrors` has already added the rule to errors that name a service.
  return all.map((each) =>
    each.service === undefined ? { ...each, message: withMissingRule(each.message) } : each,
  );
}

function errorsOf(plan: ObjectPlan, record: PassResult): ErrorStatus[] {
  const result = resultOf(plan, record);
  const error = result?.kind === "refused" ? result.error : plan.error;
  if (error === undefined || result?.kind === "written") return [];
  return [{ id: objectKey(plan.ref.id), code: error.code, message: error.message }];
}

function resultOf(plan: ObjectPlan, record: PassResult): StepResult | undefined {
  return record.results.size === 0 ? undefined : record.results.get(objectKey(plan.ref.id));
}

/**
 * Whether all planned writes of the object were sent. A write that a preview only plans still
 * counts as pending.
 */
function hasNothingToDo(plan: ObjectPlan, record: PassResult): boolean {
  const isAcknowledged =
    plan.acknowledge === undefined ||
    record.acknowledgements?.get(objectKey(plan.ref.id))?.kind === "written";
  return isAcknowledged && (plan.step === undefined || resultOf(plan, record)?.kind === "written");
}

/** Keeps the unresolved drift of objects that this pass could not check. */
function findUncheckedDrift({ plan, previous }: PassResult): readonly DriftStatus[] {
  const uncheckedIds = new Set<string>(
    plan.active.flatMap((each) => (each.isDriftUnknown ? [objectKey(each.ref.id)] : [])),
  );
  if (uncheckedIds.size === 0) return [];
  return previous.drift.filter((each) => uncheckedIds.has(each.id) && !isResolved(each));
}

const RESTARTS_MAX = 20;

/** The restarts of this pass, grouped by Secret or ConfigMap, followed by earlier ones. */
function summarizeRestarts({
  plan,
  results,
  previous,
  now,
}: PassResult): Pick<StackStatus, "restarts"> {
  const written = plan.active.flatMap(({ ref, step }) => {
    const consumer = objectKey(ref.id);
    if (step === undefined || results.get(consumer)?.kind !== "written") return [];
    return step.restartsFor.map((source) => ({ source, consumer }));
  });
  const fresh = [...groupBy(written, ({ source }) => source)].map(
    ([source, group]): RestartStatus => ({
      source,
      consumers: group.map(({ consumer }) => consumer),
      at: now,
    }),
  );
  const all = [...fresh, ...(previous.restarts ?? [])].slice(0, RESTARTS_MAX);
  return all.length === 0 ? {} : { restarts: all };
}

/**
 * The fields for anything but the default handling: a mode, a skip, or paths that the step stops
 * managing.
 */
function describeHandling({
  mode,
  skip,
  step,
}: ObjectPlan): Pick<ObjectStatus, "mode" | "modeFrom" | "skip" | "releases"> {
  const isUsual = mode.mode === "enforce" && mode.origin === "stack";
  return {
    ...(isUsual ? {} : { mode: mode.mode, modeFrom: mode.origin }),
    ...(skip === undefined
      ? {}
      : { skip: { label: skip.label, by: skip.by, at: skip.at, until: skip.until } }),
    ...(step === undefined || step.releases.length === 0 ? {} : { releases: step.releases }),
  };
}
