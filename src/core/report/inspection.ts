import type { ClusterError } from "../model/base/errors.ts";
import { compareText } from "../model/base/text.ts";
import { type JsonObject, textAt } from "../model/object/json.ts";
import { createdAt, idOf, isTerminating, uidOf } from "../model/object/live-object.ts";
import type { VersionPaths } from "../rollout/graph/declared-version.ts";
import type { WarningEvent } from "../rollout/owned/warning-event.ts";
import { findOwnedWorkloads } from "../rollout/owned/workloads.ts";
import { type ContainerState, listContainers } from "../rollout/pods/containers.ts";
import { controllerOf, findAllOwnedPods } from "../rollout/pods/owned-pods.ts";
import { findPodRevisions } from "../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../rollout/rollout-status.ts";
import { conditionOf, conditionStatus } from "../rollout/status-fields.ts";

/**
 * What the agent can show of one object, with secrets masked. The caller must first check the
 * permission that a method names.
 */
export interface Inspection {
  readonly groups: readonly PodGroup[];
  /** The Warning Events of the object and what it owns, newest first. @throws {ClusterError} */
  readWarnings(): Promise<readonly (WarningEvent & { readonly about: string })[]>;
  /** Needs `get` on the object. */
  readManifests(): ManifestTexts;
  /** Needs the right to read the pod's log. */
  readTerminationMessage(pod: PodSummary, container: string): string;
  /** In order of time, until the logs end or `stop`. Needs the right to read each pod's log. */
  readLog(request: LogRequest): OpenLog;
}

export interface OpenLog {
  readonly entries: AsyncIterable<readonly LogEntry[]>;
  stop(): void;
}

/** An object as YAML. What is unknown is unset. */
export interface ManifestTexts {
  readonly git?: string;
  readonly live?: string;
  /** From the cluster to Git, in the fields that Git sets. Empty if they agree. */
  readonly diff?: readonly string[];
}

export interface LogSource {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
}

export interface LogRequest {
  readonly sources: readonly LogSource[];
  /** The log of the run before the last restart. */
  readonly isPrevious: boolean;
  readonly isFollowed: boolean;
}

/** A line of a log, or why no more follow. */
export interface LogEntry {
  readonly source: LogSource;
  /** 0 if the node gave no time. */
  readonly atMs: number;
  readonly text: string;
  readonly error?: ClusterError;
}

/** What one request reads. Its containers share the lines and bytes. */
export const LOG_LIMITS = {
  pods: 10,
  containers: 20,
  lines: 3_000,
  linesOfContainer: 1_000,
  bytes: 8 * 1024 * 1024,
  /** For a log that is not followed. */
  answerMs: 15_000,
  durationMs: 30 * 60_000,
} as const;

/** How much of one container's log is read: its last lines, and no more than so many bytes. */
interface LogShare {
  readonly lines: number;
  readonly bytes: number;
}

export type ContainerLogRequest = LogSource & LogShare & Omit<LogRequest, "sources">;

export function shareOfLog(containerCount: number): LogShare {
  return {
    lines: Math.min(LOG_LIMITS.linesOfContainer, Math.floor(LOG_LIMITS.lines / containerCount)),
    bytes: Math.floor(LOG_LIMITS.bytes / containerCount),
  };
}

/** The pods of one owner and revision. Those that need attention come first. */
export interface PodGroup {
  /** The owners between the object and the pods, from the top: `ReplicaSet web-5d9c7b`. */
  readonly owners: readonly string[];
  /** The pods are of an earlier template. */
  readonly isOld: boolean;
  readonly pods: readonly PodSummary[];
}

export interface PodSummary {
  readonly name: string;
  readonly namespace: string;
  readonly createdAt: string;
  /** Empty until it is scheduled. */
  readonly node: string;
  readonly condition: "ready" | "completed" | "starting" | "failing";
  /** As in `kubectl get pods`. */
  readonly state: string;
  readonly containers: readonly ContainerState[];
}

/** The pods of an object, or of the workloads that it owns, with the newest template first. */
export function groupPods(
  rollout: RolloutStatus,
  paths: VersionPaths,
  mask: (text: string) => string,
): readonly PodGroup[] {
  const owned = findOwnedWorkloads(rollout);
  return (owned.length === 0 ? [rollout] : owned).flatMap((workload) => {
    const { object } = workload;
    const old = new Set(findPodRevisions(workload).old);
    const above = object === rollout.object || object["kind"] === "Pod" ? [] : [titleOf(object)];
    function ownersOf(pod: JsonObject): readonly string[] {
      const owner = controllerOf(pod);
      const uids = [undefined, uidOf(object), uidOf(rollout.object)];
      const title = `${textAt(owner, "kind")} ${textAt(owner, "name")}`;
      return uids.includes(textAt(owner, "uid")) ? above : [...above, title];
    }
    const pods = findAllOwnedPods(workload, paths);
    return [...Map.groupBy(pods, (pod) => `${old.has(pod)} ${ownersOf(pod).join()}`)]
      .toSorted(([a], [b]) => compareText(a, b))
      .map(([, members]) => ({
        owners: ownersOf(members[0] ?? {}),
        isOld: old.has(members[0] ?? {}),
        pods: members.map((each) => summarizePod(each, mask)).toSorted(byUrgency),
      }));
  });
}

export function titleOf(object: JsonObject): string {
  return `${idOf(object).kind} ${idOf(object).name}`;
}

const URGENCY: readonly PodSummary["condition"][] = ["failing", "starting", "ready", "completed"];

export function byUrgency(a: PodSummary, b: PodSummary): number {
  const difference = URGENCY.indexOf(a.condition) - URGENCY.indexOf(b.condition);
  return difference || compareText(a.name, b.name);
}

function summarizePod(pod: JsonObject, mask: (text: string) => string): PodSummary {
  const { name, namespace } = idOf(pod);
  const containers = listContainers(pod).map((each) => ({
    ...each,
    image: mask(each.image),
    imageId: mask(each.imageId),
    waitingMessage: mask(each.waitingMessage),
  }));
  const node = textAt(pod, "spec", "nodeName") ?? "";
  return {
    name,
    namespace,
    createdAt: createdAt(pod),
    node,
    containers,
    ...assess(pod, containers),
  };
}

/** The states through which every container passes. */
const STARTING_STATES = ["", "Running", "ContainerCreating", "PodInitializing"];

function assess(
  pod: JsonObject,
  containers: readonly ContainerState[],
): Pick<PodSummary, "condition" | "state"> {
  const phase = textAt(pod, "status", "phase") ?? "Pending";
  if (phase === "Succeeded") return { condition: "completed", state: "Completed" };
  if (isTerminating(pod)) return { condition: "starting", state: "Terminating" };
  if (conditionStatus(pod, "Ready") === "True") return { condition: "ready", state: "Ready" };
  const failure =
    textAt(pod, "status", "reason") ??
    containers.find((each) => !each.isHealthy && !STARTING_STATES.includes(each.state))?.state ??
    textAt(conditionOf(pod, "PodScheduled"), "reason");
  if (failure !== undefined || phase === "Failed") {
    return { condition: "failing", state: failure ?? phase };
  }
  return { condition: "starting", state: phase === "Running" ? "Not ready" : phase };
}
