import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { idOf, resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { FakeCluster } from "./fake-cluster.ts";
import { applyObject } from "./server-side-apply.ts";

export function backUp(cluster: FakeCluster, namespace: string): readonly JsonObject[] {
  return [...cluster.objects.values()].filter((each) => idOf(each).namespace === namespace);
}

export function emptyNamespace(cluster: FakeCluster, namespace: string): void {
  for (const each of backUp(cluster, namespace)) cluster.remove(objectKey(idOf(each)));
}

/** Recreates the objects with their saved `managedFields`, as Velero does. */
export function restore(
  cluster: FakeCluster,
  backup: readonly JsonObject[],
  changes: JsonObject = {},
): void {
  for (const saved of backup) {
    const blank = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "blank" } };
    const resourceVersion = resourceVersionOf(applyObject(undefined, blank));
    const creationTimestamp = "2030-01-01T00:00:00Z";
    const identity = { uid: `restored-${resourceVersion}`, resourceVersion, creationTimestamp };
    cluster.put({
      ...saved,
      metadata: { ...objectAt(saved, "metadata"), ...identity, ...changes },
    });
  }
}
