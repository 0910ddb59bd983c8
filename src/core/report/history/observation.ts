import { isSideHook } from "../../manifests/hook-annotations.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { type JsonObject, objectAt, valueAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { ObjectPlan, Plan } from "../../plan/model/plan.ts";
import { findLive, type Snapshot } from "../../plan/model/snapshot.ts";
import type { StepResult } from "../../plan/model/step-result.ts";
import { hasClaim } from "../../plan/policy/claimed-data.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { hasUpgradeHold, isSettled, withoutReady } from "../../state/status/status-predicates.ts";
import { assess } from "../../state/verdict/assessment.ts";
import { describeStall } from "../../state/wording/stalls.ts";
import { explainManualRepair } from "../messages/stack-state.ts";

/** The part of a rollout's changes that comes from one plan or one child. */
export type RolloutChanges = Pick<
  RolloutRecord,
  "versions" | "secrets" | "startedHooks" | "startedJob" | "migrations"
>;

/**
 * What an object that is not ready means for a rollout.
 * - `blamed`: if it is stalled, the rollout has failed.
 * - `excused`: the rollout waits for it, but does not fail.
 * - `unrelated`: the rollout did not cause it, and may succeed.
 */
export type RolloutBlame = "blamed" | "excused" | "unrelated";

/** The progress of a stack, or of one of its children, in rolling out the active revision. */
export interface RolloutProgress {
  readonly isDone: boolean;
  /** Set if it has failed. */
  readonly cause?: string | undefined;
  /** The ids of the objects and child stacks whose changes are held. */
  readonly held: readonly string[];
}

/**
 * Whether the plan writes a change from Git or prunes an orphan, or the API server has rejected a
 * change. Reverts, restarts and changes that are only held do not count.
 */
export function hasChanges({ active, orphans }: Plan): boolean {
  return (
    active.some((each) => writesChange(each) || isChangeRejected(each)) ||
    orphans.some(({ step, hook }) => step !== undefined && hook !== true)
  );
}

/** Whether the plan prunes, and writes no change from Git. */
export function onlyPrunes(plan: Plan): boolean {
  return hasChanges(plan) && !hasChanges({ ...plan, orphans: [] });
}

function writesChange({ appliedRevision, drifts, isAppliedAsDeclared, step }: ObjectPlan): boolean {
  if (step?.why === "create") {
    // A create with drift restores a deleted object, which Git may have changed since.
    return drifts.length === 0 || (step.revision !== appliedRevision && !isAppliedAsDeclared);
  }
  return step?.why === "change" || step?.why === "recreate";
}

function isChangeRejected(plan: ObjectPlan): boolean {
  return plan.error !== undefined && plan.phase === "Stalled" && hasUnappliedChange(plan);
}

function hasUnappliedChange({ action, appliedRevision, mode, pending }: ObjectPlan): boolean {
  const isChange = pending !== undefined || (action === "hold" && appliedRevision === "");
  return isChange && mode.mode !== "observe";
}

function isSecret({ ref }: Pick<ObjectPlan, "ref">): boolean {
  return kindKey(ref.id) === "Secret";
}

/**
 * Whether the write replaces a value of a Secret. Only `data` is compared, because a chart changes the
 * labels with every version.
 */
function replacesData({ step }: ObjectPlan): boolean {
  const live = objectAt(step?.live, "data") ?? {};
  const wanted = objectAt(step?.expected, "data") ?? {};
  return Object.entries(wanted).some(([key, value]) => (live[key] ?? value) !== value);
}

/**
 * What the plan's writes change, and whether they start a hook or Job. A held change counts once it is written.
 * @param isMigration Whether a hook or Job may change data if it starts.
 */
