import { parseTime } from "../../model/base/time.ts";
import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { matchesLabelSelector } from "../../model/object/label-index.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { findStallCause } from "../../rollout/health/stall-cause.ts";
import { isSidecar } from "../../rollout/pods/containers.ts";
import { findPodRevisions } from "../../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { conditionOf, conditionStatus } from "../../rollout/status-fields.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectPlan, OrphanPlan } from "../model/plan.ts";
import { findLive } from "../model/snapshot.ts";
import { findUsedKeys } from "./pod-use.ts";

/**
 * Whether a workload's new pods appear to need a host port or an exclusive volume that the orphan's
 * pods hold. The two then cannot run side by side, so the orphan has to be deleted first.
 *
 * @see https://github.com/kubernetes/kubernetes/tree/master/pkg/scheduler/framework/plugins for the
 * messages
 */
export function needsResourceOf(
  plan: ObjectPlan,
  orphan: JsonObject,
  { snapshot }: PlanContext,
): boolean {
  const rollout = snapshot.rollouts.get(objectKey(plan.ref.id));
  return (
    rollout !== undefined &&
    needsPodResourceOf(rollout, orphan, {
      findClaim: (key) => findLive(key, snapshot),
      // This leaves a pod the other half of the progress deadline to start.
      get overdueIfScheduledByMs() {
        return snapshot.nowMs - snapshot.rules.progressDeadlineMs / 2;
      },
    })
  );
}

interface VolumeFacts {
  readonly findClaim: (key: ObjectKey) => JsonObject | undefined;
  /** A pod that was scheduled by this time, in epoch milliseconds, should have mounted its volumes. */
  readonly overdueIfScheduledByMs: number;
}

/** Like `needsResourceOf`, for a workload of any stack. */
export function needsPodResourceOf(
  rollout: RolloutStatus,
  orphan: JsonObject,
  facts: VolumeFacts,
): boolean {
  if (podTemplateOrPodOf(orphan) === undefined) return false;
  const { reason = "", message = "" } = findStallCause(rollout) ?? {};
  const orphanPorts = hostPortsOf(orphan);
  if (message.includes("didn't have free ports")) {
    return hostPortsOf(rollout.object).some((port) => orphanPorts.includes(port));
  }
  const orphanClaimKeys = claimKeysOf(orphan);
  const possiblyExclusiveClaims = claimKeysOf(rollout.object)
    .filter((key) => orphanClaimKeys.includes(key))
    .map((key) => facts.findClaim(key))
    .filter(
      (claim) =>
        !listAt(claim, "spec", "accessModes").some((mode) => SHARED_ACCESS_MODES.has(mode)),
    );
  // A pod that cannot pull its image is not waiting for the volume.
  if (possiblyExclusiveClaims.length === 0 || reason.includes("Image")) return false;
  // A claim outside the stack is usually not observed. Only the pods can show that it is exclusive.
  const isKnownExclusive = possiblyExclusiveClaims.some((claim) => claim !== undefined);
  return (
    message.includes("ReadWriteOncePod") ||
    findPodRevisions(rollout).updated.some(
      (pod) =>
        conditionStatus(pod, "PodScheduled") === "True" &&
        (isKnownExclusive || isStuckBeforeMount(pod, facts)),
    )
  );
}

/**
 * Whether an overdue pod shows no sign of mounted volumes. The kubelet mounts volumes before it
 * creates the sandbox or any container.
 */
function isStuckBeforeMount(pod: JsonObject, facts: VolumeFacts): boolean {
  const scheduledAt = textAt(conditionOf(pod, "PodScheduled"), "lastTransitionTime") ?? "";
  return (
    (parseTime(scheduledAt) ?? Number.NaN) <= facts.overdueIfScheduledByMs &&
    conditionStatus(pod, "PodReadyToStartContainers") !== "True" &&
    ["initContainerStatuses", "containerStatuses"]
      .flatMap((field) => listAt(pod, "status", field))
      .every((each) => NOT_CREATED_REASONS.has(textAt(each, "state", "waiting", "reason")))
  );
}

/**
 * When to check `needsResourceOf` again, if the orphan mounts a claim that is not observed. A pod
 * that is stuck before its mount causes no event.
 */
export function findContentionRecheckMs(
  orphan: JsonObject,
  { snapshot }: PlanContext,
): number | undefined {
  const hasUnobservedClaim = claimKeysOf(orphan).some(
    (key) => findLive(key, snapshot) === undefined,
  );
  return hasUnobservedClaim ? snapshot.nowMs + RECHECK_MS : undefined;
}

const RECHECK_MS = 30_000;

const NOT_CREATED_REASONS: ReadonlySet<unknown> = new Set(["ContainerCreating", "PodInitializing"]);

const SHARED_ACCESS_MODES: ReadonlySet<unknown> = new Set(["ReadWriteMany", "ReadOnlyMany"]);

function claimKeysOf(workload: JsonObject): readonly ObjectKey[] {
  return findUsedKeys(workload).filter((key) => key.startsWith("PersistentVolumeClaim/"));
}

function hostPortsOf(workload: JsonObject): readonly number[] {
  const spec = objectAt(podTemplateOrPodOf(workload), "spec");
  const field = valueAt(spec, "hostNetwork") === true ? "containerPort" : "hostPort";
  return [...listAt(spec, "containers"), ...listAt(spec, "initContainers").filter(isSidecar)]
    .flatMap((container) => listAt(container, "ports"))
    .flatMap((port) => numberAt(port, field) ?? []);
}

/**
 * Finds a deadlock in which an orphan waits for a workload that is blocked by their namespace's
 * quota, or by anti-affinity between their pods. The deadlock is only reported: deleting the orphan
 * would cause an outage, which the user can avoid by adding capacity.
 */
export function findCapacityDeadlock(
  plan: ObjectPlan,
  orphan: JsonObject,
  { snapshot }: PlanContext,
): OrphanPlan["deadlock"] {
  const id = idOf(orphan);
  const key = objectKey(plan.ref.id);
  if (podTemplateOrPodOf(orphan) === undefined || id.namespace !== plan.ref.id.namespace) {
    return undefined;
  }
  const rollout = snapshot.rollouts.get(key);
  const cause = plan.error?.message ?? (rollout && findStallCause(rollout))?.message ?? "";
  const isAntiAffine =
    cause.includes("anti-affinity") &&
    rollout !== undefined &&
    (hasAntiAffinityTo(rollout.object, orphan) || hasAntiAffinityTo(orphan, rollout.object));
  if (!isAntiAffine && !cause.includes("exceeded quota")) return undefined;
  const [resource, remedy] = isAntiAffine ? ["nodes", "add a node"] : ["quota", "raise the quota"];
  const command = `kubectl delete ${kindKey(id).toLowerCase()} ${id.name} --namespace ${id.namespace}`;
  return {
    with: key,
    message: `these objects wait for each other: ${objectKey(id)} stays until ${key} is ready, which needs its ${resource}; ${remedy}, or accept an outage and run: ${command}`,
  };
}

function hasAntiAffinityTo(workload: JsonObject, otherWorkload: JsonObject): boolean {
  const labels = objectAt(podTemplateOrPodOf(otherWorkload), "metadata", "labels");
  const rules = objectAt(podTemplateOrPodOf(workload), "spec", "affinity", "podAntiAffinity");
  return listAt(rules, "requiredDuringSchedulingIgnoredDuringExecution").some((term) =>
    matchesLabelSelector(labels, valueAt(term, "labelSelector") ?? null),
  );
}
