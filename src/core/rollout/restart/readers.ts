import { RESTARTED_AT } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { parseTime } from "../../model/base/time.ts";
import { type Json, type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { annotationOf, createdAt, podTemplateOf, uidOf } from "../../model/object/live-object.ts";
import { listContainers } from "../pods/containers.ts";
import { findPodRevisions } from "../pods/revisions.ts";
import { type ConfigReference, findConfigReferences } from "../references/config-references.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { conditionOf } from "../status-fields.ts";

/** Something that has read a Secret or ConfigMap: one run of a container, or a pod's volumes. */
export interface Reader {
  readonly id: string;
  readonly pod: JsonObject;
  /** The container's name; `undefined` for the volumes. */
  readonly container: string | undefined;
  /** It read no earlier than this, by the API server's clock. */
  readonly earliestMs: number;
  /** Reloader or Wave has restarted its workload, which they do in reaction to a write. */
  readonly hasRestarter: boolean;
}

/** Times are cut to whole seconds, and the kubelet builds the environment before the start. */
const START_SLACK_MS = 2_000;

/** The readers of a pod. A container that has not started yet has read nothing. */
export function listReaders(pod: JsonObject, digest: Digest): readonly Reader[] {
  const scheduledAt = textAt(conditionOf(pod, "PodScheduled"), "lastTransitionTime");
  const scheduledMs = parseTime(scheduledAt ?? createdAt(pod)) ?? 0;
  // The kubelet sets `startTime` after the scheduling, so its clock is ahead by at most this much.
  const aheadMs =
    (parseTime(textAt(pod, "status", "startTime") ?? "") ?? scheduledMs) - scheduledMs;
  const hasRestarter = hasRestarterMark(pod);
  function readerOf(container: string | undefined, startMs: number, restarts: number): Reader {
    const id = digest(`${uidOf(pod)} ${container} ${startMs} ${restarts}`).slice(0, 8);
    const earliestMs = Math.max(
      scheduledMs,
      startMs === 0 ? 0 : startMs - aheadMs - START_SLACK_MS,
    );
    return { id, pod, container, earliestMs, hasRestarter };
  }
  const isRunning = textAt(pod, "status", "phase") === "Running";
  const runs = listContainers(pod).flatMap(({ name, runningSinceMs, lastRun, restarts, state }) => {
    const startMs = runningSinceMs ?? lastRun?.fromMs;
    const hasStarted = startMs !== undefined || state === "Running" || (isRunning && state === "");
    return hasStarted ? [readerOf(name, startMs ?? 0, restarts)] : [];
  });
  return [readerOf(undefined, 0, 0), ...runs];
}

/**
 * @see https://github.com/stakater/Reloader
 * @see https://github.com/wave-k8s/wave
 */
function hasRestarterMark(pod: JsonObject): boolean {
  const annotations = ["reloader.stakater.com/last-reloaded-from", "wave.pusher.com/config-hash"];
  const variables = listAt(pod, "spec", "containers").flatMap((each) => listAt(each, "env"));
  return (
    annotations.some((key) => annotationOf(pod, key) !== undefined) ||
    variables.some((each) => textAt(each, "name")?.startsWith("STAKATER_"))
  );
}

/**
 * The readers that use a source. A volume counts for the pod and for each container: it is mounted
 * before they start, and the kubelet refreshes it later.
 */
export function selectReadersOf(
  { kind, name }: Pick<ConfigReference, "kind" | "name">,
  workload: JsonObject,
  readers: readonly Reader[],
): readonly Reader[] {
  function isUsedIn(spec: JsonObject): boolean {
    return findConfigReferences(spec).some((each) => each.kind === kind && each.name === name);
  }
  function listOf(field: string): readonly Json[] {
    return listAt(podTemplateOf(workload), "spec", field);
  }
  if (isUsedIn({ volumes: listOf("volumes"), imagePullSecrets: listOf("imagePullSecrets") })) {
    return readers;
  }
  const users = [...listOf("initContainers"), ...listOf("containers")]
    .filter((each) => isUsedIn({ containers: [each] }))
    .map((each) => textAt(each, "name"));
  return readers.filter(({ container }) => users.includes(container));
}

/** The template annotations of `lockstep restart` and `kubectl rollout restart`. */
const BY_HAND = [RESTARTED_AT, "kubectl.kubernetes.io/restartedAt"];

/**
 * The pods that a running rollout is going to replace, whatever its cause. The annotations show a restart
 * by hand before the controller has seen it.
 */
export function listReplacedPods(rollout: RolloutStatus): readonly JsonObject[] {
  const template = podTemplateOf(rollout.object) ?? {};
  const { old, updated } = findPodRevisions(rollout);
  const restarted = updated.filter((pod) =>
    BY_HAND.some((key) => annotationOf(pod, key) !== annotationOf(template, key)),
  );
  return [...old, ...restarted];
}
