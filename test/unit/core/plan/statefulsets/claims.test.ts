import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { ObjectPlan } from "../../../../../src/core/plan/model/plan.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyOf,
  rolloutStatusOf,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Its type `preflight` is the dry run of a
// change.

const DB = "StatefulSet.apps/shop/db";

function claimSpec(storage: string, extraSpec: JsonObject = {}): JsonObject {
  const resources = { requests: { storage } };
  return { accessModes: ["ReadWriteOnce"], storageClassName: "disks", resources, ...extraSpec };
}

function statefulSet(spec: JsonObject, extraSpec: JsonObject = {}, name = "data"): Manifest {
  const volumeClaimTemplates = [{ metadata: { name }, spec }];
  return manifest(DB, {
    annotations: { "lockstep.dev/recreate": "allowed" },
    spec: JSON.stringify({ replicas: 2, volumeClaimTemplates, ...extraSpec }),
  });
}

function claims(spec: JsonObject, phase = "Bound"): readonly JsonObject[] {
  return ["data-db-0", "data-db-1", "data-db-2"].map((name) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name, namespace: "shop" },
    spec,
    status: { phase },
  }));
}

function storageClass(allowVolumeExpansion: boolean): JsonObject {
  const metadata = { name: "disks" };
  return { apiVersion: "storage.k8s.io/v1", kind: "StorageClass", metadata, allowVolumeExpansion };
}

/** The StatefulSet's plan. `claimsAndClasses` is `undefined` if the claims cannot be listed. */
function planOf(
  before: Manifest,
  after: Manifest,
  claimsAndClasses: readonly JsonObject[] | undefined,
): ObjectPlan | undefined {
  const live = appliedAt(before);
  const snapshot = snapshotOf({ git: [after], before: [before], live: [live] });
  const rollouts = new Map([
    [keyOf(live), { ...rolloutStatusOf(live, "fresh"), related: claimsAndClasses }],
  ]);
  const rejections = { [`query preflight ${DB}`]: "immutable" };
  return planWithQueryResults({ ...snapshot, rollouts }, { rejections }).plan.objects[0];
}

const [SMALL, LARGE] = [claimSpec("1Gi"), claimSpec("2Gi")];
const RESIZE_COMMAND = `kubectl patch pvc data-db-0 data-db-1 -n shop -p '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}'`;
const NO_CLASS = { storageClassName: "" };

describe("a change of a StatefulSet's claim templates", () => {
  // Columns: title, old claim spec, new claim spec, live StorageClasses, and part of the error.
  test.each<[string, JsonObject, JsonObject, readonly JsonObject[], string]>([
    ["a larger size", SMALL, LARGE, [storageClass(true)], RESIZE_COMMAND],
    ["a larger size, with unreadable StorageClasses", SMALL, LARGE, [], RESIZE_COMMAND],
    [
      "a larger size in a StorageClass without expansion",
      SMALL,
      LARGE,
      [storageClass(false)],
      "does not allow expansion",
    ],
    [
      "a larger size without a StorageClass",
      claimSpec("1Gi", NO_CLASS),
      claimSpec("2Gi", NO_CLASS),
      [],
      "without a StorageClass cannot grow",
    ],
    ["a smaller size", LARGE, SMALL, [storageClass(true)], "cannot shrink"],
    [
      "another StorageClass",
      SMALL,
      claimSpec("2Gi", { storageClassName: "fast" }),
      [],
      'says "fast"',
    ],
    [
      "another access mode",
      SMALL,
      claimSpec("1Gi", { accessModes: ["ReadWriteMany"] }),
      [],
      "says ReadWriteMany",
    ],
    ["another volume mode", SMALL, claimSpec("1Gi", { volumeMode: "Block" }), [], "says Block"],
  ])("for %s, the change is held and the error names the claims", (...row) => {
    const [, before, after, classes, advice] = row;
    const plan = planOf(statefulSet(before), statefulSet(after), [...claims(before), ...classes]);
    expect([plan?.phase, plan?.step]).toEqual(["Stalled", undefined]);
    expect(plan?.error?.message).toContain("claims data-db-0, data-db-1 have");
    expect(plan?.error?.message).toContain(advice);
    expect(plan?.error?.message.includes("kubectl patch")).toBe(advice === RESIZE_COMMAND);
  });

  test("without permission to list claims, the error gives the resize and orphan-delete commands", () => {
    const message = planOf(statefulSet(SMALL), statefulSet(LARGE), undefined)?.error?.message;
    expect(message).toContain(RESIZE_COMMAND);
    expect(message).toContain("kubectl delete statefulset db -n shop --cascade=orphan");
  });

  // Columns: title, new manifest, live claims, and whether the pods keep running.
  test.each<[string, Manifest, readonly JsonObject[], true | undefined]>([
    ["the claims have grown", statefulSet(LARGE), claims(claimSpec("2048Mi")), true],
    ["the claims are larger still", statefulSet(LARGE), claims(claimSpec("3Gi")), true],
    ["the claims are not bound", statefulSet(LARGE), claims(SMALL, "Pending"), true],
    ["a template is renamed", statefulSet(LARGE, {}, "other"), claims(SMALL), undefined],
    ["the Service changes too", statefulSet(LARGE, { serviceName: "b" }), claims(LARGE), undefined],
  ])("when %s, the StatefulSet is recreated", (_what, after, claimsAndClasses, keepsPods) => {
    const step = planOf(statefulSet(SMALL), after, claimsAndClasses)?.step;
    expect([step?.why, step?.keepsPods]).toEqual(["recreate", keepsPods]);
  });
});

// Columns: title, live claims, and the command that the stall's message suggests.
test.each<[string, readonly JsonObject[] | undefined, string | undefined]>([
  ["smaller claims", claims(SMALL), RESIZE_COMMAND],
  [
    "smaller claims that are not bound",
    claims(SMALL, "Pending"),
    "kubectl delete pvc/data-db-0 pvc/data-db-1 pod/db-0 pod/db-1 -n shop",
  ],
  ["larger claims", claims(claimSpec("3Gi")), undefined],
  ["claims that cannot be listed", undefined, undefined],
])(
  "an applied StatefulSet with %s is stalled only if its claims are known to be too small",
  (_what, claimsAndClasses, command) => {
    const plan = planOf(statefulSet(LARGE), statefulSet(LARGE), claimsAndClasses);
    expect(plan?.phase === "Stalled").toBe(command !== undefined);
    expect(plan?.cause?.message.split("run: ")[1]).toBe(command);
  },
);
