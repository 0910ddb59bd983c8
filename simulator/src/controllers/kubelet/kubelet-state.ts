import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ClusterView } from "../runtime/controller.ts";
import { controllerOf } from "../runtime/ownership.ts";
import type { Pace } from "../runtime/pace.ts";

/** The inputs for one kubelet sync of a pod. */
export interface PodSync {
  readonly pod: JsonObject;
  readonly view: ClusterView;
  readonly pace: Pace;
  readonly clock: PodClock;
  /** Images that the node has. */
  readonly pulled: Set<string>;
  readonly hostIp: string;
}

/** The kubelet's in-memory state for one pod. It is rebuilt after a restart. */
interface PodClock {
  readonly uid: string;
  /** The time of the next attempt to start its containers. */
  nextAttemptMs: number;
  /** The number of consecutive failed attempts. */
  failures: number;
  /** When a terminating pod's containers stop. */
  stopAt?: number;
  /** When the containers of a Job's pod exit. */
  finishAt?: number;
  /** The last Event message, so that it is not repeated. */
  lastMessage?: string;
}

/** The kubelet's state for all pods. */
interface PodClocks {
  /** Returns the state of a pod, and creates it on first use. */
  of(pod: JsonObject, now: number): PodClock;
  forget(location: { readonly namespace: string; readonly name: string }): void;
}

/** Creates the per-pod state. Pods of one owner get start times that are `podStartMs` apart. */
export function openPodClocks(podStartMs: number): PodClocks {
  const clocks = new Map<string, PodClock>();
  const lastStartByOwner = new Map<string, number>();

  function nextSlot(pod: JsonObject, now: number): number {
    const ownerUid = textAt(controllerOf(pod), "uid") ?? uidOf(pod);
    const slot = Math.max(now, lastStartByOwner.get(ownerUid) ?? 0) + podStartMs;
    for (const [other, last] of lastStartByOwner) if (last < now) lastStartByOwner.delete(other);
    lastStartByOwner.set(ownerUid, slot);
    return slot;
  }

  return {
    of: (pod, now) => {
      const key = keyOf(idOf(pod));
      const known = clocks.get(key);
      if (known?.uid === uidOf(pod)) return known;
      const clock = { uid: uidOf(pod), nextAttemptMs: nextSlot(pod, now), failures: 0 };
      clocks.set(key, clock);
      return clock;
    },
    forget: (location) => void clocks.delete(keyOf(location)),
  };
}

function keyOf(location: { readonly namespace: string; readonly name: string }): string {
  return `${location.namespace}/${location.name}`;
}
