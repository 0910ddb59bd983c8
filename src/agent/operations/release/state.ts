import { ClusterError } from "../../../core/base/errors.ts";
import { stackObjectName } from "../../../core/base/stack-object-name.ts";
import type { ReleasedObject } from "../../../core/documents/release-document.ts";
import {
  isForeignParent,
  isParentOf,
  parentId,
  readParent,
} from "../../../core/inventory/stack-parent.ts";
import type { JsonObject } from "../../../core/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../core/object/live-object.ts";
import { type ObjectId, objectKey } from "../../../core/object/object-id.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { LeasePort } from "../../../ports/lease-port.ts";
import type { ScopedCluster } from "../../access/scoped-cluster.ts";
import { inputsSecretId, isInputsSecret } from "../../source/input-history.ts";
import { explainRefusedRelease } from "./object.ts";

/** A stack of which something is let go; it need not be in the configuration any more. */
export interface LeavingStack {
  readonly name: string;
  readonly applySetId: string;
  readonly earlierSets: ReadonlySet<string>;
  readonly parent: ObjectId;
  /** The names that it had before; what it remembered under them may be there still. */
  readonly earlierNames: readonly string[];
  readonly manager: string;
  readonly renamedFrom: readonly string[];
  readonly ports: LetGoPorts;
}

interface LetGoPorts {
  readonly cluster: ScopedCluster;
  readonly ownCluster: ClusterPort;
  readonly lease: LeasePort;
  readonly clock: ClockPort;
}

interface SeenParents {
  /** That of the present name first. */
  readonly parents: readonly JsonObject[];
  /** Those of earlier names that may not be read. */
  readonly unseen: readonly ReleasedObject[];
}

/** The parents that a stack has under its present and its earlier names. @throws {ClusterError} as `readOwnParent` does. */
export async function readParents(stack: LeavingStack): Promise<SeenParents> {
  const own = await readOwnParent(stack);
  const parents: JsonObject[] = own === undefined ? [] : [own];
  const unseen: ReleasedObject[] = [];
  for (const id of earlierParents(stack)) {
    try {
      const live = await readEarlierParent(stack, id);
      if (live !== undefined) parents.push(live);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const message = explainRefusedRelease(error);
      unseen.push({ id: objectKey(id), outcome: "refused", message });
    }
  }
  return { parents, unseen };
}

/** Where what it remembered under earlier names is, if it is there. */
function earlierParents({ earlierNames, parent }: LeavingStack): readonly ObjectId[] {
  return earlierNames.map((name) => parentId(name, parent.namespace));
}

/** @throws {ClusterError} when the parent cannot be read, or is another tool's. */
export async function readOwnParent(stack: LeavingStack): Promise<JsonObject | undefined> {
  const live = await readConfigMap(stack, stack.parent);
  if (live !== undefined && isForeignParent(live, stack.applySetId)) {
    const message = `${objectKey(stack.parent)}: this ConfigMap is the ApplySet parent of another tool`;
    throw new ClusterError("not-ours", message);
  }
  return live;
}

/** Another object of such a name is not ours. @throws {ClusterError} when it cannot be read. */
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
  const seen = await ports.ownCluster.read({ id, apiVersion: "v1" });
  if (seen.kind === "unreadable") {
    throw new ClusterError("forbidden", `${objectKey(id)}: ${seen.reason}`);
  }
  return seen.kind === "present" ? seen.object : undefined;
}

/** What the holder of the stack last wrote, as text; empty when there is none. @throws {ClusterError} */
export async function readParentStatus(stack: LeavingStack): Promise<string> {
  const live = await readOwnParent(stack);
  return live === undefined ? "" : readParent(live).status;
}

/** How often one parent is tried again after somebody else wrote it. */
const CONFLICTS_MAX = 5;

/**
 * Deletes what a stack without members leaves in the agent's namespace: its parents, and then its Leases, those that a running
 * agent holds apart.
 *
 * @returns what the cluster refused.
 */
export async function forgetStack(stack: LeavingStack): Promise<readonly ReleasedObject[]> {
  const refused: ReleasedObject[] = [];
  for (const { id, remove } of removals(stack)) {
    try {
      await remove();
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      refused.push({
        id: objectKey(id),
        outcome: "refused",
        message: explainRefusedRelease(error),
      });
    }
  }
  return refused;
}

interface Removal {
  readonly id: ObjectId;
  readonly remove: () => Promise<void>;
}

/** In this order: what is left when it is broken off says that something is left. */
function removals(stack: LeavingStack): readonly Removal[] {
  const { parent, name, earlierNames, ports } = stack;
  const earlier = earlierParents(stack).map((id) => ({
    id,
    remove: async () => deleteParent(stack, id, async () => readEarlierParent(stack, id)),
  }));
  const own = {
    id: parent,
    remove: async () => deleteParent(stack, parent, async () => readOwnParent(stack)),
  };
  const leases = [...earlierNames, name].map((each) => {
    const id = leaseId(parent.namespace, each);
    return { id, remove: async () => ports.lease.remove(id.name) };
  });
  const inputs = [...earlierParents(stack), parent].map(inputsSecretId).map((id) => ({
    id,
    remove: async () => deleteParent(stack, id, async () => readInputsSecret(stack, id)),
  }));
  return [...inputs, ...earlier, own, ...leases];
}

/** A stack of plain manifests has none, and needs no permission to read it. */
async function readInputsSecret(
  { ports }: LeavingStack,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  const sighting = await ports.ownCluster.read({ id, apiVersion: "v1" });
  return sighting.kind === "present" && isInputsSecret(sighting.object)
    ? sighting.object
    : undefined;
}

/** Exactly the version that was read, which is ours. @throws {ClusterError} */
async function deleteParent(
  { ports }: LeavingStack,
  id: ObjectId,
  read: () => Promise<JsonObject | undefined>,
): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    const live = await read();
    if (live === undefined) return;
    const guard = { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
    try {
      await ports.ownCluster.delete({ ref: { id, apiVersion: "v1" }, ...guard });
      return;
    } catch (error) {
      const isRace = error instanceof ClusterError && error.code === "conflict";
      if (!isRace || tries === CONFLICTS_MAX) throw error;
    }
  }
}

function leaseId(namespace: string, stack: string): ObjectId {
  const name = stackObjectName(stack);
  return { group: "coordination.k8s.io", kind: "Lease", namespace, name };
}
