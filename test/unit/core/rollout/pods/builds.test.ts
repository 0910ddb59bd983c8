import { expect, test } from "vitest";
import { trimPod } from "../../../../../src/adapters/kubernetes/watch/cached-object.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { hasSameRollout } from "../../../../../src/core/rollout/gates/status-update.ts";
import { findMixedImages } from "../../../../../src/core/rollout/pods/builds.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { FakeHookStack } from "../../../../support/agent/fake-hook-stack.ts";
import { workload } from "../../../../support/rollout/builders.ts";

const [A, B] = [`sha256:${"a".repeat(64)}`, `sha256:${"b".repeat(64)}`];

interface PodBuild {
  readonly id: string;
  readonly image?: string;
  readonly node?: string;
  readonly runtime?: string;
  readonly role?: "init" | "sidecar";
  readonly revision?: "old";
  readonly isTerminating?: boolean;
}

function rolloutWith(...builds: readonly PodBuild[]): RolloutStatus {
  const rollout = workload("StatefulSet", "1.0.0", {
    pods: builds.map((each) => ({ ...each, version: "1.0.0" })),
  });
  const pods = builds.map(
    ({ id, image = "shop:1.0.0", runtime = "containerd", role, node }, index): JsonObject => {
      const container = {
        name: "app",
        image,
        ...(role === "sidecar" && { restartPolicy: "Always" }),
      };
      const statuses = [{ name: "app", imageID: id, containerID: `${runtime}://c${index}` }];
      return trimPod({
        ...rollout.pods[index],
        spec: {
          nodeName: node ?? `node-${index}`,
          [role ? "initContainers" : "containers"]: [container],
        },
        status: {
          phase: "Running",
          [role ? "initContainerStatuses" : "containerStatuses"]: statuses,
        },
      });
    },
  );
  return { ...rollout, pods };
}

const [FIRST, SECOND] = [{ id: `shop@${A}` }, { id: `shop@${B}` }];

test.each<[string, number, PodBuild, PodBuild]>([
  ["two digests", 1, FIRST, SECOND],
  ["one digest", 0, FIRST, FIRST],
  ["one digest under two names", 0, FIRST, { id: `docker-pullable://mirror.example/shop@${A}` }],
  ["two digests under two names", 1, FIRST, { id: `mirror.example/shop@${B}` }],
  ["two tags", 0, FIRST, { ...SECOND, image: "shop:1.0.1" }],
  ["a digest in the spec", 0, { ...FIRST, image: `shop@${A}` }, { ...SECOND, image: `shop@${A}` }],
  ["a container that has not started", 0, FIRST, { id: "" }],
  ["a terminating pod", 0, FIRST, { ...SECOND, isTerminating: true }],
  ["a pod that a restart is about to replace", 0, FIRST, { ...SECOND, revision: "old" }],
  ["sidecars", 1, { ...FIRST, role: "sidecar" }, { ...SECOND, role: "sidecar" }],
  [
    "init containers, which no longer run",
    0,
    { ...FIRST, role: "init" },
    { ...SECOND, role: "init" },
  ],
  ["CRI-O on two nodes", 0, { ...FIRST, runtime: "cri-o" }, { ...SECOND, runtime: "cri-o" }],
  ["CRI-O beside containerd", 0, FIRST, { ...SECOND, runtime: "cri-o" }],
  [
    "CRI-O on one node",
    1,
    { ...FIRST, runtime: "cri-o", node: "a" },
    { ...SECOND, runtime: "cri-o", node: "a" },
  ],
  ["local image ids on two nodes", 0, { id: A }, { id: B }],
  ["local image ids on one node", 1, { id: A, node: "a" }, { id: B, node: "a" }],
  [
    "a local image id beside a repository's digest",
    0,
    { id: A, node: "a" },
    { ...SECOND, node: "a" },
  ],
])("with %s, %i tags stand for several builds", (_, count, first, second) => {
  expect(findMixedImages(rolloutWith(first, second))).toHaveLength(count);
});

test("a container that restarts with another build calls for a pass", () => {
  const [before, after] = [rolloutWith(FIRST, FIRST, FIRST), rolloutWith(FIRST, FIRST, SECOND)];
  expect(hasSameRollout(before, after, new Map())).toBe(false);
});

test("the status names the pods of each build, stays in sync, and drops the warning when they agree", async () => {
  const stack = new FakeHookStack();
  const { object, pods } = rolloutWith(FIRST, FIRST, SECOND);
  const manifest = {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "x" },
    spec: objectAt(object, "spec") ?? {},
  };
  stack.commit(manifest);
  await stack.passes(1);
  const live = stack.find(manifest);
  function putPods(list: readonly JsonObject[]): void {
    for (const pod of list) {
      stack.cluster.put(JSON.parse(JSON.stringify(pod).replace("uid-x", live.metadata.uid)));
    }
  }
  stack.setStatus(live, { ...objectAt(object, "status"), observedGeneration: 1 });
  putPods(pods);
  await stack.sync();
  expect(stack.reconciler.status.lints.map(({ what }) => what)).toEqual([
    "the pods of StatefulSet.apps/shop/x run different builds of shop:1.0.0: sha256:aaaaaaaaaaaa (x-0, x-1), sha256:bbbbbbbbbbbb (x-2); give each build its own tag, or pin a digest",
  ]);
  putPods(rolloutWith(SECOND, SECOND, SECOND).pods);
  expect(await stack.sync()).toEqual([]);
  expect(stack.reconciler.status.lints).toEqual([]);
});
