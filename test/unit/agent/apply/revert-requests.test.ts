import { expect, test } from "vitest";
import { acknowledgeRevertRequests, type Outcome } from "../../../../src/agent/apply/steps.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { objectPlan, planOf, writeStep } from "../../../support/plan/plan-builder.ts";
import { appliedAt, NEW_COMMIT } from "../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const REVERT_ANNOTATION = "lockstep.dev/revert";

function withRevertRequest(): JsonObject {
  const applied = appliedAt(manifest(ID), NEW_COMMIT);
  const annotations = { [REVERT_ANNOTATION]: "all" };
  return editObject(applied, "kubectl-annotate", { metadata: { annotations } });
}

interface Options {
  /** The outcome of the object's write step. Without it, the object has no step. */
  readonly outcome?: (live: JsonObject) => Outcome;
  readonly mayWrite?: boolean;
  readonly error?: ClusterError["code"];
}

/**
 * Acknowledges a revert request by removing its annotation. Returns the outcome, followed by the
 * API requests that were sent.
 */
async function acknowledge({
  outcome,
  mayWrite = true,
  error: errorCode,
}: Options = {}): Promise<string> {
  const cluster = new FakeCluster();
  const live = withRevertRequest();
  cluster.put(live);
  const requests: string[] = [];
  cluster.onRequest = (line) => {
    requests.push(line);
    if (errorCode !== undefined) throw new ClusterError(errorCode, "no");
  };
  const ref = { id: objectPlan(ID).ref.id, apiVersion: "v1" };
  const step = outcome === undefined ? {} : { step: writeStep(ID) };
  const plan = planOf(
    objectPlan(ID, { ...step, acknowledge: { ref, live, annotations: [REVERT_ANNOTATION] } }),
  );
  const stepOutcomes =
    outcome === undefined ? new Map() : new Map([[objectKey(ref.id), outcome(live)]]);
  const options = { cluster, concurrency: 1, mayWrite: () => mayWrite };
  const outcomes = [
    ...(await acknowledgeRevertRequests(plan.objects, stepOutcomes, options)).values(),
  ];
  return [...outcomes.map(({ kind }) => kind), ...requests].join(", ");
}

function writtenOutcome(live: JsonObject): Outcome {
  return { kind: "written", object: live };
}

test.each<[string, Options, string]>([
  [
    "the annotation is removed from an object without a step",
    {},
    "written, patch ConfigMap/shop/a",
  ],
  [
    "the annotation is removed after the object's step",
    { outcome: writtenOutcome },
    "written, patch ConfigMap/shop/a",
  ],
  [
    "the annotation stays after a conflict, so the revert is repeated",
    { outcome: () => ({ kind: "conflict", isOwnershipTransferred: false }) },
    "",
  ],
  ["the annotation stays if writes are not allowed", { mayWrite: false }, "skipped"],
  ["a concurrent write is a conflict", { error: "conflict" }, "conflict, patch ConfigMap/shop/a"],
  [
    "an admission denial is an error, not a conflict",
    { error: "invalid" },
    // The outcome `refused` means that the API server rejected the request.
    "refused, patch ConfigMap/shop/a",
  ],
  ["a forbidden patch is an error", { error: "forbidden" }, "refused, patch ConfigMap/shop/a"],
])("%s", async (_, options, expected) => {
  expect(await acknowledge(options)).toBe(expected);
});

test("removes only the annotation, and only from the version that was read", async () => {
  const cluster = new FakeCluster();
  const live = withRevertRequest();
  cluster.put(live);
  const ref = { id: objectPlan(ID).ref.id, apiVersion: "v1" };
  const plan = planOf(
    objectPlan(ID, { acknowledge: { ref, live, annotations: [REVERT_ANNOTATION] } }),
  );
  const options = { cluster, concurrency: 1, mayWrite: () => true };
  const [firstOutcome] = (
    await acknowledgeRevertRequests(plan.objects, new Map(), options)
  ).values();
  const object = firstOutcome?.object ?? {};
  expect(annotationOf(object, "lockstep.dev/revert")).toBeUndefined();
  expect(annotationOf(object, "lockstep.dev/revision")).toBe(NEW_COMMIT);
  const [secondOutcome] = (
    await acknowledgeRevertRequests(plan.objects, new Map(), options)
  ).values();
  expect(secondOutcome?.kind).toBe("conflict");
});
