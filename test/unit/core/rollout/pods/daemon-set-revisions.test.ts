import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { assessHealth } from "../../../../../src/core/rollout/health/health.ts";
import { briefVerdict, type PodOptions, workload } from "../../../../support/rollout/builders.ts";

const NEW: PodOptions = { version: "9.1.0" };
const OLD: PodOptions = { ...NEW, revision: "old" };
const TERMINATING: PodOptions = { ...OLD, isTerminating: true };

/** Labels a pod as created from the first template generation. */
function ofFirstGeneration(pod: JsonObject): JsonObject {
  const labels = { ...objectAt(pod, "metadata", "labels"), "pod-template-generation": "1" };
  return { ...pod, metadata: { ...objectAt(pod, "metadata"), labels } };
}

/**
 * The verdict on a DaemonSet whose template was changed and rolled back before any pod was
 * replaced. The template is at generation 3, but the pods still carry the label of generation 1.
 */
function verdictOf(options: {
  readonly pods: readonly PodOptions[];
  readonly status?: string;
}): string {
  const rollout = workload("DaemonSet", "9.1.0", options);
  const annotations = { "deprecated.daemonset.template.generation": "3" };
  const metadata = { ...objectAt(rollout.object, "metadata"), annotations };
  const pods = rollout.pods.map(ofFirstGeneration);
  return briefVerdict(assessHealth({ ...rollout, object: { ...rollout.object, metadata }, pods }));
}

test.each([
  ["all pods of one revision, counted as updated", { pods: [NEW, NEW, NEW] }, "ok"],
  [
    "the status counts no pod as updated",
    { pods: [NEW, NEW, NEW], status: "{updatedNumberScheduled: 0}" },
    "RollingOut: 0 of 3 pods updated, 3 old pods remaining",
  ],
  [
    "the status is of an older generation",
    { pods: [NEW, NEW, NEW], status: "{observedGeneration: 1}" },
    "NotObserved: generation 2 of the DaemonSet, observed 1",
  ],
  [
    "pods of two revisions",
    { pods: [NEW, NEW, OLD] },
    "RollingOut: 0 of 3 pods updated, 3 old pods remaining",
  ],
  [
    "a pod of the other revision is terminating",
    { pods: [NEW, NEW, NEW, TERMINATING] },
    "RollingOut: 3 of 3 pods updated, 1 old pod remaining",
  ],
])("after a template is rolled back, %s", (_name, options, expected) => {
  expect(verdictOf(options)).toBe(expected);
});
