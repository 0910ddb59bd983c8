import { expect, test } from "vitest";
import {
  findWaveOwners,
  waveOwnerRemovalPatch,
} from "../../../../../src/core/rollout/restart/wave-owners.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

/**
 * The owner reference that Wave adds to a Secret or ConfigMap for each workload that uses it. Wave
 * is a controller that restarts pods when their configuration changes.
 */
const WAVE_OWNER =
  "{ apiVersion: apps/v1, kind: Deployment, name: web, uid: u1, blockOwnerDeletion: true, controller: false }";

function objectOwnedBy(...owners: readonly string[]): ReturnType<typeof yaml> {
  return yaml(`{ metadata: { resourceVersion: "7", ownerReferences: [${owners.join(", ")}] } }`);
}

test.each([
  ["in Wave's form", WAVE_OWNER, ["u1"]],
  ["of a StatefulSet", WAVE_OWNER.replace("Deployment", "StatefulSet"), ["u1"]],
  ["of another kind", WAVE_OWNER.replace("Deployment", "ReplicaSet"), []],
  ["of another version", WAVE_OWNER.replace("apps/v1", "apps/v1beta1"), []],
  ["that is a controller", WAVE_OWNER.replace("controller: false", "controller: true"), []],
  ["without the controller field", WAVE_OWNER.replace(", controller: false", ""), []],
  ["that does not block deletion", WAVE_OWNER.replace("Deletion: true", "Deletion: false"), []],
  ["with more fields", WAVE_OWNER.replace("{ ", "{ more: 1, "), []],
])("whether an owner reference %s counts as written by wave-k8s/wave", (_, owner, uids) => {
  expect(findWaveOwners(objectOwnedBy(owner)).map(({ uid }) => uid)).toEqual(uids);
});

test("removes only the given owners, keeps the order of the rest, and guards by resourceVersion", () => {
  const [otherOwner, controllerOwner] = [
    WAVE_OWNER.replaceAll("u1", "u2"),
    WAVE_OWNER.replace("controller: false", "controller: true"),
  ];
  const source = objectOwnedBy(otherOwner, WAVE_OWNER, controllerOwner);
  expect(waveOwnerRemovalPatch(source, new Set(["u1"]))).toEqual([
    {
      op: "replace",
      path: "/metadata/ownerReferences",
      value: [yaml(otherOwner), yaml(controllerOwner)],
    },
    { op: "replace", path: "/metadata/resourceVersion", value: "7" },
  ]);
});

test("removes the list with its last owner", () => {
  expect(waveOwnerRemovalPatch(objectOwnedBy(WAVE_OWNER), new Set(["u1"]))[0]).toEqual({
    op: "remove",
    path: "/metadata/ownerReferences",
  });
});
