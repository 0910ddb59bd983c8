import { expect, test } from "vitest";
import { openControllerFixture } from "../../../../test/support/embedded/controller-fixture.ts";
import { pod } from "../../../../test/support/manifests/workload-manifests.ts";
import { briefPod, containers } from "../../../../test/support/rollout/test-pod.ts";

test.each([
  {
    name: "an ordinary pod",
    spec: containers("one:1"),
    seen: ["Pending main=ContainerCreating", "Running ready main=running"],
  },
  {
    name: "init containers run first",
    spec: { ...containers("one:1"), initContainers: [{ name: "init", image: "init:1" }] },
    seen: [
      "Pending init=PodInitializing main=PodInitializing",
      "Pending init=Completed main=PodInitializing",
      "Running ready init=Completed main=running",
    ],
  },
  {
    name: "a sidecar keeps running beside the other containers",
    spec: {
      ...containers("one:1"),
      initContainers: [{ name: "side", image: "side:1", restartPolicy: "Always" }],
    },
    seen: [
      "Pending side=PodInitializing main=PodInitializing",
      "Pending side=running main=PodInitializing",
      "Running ready side=running main=running",
    ],
  },
  {
    name: "an init container that fails keeps the others waiting",
    mayContinue: true,
    spec: { ...containers("one:1"), initContainers: [{ name: "init", image: "init:crash-1" }] },
    seen: [
      "Pending init=PodInitializing main=PodInitializing",
      "Pending init=CrashLoopBackOff r1 main=PodInitializing",
      "Pending init=CrashLoopBackOff r2 main=PodInitializing",
    ],
  },
  {
    name: "a broken image is pulled repeatedly",
    mayContinue: true,
    spec: containers("one:broken-1"),
    seen: [
      "Pending main=ContainerCreating",
      "Pending main=ErrImagePull",
      "Pending main=ImagePullBackOff",
      "Pending main=ErrImagePull",
    ],
  },
  {
    name: "a crashing container is restarted",
    mayContinue: true,
    spec: containers("one:crash-1"),
    seen: [
      "Pending main=ContainerCreating",
      "Running main=CrashLoopBackOff r1",
      "Running main=CrashLoopBackOff r2",
    ],
  },
  {
    name: "a failing container with restartPolicy Never fails the pod",
    spec: { ...containers("one:fail-1"), restartPolicy: "Never" },
    seen: ["Pending main=ContainerCreating", "Failed main=Error"],
  },
  {
    name: "an invalid image name",
    spec: containers("One!"),
    seen: ["Pending main=ContainerCreating", "Pending main=InvalidImageName"],
  },
  {
    name: "a missing ConfigMap for variables",
    spec: containers("one:1", { envFrom: [{ configMapRef: { name: "later" } }] }),
    seen: ["Pending main=ContainerCreating", "Pending main=CreateContainerConfigError"],
  },
  {
    name: "a missing optional reference",
    spec: containers("one:1", { envFrom: [{ configMapRef: { name: "later", optional: true } }] }),
    seen: ["Pending main=ContainerCreating", "Running ready main=running"],
  },
  {
    name: "a missing Secret for a volume",
    spec: { ...containers("one:1"), volumes: [{ name: "v", secret: { secretName: "later" } }] },
    seen: ["Pending main=ContainerCreating"],
  },
  {
    name: "a missing claim",
    spec: {
      ...containers("one:1"),
      volumes: [{ name: "v", persistentVolumeClaim: { claimName: "later" } }],
    },
    seen: ["Pending"],
  },
  {
    name: "no matching node",
    spec: { ...containers("one:1"), nodeSelector: { disk: "fast" } },
    seen: ["Pending"],
  },
])("a pod starts: $name", ({ spec, seen, mayContinue }) => {
  const cluster = openControllerFixture();
  cluster.create(pod("one", spec));
  const lines: string[] = [];
  for (let quarter = 0; quarter < 80; quarter += 1) {
    cluster.timers.pass(250);
    const line = briefPod(cluster);
    if (lines.at(-1) !== line) lines.push(line);
  }
  expect(mayContinue ? lines.slice(0, seen.length) : lines).toEqual(seen);
  expect(cluster.internalErrors).toEqual([]);
});
