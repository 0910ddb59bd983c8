import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { type ContainerState, listContainers, START_ERRORS } from "./containers.ts";

/** Whether a workload declares that its containers exit with 0 by design. */
export function allowsCleanExits(workload: JsonObject): boolean {
  return annotationOf(workload, CONTROL_KEYS.cleanExit) === "allowed";
}

/** Whether a container has exited with 0, and waits for the kubelet to start it again. */
export function isResting({ lastExit, runningSinceMs, state }: ContainerState): boolean {
  return lastExit?.code === 0 && runningSinceMs === undefined && !START_ERRORS.has(state);
}

/** Whether only resting containers keep a pod from being ready. */
export function isPodResting(pod: JsonObject): boolean {
  const unhealthy = listContainers(pod).filter(({ isHealthy }) => !isHealthy);
  return unhealthy.length > 0 && unhealthy.every(isResting);
}
