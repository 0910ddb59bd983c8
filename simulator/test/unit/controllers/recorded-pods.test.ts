import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { listContainers } from "../../../../src/core/rollout/pods/containers.ts";
import { openControllerFixture } from "../../../../test/support/embedded/controller-fixture.ts";
import { playRecording } from "../../../../test/support/pods/playback.ts";
import { RECORDED_IMAGE, SCENARIOS } from "../../../../test/support/pods/scenarios.ts";
import { PODS } from "../../../src/kinds/model/collections.ts";

function summarize(pod: JsonObject | undefined): unknown {
  return {
    phase: textAt(pod, "status", "phase"),
    conditions: listAt(pod, "status", "conditions")
      .map((each) =>
        ["type", "status", "reason", "message"].map((key) => textAt(each, key)).join(" "),
      )
      .toSorted(),
    containers: listContainers(pod ?? {}).map(({ name, state, isHealthy, imageId }) => ({
      name,
      isHealthy,
      state: state.replace("ErrImagePull", "ImagePullBackOff"),
      repository: imageId.split("@")[0],
    })),
  };
}

// The simulator takes from a container's image tag how it behaves.
test.each([
  ["sidecar", "web", "1.4.0"],
  ["job-sidecar", "migrate", "1.4.0"],
  ["job-failure", "migrate", "fail-1"],
  ["job-sidecar-wrong-image", "migrate", "broken-1"],
  ["job-sidecar-crash", "proxy", "crash-1"],
  ["crash-at-start", "web", "crash-1"],
] as const)("a simulated pod ends up like the real one in %s", (name, container, tag) => {
  const cluster = openControllerFixture();
  const image = RECORDED_IMAGE.replace("1.4.0", tag);
  const workload = JSON.stringify(SCENARIOS[name].workload, (_, value) =>
    value?.name === container && "image" in value ? { ...value, image } : value,
  );
  const { metadata, ...rest } = JSON.parse(workload);
  cluster.create({ ...rest, metadata: { ...metadata, namespace: "default" } });
  cluster.timers.advance(60_000);
  const real = playRecording(name)
    .map(({ rollout }) => rollout.pods[0])
    .filter((pod) => objectAt(pod, "status"));
  // A real container in a crash loop keeps changing its state, so any of the last states may match.
  expect(real.slice(-6).map(summarize)).toContainEqual(summarize(cluster.list(PODS)[0]));
  expect(cluster.internalErrors).toEqual([]);
});
