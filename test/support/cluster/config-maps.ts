import { ClusterError } from "../../../src/core/model/base/errors.ts";
import { type JsonObject, listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import type { ObjectRef } from "../../../src/core/model/object/object-id.ts";
import type { ObjectSelection, ResourceWatch } from "../../../src/ports/cluster-port.ts";

/** Selects all ConfigMaps. Tests override its fields to narrow it. */
export const CONFIG_MAPS: ObjectSelection = {
  apiVersion: "v1",
  kind: "ConfigMap",
  namespace: "",
  labelSelector: "",
  name: "",
};

/** A ConfigMap labelled `app: test`. */
export function configMap(
  namespace: string,
  name: string,
  data: JsonObject = { a: "1" },
): JsonObject {
  const metadata = { name, namespace, labels: { app: "test" } };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data };
}

export function configMapRef(namespace: string, name: string): ObjectRef {
  return { id: { group: "", kind: "ConfigMap", namespace, name }, apiVersion: "v1" };
}

/**
 * Adds the live object's uid and resourceVersion to the body, as every apply to an existing object
 * does.
 */
export function withPreconditions(body: JsonObject, live: JsonObject): JsonObject {
  const metadata = objectAt(body, "metadata");
  return {
    ...body,
    metadata: { ...metadata, uid: uidOf(live), resourceVersion: resourceVersionOf(live) },
  };
}

/** The field managers of an object, in the server's order: `lockstep Apply`. */
export function managersOf(object: JsonObject): readonly string[] {
  return listAt(object, "metadata", "managedFields").map(
    (entry) => `${textAt(entry, "manager")} ${textAt(entry, "operation")}`,
  );
}

/** Sorted names, without `kube-root-ca.crt`, which every namespace has. */
export function namesIn(watch: ResourceWatch): readonly string[] {
  return [...watch.state().objects.values()]
    .map((object) => textAt(object, "metadata", "name") ?? "")
    .filter((name) => name !== "kube-root-ca.crt")
    .toSorted();
}

/** The `ClusterError` that a call rejects with. */
export async function errorOf(call: Promise<unknown>): Promise<ClusterError> {
  try {
    await call;
  } catch (error) {
    if (error instanceof ClusterError) return error;
    throw error;
  }
  throw new Error("the call was not refused");
}
