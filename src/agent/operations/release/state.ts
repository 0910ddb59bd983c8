import type { StackConfig } from "../../../core/config/agent-config.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../core/model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../../core/model/object/object-id.ts";
import type { ReleasedObject } from "../../../core/report/documents/release-document.ts";
import { controlsRef } from "../../../core/state/objects/controls.ts";
import { inputsSecretId, isInputsSecret } from "../../../core/state/objects/inputs-secret.ts";
import {
  isForeignApplySet,
  isStateConfigMapOf,
  leaseRef,
  readStoredState,
  stateConfigMapId,
} from "../../../core/state/objects/state-config-map.ts";
import type { LeasePort } from "../../../ports/lease-port.ts";
import { failedRelease } from "../../apply/release.ts";
import { deleteRevisions, indexRefOf } from "../../revisions/secrets.ts";
import { retryConflicts } from "../../runtime/errors.ts";
import { readLive } from "../../runtime/reads.ts";
import type { StackPorts } from "../../runtime/setup.ts";
import { pause } from "../../runtime/timers.ts";
import { deleteControls } from "../../state/controls-copy.ts";

/** A stack to release objects from. It may no longer be in the configuration. */
export interface StackToRelease extends Pick<StackConfig, "name" | "parent"> {
  readonly applySetId: string;
  readonly earlierApplySetIds: ReadonlySet<string>;
  readonly stateId: ObjectId;
  /** The stack's earlier names, whose state may still exist. */
  readonly earlierNames: readonly string[];
  readonly manager: string;
  /** The earlier names of the field manager `manager`. */
  readonly renamedFrom: readonly string[];
  readonly ports: Pick<StackPorts, "cluster" | "agentCluster" | "clock"> & {
    readonly lease: LeasePort;
  };
}

interface StateConfigMaps {
  /** The ConfigMaps that exist, starting with that of the current name. */
  readonly configMaps: readonly JsonObject[];
  /** Failed reads of the state ConfigMaps of earlier names. */
  readonly readFailures: readonly ReleasedObject[];
}

/**
 * Reads the state ConfigMaps of the stack's current and earlier names.
 * @throws {ClusterError} like `readCurrentState`.
 */
export async function readStateConfigMaps(stack: StackToRelease): Promise<StateConfigMaps> {
  const currentState = await readCurrentState(stack);
  const configMaps: JsonObject[] = currentState === undefined ? [] : [currentState];
  const readFailures: ReleasedObject[] = [];
  for (const id of earlierStateIds(stack)) {
    try {
      const live = await readEarlierState(stack, id);
      if (live !== undefined) configMaps.push(live);
    } catch (error) {
      readFailures.push(failedRelease(objectKey(id), error));
    }
  }
  return { configMaps, readFailures };
}

function earlierStateIds({ earlierNames, stateId }: StackToRelease): readonly ObjectId[] {
  return earlierNames.map((name) => stateConfigMapId(name, stateId.namespace));
}

/** @throws {ClusterError} if the state ConfigMap cannot be read, or belongs to another tool. */
export async function readCurrentState(stack: StackToRelease): Promise<JsonObject | undefined> {
  const live = await readLive(stack.ports.agentCluster, { id: stack.stateId, apiVersion: "v1" });
  if (live !== undefined && isForeignApplySet(live, stack.applySetId)) {
    const message = `${objectKey(stack.stateId)}: this ConfigMap is the ApplySet parent of another tool`;
    throw new ClusterError("not-ours", message);
  }
  return live;
}

/**
 * Reads the state ConfigMap of an earlier name, if Lockstep wrote it for this stack.
 * @throws {ClusterError} if it cannot be read.
 */
async function readEarlierState(
  stack: StackToRelease,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  const live = await readLive(stack.ports.agentCluster, { id, apiVersion: "v1" });
  return live && isStateConfigMapOf(live, stack.earlierApplySetIds) ? live : undefined;
}

/** The stored status as JSON, or an empty string if there is none. @throws {ClusterError} */
export async function readStatusJson(stack: StackToRelease): Promise<string> {
  const live = await readCurrentState(stack);
  return live === undefined ? "" : readStoredState(live).status;
}

/**
 * Deletes a released stack's revisions, inputs Secrets, state ConfigMaps and Leases. A Lease with
 * another holder is kept.
 *
 * @returns the deletes that failed.
 */
