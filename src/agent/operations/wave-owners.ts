import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { type JsonObject, listAt } from "../../core/model/object/json.ts";
import { uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import type { StackDisown } from "../../core/report/documents/disown-document.ts";
import {
  findWaveOwners,
  WAVE_FINALIZER,
  waveOwnerRemovalPatch,
} from "../../core/rollout/restart/wave-owners.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { retryConflicts } from "../runtime/errors.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { withDefaultNamespace } from "./blame.ts";

/**
 * Removes the ownerReferences that Wave (a controller that restarts workloads on configuration
 * changes) added to a Secret or ConfigMap for this stack's workloads. Other owners and fields stay
 * as they are.
 * @param requestedId Without a namespace, the stack's namespace is used.
 * @throws {ClusterError}
 */
export async function removeWaveOwners(
  { setup }: Pick<Reconciler, "setup">,
  requestedId: ObjectId,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<StackDisown> {
  const id = withDefaultNamespace(requestedId, setup);
  return retryConflicts(async () => removeOnce(setup, id, isDryRun));
}

async function removeOnce(
  setup: StackSetup,
  id: ObjectId,
  isDryRun: boolean,
): Promise<StackDisown> {
  const { cluster } = setup.userPortsFor(setup.config);
  const ref = { id, apiVersion: "v1" };
  const baseResult = { name: setup.config.name, id: objectKey(id), dryRun: isDryRun };
  const secretOrConfigMap = await readLive(cluster, ref);
  if (secretOrConfigMap === undefined) return { ...baseResult, source: "absent", ...NO_OWNERS };
  const removedUids = new Set<string>();
  // `disowned` lists the removed owners, and `finalizers` those of them that have Wave's finalizer.
  const disowned: string[] = [];
  const finalizers: string[] = [];
  const owners = findWaveOwners(secretOrConfigMap).map(({ kind, name, uid }) => ({
    id: { group: "apps", kind, namespace: id.namespace, name },
    uid,
  }));
  for (const owner of owners) {
    // An owner that the stack may not read is not its member, so the reference is kept.
    const live = await readLive(cluster, { id: owner.id, apiVersion: "apps/v1" }).catch(
      tolerate(ClusterError, "forbidden"),
    );
    if (live === undefined || uidOf(live) !== owner.uid || !isMember(live, setup.rules)) continue;
    removedUids.add(owner.uid);
    disowned.push(objectKey(owner.id));
    if (hasWaveFinalizer(live)) finalizers.push(objectKey(owner.id));
  }
  if (removedUids.size > 0 && !isDryRun) {
    const patch = waveOwnerRemovalPatch(secretOrConfigMap, removedUids);
    await cluster.patchMetadata({ ref, patch });
  }
  const kept = owners.filter(({ uid }) => !removedUids.has(uid)).map((each) => objectKey(each.id));
  return { ...baseResult, source: "present", disowned, finalizers, kept };
}

const NO_OWNERS = { disowned: [], finalizers: [], kept: [] } as const;

function hasWaveFinalizer(live: JsonObject): boolean {
  return listAt(live, "metadata", "finalizers").includes(WAVE_FINALIZER);
}