export function findChanges(
  { active, orphans }: Plan,
  snapshot: Snapshot,
  isMigration: (key: ObjectKey) => boolean,
): RolloutChanges {
  const { desired, rules } = snapshot;
  function versionOf(body: JsonObject | undefined): string | null {
    return (body && declaredVersion(body, rules.versionPaths)) ?? null;
  }
  function findVersionChange(
    id: ObjectKey,
    body: JsonObject | undefined,
  ): RolloutRecord["versions"] {
    const live = findLive(id, snapshot);
    const before = versionOf(live);
    const after = versionOf(body);
    return before === after
      ? []
      : [{ id, before, after, ...(live && hasClaim(live) && { hasClaim: true }) }];
  }
  const hookKeys = new Set<string>(
    desired.graph.hooks && desired.manifests.flatMap(({ id, hook }) => (hook ? objectKey(id) : [])),
  );
  const writtenPlans = active.filter(writesChange);
  const versions = [
    // A hot-fix or an ignore rule may keep a version that differs from Git's, so read it from the write.
    ...writtenPlans.flatMap(({ ref, step }) =>
      findVersionChange(objectKey(ref.id), step?.expected),
    ),
    ...orphans.flatMap(({ ref, step }) =>
      step ? findVersionChange(objectKey(ref.id), undefined) : [],
    ),
  ];
  const sideKeys = new Set(
    desired.graph.hooks &&
      desired.manifests.flatMap(({ id, hook }) => (isSideHook(hook) ? objectKey(id) : [])),
  );
  // A recreate does not start a hook: it only deletes the previous run. A test or `SyncFail` hook leaves nothing to undo.
  const started = writtenPlans.filter((each) => each.action !== "recreate" && !isHarmless(each));
  const hooks = started
    .map(({ ref }) => objectKey(ref.id))
    .filter((key) => hookKeys.has(key) && !sideKeys.has(key));
  const jobs = started
    .filter(startsJob)
    .map(({ ref }) => objectKey(ref.id))
    .filter((key) => !hookKeys.has(key));
  const tasks = [...hooks, ...jobs];
  // Include Secrets to be pruned: a kustomize generator replaces a Secret under another name.
  const secrets = [
    ...writtenPlans.filter((each) => isSecret(each) && replacesData(each)),
    ...orphans.filter((each) => isSecret(each) && each.action !== "keep" && each.hook !== true),
  ].map(({ ref }) => objectKey(ref.id));
  return {
    versions: versions.filter(({ id }) => !hookKeys.has(id)),
    ...(secrets.length > 0 && { secrets }),
    ...(hooks.length > 0 && { startedHooks: true }),
    ...(jobs[0] && { startedJob: jobs[0] }),
    ...(tasks.length > 0 && { migrations: tasks.filter(isMigration) }),
  };
}

function isHarmless({ step }: ObjectPlan): boolean {
  return annotationOf(step?.desired ?? {}, CONTROL_KEYS.harmless) === "true";
}

function startsJob({ ref, step }: ObjectPlan): boolean {
  if (step === undefined || kindKey(ref.id) !== "Job.batch") return false;
  const [wasSuspended, isSuspended] = [step.live, step.expected].map(
    (each) => valueAt(each, "spec", "suspend") === true,
  );
  return !isSuspended && (step.live === undefined || wasSuspended === true);
}

/**
 * The progress of a stack's own objects. Observed objects, those that an upgrade holds and held prunes may wait
 * indefinitely, so they do not keep a rollout in progress.
 */
export function assessProgress(
  status: StackStatus,
  results: ReadonlyMap<ObjectKey, StepResult> = new Map(),
  blameOf: (object: ObjectStatus) => RolloutBlame = () => "blamed",
): RolloutProgress {
  const unsettled = withoutReady(status.objects).filter(
    (each) =>
      each.mode !== "observe" &&
      !hasUpgradeHold(each) &&
      !isSettled(each) &&
      blameOf(each) !== "unrelated",
  );
  const { manualRepairs: [repairedId] = [], ...unrepaired } = status;
  const { history } = assess({ ...unrepaired, objects: unsettled });
  const isFinished = status.rollout !== undefined && history === "none";
  const [failedCheck] = status.healthChecks?.filter((each) => !each.isProgressing) ?? [];
  const repairCause = isFinished && repairedId ? explainManualRepair(repairedId) : undefined;
  const cause =
    repairCause ??
    unsettled
      .filter((each) => blameOf(each) === "blamed")
      .map((each) => explainFailure(each, results, status))
      .find((each) => each !== undefined) ??
    (failedCheck && `${failedCheck.target}: ${failedCheck.message}`);
  const held = unsettled.filter(({ blockers }) => blockers.length > 0).map(({ id }) => id);
  return { isDone: isFinished && repairCause === undefined, cause, held };
}

function explainFailure(
  object: ObjectStatus,
  results: ReadonlyMap<string, StepResult>,
  { refusals }: StackStatus,
): string | undefined {
  const { id, phase, action, cause, conditions } = object;
  const result = results.get(id);
  if (result?.kind === "refused" && result.error.retry !== "after-wait") {
    // The status has the server's message without the secrets and withheld values that it quotes.
    return prefixWithId(id, refusals.find((each) => each.id === id)?.message ?? result.error.code);
  }
  // Do not report a stall while a restart for a changed Secret or ConfigMap is due, because the restart may
  // fix it.
  const isRestarting = action === "restart" || conditions.some(({ type }) => type === "RestartDue");
  if (phase !== "Stalled" || isRestarting) return undefined;
  if (cause === undefined) return `${id} is stalled`;
  return cause.message.startsWith(id) ? cause.message : describeStall(object);
}

function prefixWithId(id: string, message: string): string {
  return message.startsWith(id) ? message : `${id}: ${message}`;
}
