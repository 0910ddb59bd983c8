import {
  hasIgnoreHealthMark,
  hasSkipHealthOption,
} from "../../catalogue/protections/health-mark.ts";
import { leavesOf } from "../../drift/ownership/fields/field-set.ts";
import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { formatPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf, labelOf, refOf } from "../../model/object/live-object.ts";
import {
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import { findRecovery } from "../../rollout/crashes/recovery.ts";
import type { EdgeEndpoint } from "../../rollout/edge-endpoint.ts";
import { assessRolledOut } from "../../rollout/gates/rolled-out.ts";
import { continueAwaitingReaction } from "../../rollout/owned/operator-reaction.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { type Verdict, waiting } from "../../rollout/verdict.ts";
import { isObservedOrSkipped, isSyncedExternally } from "../desired/live-match.ts";
import { isTreatedAsExternal, type ObjectState } from "../desired/object-state.ts";
import { isBookkeeping, isTolerated, type ObjectPlan, type Query } from "../model/plan.ts";
import { type FoundDependents, type Snapshot } from "../model/snapshot.ts";
import { observeCrashes } from "./crashes.ts";
import { findLockstepEdgesTo } from "./live-edges.ts";
import { changesContent, findOperatorInputs } from "./operator-inputs.ts";
import { type PlanContext } from "./plan-context.ts";

/**
 * Describes the object at one end of a dependency edge, including the decisions of this plan so
 * far. An existing object whose rollout status was not read is reported as unreadable;
 * `findStatusQueries` returns the missing read.
 */
export function resolveEndpoint(context: PlanContext, id: ObjectId): EdgeEndpoint {
  const key = objectKey(id);
  const item = context.states.get(key);
  const plan = context.decided.get(key);
  const isNeverUpdated = staysAsItIs(item, plan);
  const { memos } = context.snapshot;
  const isSyncedByOthers = isSyncedExternally(item, memos);
  const observed = resolveRolloutStatus(context, key);
  const change = isSyncedByOthers ? "none" : findChange(item, plan);
  const inputChange = findInputChange(key, observed.rollout, context);
  return {
    id,
    memos,
    ...observed,
    ...(isNeverUpdated || item === undefined
      ? { desired: undefined }
      : { desired: item.wanted.expected, applied: findApplied(item, context.snapshot) }),
    change: change === "none" && inputChange === "pending" ? inputChange : change,
    operatorLag:
      INPUT_LAGS[inputChange] ?? findOperatorLag(item, observed.rollout, context.snapshot),
    instability: observed.rollout && findInstability(observed.rollout, item, context.snapshot),
    isRecreated: item?.isRecreated === true,
    hasNothingToRun: item?.jobOutcome === "complete",
    isHealthIgnored: isHealthIgnored(item, context.snapshot),
    skipsHealthCheck: skipsHealthCheck(item, context.snapshot),
    hookVerdict: item?.hook?.verdict,
    ...(plan === undefined ? NOT_PLANNED_YET : describePlannedEndpoint(context, plan)),
    ...(isNeverUpdated || isSyncedByOthers ? { isDrifted: false } : {}),
  };
}

/** Without the last applied manifest, the live spec stands for it, unless someone else has set its version. */
function findApplied(item: ObjectState, { rules }: Snapshot): EdgeEndpoint["applied"] {
  if (item.lastApplied.kind === "none") return undefined;
  if (item.lastApplied.kind === "known") return item.lastApplied.desired.expected;
  const isEdited = readManagerEntries(item.live ?? {})
    .entries.filter((entry) => entry.subresource === "" && !isOwnEntry(entry, rules.manager))
    .some(({ fields }) => leavesOf(fields).some((path) => VERSION_PATH.test(formatPath(path))));
  return isEdited ? "lost" : undefined;
}

const VERSION_PATH = /\/(?:image|version)$/;

/** A hook is judged all the same, because its result decides whether the rollout goes on. */
export function isHealthIgnored(item: ObjectState | undefined, { rules }: Snapshot): boolean {
  if (item === undefined || item.manifest.hook !== undefined) return false;
  return hasIgnoreHealthMark(item.manifest.body, rules.profile);
}

function skipsHealthCheck(item: ObjectState | undefined, { rules }: Snapshot): boolean {
  if (item === undefined || item.manifest.hook !== undefined) return false;
  return hasSkipHealthOption(item.manifest.body, rules.profile);
}

/** Failing pods, or a wait for `stableFor`, a check or a recovery. No such wait holds a rollback. */
function findInstability(
  rollout: RolloutStatus,
  item: ObjectState | undefined,
  snapshot: Snapshot,
): EdgeEndpoint["instability"] {
  const own = item && (observeCrashes(item, snapshot).verdict ?? snapshot.unproven?.get(item.key));
  if (own !== undefined || snapshot.isRollback === true) return own;
  const owner = item ? undefined : labelOf(rollout.object, CONTROL_KEYS.stack);
  const foreign =
    owner === undefined
      ? undefined
      : snapshot.foreign?.findInstability?.(objectKey(idOf(rollout.object)), owner);
  const recovery = findRecovery(rollout, snapshot.nowMs);
  return foreign ?? (recovery && waiting("Recovering", recovery.message));
}

function staysAsItIs(item: ObjectState | undefined, plan: ObjectPlan | undefined): boolean {
  return item !== undefined && (isTreatedAsExternal(item) || isUpdateHeldAfterUpgrade(item, plan));
}

/** No dependent waits for such an update, because it is not part of the rollout that is under way. */
function isUpdateHeldAfterUpgrade(
  item: ObjectState | undefined,
  plan: ObjectPlan | undefined,
): boolean {
  return item?.live !== undefined && plan?.blockers[0]?.reason === "HeldAfterUpgrade";
}

const WAITING_FOR_NEW_TEMPLATE = waiting(
  "RollingOut",
  "its pod template changed just now; not observed yet",
);
const WAITING_FOR_OPERATOR = waiting(
  "RollingOut",
  "its operator has not updated its workloads yet",
);

/** `copied` and `referenced` mean that this plan writes such an input. See `OperatorInputs`. */
type InputChange = "none" | "pending" | "copied" | "referenced";

const INPUT_LAGS: Readonly<Partial<Record<InputChange, Verdict>>> = {
  copied: WAITING_FOR_NEW_TEMPLATE,
  referenced: WAITING_FOR_OPERATOR,
};

/**
 * The change state of the objects from which an operator builds a resource's workloads. An object that is
 * decided later is ignored, because it may itself wait for the resource.
 */
export function findInputChange(
  key: ObjectKey,
  rollout: EdgeEndpoint["rollout"],
  context: PlanContext,
): InputChange {
  const { copied, referenced } = findOperatorInputs(key, rollout, context);
  const copiedChanges = copied.map((each) => findChangeOfInput(each, context));
  const referencedChanges = referenced.map((each) => findChangeOfInput(each, context));
  if (referencedChanges.includes("sent")) return "referenced";
  if ([...copiedChanges, ...referencedChanges].includes("pending")) return "pending";
  return copiedChanges.includes("sent") ? "copied" : "none";
}

function findChangeOfInput(key: ObjectKey, context: PlanContext): EdgeEndpoint["change"] {
  const [item, plan] = [context.states.get(key), context.decided.get(key)];
  if (item === undefined || plan === undefined || isObservedOrSkipped(item)) return "none";
  if (isSyncedExternally(item, context.snapshot.memos)) return "none";
  const change = findChange(item, plan);
  return change === "sent" && plan.step && !changesContent(plan.step) ? "none" : change;
}

/** A `waiting` verdict while a changed resource's operator has yet to update its workloads. */
function findOperatorLag(
  item: ObjectState | undefined,
  rollout: EdgeEndpoint["rollout"],
  snapshot: Snapshot,
): EdgeEndpoint["operatorLag"] {
  const awaitedReaction = item?.history.progress?.reaction;
  return (
    rollout &&
    continueAwaitingReaction(awaitedReaction, rollout, snapshot.nowMs) &&
    WAITING_FOR_OPERATOR
  );
}

type ObservedEndpoint = Pick<EdgeEndpoint, "observation" | "rollout" | "missingPermission">;

function resolveRolloutStatus(context: PlanContext, key: ObjectKey): ObservedEndpoint {
  const otherStackStatus = findOtherStackStatus(context.snapshot, key);
  if (otherStackStatus !== undefined) return { observation: "present", rollout: otherStackStatus };
  const observed = context.snapshot.observations.get(key);
  if (observed?.kind === "unreadable" && observed.isForbidden === true) {
    return { observation: "unreadable", rollout: undefined, missingPermission: observed.reason };
  }
  const observation =
    observed?.kind ?? (findListedDependent(context, key) ? "unreadable" : "absent");
  if (observation !== "present") return { observation, rollout: undefined };
  const rollout = context.snapshot.rollouts.get(key);
  return { observation: rollout === undefined ? "unreadable" : observation, rollout };
}

/**
 * Queries for the missing rollout statuses of these objects. A status is missing if the object was
 * only read by name, as before a take-over, or only found by a cluster-wide list.
 */
export function findStatusQueries(
  context: PlanContext,
  ids: readonly ObjectId[],
): readonly Query[] {
  return ids.flatMap((id): Query[] => {
    const ref = findRefWithoutStatus(context, objectKey(id));
    return ref === undefined ? [] : [{ type: "rollout", ref }];
  });
}

function findRefWithoutStatus(context: PlanContext, key: ObjectKey): ObjectRef | undefined {
  const { snapshot, states } = context;
  if (resolveRolloutStatus(context, key).observation !== "unreadable") return undefined;
  const observation = snapshot.observations.get(key);
  if (observation?.kind === "present") return states.get(key)?.ref;
  const dependent = observation === undefined ? findListedDependent(context, key) : undefined;
  return dependent && refOf(dependent);
}

/** The object as a `dependents` query of this pass found it. */
function findListedDependent(context: PlanContext, key: ObjectKey): JsonObject | undefined {
  return context
    .computeOncePerPlan(listDependents)
    .flatMap(({ objects }) => objects)
    .find((object) => objectKey(idOf(object)) === key);
}

/**
 * The status of another stack's object from that stack's last pass, unless this pass has read the
 * object itself.
 */
function findOtherStackStatus(snapshot: Snapshot, key: ObjectKey): EdgeEndpoint["rollout"] {
  if (snapshot.observations.has(key)) return undefined;
  return snapshot.otherStacks
    .all()
    .map(({ rollouts }) => rollouts?.get(key))
    .find((each) => each !== undefined);
}

type PlannedEndpoint = Pick<
  EdgeEndpoint,
  | "planned"
  | "isBeingRecreated"
  | "isDowngradeHeld"
  | "isDrifted"
  | "error"
  | "isRejectedInGit"
  | "stall"
  | "mayRecover"
>;

const NOT_PLANNED_YET: PlannedEndpoint = { isDrifted: false, error: undefined, stall: undefined };

function describePlannedEndpoint(context: PlanContext, plan: ObjectPlan): PlannedEndpoint {
  const stallMessage = plan.cause?.message ?? "it made no progress";
  return {
    planned: changesObject(plan) ? plan.step?.expected : undefined,
    isBeingRecreated: isDeletedForRecreate(plan),
    isDowngradeHeld: isDowngradeHeld(context, plan),
    isDrifted: plan.drifts.some(
      (each) =>
        !isTolerated(each) &&
        // A hot-fix counts as drift only if it changes an image or version, because dependents
        // expect the version in Git.
        (each.action !== "hotfix" || VERSION_PATH.test(each.drift.path)) &&
        ["changed", "removed", "missing"].includes(each.drift.class),
    ),
    error: plan.error?.message,
    // `refused-component`: validation failed for the object or one connected to it in the graph.
    isRejectedInGit: plan.error?.code === "refused-component",
    stall: plan.phase === "Stalled" ? stallMessage : undefined,
    mayRecover: plan.phase === "ApplyingChanges",
  };
}

/**
 * Queries that read these objects from the API server, unless this pass has already done so. An
 * absent object is read too, because the absence of a dependent allows a downgrade of its target.
 */
export function findFreshQueries(
  { snapshot }: PlanContext,
  refs: readonly ObjectRef[],
): readonly Query[] {
  return refs.flatMap((ref) => findFreshQuery(snapshot, ref) ?? []);
}

function findFreshQuery(snapshot: Snapshot, ref: ObjectRef): Query | undefined {
  const key = objectKey(ref.id);
  const isInOtherStack = findOtherStackStatus(snapshot, key) !== undefined;
  switch (isInOtherStack ? "present" : snapshot.observations.get(key)?.kind) {
    case "present":
      return snapshot.rollouts.get(key)?.freshness === "fresh"
        ? undefined
        : { type: "rollout", ref };
    case "absent":
      return snapshot.freshlyRead.has(key) ? undefined : { type: "object", ref };
    case "not-served":
    case "unreadable":
    case undefined:
      return undefined;
  }
}

/** Whether the object waits for a dependent to go back first. */
function isDowngradeHeld(context: PlanContext, plan: ObjectPlan): boolean {
  return waitsForRollback(plan) || findHoldingDependents(context, plan).length > 0;
}

/** The dependents whose versions hold the object's write. */
export function findHoldingDependents(
  context: PlanContext,
  plan: ObjectPlan,
): readonly ObjectKey[] {
  if (plan.blockers.length === 0) return [];
  const blockingKeys = new Set(plan.blockers.map((each) => objectKey(each.to)));
  return findLockstepEdgesTo(context, objectKey(plan.ref.id))
    .map(({ dependent }) => objectKey(dependent))
    .filter((each) => blockingKeys.has(each));
}

/** Whether a rollback or a revert in Git holds the object until one of its dependents has gone back. */
export function waitsForRollback({ blockers }: ObjectPlan): boolean {
  return blockers.some(({ reason }) => reason === "DependentFirst");
}

/**
 * Whether the step only deletes the object. A later pass creates it, and its dependents wait until
 * then.
 */
function isDeletedForRecreate({ step }: ObjectPlan): boolean {
  return step?.why === "recreate";
}

/** Whether this plan writes the object (`sent`), or a change or restart is still `pending`. */
function findChange(
  item: ObjectState | undefined,
  plan: ObjectPlan | undefined,
): EdgeEndpoint["change"] {
  if (plan !== undefined && changesObject(plan) && !isDeletedForRecreate(plan)) return "sent";
  if (isUpdateHeldAfterUpgrade(item, plan)) return "none";
  return item !== undefined && (item.isPending || isRestartPending(item)) ? "pending" : "none";
}

/**
 * Whether a changed Secret or ConfigMap is about to restart the workload's pods. A rate-limited
 * restart does not count, so that a Secret or ConfigMap that keeps changing does not hold the
 * workload's dependents.
 */
function isRestartPending({ mode, restart, skipStatus }: ObjectState): boolean {
  if (restart.deferredUntilMs !== undefined) return false;
  const isEnforced = mode.mode === "enforce" && skipStatus.skip === undefined;
  return isEnforced && restart.changedSources.length + restart.predictedSources.length > 0;
}

/** Whether the plan has a step that changes the object, as opposed to bookkeeping. */
function changesObject({ step }: ObjectPlan): boolean {
  return step !== undefined && !isBookkeeping(step);
}

/**
 * Whether the live object is rolled out, regardless of pending changes and drift. False while its
 * rollout status is missing; see `findStatusQueries`.
 */
export function isLiveRolledOut(id: ObjectId, context: PlanContext): boolean {
  return assessLiveRollout(id, context).kind === "ok";
}

export function assessLiveRollout(id: ObjectId, context: PlanContext): Verdict {
  const endpoint = { ...resolveEndpoint(context, id), change: "none", isDrifted: false } as const;
  return assessRolledOut(endpoint, { paths: context.snapshot.rules.versionPaths, trust: "status" });
}

function listDependents({ snapshot }: PlanContext): readonly FoundDependents[] {
  return [...snapshot.dependents.values()];
}
