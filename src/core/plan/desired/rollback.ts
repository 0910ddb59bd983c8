import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { uidOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectPlan } from "../model/plan.ts";
import type { ObjectHistory, Snapshot } from "../model/snapshot.ts";
import {
  describeDowngrade,
  findDatabaseDowngrade,
  mayBeDowngrade,
  warnOfDowngrade,
} from "../policy/downgrade.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { isSparedByRollback } from "../policy/rollback.ts";
import { type Change, findLossyScaleDown } from "../policy/scale-down.ts";
import { asJobResult, isPlainJob } from "./job-result.ts";
import type { ObjectState } from "./object-state.ts";

/**
 * Drops the changes that a rollback must not make: running a Job again, and anything that may lose
 * data. That includes changes to volumes, claims and CRDs: a claim cannot shrink, and an older CRD
 * makes the API server drop stored fields.
 */
export function withoutRollbackChange(item: ObjectState, snapshot: Snapshot): ObjectState {
  if (!item.isPending || snapshot.isRollback !== true || item.isOwnedByOther) return item;
  const { manifest, live, observation, history, wanted } = item;
  if (isPlainJob(manifest) && (live !== undefined || observation?.kind === "absent")) {
    // Record the Job as complete, so that it does not run when Git returns to the same manifest.
    const ended = asJobResult(wanted, "complete");
    return { ...item, isPending: false, jobOutcome: "complete", history: { ...history, ended } };
  }
  if (live === undefined) return item;
  const marked: ObjectState = isSparedByRollback(live, snapshot)
    ? { ...item, isProtectedInRollback: true }
    : item;
  return item.mode.mode === "enforce" ? protectData(marked, snapshot) : marked;
}

function protectData(item: ObjectState, { isManualRollback }: Snapshot): ObjectState {
  const { key, manifest, history } = item;
  const isVolumeOrCrd = isProtectedKind(manifest.id) && kindKey(manifest.id) !== "Namespace";
  if (isVolumeOrCrd) return asLeftUnchanged(item, "an earlier spec may lose data");
  if (history.droppedChange?.id === changeIdOf(item)) {
    return asLeftUnchanged(item, history.droppedChange.reason);
  }
  const downgrade = findDatabaseDowngrade(changeOf(item));
  if (downgrade !== undefined && isManualRollback !== true) {
    const reason = `a downgrade ${describeDowngrade(downgrade)} may damage its data; keep the newer version when you fix Git`;
    return asLeftUnchanged(item, reason);
  }
  const field = item.isProtectedInRollback && findLossyScaleDown(changeOf(item));
  if (field !== undefined) {
    const reason = `scaling down may delete claims; to roll it back too, lower ${field} by hand`;
    return asLeftUnchanged(item, reason);
  }
  if (downgrade === undefined) return item;
  return {
    ...item,
    warnings: [...item.warnings, { where: key, what: warnOfDowngrade(downgrade) }],
  };
}

function changeOf({ live = {}, wanted, lastApplied }: ObjectState): Change {
  const applied = lastApplied.kind === "known" ? lastApplied.desired.body : undefined;
  return { live, wanted: wanted.body, applied };
}

type DropCause = Omit<NonNullable<ObjectHistory["droppedChange"]>, "id">;

/**
 * Plans an object. If that shows that the rollback has to give up its change, plans again without the
 * change. The history records why, so that from the next pass on, dependents no longer wait for it.
 */
export function decideWithRollbackProtection(
  item: ObjectState,
  context: PlanContext,
  decide: (item: ObjectState) => ObjectPlan,
): ObjectPlan {
  const plan = decide(item);
  if (context.snapshot.isRollback !== true) return withoutDroppedChange(plan);
  if (!item.isPending || item.live === undefined || item.mode.mode !== "enforce") return plan;
  const cause = findRejection(item, plan, context.snapshot) ?? findKeptPartner(item, plan, context);
  if (cause === undefined) return plan;
  const unchangedPlan = decide(asLeftUnchanged(item, cause.reason));
  const droppedChange = { ...cause, id: changeIdOf(item) };
  const nextHistory = { ...unchangedPlan.nextHistory, droppedChange };
  return { ...unchangedPlan, waitsForNextPass: true, nextHistory };
}

