import { isHookTask } from "../../manifests/hook-annotations.ts";
import { appliedDigestOf } from "../../manifests/inputs/render-digest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, refOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import {
  findEarlierManifest,
  type PlanContext,
  type Queried,
  withoutQueries,
} from "../context/plan-context.ts";
import { asJobResult, outcomeOf } from "../desired/job-result.ts";
import { withoutUnmanagedPaths } from "../desired/unmanaged-paths.ts";
import type { OrphanPlan } from "../model/plan.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";

/** Whether the outcome of a Job that this revision lacks is still needed, because the newest one may have the Job. */
export function keepsJobResult(key: ObjectKey, snapshot: Snapshot): boolean {
  const mayReturn = snapshot.isRollback === true || snapshot.mayBeBehind === true;
  return mayReturn && snapshot.history.get(key)?.ended !== undefined;
}

/** Adds the outcome of a finished Job that a rollback removes, so that the Job does not run again afterwards. */
export function withJobResult(plan: OrphanPlan, context: PlanContext): Queried<OrphanPlan> {
  const { snapshot } = context;
  if (snapshot.isRollback !== true || kindKey(plan.ref.id) !== "Job.batch") {
    return withoutQueries(plan);
  }
  const job = findLive(objectKey(plan.ref.id), snapshot);
  const outcome = job && outcomeOf(job);
  if (job === undefined || outcome === undefined || isHookTask(job, snapshot.rules.profile)) {
    return withoutQueries(plan);
  }
  const { value: createdHash, queries } = findCreatedHash(job, context);
  if (createdHash !== undefined) {
    const jobResults = { ended: asJobResult({ createdHash }, outcome), undone: undefined };
    return { value: { ...plan, jobResults }, queries };
  }
  if (plan.step === undefined) return { value: plan, queries };
  const reason = "its manifest cannot be read, so only the Job itself shows that it has run";
  return { value: { ...plan, action: "keep", reason, step: undefined }, queries };
}

function findCreatedHash(job: JsonObject, context: PlanContext): Queried<string | undefined> {
  const { digest, memos, rules } = context.snapshot;
  const manifestDigest = appliedDigestOf(job);
  if (manifestDigest !== undefined) return withoutQueries(digest(manifestDigest));
  const revision = annotationOf(job, CONTROL_KEYS.revision);
  if (revision === undefined) return withoutQueries(undefined);
  const { value: manifest, queries } = findEarlierManifest(refOf(job), revision, context);
  if (typeof manifest !== "object") return { value: undefined, queries };
  const inputs = { digest, memos, revision, rules };
  const unmanaged = { paths: [], atomicAncestors: [] };
  return withoutQueries(
    withoutUnmanagedPaths(manifest, inputs, undefined, unmanaged).desired.createdHash,
  );
}
