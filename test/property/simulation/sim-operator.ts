import { type JsonObject, objectAt, valueAt } from "../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../src/core/model/object/live-object.ts";
import { type LiveSpec, readSpec } from "./desired-spec.ts";
import type { Random } from "./random.ts";
import { stepKubelet } from "./sim-kubelet.ts";
import { podsOf, replicaSetName, type SimObject, type SimPod } from "./sim-object.ts";
import { writeStatus } from "./sim-status.ts";

/** Runs one step of the object's operator or kubelet. @returns whether anything changed. */
export function stepOperator(object: SimObject, random: Random): boolean {
  if (stepKubelet(object, random)) return true;
  if (object.isStuck) return false;
  const { live, pods } = object;
  const orphanedPod = pods.find(({ ownerUid }) => live === undefined || ownerUid !== uidOf(live));
  if (orphanedPod !== undefined && random.chance(0.5)) {
    object.pods = pods.filter((pod) => pod !== orphanedPod);
  } else if (live !== undefined) reconcileLive(object, live, random);
  return object.live !== live || object.pods !== pods;
}

function reconcileLive(object: SimObject, live: JsonObject, random: Random): void {
  const { observed } = object;
  if (isTerminating(live)) continueDeletion(object, random);
  else if (observed === undefined || uidOf(observed) !== uidOf(live) || random.chance(0.4)) {
    object.observed = live;
  } else if (random.chance(object.isSilent ? 0.02 : 0.35)) {
    object.live = writeStatus(object, { live, observed });
  } else rollPods(object, observed, random);
}

/** Foreground deletion: the object is removed after its last pod, and after its finalizer. */
function continueDeletion(object: SimObject, random: Random): void {
  const [first] = podsOf(object);
  if (first !== undefined) removePodUnlessHanging(object, first);
  else if (!object.isHanging && (!object.hasFinalizer || random.chance(0.1))) {
    object.live = undefined;
  }
}

function removePodUnlessHanging(object: SimObject, removedPod: SimPod): void {
  if (!object.isHanging) object.pods = object.pods.filter((pod) => pod !== removedPod);
}

function updatePod(object: SimObject, oldPod: SimPod, changes: Partial<SimPod>): void {
  object.pods = object.pods.map((pod) => (pod === oldPod ? { ...pod, ...changes } : pod));
}

function rollPods(object: SimObject, observed: JsonObject, random: Random): void {
  const spec = readSpec(observed);
  const pods = podsOf(object);
  const terminatingPod = pods.find((pod) => pod.isTerminating);
  if (terminatingPod !== undefined && random.chance(0.4)) {
    removePodUnlessHanging(object, terminatingPod);
    return;
  }
  if (spec.isPaused) return;
  const activePods = pods.filter((pod) => !pod.isTerminating);
  const oldPods = activePods.filter((pod) => pod.revision !== spec.revision);
  const slotCount = spec.replicas + (oldPods.length > 0 ? surgeOf(object) : 0);
  const podToTerminate = choosePodToTerminate({ activePods, oldPods, slotCount });
  const unreadyPod = activePods.find((pod) => !pod.isReady);
  const [oldestOldPod] = oldPods;
  if (podToTerminate !== undefined) updatePod(object, podToTerminate, { isTerminating: true });
  else if (unreadyPod !== undefined) markReadyUnlessBroken(object, unreadyPod, spec);
  else if (oldestOldPod !== undefined && activePods.length >= slotCount) {
    updatePod(object, oldestOldPod, { isTerminating: true });
  } else if (countOccupiedSlots(object, { pods, activePods }) < slotCount) addPod(object, observed);
}

/** Chooses an unready pod of an older template, or a surplus pod. */
function choosePodToTerminate(podSets: {
  readonly activePods: readonly SimPod[];
  readonly oldPods: readonly SimPod[];
  readonly slotCount: number;
}): SimPod | undefined {
  const unreadyOldPod = podSets.oldPods.find((pod) => !pod.isReady);
  if (unreadyOldPod !== undefined || podSets.activePods.length <= podSets.slotCount) {
    return unreadyOldPod;
  }
  return podSets.oldPods[0] ?? podSets.activePods[0];
}

function markReadyUnlessBroken(object: SimObject, unreadyPod: SimPod, spec: LiveSpec): void {
  if (!spec.neverGetsReady && unreadyPod.replay === undefined) {
    updatePod(object, unreadyPod, { isReady: true });
  }
}

/**
 * The number of extra pods during a rollout. A Deployment starts a new pod first, and the other
 * kinds stop an old one first.
 */
function surgeOf({ identity }: SimObject): number {
  return identity.kind === "Deployment.apps" ? 1 : 0;
}

/** Counts the pods that occupy a replica slot. Terminating pods count, except in a Deployment. */
function countOccupiedSlots(
  object: SimObject,
  podSets: { readonly pods: readonly SimPod[]; readonly activePods: readonly SimPod[] },
): number {
  return surgeOf(object) > 0 ? podSets.activePods.length : podSets.pods.length;
}

let podSerial = 0;

function addPod(object: SimObject, observed: JsonObject): void {
  podSerial += 1;
  const { version, revision, targets } = readSpec(observed);
  const ownerUid = uidOf(observed);
  const podFields = { serial: podSerial, ownerUid, version, revision, targets };
  const pod = { ...podFields, isReady: false, isTerminating: false };
  object.pods = [...object.pods, pod];
  if (object.identity.kind !== "Deployment.apps") return;
  const name = replicaSetName(object.identity, pod);
  if (object.replicaSets.some((each) => valueAt(each, "metadata", "name") === name)) return;
  object.replicaSets = [...object.replicaSets, replicaSetOf(observed, name)];
}

function replicaSetOf(owner: JsonObject, name: string): JsonObject {
  const template = objectAt(owner, "spec", "template") ?? {};
  const ownerReference = {
    kind: "Deployment",
    name: valueAt(owner, "metadata", "name") ?? "",
    uid: uidOf(owner),
    controller: true,
  };
  const metadata: JsonObject = {
    name,
    namespace: "shop",
    uid: name,
    labels: objectAt(template, "metadata", "labels") ?? {},
    creationTimestamp: "2026-01-01T00:00:00Z",
    ownerReferences: [ownerReference],
  };
  return { apiVersion: "apps/v1", kind: "ReplicaSet", metadata, spec: { template } };
}
