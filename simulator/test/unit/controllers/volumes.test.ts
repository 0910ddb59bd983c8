import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { openControllerFixture } from "../../../../test/support/embedded/controller-fixture.ts";
import { pod } from "../../../../test/support/manifests/workload-manifests.ts";
import { VOLUMES } from "../../../src/kinds/model/collections.ts";

function claim(spec: JsonObject): JsonObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "data", namespace: "shop" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "2Gi" } }, ...spec },
  };
}

function volume(name: string, storage: string, spec: JsonObject = {}): JsonObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name },
    spec: {
      accessModes: ["ReadWriteOnce"],
      capacity: { storage },
      persistentVolumeReclaimPolicy: "Retain",
      hostPath: { path: "/data" },
      ...spec,
    },
  };
}

const CLAIM = { apiVersion: "v1", kind: "PersistentVolumeClaim", name: "data" };

// `phaseAndVolume` is the claim's phase and the name of its volume, with `pvc` for a provisioned
// one. `volumesAfterDelete` is the name and phase of each volume after the claim is deleted.
test.each([
  {
    name: "of the default class gets a provisioned volume, which is deleted with the claim",
    objects: [claim({})],
    phaseAndVolume: "Bound pvc",
    volumesAfterDelete: "",
  },
  {
    name: "binds the smallest volume that fits, which is retained",
    objects: [
      volume("large", "10Gi"),
      volume("fitting", "3Gi"),
      volume("small", "1Gi"),
      claim({ storageClassName: "" }),
    ],
    phaseAndVolume: "Bound fitting",
    volumesAfterDelete: "fitting Released, large Available, small Available",
  },
  {
    name: "binds the volume that it names",
    objects: [
      volume("large", "10Gi"),
      volume("fitting", "3Gi"),
      claim({ storageClassName: "", volumeName: "large" }),
    ],
    phaseAndVolume: "Bound large",
    volumesAfterDelete: "fitting Available, large Released",
  },
  {
    name: "stays pending without a class or a free volume",
    objects: [claim({ storageClassName: "" })],
    phaseAndVolume: "Pending none",
    volumesAfterDelete: "",
  },
  {
    name: "stays pending if its class is missing",
    objects: [claim({ storageClassName: "gold" })],
    phaseAndVolume: "Pending none",
    volumesAfterDelete: "",
  },
])("a claim $name", ({ objects, phaseAndVolume, volumesAfterDelete }) => {
  const cluster = openControllerFixture();
  cluster.create(...objects);
  cluster.timers.advance(2_000);
  const live = cluster.get(CLAIM);
  const volumeName = textAt(live, "spec", "volumeName")?.replace(/^pvc-.*/, "pvc") ?? "none";
  expect(`${textAt(live, "status", "phase")} ${volumeName}`).toBe(phaseAndVolume);
  cluster.remove(CLAIM);
  cluster.timers.advance(2_000);
  expect(cluster.get(CLAIM)).toBeUndefined();
  const volumes = cluster
    .list(VOLUMES)
    .map((each) => `${textAt(each, "metadata", "name")} ${textAt(each, "status", "phase")}`);
  expect(volumes.join(", ")).toBe(volumesAfterDelete);
  expect(cluster.internalErrors).toEqual([]);
});

test("a claim that a pod uses stays until the pod is gone", () => {
  const cluster = openControllerFixture();
  const volumes = [{ name: "v", persistentVolumeClaim: { claimName: "data" } }];
  cluster.create(claim({}), pod("one", { containers: [{ name: "c", image: "one:1" }], volumes }));
  cluster.timers.advance(3_000);
  cluster.remove(CLAIM);
  cluster.timers.advance(2_000);
  expect(textAt(cluster.get(CLAIM), "metadata", "deletionTimestamp")).toBeDefined();
  cluster.remove({ apiVersion: "v1", kind: "Pod", name: "one" });
  cluster.timers.advance(2_000);
  expect(cluster.get(CLAIM)).toBeUndefined();
});
