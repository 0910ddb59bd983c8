import { type JsonObject, listAt, textAt, valueAt } from "../../model/object/json.ts";
import { refOf, uidOf } from "../../model/object/live-object.ts";
import type { Query } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";

/**
 * Whether a hook Pod that reports success was evicted for exceeding a storage limit, or the query
 * that tells. The kubelet then sets no condition, so only an Event shows it.
 *
 * @see https://github.com/kubernetes/kubernetes/blob/master/pkg/kubelet/eviction/eviction_manager.go (`localStorageEviction`)
 */
export function checkStorageEviction(
  task: JsonObject | undefined,
  { warnings }: Snapshot,
): { readonly isEvicted: boolean; readonly query?: Query } {
  const isSuspect =
    task !== undefined && textAt(task, "status", "phase") === "Succeeded" && hasStorageLimit(task);
  if (!isSuspect || warnings === undefined) return { isEvicted: false };
  const uid = uidOf(task);
  const key = `${uid} Succeeded`;
  const warning = warnings.get(key);
  return warning === undefined
    ? { isEvicted: false, query: { type: "warning", ref: refOf(task), key, uid } }
    : { isEvicted: warning?.reason === "Evicted" };
}

function hasStorageLimit(pod: JsonObject): boolean {
  const containers = ["initContainers", "containers"].flatMap((key) => listAt(pod, "spec", key));
  return [
    ...listAt(pod, "spec", "volumes").map((each) => valueAt(each, "emptyDir", "sizeLimit")),
    ...containers.map((each) => valueAt(each, "resources", "limits", "ephemeral-storage")),
  ].some((limit) => limit !== undefined);
}
