import { ClusterError } from "../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import {
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../../src/core/model/object/object-id.ts";
import { applyObject } from "./server-side-apply.ts";

/** Models a POST, which fails if the object exists or its namespace does not. */
export function createObject(
  cluster: {
    readonly objects: ReadonlyMap<ObjectKey, JsonObject>;
    readonly namespaces: ReadonlySet<string>;
  },
  { ref, body }: { readonly ref: ObjectRef; readonly body: JsonObject },
): JsonObject {
  const key = objectKey(ref.id);
  if (cluster.objects.has(key)) throw new ClusterError("conflict", `${key}: exists already`);
  if (!cluster.namespaces.has(ref.id.namespace)) {
    throw new ClusterError("missing-namespace", `${key}: its namespace is missing`);
  }
  return applyObject(undefined, body);
}
