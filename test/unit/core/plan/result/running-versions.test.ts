import { expect, test } from "vitest";
import { type JsonObject, listAt, objectAt } from "../../../../../src/core/model/object/json.ts";
import { findUnreportedVersion } from "../../../../../src/core/rollout/gates/result.ts";
import { readVersions } from "../../../../../src/core/rollout/versions/running.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { keyOf, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";
import { workload } from "../../../../support/rollout/builders.ts";

function withVersionAnnotation(pod: JsonObject = {}): JsonObject {
  const annotations = { "lockstep.dev/version": "1.2.0" };
  return { ...pod, metadata: { ...objectAt(pod, "metadata"), annotations } };
}

function withSidecar(pod: JsonObject = {}): JsonObject {
  const sidecar = { name: "proxy", image: "proxy:7.0.0" };
  return { ...pod, spec: { containers: [sidecar, ...listAt(pod, "spec", "containers")] } };
}

const { object, pods, ...otherRolloutFields } = workload("Deployment", "nightly", {
  pods: [{ version: "1.1.0", revision: "old" }, { version: "nightly" }],
});
const template = withVersionAnnotation(objectAt(object, "spec", "template"));
/** The template has just got a version annotation, which the old pod lacks. */
const ROLLOUT = {
  ...otherRolloutFields,
  object: { ...object, spec: { ...objectAt(object, "spec"), template } },
  pods: [withSidecar(pods[0]), withVersionAnnotation(pods[1])],
};

test("a pod from before the version annotation is shown with its image tag", () => {
  const snapshot = snapshotOf({ git: [manifest(keyOf(object))], live: [ROLLOUT.object] });
  const rollouts = new Map([[keyOf(object), ROLLOUT]]);
  const { plan } = planWithQueryResults({ ...snapshot, rollouts }, {});
  expect(plan.objects[0]?.version.running).toEqual(["1.1.0", "1.2.0"]);
});

test("gates do not use the image tag of a pod from before the version annotation, and say why", () => {
  const versions = readVersions(ROLLOUT, { paths: new Map(), trust: "status" });
  expect(versions.all).toEqual(["1.2.0"]);
  expect(findUnreportedVersion(versions)?.detail).toBe(
    "x-0 does not declare its version in the same place as the pod template",
  );
});
