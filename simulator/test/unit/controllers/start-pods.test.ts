import { expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { openControllerFixture } from "../../../../test/support/embedded/controller-fixture.ts";
import { pod } from "../../../../test/support/manifests/workload-manifests.ts";
import { briefPod, containers } from "../../../../test/support/rollout/test-pod.ts";

// Each entry of `states` is the pod's phase, `ready` if it is ready, and `container=state` for each
// container. `r1` means one restart. With `mayContinue`, more states may follow those listed.
test.each([
  {
    name: "an ordinary pod",
    spec: containers("one:1"),
    states: ["Pending main=ContainerCreating", "Running ready main=running"],
  },
  {
    name: "init containers run first",
    spec: { ...containers("one:1"), initContainers: [{ name: "init", image: "init:1" }] },
    states: [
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
    states: [
      "Pending side=PodInitializing main=PodInitializing",
      "Pending side=running main=PodInitializing",
      "Running ready side=running main=running",
    ],
  },
  {
    name: "an init container that fails keeps the others waiting",
    mayContinue: true,
    spec: { ...containers("one:1"), initContainers: [{ name: "init", image: "init:crash-1" }] },
    states: [
      "Pending init=PodInitializing main=PodInitializing",
      "Pending init=CrashLoopBackOff r1 main=PodInitializing",
      "Pending init=CrashLoopBackOff r2 main=PodInitializing",
    ],
  },
  {
    name: "a broken image is pulled repeatedly",
    mayContinue: true,
    spec: containers("one:broken-1"),
    states: [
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
    states: [
      "Pending main=ContainerCreating",
      "Running main=CrashLoopBackOff r1",
      "Running main=CrashLoopBackOff r2",
    ],
  },
  {
    name: "a failing container with restartPolicy Never fails the pod",
    spec: { ...containers("one:fail-1"), restartPolicy: "Never" },
    states: ["Pending main=ContainerCreating", "Failed main=Error"],
  },
  {
    name: "an invalid image name",
    spec: containers("One!"),
    states: ["Pending main=ContainerCreating", "Pending main=InvalidImageName"],
  },
  {
    name: "a missing ConfigMap for variables",
    spec: containers("one:1", { envFrom: [{ configMapRef: { name: "later" } }] }),
    states: ["Pending main=ContainerCreating", "Pending main=CreateContainerConfigError"],
  },
  {
    name: "a missing optional reference",
    spec: containers("one:1", { envFrom: [{ configMapRef: { name: "later", optional: true } }] }),
    states: ["Pending main=ContainerCreating", "Running ready main=running"],
  },
  {
    name: "a missing Secret for a volume",
    spec: { ...containers("one:1"), volumes: [{ name: "v", secret: { secretName: "later" } }] },
    states: ["Pending main=ContainerCreating"],
  },
  {
    name: "a missing claim",
    spec: {
      ...containers("one:1"),
      volumes: [{ name: "v", persistentVolumeClaim: { claimName: "later" } }],
    },
    states: ["Pending"],
  },
  {
    name: "no matching node",
    spec: { ...containers("one:1"), nodeSelector: { disk: "fast" } },
    states: ["Pending"],
  },
])("a new pod goes through the expected states: $name", ({ spec, states, mayContinue }) => {
  const cluster = openControllerFixture();
  cluster.create(pod("one", spec));
  const observedStates: string[] = [];
  for (let quarterSecond = 0; quarterSecond < 80; quarterSecond += 1) {
    cluster.timers.advance(250);
    const state = briefPod(cluster);
    if (observedStates.at(-1) !== state) observedStates.push(state);
  }
  expect(mayContinue ? observedStates.slice(0, states.length) : observedStates).toEqual(states);
  expect(cluster.internalErrors).toEqual([]);
});

test("a running pod crashes as often as its annotation says, and is ready again", () => {
  const cluster = openControllerFixture();
  const annotations = { "simulator.lockstep.dev/crashes": "2" };
  const plain = pod("one", containers("one:1"));
  cluster.create({ ...plain, metadata: { ...objectAt(plain, "metadata"), annotations } });
  cluster.timers.advance(20_000);
  expect(briefPod(cluster)).toBe("Running ready main=running r2");
});
