import { countText } from "../../model/base/text.ts";
import { type JsonObject, valueAt } from "../../model/object/json.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import { isPausedByStrategy } from "../../rollout/health/workloads.ts";
import { listContainers } from "../../rollout/pods/containers.ts";
import { findUnreplacedPods } from "../../rollout/pods/replacement.ts";
import { findPodRevisions } from "../../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { hasCode } from "../../rollout/stall-codes.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import type { WatchedFault, WatchedWorkload } from "../../state/status/judgement.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import type { JudgementRules, RolloutObservation } from "./observation.ts";

/** Why the API server cannot admit a pod, whatever its containers are. */
const ADMISSION_FAULTS = ["MissingServiceAccount", "MissingClass", "WebhookFailed"] as const;

const PULL_ERRORS: ReadonlySet<string> = new Set(["ErrImagePull", "ImagePullBackOff"]);

/** Whether a stall is for lack of room on the nodes or in a quota. */
export function lacksRoom({ cause }: ObjectStatus): boolean {
  return cause?.reason === "Unschedulable" || hasCode(cause, "QuotaExceeded");
}

/** An operator may be about to create it. For a volume, the kubelet waits without an error. */
function lacksSource({ cause }: ObjectStatus): boolean {
  return cause?.reason === "CreateContainerConfigError" && hasCode(cause, "NotFound");
}

/** The progress deadline of a workload whose new pods have never started. */
export function findDeadline({ changedAt }: WatchedWorkload, rules: JudgementRules): number {
  return changedAt === undefined ? 0 : Date.parse(changedAt) + rules.progressDeadlineMs;
}

type Wait = Pick<WatchedFault, "blame" | "evidence">;

/** What a stalled workload waits for, if it is not failing. */
export function findWait(
  object: ObjectStatus,
  workload: WatchedWorkload | undefined,
  { nowMs, rolloutOf, rules }: RolloutObservation,
): Wait | undefined {
  const rollout = rolloutOf(object.id);
  if (object.phase !== "Stalled" || !workload || !rollout) return undefined;
  const forSource = findWaitForSource(object, workload, nowMs < findDeadline(workload, rules));
  if (forSource !== undefined) return forSource;
  const evidence = findWaitForPods(object, workload, rollout);
  return evidence === undefined ? undefined : { blame: "other", evidence };
}

function findWaitForPods(
  object: ObjectStatus,
  workload: WatchedWorkload,
  rollout: RolloutStatus,
): string | undefined {
  const { old, updated } = findPodRevisions(rollout);
  const [readyCount, oldReadyCount] = [countReady(updated), countReady(old)];
  if (lacksKnownImage(object, workload, rollout)) {
    return "its image has run before, and cannot be pulled now";
  }
  if (object.outage !== undefined) {
    const isOnePod = object.outage.symptom === "cannot-start" && readyCount > 0;
    return isOnePod && workload.endedAt !== undefined
      ? "a further pod cannot start, while others of the same template are ready"
      : undefined;
  }
  return (
    findWaitForAdmission(object, workload) ??
    findWaitForStop(old, updated) ??
    findWaitForPerson(object, rollout) ??
    findWaitForRoom(object, workload, readyCount, oldReadyCount)
  );
}

/** Old pods count only if the commit has left the pull secrets and the choice of nodes as they were. */
function lacksKnownImage(
  { cause }: ObjectStatus,
  { containers, endedAt, replicas = 1, up }: WatchedWorkload,
  rollout: RolloutStatus,
): boolean {
  if (!PULL_ERRORS.has(cause?.reason ?? "")) return false;
  if ((endedAt ?? up) !== undefined && replicas > 0) return true;
  const { old, updated } = findPodRevisions(rollout);
  const states = [...updated, ...(containers ? old : [])].flatMap(listContainers);
  const missing = updated.flatMap(listContainers).filter(({ state }) => PULL_ERRORS.has(state));
  return (
    missing.length > 0 &&
    missing.every(({ image }) => states.some((each) => each.image === image && each.isHealthy))
  );
}

function findWaitForSource(
  object: ObjectStatus,
  { endedAt, replicas = 0 }: WatchedWorkload,
  isBeforeDeadline: boolean,
): Wait | undefined {
  if (!lacksSource(object)) return undefined;
  if (endedAt !== undefined && replicas > 0) {
    const evidence = "a Secret or ConfigMap with which its pods have run does not exist any more";
    return { blame: "other", evidence };
  }
  // The commit may have misspelled the name.
  const evidence = "a Secret or ConfigMap that it needs does not exist, but may yet be created";
  return isBeforeDeadline ? { blame: "unknown", evidence } : undefined;
}

/** The earlier version could create no pod either, unless the commit changed more than containers. */
function findWaitForAdmission(
  { cause }: ObjectStatus,
  { containers, endedAt, hasNewPods }: WatchedWorkload,
): string | undefined {
  const needsTheSame = (containers ?? endedAt) !== undefined || hasNewPods !== true;
  return needsTheSame && cause?.pod === "" && ADMISSION_FAULTS.some((code) => hasCode(cause, code))
    ? "Kubernetes refuses its pods for something that the commit did not change"
    : undefined;
}

/** A grace period may be longer than the progress deadline. */
function findWaitForStop(
  old: readonly JsonObject[],
  updated: readonly JsonObject[],
): string | undefined {
  const stopping = old.find(isTerminating);
  return stopping && countReady(updated) === updated.length
    ? `pod ${idOf(stopping).name} of an earlier release is still stopping`
    : undefined;
}

function findWaitForPerson({ cause }: ObjectStatus, rollout: RolloutStatus): string | undefined {
  if (findUnreplacedPods(rollout)?.blocking.some((pod) => idOf(pod).name === cause?.pod)) {
    return `pod ${cause?.pod} of an earlier release is in the way`;
  }
  if (!isPausedByStrategy(rollout.object) || cause?.pod) return undefined;
  return valueAt(rollout.object, "spec", "paused") === true
    ? "Kubernetes starts no new pods while it is paused"
    : "its update strategy waits for a person to replace the pods";
}

function findWaitForRoom(
  object: ObjectStatus,
  workload: WatchedWorkload,
  readyCount: number,
  oldReadyCount: number,
): string | undefined {
  return lacksRoom(object) && hasEarlierCount(workload, readyCount, oldReadyCount)
    ? `it has ${countText(readyCount + oldReadyCount, "ready pod")}, and a further one finds no room`
    : undefined;
}

/** If no new pod is ready, the release may ask for more than any node has. */
function hasEarlierCount(
  { hasNewPods, keepsPlacement, replicas = Infinity }: WatchedWorkload,
  readyCount: number,
  oldReadyCount: number,
): boolean {
  const fits = readyCount > 0 || keepsPlacement === true || hasNewPods !== true;
  return fits && readyCount + oldReadyCount >= Math.max(1, replicas);
}

function countReady(pods: readonly JsonObject[]): number {
  return pods.filter((pod) => conditionStatus(pod, "Ready") === "True").length;
}
