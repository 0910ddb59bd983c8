import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { textAt } from "../../core/model/object/json.ts";
import { idOf, isTerminating, labelOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import { readLive } from "../runtime/reads.ts";
import {
  decodeRelease,
  listRecords,
  type RecordLocation,
  readObjects,
} from "../source/release/helm-storage.ts";
import { deleteRecords, type RecordWriter } from "./history.ts";

/**
 * Deletes the records of a release that a stack no longer has, if its objects were pruned. As after
 * `helm uninstall`, protected ones may remain. The records stay if nothing was pruned, or if an object
 * has moved to another stack or release.
 * @throws {ClusterError}
 */
export async function deleteRecordsIfPruned(
  writer: RecordWriter,
  location: RecordLocation,
  { orphans }: Plan,
): Promise<void> {
  const records = await listRecords(writer.cluster, location, "all");
  const release = records[0] && decodeRelease(records[0]);
  const keptKeys = new Set(
    orphans.filter(({ movingTo }) => movingTo === undefined).map(({ ref }) => objectKey(ref.id)),
  );
  let wasPruned = false;
  for (const { id, apiVersion } of await readObjects(release)) {
    const isNamespaced = (await writer.cluster.findKind(id))?.isNamespaced === true;
    const namespace = isNamespaced ? id.namespace || (textAt(release, "namespace") ?? "") : "";
    const live = await readLive(writer.cluster, { id: { ...id, namespace }, apiVersion });
    if (live === undefined || isTerminating(live)) wasPruned = true;
    else if (labelOf(live, CONTROL_KEYS.stack) && !keptKeys.has(objectKey(idOf(live)))) return;
  }
  if (wasPruned) await deleteRecords(writer, records);
}
