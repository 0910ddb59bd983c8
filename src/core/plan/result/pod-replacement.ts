import type { Drift } from "../../drift/drift.ts";
import { isJsonEqual, type Json, type JsonObject, valueAt } from "../../model/object/json.ts";
import { ROLLING_KINDS } from "../../model/object/kind-family.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { PlannedDrift, WriteStep } from "../model/plan.ts";
import { preflightKey, type Snapshot } from "../model/snapshot.ts";

/**
 * Whether a step changes the pod template of a workload, so that its controller replaces the pods: by the dry run that was made
 * of it, and by what is taken back. `undefined`: it runs no pods, is new, or was not dry-run in this pass.
 */
export function restartsPods(
  { key, live, ref }: Pick<ObjectState, "key" | "live" | "ref">,
  step: WriteStep | undefined,
  seen: { readonly snapshot: Pick<Snapshot, "dryRuns">; readonly drifts: readonly PlannedDrift[] },
): boolean | undefined {
  if (step === undefined || live === undefined) return undefined;
  const revertedPaths = seen.drifts.flatMap(({ drift, action }) =>
    action === "reverted" ? [drift.path] : [],
  );
  const isReplacing = replacesPods(ref.id, {
    live,
    desired: step.desired,
    takenBack: revertedPaths,
  });
  if (isReplacing === undefined) return undefined;
  const answer = seen.snapshot.dryRuns.get(preflightKey(key, step.desiredHash));
  if (answer?.kind !== "accepted") return undefined;
  const isReverted = revertedPaths.some((path) => path.startsWith("/spec/template"));
  const [now, then] = [podTemplateOf(live) ?? null, podTemplateOf(answer.object) ?? null];
  return isReplacing && (isReverted || !isJsonEqual(now, then));
}

/** A write to a live object, as far as it decides which settings the object has afterwards. */
interface SettingWrite {
  readonly live: JsonObject;
  readonly desired: JsonObject | undefined;
  /** Pointers of what is taken back from others. */
  readonly takenBack: readonly string[];
}

/**
 * Whether the controller of a workload replaces pods by itself once the template has changed, by the settings that the object
 * has after the write: a paused Deployment, the strategy OnDelete and a partition above all pods leave them as they are.
 * `undefined`: no controller does that for this kind.
 */
export function replacesPods(id: ObjectId, write: SettingWrite): boolean | undefined {
  const kind = kindKey(id);
  if (!ROLLING_KINDS.has(kind)) return undefined;
  if (kind === "Deployment.apps") return settingAfter(write, "paused") !== true;
  if (settingAfter(write, "updateStrategy", "type") === "OnDelete") return false;
  if (kind !== "StatefulSet.apps") return true;
  const partition = settingAfter(write, "updateStrategy", "rollingUpdate", "partition");
  const replicas = settingAfter(write, "replicas") ?? 1;
  return typeof partition !== "number" || typeof replicas !== "number" || partition < replicas;
}

function settingAfter(
  { live, desired, takenBack: revertedPaths }: SettingWrite,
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

/** Whether taking a drift back replaces pods: people who see pods restart shall find here why. */
export function rollsPods({ id, path }: Drift, write: SettingWrite): boolean {
  const isOfTemplate = path === "/spec/template" || path.startsWith("/spec/template/");
  return isOfTemplate && replacesPods(id, write) === true;
}
