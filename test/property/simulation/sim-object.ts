import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../src/core/model/object/live-object.ts";
import { type LiveSpec, type ObjectIdentity, readSpec } from "./desired-spec.ts";

/** A pod's true state. The API shows pods only for StatefulSets and Deployments. */
export interface SimPod {
  /** A unique number, in order of creation. */
  readonly serial: number;
  readonly ownerUid: string;
  /** The minor version: 2 stands for 9.2.0. */
  readonly version: number;
  /** Identifies the template that the pod was created from. It is not a Git commit. */
  readonly revision: string;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
  /** The indexes of the objects that its owner depended on when the pod was created. */
  readonly targets: readonly number[];
  /** Set once a fault has struck it. The first item is its state now, and the others follow. */
  readonly replay?: readonly RecordedState[];
}

/** What the kubelet wrote about a pod in a recording. */
export interface RecordedState {
  readonly status: JsonObject;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
  /** The pod has ended, or is gone. Either way it no longer counts. */
  readonly end: "finished" | "deleted" | undefined;
}

/** An object's true state: what the server stores, and what runs. */
export interface SimObject {
  readonly identity: ObjectIdentity;
  live: JsonObject | undefined;
  /** The operator's view of the object, which may lag behind the server. */
  observed: JsonObject | undefined;
  pods: readonly SimPod[];
  /** Evicted pods. They run nothing, but the API lists them. */
  finishedPods: readonly SimPod[];
  replicaSets: readonly JsonObject[];
  /** Its operator does nothing. */
  isStuck: boolean;
  /** Its pods do not terminate. */
  isHanging: boolean;
  /** Its operator does not write the status. */
  isSilent: boolean;
  /** It has a finalizer that is slow to be removed. */
  readonly hasFinalizer: boolean;
  /**
   * Its operator updates `status.observedGeneration` at once, but keeps reporting the old health and
   * version until the new version runs.
   */
  readonly updatesObservedGenerationEarly: boolean;
}

export function newObject(
  identity: ObjectIdentity,
  traits: Pick<SimObject, "hasFinalizer" | "updatesObservedGenerationEarly">,
): SimObject {
  return {
    identity,
    live: undefined,
    observed: undefined,
    pods: [],
    finishedPods: [],
    replicaSets: [],
    isStuck: false,
    isHanging: false,
    isSilent: false,
    ...traits,
  };
}

/** The pods of the current live object, including terminating ones. */
export function podsOf({ live, pods }: SimObject): readonly SimPod[] {
  if (live === undefined) return [];
  const uid = uidOf(live);
  return pods.filter(({ ownerUid }) => ownerUid === uid);
}

/** Whether the running pods really match the live spec. */
export function isSettled(object: SimObject): boolean {
  const { live } = object;
  return (
    live !== undefined && !isTerminating(live) && podsMatchSpec(readSpec(live), podsOf(object))
  );
}

/** Whether these pods match the spec and are ready. */
export function podsMatchSpec(spec: LiveSpec, pods: readonly SimPod[]): boolean {
  const activePods = pods.filter((pod) => !pod.isTerminating);
  return (
    !spec.isPaused &&
    activePods.length === spec.replicas &&
    activePods.every((pod) => pod.isReady) &&
    pods.every((pod) => pod.revision === spec.revision)
  );
}

/** The name of a pod's ReplicaSet, derived from its template revision and its owner. */
export function replicaSetName(
  identity: ObjectIdentity,
  pod: Pick<SimPod, "revision" | "ownerUid">,
): string {
  return `o${identity.index}-${pod.revision.replaceAll(/[^a-z0-9]/g, "")}${pod.ownerUid}`;
}
