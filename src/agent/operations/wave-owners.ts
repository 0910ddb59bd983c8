import { type JsonObject, listAt } from "../../core/model/object/json.ts";
import { uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import { isMember } from "../../core/plan/inventory/membership.ts";
import type { StackDisown } from "../../core/report/documents/disown-document.ts";
import {
  findWaveOwners,
  WAVE_FINALIZER,
  type WaveOwner,
  waveOwnerRemovalPatch,
} from "../../core/rollout/restart/wave-owners.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { retryConflicts } from "../runtime/errors.ts";
import { readLive, readOrElse } from "../runtime/reads.ts";

/**
 * Removes the ownerReferences that Wave (a controller that restarts workloads on configuration
 * changes) added to a Secret or ConfigMap for this stack's workloads. Other owners and fields stay
 * as they are.
 * @param requestedId Without a namespace, the stack's namespace is used.
 * @throws {ClusterError}
 */
export async function removeWaveOwners(
  stack: Pick<Reconciler, "setup">,
  requestedId: ObjectId,
  options: { readonly isDryRun: boolean },
): Promise<StackDisown> {
  const namespace =
    requestedId.namespace === "" ? stack.setup.config.namespace : requestedId.namespace;
  const id = { ...requestedId, namespace };
  return retryConflicts(async () => removeWaveOwnersOnce(stack, id, options));
}

async function removeWaveOwnersOnce(
  { setup }: Pick<Reconciler, "setup">,
  id: ObjectId,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<StackDisown> {
  const { cluster } = setup.ports;
  const ref = { id, apiVersion: "v1" };
  const baseResult = { name: setup.config.name, id: objectKey(id), dryRun: isDryRun };
  const secretOrConfigMap = await readLive(cluster, ref);
  if (secretOrConfigMap === undefined) return { ...baseResult, source: "absent", ...NO_OWNERS };
  const owners = findWaveOwners(secretOrConfigMap);
  const stackOwners: { readonly key: string; readonly uid: string; readonly live: JsonObject }[] =
    [];
  for (const owner of owners) {
    const live = await readOwnerIfMember(setup, owner, id.namespace);
    if (live !== undefined) {
      stackOwners.push({ key: keyOf(owner, id.namespace), uid: owner.uid, live });
    }
  }
  const removedUids = new Set(stackOwners.map(({ uid }) => uid));
  if (removedUids.size > 0 && !isDryRun) {
    await cluster.patchMetadata({
      ref,
      patch: waveOwnerRemovalPatch(secretOrConfigMap, removedUids),
    });
  }
  return {
    ...baseResult,
    source: "present",
    // `disowned` lists the removed owners, and `finalizers` those of them that have Wave's finalizer.
    disowned: stackOwners.map(({ key }) => key),
    finalizers: stackOwners.filter(({ live }) => hasWaveFinalizer(live)).map(({ key }) => key),
    kept: owners
      .filter(({ uid }) => !removedUids.has(uid))
      .map((each) => keyOf(each, id.namespace)),
  };
}

const NO_OWNERS = { disowned: [], finalizers: [], kept: [] } as const;

/**
 * Returns the workload that an owner reference names, if its uid matches and it is a member of the
 * stack.
 */
async function readOwnerIfMember(
  { ports, rules }: Reconciler["setup"],
  { kind, name, uid }: WaveOwner,
  namespace: string,
): Promise<JsonObject | undefined> {
  const id = { group: "apps", kind, namespace, name };
  const ref = { id, apiVersion: "apps/v1" };
  // An owner that the stack may not read is not its member, so the reference is kept.
  const observation = await readOrElse(ports.cluster, ref, { denied: () => undefined });
  if (observation?.kind !== "present") return undefined;
  return uidOf(observation.object) === uid && isMember(observation.object, rules)
    ? observation.object
    : undefined;
}

function keyOf({ kind, name }: WaveOwner, namespace: string): string {
  return objectKey({ group: "apps", kind, namespace, name });
}

function hasWaveFinalizer(live: JsonObject): boolean {
  return listAt(live, "metadata", "finalizers").includes(WAVE_FINALIZER);
}