/** The other objects learn only in the next pass that a rollback keeps this one. */
export function hasJustDroppedChange({ waitsForNextPass, nextHistory }: ObjectPlan): boolean {
  return waitsForNextPass && nextHistory.droppedChange !== undefined;
}

/** Lets a later rollback to the same commit try the change again. */
function withoutDroppedChange(plan: ObjectPlan): ObjectPlan {
  if (plan.nextHistory.droppedChange === undefined) return plan;
  const { droppedChange: _, ...nextHistory } = plan.nextHistory;
  return { ...plan, nextHistory };
}

/** Any other rejection stays an error, such as that of a Deployment's earlier image. */
function findRejection(
  item: ObjectState,
  { error }: ObjectPlan,
  snapshot: Snapshot,
): DropCause | undefined {
  if (error?.code === "immutable" && item.isProtectedInRollback === true) {
    return {
      reason: "an immutable field differs, and a rollback recreates nothing that may hold data",
    };
  }
  if (error?.code !== "invalid" && error?.code !== "immutable") return undefined;
  const change = changeOf(item);
  if (item.isProtectedInRollback !== true && isBuiltInKind(change.live)) return undefined;
  const [before = null, after = null] = [change.applied ?? change.live, change.wanted].map((each) =>
    declaredVersion(each, snapshot.rules.versionPaths),
  );
  const step = findDatabaseDowngrade(change) ?? { before, after };
  const reason = `its downgrade ${describeDowngrade(step)} was refused: ${error.message}`;
  return mayBeDowngrade(step) ? { reason, isRefusedDowngrade: true } : undefined;
}

/**
 * Finds a kept object without which this one cannot go back: a dependent that needs its version, the
 * workload behind a Service, or the database in which it has its data.
 */
function findKeptPartner(
  item: ObjectState,
  { blockers }: ObjectPlan,
  { decided, edgesFrom, states }: PlanContext,
): DropCause | undefined {
  const awaited = blockers
    .filter(({ reason }) => reason === "VersionAhead" || reason === "NoReadyPods")
    .flatMap(({ to }) => states.get(objectKey(to)) ?? []);
  const databases = (downgradesDatabase(item) ? (edgesFrom.get(item.key) ?? []) : [])
    .filter(({ gate }) => gate.kind === "lockstep")
    .flatMap(({ target }) => states.get(objectKey(target)) ?? [])
    .filter(downgradesDatabase);
  const partner = [...awaited, ...databases].find(
    (each) => (decided.get(each.key) ?? each).mode.mark === KEPT.mark,
  );
  return partner && { reason: `it has to match ${partner.key}, which stays too` };
}

function downgradesDatabase(item: ObjectState): boolean {
  return findDatabaseDowngrade(changeOf(item)) !== undefined;
}

const KEPT = { mode: "create-only", origin: "object", mark: "the rollback" } as const;

/** Identifies a change by the live object's uid and the desired revision and digest. */
function changeIdOf({ live = {}, manifest, wanted }: ObjectState): string {
  return `${uidOf(live)} ${wanted.revision} ${manifest.digest}`;
}

/**
 * Makes the rollback leave the object unchanged. The object keeps its applied revision, so that a
 * later revert of drift does not make the rollback's change either.
 */
function asLeftUnchanged(item: ObjectState, reason: string): ObjectState {
  const what = `the rollback keeps it as it is, because ${reason}`;
  return {
    ...item,
    isPending: false,
    isKeptByRollback: true,
    mode: KEPT,
    warnings: [...item.warnings, { where: item.key, what }],
  };
}
