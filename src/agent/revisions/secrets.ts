import { ClusterError } from "../../core/model/base/errors.ts";
import { revisionIndexName } from "../../core/model/base/stack-object-name.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectRef } from "../../core/model/object/object-id.ts";
import { isRevisionSecret } from "../../core/state/objects/revision-secret.ts";
import type { ClusterPort, WriteGuard } from "../../ports/cluster-port.ts";
import { retryConflicts } from "../runtime/errors.ts";
import { readLive, readOrElse } from "../runtime/reads.ts";

/** These labels have the stack's name as their value. */
export const INDEX_LABEL = "lockstep.dev/revisions-of";
export const PART_LABEL = "lockstep.dev/revision-part-of";

/**
 * The key of the index that lists the name suffixes of all Secrets with parts that may exist. A
 * suffix is added before the create, and removed after the delete. The list is not signed, so that
 * the parts can still be deleted once the key is lost.
 */
export const INVENTORY_KEY = "secrets";

/** What the agent must be allowed to do with a Secret before it writes revisions to it. */
export const SECRET_VERBS: readonly string[] = ["get", "create", "patch", "delete"];

export const PART_KEY = "part";

const SUFFIX = /\b[0-9a-f]{16}\b/g;

type Cluster = Pick<ClusterPort, "read" | "delete">;

export function indexRefOf(stack: string, namespace: string): ObjectRef {
  const id = { group: "", kind: "Secret", namespace, name: revisionIndexName(stack) };
  return { id, apiVersion: "v1" };
}

export function partRefOf({ id }: ObjectRef, suffix: string): ObjectRef {
  return { id: { ...id, name: `${id.name}.${suffix}` }, apiVersion: "v1" };
}

export function bytesAt(secret: JsonObject | undefined, key: string): Buffer {
  return Buffer.from(textAt(secret, "data", key) ?? "", "base64");
}

export function inventoryOf(index: JsonObject | undefined): readonly string[] {
  return String(bytesAt(index, INVENTORY_KEY)).match(SUFFIX) ?? [];
}

/** Deletes an index or a part, if it exists. @throws {ClusterError} */
export async function deleteRevisionSecret(
  cluster: Cluster,
  ref: ObjectRef,
  { mayWrite }: WriteGuard = {},
): Promise<void> {
  await retryConflicts(async () => {
    const live = await readLive(cluster, ref);
    if (live === undefined || !isRevisionSecret(live)) return;
    const preconditions = { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
    await cluster.delete({ ref, ...preconditions, isBackground: true, mayWrite });
  });
}

/**
 * Deletes all stored revisions of a stack. The index goes last, so that an interrupted call can be
 * repeated.
 * @throws {ClusterError}
 */
export async function deleteRevisions(
  cluster: Cluster,
  indexRef: ObjectRef,
  guard: WriteGuard = {},
): Promise<void> {
  // An agent that may not read the index has stored nothing.
  const index = await readOrElse(cluster, indexRef, { denied: () => undefined });
  if (index?.kind !== "present" || !isRevisionSecret(index.object)) return;
  try {
    for (const suffix of inventoryOf(index.object)) {
      await deleteRevisionSecret(cluster, partRefOf(indexRef, suffix), guard);
    }
  } catch (error) {
    // The index owns its parts, so Kubernetes deletes those that the roles no longer cover.
    if (!(error instanceof ClusterError) || error.code !== "forbidden") throw error;
  }
  await deleteRevisionSecret(cluster, indexRef, guard);
}
