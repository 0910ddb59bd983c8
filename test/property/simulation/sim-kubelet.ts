import { isDeepStrictEqual } from "node:util";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { idOf, isTerminating } from "../../../src/core/model/object/live-object.ts";
import { isPodFinished } from "../../../src/core/rollout/pods/owned-pods.ts";
import { conditionStatus } from "../../../src/core/rollout/status-fields.ts";
import { playRecording } from "../../support/pods/playback.ts";
import type { RecordingName } from "../../support/pods/scenarios.ts";
import { hasHiddenPods } from "./desired-spec.ts";
import type { Random } from "./random.ts";
import { podsOf, type RecordedState, type SimObject, type SimPod } from "./sim-object.ts";

export const POD_FAULTS = [
  "late-crash",
  "liveness-kill",
  "out-of-memory",
  "eviction",
  "graceful-eviction",
  "drain",
  "sidecar",
] as const satisfies readonly RecordingName[];

/** As much of the recorded pods' specs as their statuses need. */
export const POD_SPEC: JsonObject = {
  restartPolicy: "Always",
  initContainers: [{ name: "proxy", restartPolicy: "Always" }],
};

/** What befalls the first pod of each recording once it has been ready. A crash loop stops in a ready state. */
const STATES = new Map(POD_FAULTS.map((name) => [name, listStates(name)]));

function listStates(name: RecordingName): readonly RecordedState[] {
  // The recording lies before the start of the clock, because a crash loop ends by the times in its status.
  const states = playRecording(name, 0)
    .map(({ rollout }) => rollout.pods.find((pod) => idOf(pod).name === "web-r1-1"))
    .map(stateOf)
    .filter((state, index, all) => !isDeepStrictEqual(state, all[index - 1]));
  const fromReady = states.slice(states.findIndex(({ isReady }) => isReady) + 1);
  const endIndex = fromReady.findIndex(({ end }) => end !== undefined);
  return fromReady.slice(
    0,
    1 + (endIndex < 0 ? fromReady.findLastIndex(({ isReady }) => isReady) : endIndex),
  );
}

function stateOf(pod: JsonObject | undefined): RecordedState {
  if (pod === undefined) return { status: {}, isReady: false, isTerminating: true, end: "deleted" };
  const endIfFinished = isTerminating(pod) ? "deleted" : "finished";
  return {
    status: objectAt(pod, "status") ?? {},
    isReady: conditionStatus(pod, "Ready") === "True",
    isTerminating: isTerminating(pod),
    end: isPodFinished(pod) ? endIfFinished : undefined,
  };
}

export function statusOfPod({ replay, isReady }: SimPod): JsonObject {
  return (
    replay?.[0]?.status ?? {
      phase: "Running",
      conditions: [{ type: "Ready", status: isReady ? "True" : "False" }],
    }
  );
}

/** A pod that a fault can strike. The agent could not notice the fault of a pod that the API hides. */
export function findHealthyPod(object: SimObject): SimPod | undefined {
  if (hasHiddenPods(object.identity)) return undefined;
  return podsOf(object).find((pod) => pod.isReady && !pod.isTerminating && !isReplaying(pod));
}

export function startReplay(object: SimObject, name: (typeof POD_FAULTS)[number]): void {
  const pod = findHealthyPod(object);
  if (pod !== undefined) enterState(object, pod, STATES.get(name) ?? []);
}

/** May move one pod to the next state of its recording. @returns whether it did. */
export function stepKubelet(object: SimObject, random: Random): boolean {
  const pod = object.pods.find(isReplaying);
  if (pod === undefined || random.chance(0.5)) return false;
  enterState(object, pod, pod.replay?.slice(1) ?? []);
  return true;
}

function isReplaying({ replay = [] }: SimPod): boolean {
  return replay.length > 1;
}

function enterState(object: SimObject, pod: SimPod, replay: readonly RecordedState[]): void {
  const [state] = replay;
  if (state === undefined) throw new Error("a recording in which nothing befalls the pod");
  const next = {
    ...pod,
    replay,
    isReady: state.isReady,
    isTerminating: pod.isTerminating || state.isTerminating,
  };
  const remaining = state.end === undefined ? [next] : [];
  object.pods = object.pods.flatMap((each) => (each === pod ? remaining : each));
  if (state.end === "finished" && !next.isTerminating) {
    object.finishedPods = [...object.finishedPods, next];
  }
}
