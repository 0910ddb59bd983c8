import { ownEntryOf } from "../../../core/drift/ownership/field-owners.ts";
import { readManagerEntries } from "../../../core/drift/ownership/fields/manager-entry.ts";
import { type JsonObject, listAt } from "../../../core/model/object/json.ts";
import { referenceTo } from "../../../core/rollout/references/pod-references.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import { readLive } from "../../runtime/reads.ts";
import { toCreatable } from "./backup.ts";
import type { RestoreStep } from "./plan.ts";

/**
 * Creates the missing objects in order. After an error, another run continues where this one stopped.
 * @param manager The field manager of `cluster`.
 * @throws {ClusterError}
 */
export async function executeRestore(
  cluster: ClusterPort,
  steps: readonly RestoreStep[],
  manager: string,
): Promise<void> {
  for (const name of new Set(steps.map(({ ref }) => ref.id.namespace))) {
    const ref = { id: referenceTo("Namespace", "", name), apiVersion: "v1" };
    if ((await readLive(cluster, ref)) !== undefined) continue;
    await cluster.create({
      ref,
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name } },
    });
  }
  for (const { ref, saved, live, volume } of steps) {
    if (volume !== undefined) {
      // Without the old claim's uid, the volume is reserved for the next claim of that name.
      const value = { namespace: ref.id.namespace, name: ref.id.name };
      await cluster.patchMetadata({
        ref: volume,
        patch: [{ op: "add", path: "/spec/claimRef", value }],
      });
    }
    if (live === undefined) {
      await cluster.create({ ref, body: toCreatable(saved, volume?.id.name) });
    } else if (!isOnlyCreated(live, saved, manager)) continue;
    // A create gives every field to its sender, but the stack must know which of them it had applied.
    const value = listAt(saved, "metadata", "managedFields");
    if (value.length === 0) continue;
    await cluster.patchMetadata({
      ref,
      patch: [{ op: "add", path: "/metadata/managedFields", value }],
    });
  }
}

/** Whether an earlier run stopped between the object's two writes. */
function isOnlyCreated(live: JsonObject, saved: JsonObject, manager: string): boolean {
  const own = readManagerEntries(live).entries.filter((each) => each.manager === manager);
  return own.length > 0 && !ownEntryOf(live, manager) && ownEntryOf(saved, manager) !== undefined;
}
