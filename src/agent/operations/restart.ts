import { escapePathComponent } from "fast-json-patch";
import { CONTROL_KEYS, RESTARTED_AT } from "../../core/model/base/control-keys.ts";
import { type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { ROLLING_KINDS } from "../../core/model/object/kind-family.ts";
import { labelOf, resourceVersionOf } from "../../core/model/object/live-object.ts";
import { kindKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { isPausedByStrategy } from "../../core/rollout/health/workloads.ts";
import type { ClusterPort, JsonPatchOperation } from "../../ports/cluster-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { retryConflicts } from "../runtime/errors.ts";
import type { ActionOutcome } from "./controls.ts";

/**
 * Replaces the pods of one of a stack's workloads. It is a single patch of the live object, which no pass
 * takes part in. So it cannot apply a held change, and nothing is left for another leader to repeat.
 * @param cluster The connection that sends the patch: the user's, or the stack's for a request to the page.
 * @throws {ClusterError}
 */
export async function restartWorkload(
  stack: Reconciler,
  key: string,
  cluster: Pick<ClusterPort, "read" | "patchMetadata">,
): Promise<ActionOutcome> {
  const { config, ports } = stack.setup;
  const id = parseObjectId(key);
  if (id === undefined || !ROLLING_KINDS.has(kindKey(id))) {
    return { outcome: "invalid", message: `${key} is not a Deployment, StatefulSet or DaemonSet` };
  }
  function refuse(cause: string): ActionOutcome {
    return { outcome: "refused", message: `${key} is not restarted: ${cause}` };
  }
  const ban = await findBan(stack, key);
  if (ban !== undefined) return refuse(ban);
  const ref = { id, apiVersion: "apps/v1" };
  // The same time in each attempt, because a patch that seems to fail may have arrived.
  const time = new Date(ports.clock.now()).toISOString();
  // A controller's status update may come between the read and the patch.
  return retryConflicts(async () => {
    const live = await cluster.read(ref);
    if (live.kind !== "present") return refuse("it does not exist");
    if (labelOf(live.object, CONTROL_KEYS.stack) !== config.name) {
      return refuse(`stack ${config.name} has not applied it`);
    }
    if (isPausedByStrategy(live.object)) {
      return refuse("it is paused, or its update strategy keeps its pods; delete the pods instead");
    }
    await cluster.patchMetadata({ ref, patch: restartPatchOf(live.object, time) });
    return { outcome: "done", message: `${config.name}: restarting ${key}` };
  });
}

/** Why Lockstep must not write the object at all. */
async function findBan(
  { holds, setup, state }: Reconciler,
  key: string,
): Promise<string | undefined> {
  const status = await state.readStatus();
  if (holds.suspension !== undefined) return "the stack is suspended; resume it first";
  const object = status?.objects.find(({ id }) => id === key);
  if (object?.skip !== undefined) return `it has the label ${object.skip.label}`;
  const mode = object === undefined ? setup.config.mode : (object.mode ?? "enforce");
  return mode === "enforce" ? undefined : `its mode is ${mode}`;
}

function restartPatchOf(live: JsonObject, time: string): readonly JsonPatchOperation[] {
  const path = "/spec/template/metadata/annotations";
  return [
    objectAt(live, "spec", "template", "metadata", "annotations") === undefined
      ? { op: "add", path, value: { [RESTARTED_AT]: time } }
      : { op: "add", path: `${path}/${escapePathComponent(RESTARTED_AT)}`, value: time },
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
  ];
}
