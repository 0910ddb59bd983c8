import type { Drift } from "../../drift/drift.ts";
import { isJsonEqual, type Json, type JsonObject, valueAt } from "../../model/object/json.ts";
import { ROLLING_KINDS } from "../../model/object/kind-family.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey } from "../../model/object/object-id.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { PlannedDrift, WriteStep } from "../model/plan.ts";
import { preflightKey, type Snapshot } from "../model/snapshot.ts";

/**
 * Whether a step replaces a workload's pods, judged by its dry run and by the drift that it
 * reverts. `undefined` if the object is new, has no rolling updates, or has no accepted dry run.
 */
export function restartsPods(
  { key, live, ref }: Pick<ObjectState, "key" | "live" | "ref">,
  step: WriteStep | undefined,
  inputs: {
    readonly snapshot: Pick<Snapshot, "dryRuns">;
    readonly drifts: readonly PlannedDrift[];
  },
): boolean | undefined {
  if (step === undefined || live === undefined) return undefined;
  const revertedPaths = inputs.drifts.flatMap(({ drift, action }) =>
    action === "reverted" ? [drift.path] : [],
  );
  const rollsPods = templateChangeRollsPods(ref.id, { live, desired: step.desired, revertedPaths });
  if (rollsPods === undefined) return undefined;
  const isChanged = changesTemplate(key, live, step, inputs.snapshot);
  if (isChanged === undefined) return undefined;
  const revertsTemplate = revertedPaths.some((path) => path.startsWith("/spec/template"));
  return rollsPods && (revertsTemplate || isChanged);
}

/** Whether a step changes the pod template. `undefined` if it has no accepted dry run. */
export function changesTemplate(
  key: ObjectKey,
  live: JsonObject,
  { desiredHash }: WriteStep,
  { dryRuns }: Pick<Snapshot, "dryRuns">,
): boolean | undefined {
  const dryRun = dryRuns.get(preflightKey(key, desiredHash));
  if (dryRun?.kind !== "accepted") return undefined;
  return !isJsonEqual(podTemplateOf(live), podTemplateOf(dryRun.object));
}

/** What is needed to predict a field of the object's `spec` after a write. */
interface PlannedWrite {
  readonly live: JsonObject;
  readonly desired: JsonObject | undefined;
  /** JSON Pointers of the reverted fields. */
  readonly revertedPaths: readonly string[];
}

/**
 * Whether the controller replaces pods when the template changes, given the `spec` after the write.
 * It does not if the Deployment is paused, the strategy is OnDelete, or the partition is at least
 * `replicas`. `undefined` for a kind without rolling updates.
 */
export function templateChangeRollsPods(id: ObjectId, write: PlannedWrite): boolean | undefined {
  const kind = kindKey(id);
  if (!ROLLING_KINDS.has(kind)) return undefined;
  if (kind === "Deployment.apps") return specFieldAfter(write, "paused") !== true;
  if (specFieldAfter(write, "updateStrategy", "type") === "OnDelete") return false;
  if (kind !== "StatefulSet.apps") return true;
  const partition = specFieldAfter(write, "updateStrategy", "rollingUpdate", "partition");
  const replicas = specFieldAfter(write, "replicas") ?? 1;
  return typeof partition !== "number" || typeof replicas !== "number" || partition < replicas;
}

function specFieldAfter(
  { live, desired, revertedPaths }: PlannedWrite,
  ...path: readonly string[]
): Json | undefined {
  const wanted = valueAt(desired, "spec", ...path);
  if (wanted !== undefined) return wanted;
  const pointer = `/spec/${path.join("/")}`;
  const isReverted = revertedPaths.some(
    (each) => each === pointer || pointer.startsWith(`${each}/`),
  );
  return isReverted ? undefined : valueAt(live, "spec", ...path);
}

/**
 * Whether reverting a drift replaces pods. It is reported, so that users can see why their pods
 * restarted.
 */
export function revertRollsPods({ id, path }: Drift, write: PlannedWrite): boolean {
  const isInTemplate = path === "/spec/template" || path.startsWith("/spec/template/");
  return isInTemplate && templateChangeRollsPods(id, write) === true;
}

/** Whether a restart only changes the workload's template, because its spec keeps the running pods. */
export function defersRestart({ live, ref, wanted }: ObjectState): boolean {
  const write = live && { live, desired: wanted.expected, revertedPaths: [] };
  return write !== undefined && templateChangeRollsPods(ref.id, write) === false;
}
