import { dequal } from "dequal";
import { closingOf } from "../../core/config/environments/settings.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import { findLive, type Snapshot } from "../../core/plan/model/snapshot.ts";
import { holdsData } from "../../core/plan/policy/data-loss.ts";
import { findMoves, updateKeptSecrets } from "../../core/plan/prune/removal.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import { inputsSecretId, isInputsSecret } from "../../core/state/objects/inputs-secret.ts";
import { NOTICE } from "../../ports/log-port.ts";
import { releaseClaims } from "../apply/claims.ts";
import { releaseObject } from "../apply/release.ts";
import { deleteRevisions, indexRefOf } from "../revisions/secrets.ts";
import { readOrElse } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { deleteControls } from "../state/controls-copy.ts";
import type { StackLookup } from "./removal-holds.ts";
import type { RunningStack } from "./running-stack.ts";

/** A stack, with its view of the others. */
export interface FamilyStack {
  readonly setup: StackSetup;
  readonly stack: RunningStack;
  readonly lookup: StackLookup;
}

export interface RemovalPass {
  readonly plan: Plan;
  readonly snapshot: Snapshot;
  /** Whether this process still leads the stack, and the set of stacks has not changed since the plan. */
  readonly mayWrite: () => boolean;
  /** Whether delete hooks still need the child's state and kept objects. */
  readonly awaitsHooks?: boolean;
}

/**
 * Takes the next step of a child's removal. Each step follows from what is stored, so another
 * replica can take over at any point.
 *
 * - For any stack, removed or not, it releases the Flux or Argo CD objects that are now
 *   declarations, and records the Secrets that may hold the password of data left in the cluster.
 * - After a removed child's prunes, it deletes the drift report, releases the kept objects, and
 *   deletes the stored revisions, the inputs Secret and the state ConfigMap.
 *
 * @throws {ClusterError}
 */
export async function continueRemoval(
  { setup, stack, lookup }: FamilyStack,
  { plan, snapshot, ...pass }: RemovalPass,
): Promise<void> {
  const { holds, source } = stack;
  function mayWrite(): boolean {
    return pass.mayWrite() && holds.allowsWrites && source.isCurrent(plan.revision);
  }
  // A stack that is temporarily in observe mode keeps its orphans, but will prune them later. Do not
  // release them.
  if (snapshot.rules.observeOnlyReason !== undefined && plan.orphans.length > 0) return;
  await releaseToolObjects(setup, { plan, snapshot, mayWrite });
  if (!(await recordKeptSecrets({ plan, snapshot, mayWrite }, stack))) return;
  if (!mayRemove(snapshot) || pass.awaitsHooks === true) return;
  if (isKeptByRollback(plan, snapshot) || !removeReport(plan, stack, mayWrite)) return;
  if (!isPruned(stack) || !mayRelease(plan, snapshot, lookup)) return;
  // The orphans may be moving to a newly configured stack. If one is found, `mayWrite` fails.
  await setup.stacks.refresh();
  // An orphan that keeps another is released in a later pass. Without it, the other would be pruned.
  const keepers = new Set(plan.orphans.map(({ neededBy }) => neededBy));
  for (const { ref } of plan.orphans) {
    if (mayWrite() && !keepers.has(objectKey(ref.id))) await release(ref, setup, "none");
  }
  if (plan.orphans.length === 0 && mayDeleteState(setup, stack)) {
    await releaseKeptClaims({ setup, stack }, mayWrite);
    await deleteState(setup, stack, mayWrite);
  }
}

/** @throws {ClusterError} */
async function releaseKeptClaims(
  { setup, stack }: Omit<FamilyStack, "lookup">,
  mayWrite: () => boolean,
): Promise<void> {
  if (closingOf(setup.config) === undefined) return;
  const { manifests = [] } = (await stack.source.store.readLast()) ?? {};
  const ids = manifests.map(({ id }) => id.namespace).filter((each) => each !== "");
  for (const namespace of new Set([setup.config.namespace, ...ids])) {
    await releaseClaims(namespace, { cluster: setup.ports.cluster, mayWrite });
  }
}

export function mayRemove({ family }: Snapshot): boolean {
  return family?.removal !== undefined && (family.removal.hold ?? family.unplanned) === undefined;
}

/** Objects that a rollback keeps stay managed, because the commit that declares the child may return. */
function isKeptByRollback({ orphans }: Plan, { isRollback }: Snapshot): boolean {
  return isRollback === true && orphans.length > 0;
}

/** Whether the prunes are done. A stack in a rollback is never in sync, so a complete rollout counts too. */
function isPruned({ ownStatus: { inSync, rollback, rollout } }: RunningStack): boolean {
  return inSync || (rollback !== undefined && rollout === "complete");
}

/**
 * Releases the Flux or Argo CD objects that the stack once applied as ordinary manifests, and now reads as
 * declarations of children.
 * @throws {ClusterError}
 */
