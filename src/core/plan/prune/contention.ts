import { type JsonObject, listAt, numberAt, objectAt, valueAt } from "../../object/json.ts";
import { podShapeOf } from "../../object/kind-family.ts";
import { isSelected } from "../../object/label-index.ts";
import { idOf } from "../../object/live-object.ts";
import { kindKey, objectKey } from "../../object/object-id.ts";
import { findStallCause } from "../../rollout/health/stall-cause.ts";
import { findPodRevisions } from "../../rollout/pods/revisions.ts";
import { conditionStatus } from "../../rollout/status.ts";
import type { World } from "../context/world.ts";
import { findLive } from "../model/look.ts";
import type { ObjectPlan, OrphanPlan } from "../model/plan.ts";
import { findUsedKeys } from "./pod-use.ts";

/**
 * Whether a workload's new pods lack only a host port or a volume that the orphan's pods hold. The two cannot run side by
 * side, so the orphan has to go first.
 *
 * @see https://github.com/kubernetes/kubernetes/tree/master/pkg/scheduler/framework/plugins for the messages
 */
export function needsResourceOf(plan: ObjectPlan, orphan: JsonObject, { look }: World): boolean {
  const reading = look.readings.get(objectKey(plan.ref.id));
  if (reading === undefined || podShapeOf(orphan) === undefined) return false;
  const { reason = "", message = "" } = findStallCause(reading) ?? {};
  const ports = hostPortsOf(orphan);
  if (message.includes("didn't have free ports")) {
    return hostPortsOf(reading.object).some((port) => ports.includes(port));
  }
  const used = findUsedKeys(orphan);
  const sharesVolume = findUsedKeys(reading.object).some(
    (key) =>
      key.startsWith("PersistentVolumeClaim/") &&
      used.includes(key) &&
      !listAt(findLive(key, look), "spec", "accessModes").some((mode) => SHARED_MODES.has(mode)),
  );
  if (!sharesVolume || reason.includes("Image")) return false;
  return (
    message.includes("ReadWriteOncePod") ||
    findPodRevisions(reading).updated.some((pod) => conditionStatus(pod, "PodScheduled") === "True")
  );
}

const SHARED_MODES: ReadonlySet<unknown> = new Set(["ReadWriteMany", "ReadOnlyMany"]);

function hostPortsOf(workload: JsonObject): readonly number[] {
  const spec = objectAt(podShapeOf(workload), "spec");
  const field = valueAt(spec, "hostNetwork") === true ? "containerPort" : "hostPort";
  return listAt(spec, "containers")
    .flatMap((container) => listAt(container, "ports"))
    .flatMap((port) => numberAt(port, field) ?? []);
}

/**
 * The deadlock between an orphan and the workload that it waits for, if the orphan's pods take the quota or the nodes that
 * the workload needs. More room would avoid an outage, so the choice is left to a person.
 */
export function findRoomDeadlock(
  plan: ObjectPlan,
  orphan: JsonObject,
  { look }: World,
): OrphanPlan["deadlock"] {
  const id = idOf(orphan);
  const key = objectKey(plan.ref.id);
  if (podShapeOf(orphan) === undefined || id.namespace !== plan.ref.id.namespace) return undefined;
  const reading = look.readings.get(key);
  const cause = plan.refusal?.message ?? (reading && findStallCause(reading))?.message ?? "";
  const isRepelled =
    cause.includes("anti-affinity") &&
    reading !== undefined &&
    (repels(reading.object, orphan) || repels(orphan, reading.object));
  if (!isRepelled && !cause.includes("exceeded quota")) return undefined;
  const [room, cure] = isRepelled ? ["nodes", "add a node"] : ["quota", "raise the quota"];
  const command = `kubectl delete ${kindKey(id).toLowerCase()} ${id.name} --namespace ${id.namespace}`;
  return {
    with: key,
    message: `these objects block each other: ${objectKey(id)} stays until ${key} is ready, which needs its ${room}; ${cure}, or accept an outage and run: ${command}`,
  };
}

function repels(workload: JsonObject, other: JsonObject): boolean {
  const labels = objectAt(podShapeOf(other), "metadata", "labels");
  const rules = objectAt(podShapeOf(workload), "spec", "affinity", "podAntiAffinity");
  return listAt(rules, "requiredDuringSchedulingIgnoredDuringExecution").some((term) =>
    isSelected(labels, valueAt(term, "labelSelector") ?? null),
  );
}
