import type { JsonObject } from "../../model/object/json.ts";
import { uidOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { ObjectPlan } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { isSparedByRollback } from "../policy/rollback.ts";
import { findLossyScaleDown } from "../policy/scale-down.ts";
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
  return live !== undefined && isSparedByRollback(live, snapshot) ? protectData(item, live) : item;
}

function protectData(item: ObjectState, live: JsonObject): ObjectState {
  const { manifest, mode, history, wanted } = item;
  const isVolumeOrCrd = isProtectedKind(manifest.id) && kindKey(manifest.id) !== "Namespace";
  const protectedItem = { ...item, isProtectedInRollback: true } as const;
  if (mode.mode !== "enforce") return protectedItem;
  if (isVolumeOrCrd) return asLeftUnchanged(item, "an earlier spec may lose data");
  if (history.immutableChangeId === changeIdOf(item)) {
    return asLeftUnchanged(item, IMMUTABLE_REASON);
  }
  const applied = item.lastApplied.kind === "known" ? item.lastApplied.desired.body : undefined;
  const field = findLossyScaleDown({ live, wanted: wanted.body, applied });
  if (field === undefined) return protectedItem;
  const reason = `scaling down may delete claims; to roll it back too, lower ${field} by hand`;
  return asLeftUnchanged(item, reason);
}

const IMMUTABLE_REASON =
  "an immutable field differs, and a rollback recreates nothing that may hold data";

/**
 * Plans an object. If it may hold data and the rollback's change fails on an immutable field, plans
 * again without the change. The history records the failure, so that from the next pass on,
 * dependents no longer wait for the change.
 */
export function decideWithRollbackProtection(
  item: ObjectState,
  decide: (item: ObjectState) => ObjectPlan,
): ObjectPlan {
  const plan = decide(item);
  if (item.isProtectedInRollback !== true || plan.error?.code !== "immutable") return plan;
  const unchangedPlan = decide(asLeftUnchanged(item, IMMUTABLE_REASON));
  const nextHistory = { ...unchangedPlan.nextHistory, immutableChangeId: changeIdOf(item) };
  return { ...unchangedPlan, waitsForNextPass: true, nextHistory };
}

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
    mode: { mode: "create-only", origin: "object", mark: "the rollback" },
    warnings: [...item.warnings, { where: item.key, what }],
  };
}
