import { explainCondition } from "../../catalogue/expression/description.ts";
import { type JsonObject, listAt, textAt, valueAt } from "../../model/object/json.ts";
import { findOutdatedContainer } from "../pods/outdated-containers.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import {
  conditionOf,
  conditionStatus,
  formatCondition,
  requireCondition,
} from "../status-fields.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";

/**
 * The conditions of a Pod that is being resized.
 *
 * @see https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/
 */
const RESIZE_CONDITIONS: readonly string[] = ["PodResizePending", "PodResizeInProgress"];

/**
 * A Pod is ready when it is Running and Ready, or has succeeded. A Job's failed Pod is ignored,
 * because the Job reports the failure. An unschedulable Pod waits, because a node may be added.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/
 */
export function assessPod({ object }: RolloutStatus): Verdict {
  const phase = textAt(object, "status", "phase");
  switch (phase) {
    case "Succeeded":
      // Such a Pod ends only if its node stops it, and nothing starts it again.
      return textAt(object, "spec", "restartPolicy") === "Always"
        ? failed("phase Succeeded: it was evicted, and should keep running")
        : OK;
    case "Failed":
      return isOwnedByJob(object)
        ? OK
        : failed(`phase Failed: ${textAt(object, "status", "reason") ?? "no reason given"}`);
    case "Running":
      return assessRunning(object);
    case undefined:
      return waiting("NotObserved", "it has no phase yet");
    default:
      return waiting(
        "NotReady",
        conditionStatus(object, "PodScheduled") === "False"
          ? formatCondition(object, "PodScheduled")
          : `phase ${phase}`,
      );
  }
}

/** A running Pod is ready when its Ready condition is true, and its size and images are those of its spec. */
function assessRunning(body: JsonObject): Verdict {
  const resizeConditionType = RESIZE_CONDITIONS.find(
    (type) => conditionStatus(body, type) === "True",
  );
  if (resizeConditionType !== undefined) {
    return waiting("RollingOut", formatCondition(body, resizeConditionType));
  }
  const outdated = findOutdatedContainer(body);
  if (outdated !== undefined) {
    const { name, reportedImage, image } = outdated;
    return waiting("RollingOut", `container ${name} still runs ${reportedImage}, not ${image}`);
  }
  return requireCondition(body, "Ready");
}

function isOwnedByJob(object: JsonObject): boolean {
  return listAt(object, "metadata", "ownerReferences").some(
    (each) => textAt(each, "kind") === "Job",
  );
}

/**
 * A Job is ready only when Complete; meeting its success policy while pods still terminate is not
 * enough. FailureTarget already counts as failed.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#terminal-job-conditions
 */
export function assessJob({ object }: RolloutStatus): Verdict {
  const failureConditionType = ["Failed", "FailureTarget"].find(
    (type) => conditionStatus(object, type) === "True",
  );
  if (failureConditionType !== undefined) {
    return failed(explainCondition(conditionOf(object, failureConditionType)) || "it has failed");
  }
  if (conditionStatus(object, "Complete") === "True") return OK;
  if (valueAt(object, "spec", "suspend") === true) {
    return waiting("NotReady", "it is suspended (spec.suspend)");
  }
  const isStarted = valueAt(object, "status", "startTime") !== undefined;
  return waiting("NotReady", isStarted ? "it has not completed" : "it has not started");
}
