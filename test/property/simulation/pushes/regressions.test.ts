import { expect, test } from "vitest";
import { playPushes } from "./scenario.ts";

test.each([
  [100, "a commit is blamed if its workload crashes after the rollout has failed for another"],
  [143, "a ConfigMap's commit is not blamed for a workload that reads it and already crashes"],
  [153, "a parent's commit stays failed after a rollout for a child has succeeded"],
  [186, "a commit stays failed if a revert of its revert brings it back"],
])("seed %i: %s", async (seed) => {
  expect((await playPushes(seed)).violations).toEqual([]);
});
