import { describeFieldsWithoutMessages } from "../../catalogue/expression/description.ts";
import { rolloutFactsOf } from "../../catalogue/rollouts.ts";
import { canonicalText, objectAt, valueAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { findTargetChangeTime } from "../owned/primary.ts";
import { findOwnedWorkloads } from "../owned/workloads.ts";
import { findPodRevisions } from "../pods/revisions.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { summarizeConditions } from "../status-fields.ts";
import { readVersions, type VersionOptions } from "../versions/running.ts";
import { findStateFields } from "./conventions/fields.ts";

/**
 * Status fields that change as a rollout progresses. Retry counts and timestamps are left out,
 * because they change without progress.
 */
const PROGRESS_FIELDS = [
  "active",
  "availableNodes",
  "availableReplicas",
  "canaryWeight",
  "currentNumberScheduled",
  "currentStepIndex",
  "desiredNumberScheduled",
  "fullyLabeledReplicas",
  "health",
  "numberAvailable",
  "numberReady",
  "observedGeneration",
  "phase",
  "ready",
  "readyInstances",
  "readyReplicas",
  "replicas",
  "succeeded",
  "updateRevision",
  "updatedNumberScheduled",
  "updatedReplicas",
  "version",
];

/**
 * A fingerprint that changes when a rollout progresses. It covers counts, versions, the observed
 * generation, conditions, states, owned workloads and the fields in the user's `ready` rule. Pods
 * are counted rather than named, so that replacing one repeatedly is not progress.
 */
export function fingerprintProgress(rollout: RolloutStatus, options: VersionOptions): string {
  const { object, rule, servedBy } = rollout;
  const fields = [...PROGRESS_FIELDS, ...(rolloutFactsOf(object).progressFields ?? [])];
  const { updated, old, updatedNotTerminating } = findPodRevisions(rollout);
  return canonicalText({
    status: fields.map((field) => valueAt(object, "status", field) ?? null),
    conditions: summarizeConditions(object).toSorted(),
    rule: rule?.ready === undefined ? "" : describeFieldsWithoutMessages(rule.ready, object),
    states: isBuiltInKind(object)
      ? []
      : findStateFields(objectAt(object, "status") ?? {}).map(({ text }) => text),
    versions: readVersions(rollout, options).running,
    workloads: findOwnedWorkloads(rollout)
      .map((each) => fingerprintProgress(each, options))
      .toSorted(),
    target: findTargetChangeTime(rollout),
    servedBy: servedBy === undefined ? "" : fingerprintProgress(servedBy, options),
    pods: [
      updated.length,
      updatedNotTerminating,
      old.length,
      old.filter((pod) => isTerminating(pod)).length,
    ],
  });
}
