import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ClusterView } from "../runtime/controller.ts";
import { controllerOf } from "../runtime/ownership.ts";
import type { Timings } from "../runtime/timings.ts";

/** The inputs for one kubelet sync of a pod. */
export interface PodSync {
  readonly pod: JsonObject;
  readonly view: ClusterView;
  readonly timings: Timings;
  readonly syncState: PodSyncState;
  /** The images that the node has already pulled. */
  readonly pulledImages: Set<string>;
  readonly hostIp: string;
}

/** The kubelet's in-memory state for one pod. It is rebuilt after a restart. */
interface PodSyncState {
  readonly uid: string;
  /** When to next try to start the pod's containers, in epoch milliseconds. */
  nextAttemptMs: number;
  /** The number of consecutive failed attempts. */
  failures: number;
  /** When a terminating pod's containers stop, in epoch milliseconds. */
  stopAtMs?: number;
  /** When the containers of a Job's pod exit, in epoch milliseconds. */
  finishAtMs?: number;
  /**
   * The message of the last Event about a missing ConfigMap or Secret, kept so that the Event is not
   * repeated.
   */
  lastEventMessage?: string;
}

/** The kubelet's state for all pods. */
interface PodSyncStates {
  /** Returns the state of a pod, and creates it on first use. */
  getOrCreate(pod: JsonObject, now: number): PodSyncState;
  forget(location: { readonly namespace: string; readonly name: string }): void;
}

/**
 * Creates the kubelet's per-pod state. Pods with the same owner get start times that are `podStartMs`
 * apart, so that they become ready one after another.
 */
export function createPodSyncStates(podStartMs: number): PodSyncStates {
  const states = new Map<string, PodSyncState>();
  const lastStartByOwner = new Map<string, number>();

  function nextStartMs(pod: JsonObject, now: number): number {
    const ownerUid = textAt(controllerOf(pod), "uid") ?? uidOf(pod);
    const startMs = Math.max(now, lastStartByOwner.get(ownerUid) ?? 0) + podStartMs;
    for (const [otherUid, lastStartMs] of lastStartByOwner) {
      if (lastStartMs < now) lastStartByOwner.delete(otherUid);
    }
    lastStartByOwner.set(ownerUid, startMs);
    return startMs;
  }

  return {
    getOrCreate: (pod, now) => {
      const key = keyOf(idOf(pod));
      const existing = states.get(key);
      if (existing?.uid === uidOf(pod)) return existing;
      const syncState = { uid: uidOf(pod), nextAttemptMs: nextStartMs(pod, now), failures: 0 };
      states.set(key, syncState);
      return syncState;
    },
    forget: (location) => void states.delete(keyOf(location)),
  };
}

function keyOf(location: { readonly namespace: string; readonly name: string }): string {
  return `${location.namespace}/${location.name}`;
}
