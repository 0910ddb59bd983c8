import type { UnmanagedPathInputs } from "../../drift/unmanaged/detection.ts";
import type { FindingCode } from "../../model/base/problem.ts";
import type { JobResult } from "../../model/object/job-result.ts";
import { uidOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { ObjectPlan } from "../model/plan.ts";
import { manifestAtKey, type Snapshot } from "../model/snapshot.ts";
import { findImageChangeOverData, hasNeverRolledOut } from "../policy/claimed-data.ts";
import { holdsData } from "../policy/data-loss.ts";
import {
  describeDowngrade,
  findDatabaseDowngrade,
  type VersionStep,
  warnOfDowngrade,
} from "../policy/downgrade.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { findLossyScaleDown, type SpecChange } from "../policy/scale-down.ts";
import { asJobResult, isPlainJob, outcomeOf } from "./job-result.ts";
import { buildObjectState, type ObjectState } from "./object-state.ts";

/**
 * Drops the changes that a rollback must not make: running a Job again, and anything that may lose
 * data. That includes changes to volumes, claims and CRDs: a claim cannot shrink, and an older CRD
 * makes the API server drop stored fields.
 */
export function withoutRollbackChange(
  item: ObjectState,
  snapshot: Snapshot,
  inputs: UnmanagedPathInputs,
): ObjectState {
  if (!item.isPending || snapshot.isRollback !== true || item.isOwnedByOther) return item;
  const { manifest, live, observation, history, wanted } = item;
  if (isPlainJob(manifest) && (live !== undefined || observation?.kind === "absent")) {
    // Record the Job as complete, so that it does not run when Git returns to the same manifest.
    const ended = asJobResult(wanted, "complete");
    const results = { ended, undone: findUndoneRun(item, ended) };
    return {
      ...item,
      isPending: false,
      jobOutcome: "complete",
      history: { ...history, ...results },
    };
  }
  const next = withWellRun(item, snapshot, inputs);
  if (live === undefined) return withKeptVersion(next, snapshot);
  const marked: ObjectState = holdsData(live, snapshot.rules)
    ? { ...next, isProtectedInRollback: true }
    : next;
  return next.mode.mode === "enforce" ? protectData(marked, snapshot) : marked;
}

/** If a failed workload has run another image than the target's well since, that image has had its data. */
function withWellRun(
  item: ObjectState,
  snapshot: Snapshot,
  inputs: UnmanagedPathInputs,
): ObjectState {
  const { key, ref, wanted } = item;
  const { commit, digest } = snapshot.undoneObjects?.wellRuns.find(({ id }) => id === key) ?? {};
  if (!commit || snapshot.allowsDowngrade || !hasFailedWithImage(item, snapshot)) return item;
  const earlier = snapshot.earlierManifests.get(manifestAtKey(key, commit, digest));
  if (earlier === undefined) {
    return { ...item, queries: [...item.queries, { type: "manifest-at", ref, commit, digest }] };
  }
  if (typeof earlier === "string") {
    const reason = "the manifest with which it last ran well cannot be read";
    return asLeftUnchanged(item, reason, "VersionKept");
  }
  const change = { live: earlier.body, wanted: wanted.body, applied: undefined };
  const step = findImageChangeOverData(change, snapshot.rules.versionPaths);
  if (step === undefined) return item;
  const desired = { ...snapshot.desired, revision: commit };
  const state = buildObjectState(earlier, { ...snapshot, desired }, inputs);
  return state.isPending ? { ...state, returnsToWellRun: true } : asKeptVersion(item, step);
}

/** The outcome of the Job's newer manifest, which must not run again when the rollback ends. */
function findUndoneRun(
  { history: { ended, undone }, lastApplied, live }: ObjectState,
  restored: JobResult,
): JobResult | undefined {
  const outcome = live && outcomeOf(live);
  if (outcome !== undefined && lastApplied.kind === "known") {
    return asJobResult(lastApplied.desired, outcome);
  }
  return undone ?? (ended?.desiredHash === restored.desiredHash ? undefined : ended);
}

/** A kept database that was deleted returns as it was, because its volumes may still have the newer data. */
function withKeptVersion(item: ObjectState, snapshot: Snapshot): ObjectState {
  const { history, lastApplied } = item;
  const wasKept = snapshot.allowsDowngrade !== true || history.droppedChange !== undefined;
  if (!wasKept || lastApplied.kind !== "known") return item;
  const downgrade = findRiskyDowngrade({ ...item, live: lastApplied.desired.body }, snapshot);
  return downgrade === undefined ? item : { ...item, wanted: lastApplied.desired };
}

/** The downgrade of a known database, or a change of the image of a sound workload with a volume claim. */
function findRiskyDowngrade(item: ObjectState, snapshot: Snapshot): VersionStep | undefined {
  const change = changeOf(item);
  const downgrade = findDatabaseDowngrade(change);
  if (downgrade !== undefined || item.manifest.hook !== undefined) return downgrade;
  const step = findImageChangeOverData(change, snapshot.rules.versionPaths);
  const wasKept = snapshot.undoneObjects?.kept.includes(item.key) && !item.returnsToWellRun;
  return step && (wasKept || !hasFailedWithImage(item, snapshot)) ? step : undefined;
}

/**
 * Being unready is not enough: a database may be upgrading its files, or lose its pod for a while at any time
 * during the rollback.
 */
function hasFailedWithImage(
  { history: { outage }, key, live = {} }: ObjectState,
  { undoneObjects }: Snapshot,
): boolean {
  const { failed = [] } = undoneObjects ?? {};
  const isFailing = outage?.symptom === "cannot-start" || outage?.isFailing === true;
  return failed.includes(key) || (isFailing && hasNeverRolledOut(live));
}

function protectData(item: ObjectState, snapshot: Snapshot): ObjectState {
  const { key, manifest, history } = item;
  const isVolumeOrCrd = isProtectedKind(manifest.id) && kindKey(manifest.id) !== "Namespace";
  if (isVolumeOrCrd) return asLeftUnchanged(item, "an earlier spec may lose data");
  if (history.droppedChange?.id === changeIdOf(item)) {
    return asLeftUnchanged(item, history.droppedChange.reason);
  }
  const downgrade = findRiskyDowngrade(item, snapshot);
  if (downgrade && snapshot.allowsDowngrade !== true) return asKeptVersion(item, downgrade);
  const field = item.isProtectedInRollback && findLossyScaleDown(changeOf(item));
  if (field !== undefined) {
    const reason = `scaling down may delete claims; to roll it back too, lower ${field} by hand`;
    return asLeftUnchanged(item, reason);
  }
  if (downgrade === undefined) return item;
  return {
    ...item,
    warnings: [
      ...item.warnings,
      { where: key, what: warnOfDowngrade(downgrade), code: "Downgrade" },
    ],
  };
}

function asKeptVersion(item: ObjectState, downgrade: VersionStep): ObjectState {
  const claim = downgrade.hasClaim ? "it has a volume claim, and " : "";
  const reason = `${claim}a downgrade ${describeDowngrade(downgrade)} may damage its data; keep the newer version when you fix Git`;
  return asLeftUnchanged(item, reason, "VersionKept");
}

export function changeOf({ live = {}, wanted, lastApplied }: ObjectState): SpecChange {
  const applied = lastApplied.kind === "known" ? lastApplied.desired.body : undefined;
  return { live, wanted: wanted.body, applied };
}

/** The other objects learn only in the next pass that a rollback keeps this one. */
export function hasJustDroppedChange({ waitsForNextPass, nextHistory }: ObjectPlan): boolean {
  return waitsForNextPass && nextHistory.droppedChange !== undefined;
}

export const KEPT = { mode: "create-only", origin: "object", mark: "the rollback" } as const;

/** Identifies a change by the live object's uid and the desired revision and digest. */
export function changeIdOf({ live = {}, manifest, wanted }: ObjectState): string {
  return `${uidOf(live)} ${wanted.revision} ${manifest.digest}`;
}

/**
 * Makes the rollback leave the object unchanged. The object keeps its applied revision, so that a
 * later revert of drift does not make the rollback's change either.
 */
export function asLeftUnchanged(
  item: ObjectState,
  reason: string,
  code?: FindingCode,
): ObjectState {
  const what = `the rollback keeps it as it is, because ${reason}`;
  return {
    ...item,
    isPending: false,
    isKeptByRollback: true,
    mode: KEPT,
    warnings: [...item.warnings, { where: item.key, what, ...(code && { code }) }],
  };
}
