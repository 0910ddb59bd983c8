import { expect, test } from "vitest";
import type { Drift } from "../../../../../src/core/drift/drift.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../../src/core/model/object/live-object.ts";
import {
  type ObjectId,
  type ObjectRef,
  objectKey,
} from "../../../../../src/core/model/object/object-id.ts";
import {
  restartsPods,
  revertRollsPods,
} from "../../../../../src/core/plan/apply/pod-replacement.ts";
import type { WriteStep } from "../../../../../src/core/plan/model/plan.ts";
import type { DryRunResult } from "../../../../../src/core/plan/model/snapshot.ts";
import { configMapManifest, deployment } from "../../../../support/manifests/kube-manifests.ts";

const WEB = deployment("web");
const WEB_WITH_NEW_IMAGE = deployment("web", {
  pod: { containers: [{ name: "web", image: "web:1.0.1" }] },
});
const SCALED_WEB = deployment("web", { spec: { replicas: 3 } });
const REJECTED_DRY_RUN: DryRunResult = {
  kind: "refused",
  error: { code: "invalid", message: "", retry: "after-change" },
};

// `restarts` is undefined if the answer is unknown, or if the object runs no pods.
test.each([
  { what: "nothing differs", live: WEB, dryRun: accepted(WEB), restarts: false },
  { what: "the template differs", live: WEB, dryRun: accepted(WEB_WITH_NEW_IMAGE), restarts: true },
  { what: "only the replicas differ", live: WEB, dryRun: accepted(SCALED_WEB), restarts: false },
  {
    what: "a field in the template is reverted",
    live: WEB,
    dryRun: accepted(WEB),
    revertedPath: "/spec/template/spec/hostname",
    restarts: true,
  },
  {
    what: "another field is reverted",
    live: WEB,
    dryRun: accepted(WEB),
    revertedPath: "/spec/paused",
    restarts: false,
  },
  { what: "the dry run was rejected", live: WEB, dryRun: REJECTED_DRY_RUN, restarts: undefined },
  { what: "there was no dry run", live: WEB, dryRun: undefined, restarts: undefined },
  {
    what: "the object runs no pods",
    live: configMapManifest("a", {}),
    dryRun: accepted(configMapManifest("a", {})),
    restarts: undefined,
  },
])("if $what, the write restarts pods: $restarts", ({ live, dryRun, revertedPath, restarts }) => {
  const id = idOf(live);
  const key = objectKey(id);
  const ref = { id, apiVersion: "v1" };
  const dryRuns = new Map(dryRun === undefined ? [] : [[`preflight\n${key}\nhash`, dryRun]]);
  const step = changeStep(ref, live, live);
  const drifts =
    revertedPath === undefined
      ? []
      : [{ drift: driftAt(id, revertedPath), action: "reverted" } as const];
  expect(restartsPods({ key, live, ref }, step, { snapshot: { dryRuns }, drifts })).toBe(restarts);
});

const OLD_POD = { containers: [{ name: "web", image: "web:1.0.0" }] };
const NEW_POD = { containers: [{ name: "web", image: "web:1.0.1" }] };
const ON_DELETE = { updateStrategy: { type: "OnDelete" } };
const ROLLING = { updateStrategy: { type: "RollingUpdate" } };

function partitioned(partition: number, replicas: number): JsonObject {
  const rollingUpdate = { partition };
  return { replicas, updateStrategy: { type: "RollingUpdate", rollingUpdate } };
}

/** A workload of this kind, with extra spec fields and a pod spec. */
function workload(kind: string, spec: JsonObject, pod: JsonObject): JsonObject {
  return { ...deployment("web", { spec, pod }), kind };
}

// Git changes the image in every row. `live` and `git` are further fields of the two specs.
test.each([
  { kind: "Deployment", live: {}, git: {}, revertedPaths: [], restarts: true },
  {
    kind: "Deployment",
    live: { paused: true },
    git: { paused: true },
    revertedPaths: [],
    restarts: false,
  },
  { kind: "Deployment", live: { paused: true }, git: {}, revertedPaths: [], restarts: false },
  {
    kind: "Deployment",
    live: { paused: true },
    git: {},
    revertedPaths: ["/spec/paused"],
    restarts: true,
  },
  {
    kind: "Deployment",
    live: { paused: true },
    git: { paused: false },
    revertedPaths: [],
    restarts: true,
  },
  { kind: "Deployment", live: {}, git: { paused: true }, revertedPaths: [], restarts: false },
  { kind: "StatefulSet", live: {}, git: {}, revertedPaths: [], restarts: true },
  { kind: "StatefulSet", live: ON_DELETE, git: ON_DELETE, revertedPaths: [], restarts: false },
  {
    kind: "StatefulSet",
    live: ON_DELETE,
    git: {},
    revertedPaths: ["/spec/updateStrategy"],
    restarts: true,
  },
  { kind: "StatefulSet", live: ON_DELETE, git: ROLLING, revertedPaths: [], restarts: true },
  {
    kind: "StatefulSet",
    live: partitioned(2, 3),
    git: { replicas: 3 },
    revertedPaths: [],
    restarts: true,
  },
  {
    kind: "StatefulSet",
    live: partitioned(3, 3),
    git: { replicas: 3 },
    revertedPaths: [],
    restarts: false,
  },
  { kind: "DaemonSet", live: {}, git: {}, revertedPaths: [], restarts: true },
  { kind: "DaemonSet", live: ON_DELETE, git: {}, revertedPaths: [], restarts: false },
] as const)(
  "plan and drift report agree on pod replacement ($restarts) for a $kind with live $live, Git $git and reverted paths $revertedPaths",
  ({ kind, live, git, revertedPaths, restarts }) => {
    const object = workload(kind, live, OLD_POD);
    const id = idOf(object);
    const desired = workload(kind, git, NEW_POD);
    expect(
      revertRollsPods(driftAt(id, "/spec/template/spec"), {
        live: object,
        desired,
        revertedPaths,
      }),
    ).toBe(restarts);
    const key = objectKey(id);
    const dryRuns = new Map([[`preflight\n${key}\nhash`, accepted(desired)]]);
    const ref = { id, apiVersion: "apps/v1" };
    const drifts = revertedPaths.map(
      (path) => ({ drift: driftAt(id, path), action: "reverted" }) as const,
    );
    const step = changeStep(ref, object, desired);
    expect(restartsPods({ key, live: object, ref }, step, { snapshot: { dryRuns }, drifts })).toBe(
      restarts,
    );
  },
);

function changeStep(ref: ObjectRef, live: JsonObject, desired: JsonObject): WriteStep {
  return {
    ref,
    why: "change",
    desired,
    desiredHash: "hash",
    revision: "",
    live,
    transfer: [],
    retainedFields: [],
    releases: [],
    expected: {},
    after: [],
    restartsFor: [],
  };
}

function driftAt(id: ObjectId, path: string): Drift {
  return {
    id,
    class: "added",
    path,
    desired: undefined,
    live: 1,
    manager: "x",
    operation: "Update",
    at: "",
    attribution: "recorded",
    sharedWith: [],
  };
}

function accepted(object: JsonObject): DryRunResult {
  return { kind: "accepted", object };
}
