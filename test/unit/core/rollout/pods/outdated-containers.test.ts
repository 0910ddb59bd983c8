import { expect, test } from "vitest";
import { assessHealth } from "../../../../../src/core/rollout/health/health.ts";
import { briefVerdict, rolloutStatusOf } from "../../../../support/rollout/builders.ts";

const WRITTEN_AT = "2026-01-01T12:00:00Z";
const RUNNING = { running: { startedAt: "2026-01-01T11:00:00Z" } };

/** A Ready Pod whose spec was changed to `tool:2` while its container ran `tool:1`. */
function verdictOf({ image = "tool:2", status = {}, metadata = {}, isSidecar = false }): string {
  const specs = [{ name: "tool", image, ...(isSidecar && { restartPolicy: "Always" }) }];
  const statuses = [{ name: "tool", image: "tool:1", ready: true, state: RUNNING, ...status }];
  const managedFields = [{ manager: "lockstep", time: WRITTEN_AT, fieldsV1: { "f:spec": {} } }];
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "x", namespace: "n", generation: 2, managedFields, ...metadata },
    spec: { [isSidecar ? "initContainers" : "containers"]: specs },
    status: {
      phase: "Running",
      observedGeneration: 2,
      conditions: [{ type: "Ready", status: "True" }],
      [isSidecar ? "initContainerStatuses" : "containerStatuses"]: statuses,
    },
  };
  return briefVerdict(assessHealth(rolloutStatusOf(pod)));
}

test.each([
  ["its tag has changed", {}],
  ["a sidecar's tag has changed", { isSidecar: true }],
  [
    "it started in the second of the change",
    { status: { state: { running: { startedAt: WRITTEN_AT } } } },
  ],
])("a Pod is not ready while the old container runs: %s", (_, change) => {
  expect(verdictOf(change)).toBe("RollingOut: container tool still runs tool:1, not tool:2");
});

test("a Pod is not ready while a container runs another digest", () => {
  const status = { image: "sha256:cc", imageID: "docker.io/library/tool@sha256:aa" };
  expect(verdictOf({ image: "tool@sha256:bb", status })).toMatch(/^RollingOut: container tool/);
});

test.each([
  ["the node adds the registry", { status: { image: "docker.io/library/tool:2" } }],
  [
    "the node adds the default tag",
    { image: "hub:5000/tool", status: { image: "hub:5000/tool:latest" } },
  ],
  ["the node knows no tag", { status: { image: "sha256:cc" } }],
  [
    "it runs the pinned digest",
    { image: "tool:2@sha256:bb", status: { imageID: "tool@sha256:bb" } },
  ],
  [
    "it has restarted since the change",
    { status: { state: { running: { startedAt: "2026-01-01T12:00:01Z" } } } },
  ],
  ["the spec has never changed", { metadata: { generation: 1 } }],
  ["the server counts no generations", { metadata: { generation: undefined } }],
  [
    "a controller owns it",
    { metadata: { ownerReferences: [{ kind: "CloneSet", uid: "c", controller: true }] } },
  ],
])("a Pod is ready although its status has another image name: %s", (_, change) => {
  expect(verdictOf(change)).toBe("ok");
});