async function releaseToolObjects(
  setup: StackSetup,
  { plan, snapshot, mayWrite }: RemovalPass,
): Promise<void> {
  if (["observe", "off"].includes(snapshot.rules.mode)) return;
  for (const { ref, keptAs } of plan.orphans) {
    if (keptAs === "released" && mayWrite()) await release(ref, setup);
  }
}

/**
 * Records the kept Secrets in the state.
 * @returns whether they were already recorded.
 * @throws {ClusterError}
 */
async function recordKeptSecrets(
  { plan, snapshot, mayWrite }: RemovalPass,
  { queue, state }: RunningStack,
): Promise<boolean> {
  const recordedSecrets = state.current?.content.keptSecrets;
  const keptSecrets = updateKeptSecrets(recordedSecrets ?? [], plan, snapshot);
  if (dequal(keptSecrets, recordedSecrets)) return true;
  if (await state.write(() => (mayWrite() ? { keptSecrets } : {}))) queue.requestPass();
  return false;
}

/**
 * Deletes the drift report once no orphan is left to prune. It does not wait for the stack to be in
 * sync, because a report that cannot be pushed keeps the stack out of sync.
 * @returns whether the deletion has finished.
 */
function removeReport(
  { orphans }: Plan,
  { readers }: RunningStack,
  mayWrite: () => boolean,
): boolean {
  return (
    orphans.every(({ action }) => action === "keep") &&
    mayWrite() &&
    readers.reports.removeReportInBackground()
  );
}

function mayDeleteState({ config }: StackSetup, { state }: RunningStack): boolean {
  // A kind leaves the inventory only after a fresh list has shown that it has no member.
  const isEmpty = state.current?.content.scope.kinds.length === 0;
  // Former children are found through this stack's state, so keep it until theirs are deleted.
  return isEmpty && config.parent?.hasFormerChildren !== true;
}

/** @throws {ClusterError} */
async function release(ref: ObjectRef, setup: StackSetup, successor?: "none"): Promise<void> {
  const { config, ports, rules } = setup;
  const { outcome, id, message } = await releaseObject(ref, {
    ...ports,
    managers: [rules.manager, ...rules.renamedFrom],
    isDryRun: false,
    successor,
    belongsToStack: (live) => isMember(live, rules),
  });
  if (outcome === "refused") {
    throw new ClusterError("invalid", `cannot stop managing ${id}: ${message}`);
  }
  if (outcome !== "released") return;
  ports.log.info(`${id} stays in the cluster, and is no longer managed`, {
    ...NOTICE,
    stack: config.name,
  });
}

/**
 * Whether the kept orphans may be released: none is moving to another stack, or may still be pruned.
 * @throws {ClusterError} if Git must be read again to tell.
 */
function mayRelease(plan: Plan, snapshot: Snapshot, lookup: StackLookup): boolean {
  const { earlierManifests } = snapshot;
  if ([...earlierManifests.keys()].some((key) => earlierManifests.get(key) === "unreachable")) {
    throw new ClusterError("unreachable", "the modes of its objects cannot be read from Git");
  }
  // Wait until each stack that receives orphans is in sync, not until it has taken them all over: a stack
  // never takes over a hook that has already run.
  const hasPendingMove = [...findMoves(plan, snapshot).values()].some((name) => {
    const { ownStatus, source } = lookup.running(name) ?? {};
    return ownStatus?.inSync !== true || ownStatus.revision !== source?.tip;
  });
  // A new child is held as a probable move only while this stack still has the data.
  const awaitsHeir =
    snapshot.family?.replacement !== undefined &&
    plan.orphans.some(({ ref }) =>
      holdsData(findLive(objectKey(ref.id), snapshot) ?? {}, snapshot.rules),
    );
  return (
    !hasPendingMove &&
    !awaitsHeir &&
    plan.orphans.every(({ requeueAtMs }) => requeueAtMs === undefined)
  );
}

async function deleteState(
  { config, ports, stateId }: StackSetup,
  { state }: RunningStack,
  mayWrite: () => boolean,
): Promise<void> {
  async function remove(live: JsonObject): Promise<void> {
    if (!mayWrite()) return;
    const preconditions = { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
    const ref = { id: idOf(live), apiVersion: "v1" };
    await ports.agentCluster.delete({ ref, ...preconditions, mayWrite });
  }
  const { live } = await state.read();
  if (live === undefined) return;
  // Delete the Secrets first, so that they are not left for another stack that later gets this name.
  if (!mayWrite()) return;
  await deleteRevisions(ports.agentCluster, indexRefOf(config.name, stateId.namespace), {
    mayWrite,
  });
  const inputsRef = { id: inputsSecretId(stateId), apiVersion: "v1" };
  // A stack that may not read the Secret has not stored one.
  const inputsSecret = await readOrElse(ports.agentCluster, inputsRef, { denied: () => undefined });
  if (inputsSecret?.kind === "present" && isInputsSecret(inputsSecret.object)) {
    await remove(inputsSecret.object);
  }
  await deleteControls(ports.agentCluster, stateId, { mayWrite });
  await remove(live);
  if (mayWrite()) ports.log.info("the child stack is removed", { ...NOTICE, stack: config.name });
}