export async function deleteStackState(stack: StackToRelease): Promise<readonly ReleasedObject[]> {
  const { stateId, ports } = stack;
  const earlierIds = earlierStateIds(stack);
  const failures: ReleasedObject[] = [];
  async function attempt(id: ObjectId, removal: Promise<void>): Promise<void> {
    await removal.catch((error: unknown) => failures.push(failedRelease(objectKey(id), error)));
  }
  for (const name of [...stack.earlierNames, stack.name]) {
    const ref = indexRefOf(name, stateId.namespace);
    await attempt(ref.id, deleteRevisions(ports.agentCluster, ref));
  }
  for (const id of [...earlierIds, stateId].map(inputsSecretId)) {
    await attempt(id, deleteIfUnchanged(stack, id, readInputsSecret));
  }
  for (const id of [...earlierIds, stateId]) {
    await attempt(controlsRef(id).id, deleteControls(ports.agentCluster, id));
  }
  for (const id of earlierIds) await attempt(id, deleteIfUnchanged(stack, id, readEarlierState));
  // The current state ConfigMap is deleted after the other state, so that an interrupted release can
  // be repeated.
  await attempt(stateId, deleteIfUnchanged(stack, stateId, readCurrentState));
  for (const { id } of [...earlierIds, stateId].map(leaseRef)) {
    await attempt(id, ports.lease.remove(id.name));
  }
  return failures;
}

/** The keys of the state that would hold or repeat something that another tool has since superseded. */
const DEPLOYMENT_KEYS = [
  "hooks",
  "release",
  "receipts",
  "reads",
  "podChanges",
  "hotfixes",
  "requestedSync",
  "requestedPrune",
  "pausedSync",
  "heldDeclarations",
  "approvedContent",
  "rollback",
  "keptRollbacks",
  "failure",
];

/**
 * Makes a later take-over start like the first one. The rest of the state stays, because the agent goes on observing.
 * @throws {ClusterError}
 */
export async function forgetDeployments(stack: StackToRelease): Promise<void> {
  // An `add` first makes each removal succeed, whatever the agent stores meanwhile.
  const patch = DEPLOYMENT_KEYS.flatMap((key) => [
    { op: "add", path: `/data/${key}`, value: "" } as const,
    { op: "remove", path: `/data/${key}` } as const,
  ]);
  const ref = { id: stack.stateId, apiVersion: "v1" };
  if (await readCurrentState(stack)) await stack.ports.agentCluster.patchMetadata({ ref, patch });
}

/** A running agent gives up the Lease of a released stack at its next renewal. */
const LEASE_WAIT_MS = 10_000;
const LEASE_POLL_MS = 500;

/**
 * Deletes the Leases of a released stack once no agent holds them. The agent's roles do not let it delete
 * them itself. One that is still held after the wait is kept.
 * @throws {ClusterError}
 */
export async function deleteLeasesWhenFree(
  { ports, stateId }: StackToRelease,
  names: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const deadlineMs = ports.clock.now() + LEASE_WAIT_MS;
  for (const name of names) {
    const ref = leaseRef({ ...stateId, name });
    await ports.lease.remove(name);
    while (!signal.aborted && ports.clock.now() < deadlineMs) {
      if ((await readLive(ports.agentCluster, ref)) === undefined) break;
      await pause(ports.clock, LEASE_POLL_MS, signal);
      await ports.lease.remove(name);
    }
  }
}

type ObjectReader = (stack: StackToRelease, id: ObjectId) => Promise<JsonObject | undefined>;

/**
 * Reads the Secret that stores the stack's render inputs. A forbidden read is not an error, because
 * a stack of plain manifests has no such Secret, and so no permission to read it.
 */
async function readInputsSecret(
  { ports }: StackToRelease,
  id: ObjectId,
): Promise<JsonObject | undefined> {
  const ref = { id, apiVersion: "v1" };
  const live = await readLive(ports.agentCluster, ref).catch(tolerate(ClusterError, "forbidden"));
  return live && isInputsSecret(live) ? live : undefined;
}

/** Deletes exactly the version that was read and found to be ours. @throws {ClusterError} */
async function deleteIfUnchanged(
  stack: StackToRelease,
  id: ObjectId,
  read: ObjectReader,
): Promise<void> {
  await retryConflicts(async () => {
    const live = await read(stack, id);
    if (live === undefined) return;
    const preconditions = { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
    await stack.ports.agentCluster.delete({ ref: { id, apiVersion: "v1" }, ...preconditions });
  });
}
