import { listText } from "../../model/base/text.ts";
import { parseTime } from "../../model/base/time.ts";
import { ordinalsOf } from "../../model/object/claim-templates.ts";
import { type JsonObject, numberAt, textAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { createdAt, idOf, isTerminating } from "../../model/object/live-object.ts";
import { isGenerationObserved } from "../observed-generation.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { conditionOf, conditionStatus } from "../status-fields.ts";
import { findPodRevisions } from "./revisions.ts";

/** The maximum number of pods that one message names. */
const NAMES_MAX = 5;

/** Pods of an older template that their controller does not replace. */
export interface UnreplacedPods {
  /** The unready pods that stop a StatefulSet's rolling update. Empty under `OnDelete`. */
  readonly blocking: readonly JsonObject[];
  /** An explanation, with the command that deletes the next pod. */
  readonly message: string;
}

/**
 * The old pods that have to be deleted by hand. Under `OnDelete` that is all of them. Under
 * `OrderedReady` it is the unready ones, because the controller replaces no pod until all are
 * ready. Pods below the partition are excluded, because they would be recreated from the old
 * template.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#forced-rollback
 */
export function findUnreplacedPods(rollout: RolloutStatus): UnreplacedPods | undefined {
  const { object } = rollout;
  const strategy = textAt(object, "spec", "updateStrategy", "type");
  // The controller deletes all old pods, whether they are ready or not.
  if (strategy === "Recreate") return undefined;
  const isOnDelete = strategy === "OnDelete";
  const family = workloadFamilyOf(object);
  const isOrdered =
    family === "StatefulSet" && textAt(object, "spec", "podManagementPolicy") !== "Parallel";
  if (family === undefined || !(isOnDelete || isOrdered) || !isGenerationObserved(rollout)) {
    return undefined;
  }
  const oldPods = findPodRevisions(rollout).old.filter((pod) => !isTerminating(pod));
  const unreadyPods = oldPods.filter((pod) => conditionStatus(pod, "Ready") !== "True");
  if (isOnDelete) {
    const readyPods = oldPods.filter((pod) => !unreadyPods.includes(pod)).toReversed();
    const why = "update strategy OnDelete replaces no pods; delete them one at a time";
    return describeUnreplaced([...unreadyPods, ...readyPods], why, []);
  }
  const blocking = unreadyPods.filter((pod) => isInUpdatedOrdinalRange(pod, object));
  const why =
    "a StatefulSet does not replace a pod that is not ready; unless it recovers, delete it";
  return describeUnreplaced(blocking, why, blocking);
}

/**
 * Whether the pod's Ready condition is still the one of its first status. The kubelet writes that together with
 * `startTime`, and moves `lastTransitionTime` only when the condition changes.
 */
export function wasNeverReady(pod: JsonObject): boolean {
  const ready = conditionOf(pod, "Ready");
  if (ready === undefined) return true;
  const changedAtMs = parseTime(textAt(ready, "lastTransitionTime") ?? "") ?? Infinity;
  const startedAtMs = parseTime(textAt(pod, "status", "startTime") ?? createdAt(pod)) ?? 0;
  return conditionStatus(pod, "Ready") === "False" && changedAtMs <= startedAtMs;
}

function isInUpdatedOrdinalRange(pod: JsonObject, statefulSet: JsonObject): boolean {
  const { start, count } = ordinalsOf(statefulSet);
  const index = Number(idOf(pod).name.split("-").at(-1)) - start;
  const partition =
    numberAt(statefulSet, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  return index >= partition && index < count;
}

function describeUnreplaced(
  pods: readonly JsonObject[],
  why: string,
  blocking: readonly JsonObject[],
): UnreplacedPods | undefined {
  const ids = pods.map(idOf);
  const [first] = ids;
  if (first === undefined) return undefined;
  const names = ids.map(({ name }) => name);
  const subject =
    ids.length === 1 ? `pod ${first.name} has` : `pods ${listText(names, NAMES_MAX)} have`;
  const command = `kubectl delete pod ${first.name} -n ${first.namespace}`;
  return { blocking, message: `${subject} an older template, and ${why}: ${command}` };
}
