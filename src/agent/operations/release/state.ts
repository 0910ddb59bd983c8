import { ClusterError } from "../../../core/base/errors.ts";
import type { ReleasedObject } from "../../../core/documents/release-document.ts";
import {
  isForeignParent,
  isParentOf,
  leaseRef,
  parentId,
  readParent,
} from "../../../core/inventory/stack-parent.ts";
import type { JsonObject } from "../../../core/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../core/object/live-object.ts";
import { type ObjectId, objectKey } from "../../../core/object/object-id.ts";
import type { LeasePort } from "../../../ports/lease-port.ts";
import { liveOrThrow, retryConflicts } from "../../runtime/errors.ts";
import type { StackPorts } from "../../runtime/setup.ts";
import { inputsSecretId, isInputsSecret } from "../../source/input-history.ts";
import { refusedRelease } from "./object.ts";

/** A stack that is released in whole or in part. It may already have left the configuration. */
export interface LeavingStack {
  readonly name: string;
  readonly applySetId: string;
  readonly earlierSets: ReadonlySet<string>;
  readonly stateId: ObjectId;
  /** The stack's earlier names, whose state may still exist. */
  readonly earlierNames: readonly string[];
  readonly manager: string;
  readonly renamedFrom: readonly string[];
  readonly ports: Pick<StackPorts, "cluster" | "ownCluster" | "clock"> & {
    readonly lease: LeasePort;
  };
}

interface SeenParents {
  /** The one for the current name comes first. */
  readonly parents: readonly JsonObject[];
  /** Failed reads of the state ConfigMaps of earlier names. */
  readonly unseen: readonly ReleasedObject[];
}

/**
 * Reads the state ConfigMaps of the stack's current and earlier names. @throws {ClusterError} like
 * `readOwnState`.
 */
export async function readParents(stack: LeavingStack): Promise<SeenParents> {
  const own = await readOwnParent(stack);
  const parents: JsonObject[] = own === undefined ? [] : [own];
  const unseen: ReleasedObject[] = [];
  for (const id of earlierParents(stack)) {
    try {
      const live = await readEarlierParent(stack, id);
      if (live !== undefined) parents.push(live);
    } catch (error) {
      unseen.push(refusedRelease(objectKey(id), error));
    }
  }
  return { parents, unseen };
}

function earlierParents({ earlierNames, stateId }: LeavingStack): readonly ObjectId[] {
  return earlierNames.map((name) => parentId(name, stateId.namespace));
}

/** @throws {ClusterError} if the state ConfigMap cannot be read, or belongs to another tool. */
export async function readOwnParent(stack: LeavingStack): Promise<JsonObject | undefined> {
  const live = await readConfigMap(stack, stack.stateId);
  if (live !== undefined && isForeignParent(live, stack.applySetId)) {
    const message = `${objectKey(stack.stateId)}: this ConfigMap is the ApplySet parent of another tool`;
    throw new ClusterError("not-ours", message);
  }
  return live;
}

/**
 * Ignores a ConfigMap of that name that is not this stack's. @throws {ClusterError} if it cannot be
 * read.
 */
async function readEarlierParent(
  stack: LeavingStack,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  const live = await readConfigMap(stack, id);
  return live !== undefined && isParentOf(live, stack.earlierSets) ? live : undefined;
}

async function readConfigMap(
  { ports }: LeavingStack,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  return liveOrThrow(await ports.ownCluster.read({ id, apiVersion: "v1" }), `${objectKey(id)}: `);
}

/** The stored status as JSON, or an empty string if there is none. @throws {ClusterError} */
export async function readParentStatus(stack: LeavingStack): Promise<string> {
  const live = await readOwnParent(stack);
  return live === undefined ? "" : readParent(live).status;
}

/**
 * Deletes a released stack's inputs Secrets, state ConfigMaps and Leases. A Lease that a running
 * agent holds stays.
 *
 * @returns the deletes that failed.
 */
export async function forgetStack(stack: LeavingStack): Promise<readonly ReleasedObject[]> {
  const refused: ReleasedObject[] = [];
  for (const { id, remove } of removals(stack)) {
    try {
      await remove();
    } catch (error) {
      refused.push(refusedRelease(objectKey(id), error));
    }
  }
  return refused;
}

interface Removal {
  readonly id: ObjectId;
  readonly remove: () => Promise<void>;
}

/**
 * The current state ConfigMap is deleted after the other state, so that an interrupted release can
 * be found and repeated.
 */
function removals(stack: LeavingStack): readonly Removal[] {
  const { stateId, ports } = stack;
  const earlier = earlierParents(stack);
  function guarded(id: ObjectId, read: Reader): Removal {
    return { id, remove: async () => deleteParent(stack, id, read) };
  }
  return [
    ...[...earlier, stateId].map((id) => guarded(inputsSecretId(id), readInputsSecret)),
    ...earlier.map((id) => guarded(id, readEarlierParent)),
    guarded(stateId, readOwnParent),
    ...[...earlier, stateId]
      .map(leaseRef)
      .map(({ id }) => ({ id, remove: async () => ports.lease.remove(id.name) })),
  ];
}

type Reader = (stack: LeavingStack, id: ObjectId) => Promise<JsonObject | undefined>;

/** A stack of plain manifests has no inputs Secret, so a forbidden read is not an error. */
async function readInputsSecret(
  { ports }: LeavingStack,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  const sighting = await ports.ownCluster.read({ id, apiVersion: "v1" });
  return sighting.kind === "present" && isInputsSecret(sighting.object)
    ? sighting.object
    : undefined;
}

/** Deletes exactly the version that was read and found to be ours. @throws {ClusterError} */
async function deleteParent(stack: LeavingStack, id: ObjectId, read: Reader): Promise<void> {
  await retryConflicts(async () => {
    const live = await read(stack, id);
    if (live === undefined) return;
    const guard = { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
    await stack.ports.ownCluster.delete({ ref: { id, apiVersion: "v1" }, ...guard });
  });
}
