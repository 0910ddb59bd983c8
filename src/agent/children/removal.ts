import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import { inputsSecretId, isInputsSecret } from "../../core/plan/inventory/inputs-secret.ts";
import { isMember } from "../../core/plan/inventory/membership.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { findDataHolder, findMoves } from "../../core/plan/prune/removal.ts";
import { releaseObject } from "../apply/release.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Relative } from "./relative.ts";
import type { Kin } from "./removal-holds.ts";

export interface RemovalPass {
  readonly plan: Plan;
  readonly snapshot: Snapshot;
  /** Whether this process still leads the stack, and the set of stacks is that of the plan. */
  readonly mayWrite: () => boolean;
}

/**
 * The steps of a removed child that follow its prunes: it releases the objects that are kept, and
 * once its inventory is empty, deletes its inputs and its state. Each pass takes the step that is
 * due, so another process can go on at any point.
 *
 * @throws {ClusterError}
 */
export async function continueRemoval(
  {
    setup,
    stack,
    kin,
  }: { readonly setup: StackSetup; readonly stack: Relative; readonly kin: Kin },
  { plan, snapshot, ...pass }: RemovalPass,
): Promise<void> {
  const { family } = snapshot;
  const { source, state } = stack;
  if (family?.removal === undefined || (family.removal.hold ?? family.unplanned) !== undefined) {
    return;
  }
  function mayWrite(): boolean {
    return pass.mayWrite() && state.allowsWrites && source.isCurrent(plan.revision);
  }
  const orphans = plan.orphans.map(({ ref, action }) => ({
    key: objectKey(ref.id),
    isKept: action === "keep",
  }));
  if (findDataHolder(orphans, snapshot) !== undefined) {
    await state.write(() => (mayWrite() ? { keepsInputs: true } : {}));
  }
  if (!stack.ownStatus.inSync || !isFinal(plan, snapshot, kin)) return;
  await setup.stacks.refresh();
  for (const { ref } of plan.orphans) if (mayWrite()) await release(ref, setup);
  // A kind leaves the inventory only after a fresh list has shown that it has no member.
  const isEmpty = plan.orphans.length === 0 && state.current?.content.scope.kinds.length === 0;
  // The state of a child that moved to another parent may still name this one.
  if (isEmpty && setup.config.parent?.hasFormerChildren !== true) {
    await deleteState(setup, stack, mayWrite);
  }
}

/** @throws {ClusterError} */
async function release(ref: ObjectRef, { config, ports, rules }: StackSetup): Promise<void> {
  const { outcome, id, message } = await releaseObject(ref, {
    ...ports,
    managers: [rules.manager, ...rules.renamedFrom],
    isDryRun: false,
    belongsToStack: (live) => isMember(live, rules),
  });
  if (outcome === "refused") throw new ClusterError("invalid", `cannot release ${id}: ${message}`);
  if (outcome !== "released") return;
  ports.log.info(`${id} stays in the cluster, and is no longer managed`, { stack: config.name });
}

/** Whether each kept orphan stays for good. @throws {ClusterError} if Git must be read again to tell. */
function isFinal(plan: Plan, snapshot: Snapshot, kin: Kin): boolean {
  const { earlierManifests } = snapshot;
  if ([...earlierManifests.keys()].some((key) => earlierManifests.get(key) === "unreachable")) {
    throw new ClusterError("unreachable", "the modes of its objects cannot be read from Git");
  }
  // A stack that is in sync without taking an object never will, as with a hook that has run.
  const isMoving = [...findMoves(plan, snapshot).values()].some((name) => {
    const { ownStatus, source } = kin.running(name) ?? {};
    return ownStatus?.inSync !== true || ownStatus.revision !== source?.tip;
  });
  return !isMoving && plan.orphans.every(({ requeueAtMs }) => requeueAtMs === undefined);
}

async function deleteState(
  { config, ports, stateId }: StackSetup,
  { state }: Relative,
  mayWrite: () => boolean,
): Promise<void> {
  async function remove(live: JsonObject): Promise<void> {
    if (!mayWrite()) return;
    const preconditions = { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
    const ref = { id: idOf(live), apiVersion: "v1" };
    await ports.agentCluster.delete({ ref, ...preconditions, mayWrite });
  }
  const { live, content } = await state.read();
  if (live === undefined) return;
  if (content.keepsInputs !== true) {
    const inputs = await ports.agentCluster.read({ id: inputsSecretId(stateId), apiVersion: "v1" });
    if (inputs.kind === "present" && isInputsSecret(inputs.object)) await remove(inputs.object);
  }
  await remove(live);
  if (mayWrite()) ports.log.info("the child stack is removed", { stack: config.name });
}
