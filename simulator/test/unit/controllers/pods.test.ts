import { expect, test } from "vitest";
import {
  type ControllerFixture,
  openControllerFixture,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { pod } from "../../../../test/support/manifests/workload-manifests.ts";
import {
  briefPod,
  containers,
  setImage,
  TEST_POD,
} from "../../../../test/support/rollout/test-pod.ts";
import { EVENTS } from "../../../src/kinds/model/collections.ts";

// `outcome` is the pod's phase, `ready` if it is ready, and `container=state` for each container. `r1`
// means one restart, and `gone` that the pod no longer exists.
test.each([
  {
    name: "its ConfigMap is created",
    spec: containers("one:1", { envFrom: [{ configMapRef: { name: "later" } }] }),
    change: (cluster: ControllerFixture) =>
      cluster.create({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: "later", namespace: "shop" },
      }),
    outcome: "Running ready main=running",
  },
  {
    name: "its Secret is created with the key",
    spec: containers("one:1", {
      env: [{ name: "A", valueFrom: { secretKeyRef: { name: "later", key: "a" } } }],
    }),
    change: (cluster: ControllerFixture) =>
      cluster.create({
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: "later", namespace: "shop" },
        stringData: { a: "b" },
      }),
    outcome: "Running ready main=running",
  },
  {
    name: "its Secret is created without the key",
    spec: containers("one:1", {
      env: [{ name: "A", valueFrom: { secretKeyRef: { name: "later", key: "a" } } }],
    }),
    change: (cluster: ControllerFixture) =>
      cluster.create({
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: "later", namespace: "shop" },
        stringData: { b: "b" },
      }),
    outcome: "Pending main=CreateContainerConfigError",
  },
  {
    name: "its claim is created",
    spec: {
      ...containers("one:1"),
      volumes: [{ name: "v", persistentVolumeClaim: { claimName: "later" } }],
    },
    change: (cluster: ControllerFixture) =>
      cluster.create({
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        metadata: { name: "later", namespace: "shop" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      }),
    outcome: "Running ready main=running",
  },
  {
    name: "the node gets the label that the pod selects",
    spec: { ...containers("one:1"), nodeSelector: { disk: "fast" } },
    change: (cluster: ControllerFixture) =>
      cluster.patch(
        { apiVersion: "v1", kind: "Node", name: "embedded" },
        { metadata: { labels: { disk: "fast" } } },
      ),
    outcome: "Running ready main=running",
  },
  {
    name: "its image is corrected",
    spec: containers("one:broken-1"),
    change: (cluster: ControllerFixture) => setImage(cluster, "one:2"),
    outcome: "Running ready main=running",
  },
  {
    name: "the image of a running pod is changed",
    spec: containers("one:1"),
    change: (cluster: ControllerFixture) => setImage(cluster, "one:2"),
    outcome: "Running ready main=running r1",
  },
  {
    name: "it is deleted",
    spec: containers("one:1"),
    change: (cluster: ControllerFixture) => cluster.remove(TEST_POD),
    outcome: "gone",
  },
  {
    name: "it is deleted with a grace period of 0",
    spec: containers("one:1"),
    change: (cluster: ControllerFixture) => cluster.remove(TEST_POD, { gracePeriodSeconds: 0 }),
    outcome: "gone",
  },
  {
    name: "it is deleted before it was scheduled",
    spec: { ...containers("one:1"), nodeSelector: { disk: "fast" } },
    change: (cluster: ControllerFixture) => cluster.remove(TEST_POD),
    outcome: "gone",
  },
  {
    name: "it is deleted, and a finalizer holds it",
    spec: containers("one:1"),
    change: (cluster: ControllerFixture) => {
      cluster.patch(TEST_POD, { metadata: { finalizers: ["example.org/hold"] } });
      cluster.remove(TEST_POD);
    },
    outcome: "Failed main=Error",
  },
])("a pod is $outcome after $name", ({ spec, change, outcome }) => {
  const cluster = openControllerFixture();
  cluster.create(pod("one", spec));
  cluster.timers.advance(3_000);
  change(cluster);
  cluster.timers.advance(3_000);
  expect(briefPod(cluster)).toBe(outcome);
  expect(cluster.internalErrors).toEqual([]);
});

test("a cordoned node gets no pods, and an Event explains why", () => {
  const cluster = openControllerFixture();
  const node = { apiVersion: "v1", kind: "Node", name: "embedded" };
  cluster.patch(node, { spec: { unschedulable: true } });
  cluster.create(pod("one"));
  cluster.timers.advance(2_000);
  expect(briefPod(cluster)).toBe("Pending");
  expect(cluster.list(EVENTS).map((each) => each["message"])).toEqual([
    "0/1 nodes are available: 1 node(s) were unschedulable. preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.",
  ]);
  cluster.patch(node, { spec: { unschedulable: null } });
  cluster.timers.advance(2_000);
  expect(briefPod(cluster)).toBe("Running ready main=running");
});
