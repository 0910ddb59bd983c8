import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { createdAt, idOf, isTerminating } from "../../model/object/live-object.ts";
import { listContainers } from "../pods/containers.ts";
import { isPodFinished } from "../pods/owned-pods.ts";
import { findCurrentFinishedPods } from "../pods/revisions.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { conditionStatus } from "../status-fields.ts";
import type { StallCause } from "../verdict.ts";
import { isLongRunning, listWorkloads, readinessChangeMsOf } from "./runs.ts";

/** A pod that should have kept running, and has ended through its own fault. Times are the node's. */
export interface EndedPod {
  readonly pod: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** The container whose own restart policy or rules failed the pod. Absent after an eviction. */
  readonly exit?: Required<Pick<StallCause, "container" | "lastExit">>;
}

/** The kubelet's messages for an eviction by a pod's own limits (`pkg/kubelet/eviction/helpers.go`). */
const OWN_LIMIT = /exceeds the (?:total )?limit|exceeded its local ephemeral storage limit/;

/** Those of an object's current template, oldest first. */
export function listEndedPods(rollout: RolloutStatus): readonly EndedPod[] {
  return listWorkloads(rollout)
    .flatMap(findCurrentFinishedPods)
    .flatMap((pod) => readEndedPod(pod) ?? [])
    .toSorted((a, b) => a.toMs - b.toMs);
}

function readEndedPod(pod: JsonObject): EndedPod | undefined {
  const [fromMs, toMs] = [parseTime(createdAt(pod)), readinessChangeMsOf(pod)];
  if (fromMs === undefined || toMs === undefined || !hasEndedByItself(pod)) return undefined;
  const exit = findFatalExit(pod);
  const endMs = Math.max(toMs, ...listContainers(pod).map(({ lastRun }) => lastRun?.toMs ?? 0));
  return { pod: idOf(pod).name, fromMs, toMs: exit ? endMs : toMs, ...(exit && { exit }) };
}

/**
 * A node that rejects, preempts or evicts a pod for its own needs gives a reason or marks the pod as
 * disrupted. A pod that exits with 0 when it is evicted for its own limits has neither.
 */
export function hasEndedByItself(pod: JsonObject): boolean {
  if (!isPodFinished(pod)) return false;
  if (!isLongRunning(pod) || conditionStatus(pod, "DisruptionTarget") === "True") return false;
  const reason = textAt(pod, "status", "reason");
  if (reason === undefined) return !isTerminating(pod);
  return reason === "Evicted" && OWN_LIMIT.test(textAt(pod, "status", "message") ?? "");
}

/** The exit that failed a pod which its node has not stopped. */
export function findFatalExit(pod: JsonObject): EndedPod["exit"] {
  const isFailed = textAt(pod, "status", "phase") === "Failed";
  if (!isFailed || textAt(pod, "status", "reason") !== undefined) return undefined;
  if (conditionStatus(pod, "DisruptionTarget") === "True") return undefined;
  const { name, lastExit } =
    listContainers(pod).find((each) => each.role !== "sidecar" && each.lastExit?.code) ?? {};
  return name === undefined || lastExit === undefined ? undefined : { container: name, lastExit };
}
