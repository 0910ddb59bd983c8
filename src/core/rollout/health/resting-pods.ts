import { type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { allowsCleanExits, isPodResting } from "../pods/clean-exits.ts";
import { findPodRevisions } from "../pods/revisions.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { statusCount } from "../status-fields.ts";

const READY_COUNTS = ["readyReplicas", "availableReplicas", "numberReady", "numberAvailable"];

/**
 * A workload as it would be if the pods that have exited with 0 by design were ready. The kubelet
 * backs off from such exits as from crashes, so those pods may be down most of the time.
 */
export function withRestingPodsReady(rollout: RolloutStatus): RolloutStatus {
  const { object, pods } = rollout;
  if (!allowsCleanExits(object) || !isBuiltInKind(object)) return rollout;
  const { updated } = findPodRevisions(rollout);
  const resting = updated.filter((pod) => !isTerminating(pod) && isPodResting(pod));
  if (resting.length === 0) return rollout;
  if (resting.includes(object)) return { ...rollout, object: asReady(object) };
  const counts = READY_COUNTS.map(
    (key) => [key, (statusCount(object, key) ?? 0) + resting.length] as const,
  );
  return {
    ...rollout,
    object: withTrueCondition(object, "Available", Object.fromEntries(counts)),
    pods: pods.map((pod) => (resting.includes(pod) ? asReady(pod) : pod)),
  };
}

function asReady(pod: JsonObject): JsonObject {
  return withTrueCondition(pod, "Ready", { containerStatuses: [] });
}

function withTrueCondition(object: JsonObject, type: string, fields: JsonObject): JsonObject {
  const others = listAt(object, "status", "conditions").filter(
    (each) => textAt(each, "type") !== type,
  );
  const conditions = [...others, { type, status: "True" }];
  return { ...object, status: { ...objectAt(object, "status"), ...fields, conditions } };
}
