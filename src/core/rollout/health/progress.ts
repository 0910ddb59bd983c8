import { describeProgress } from "../../expression/description.ts";
import { canonicalText, objectAt, valueAt } from "../../object/json.ts";
import { isBuiltInKind } from "../../object/kind-family.ts";
import { isTerminating } from "../../object/live-object.ts";
import { findWorkloads } from "../owned/workloads.ts";
import { findPodRevisions } from "../pods/revisions.ts";
import type { RolloutReading } from "../reading.ts";
import { conditionsOf } from "../status.ts";
import { readVersions, type VersionOptions } from "../versions/running.ts";
import { findStateFields } from "./conventions/fields.ts";

/** The parts of a status that move when a rollout moves. Retries and times move without it, and are left out. */
const STATUS_FIELDS = [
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
 * A fingerprint of how far an object is: as long as it stays the same, nothing progresses. It holds counts, versions, the
 * observed generation, the state of conditions and what the user's rule looks at; pods by number, not by name, so that one that is replaced again and
 * again does not look like progress.
 */
export function assessProgress(reading: RolloutReading, options: VersionOptions): string {
  const { object, rule } = reading;
  const { updated, old, updatedToStay } = findPodRevisions(reading);
  return canonicalText({
    status: STATUS_FIELDS.map((field) => valueAt(object, "status", field) ?? null),
    conditions: conditionsOf(object).toSorted(),
    rule: rule?.ready === undefined ? "" : describeProgress(rule.ready, object),
    states: isBuiltInKind(object)
      ? []
      : findStateFields(objectAt(object, "status") ?? {}).map(({ text }) => text),
    versions: readVersions(reading, options).running,
    workloads: findWorkloads(reading)
      .map((each) => assessProgress(each, options))
      .toSorted(),
    pods: [
      updated.length,
      updatedToStay,
      old.length,
      old.filter((pod) => isTerminating(pod)).length,
    ],
  });
}
