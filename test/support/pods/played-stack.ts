import { assert } from "vitest";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import type { FakeStack } from "../agent/fake-stack.ts";
import type { Frame } from "./playback.ts";

/** When the recordings start by default. The in-memory cluster gives its writes the same time. */
export const RECORDING_START_MS = Date.UTC(2026, 0, 1);

/**
 * Moves the clock to a frame of a recorded Deployment, and puts its status, ReplicaSets and pods
 * into the in-memory cluster. The stack must have applied the scenario's workload.
 */
export async function showFrame(
  { cluster, clock }: Pick<FakeStack, "cluster" | "clock">,
  { rollout }: Frame,
): Promise<void> {
  await clock.advance(Math.max(0, rollout.readAtMs - clock.now()));
  const live = cluster.objects.get(objectKey(idOf(rollout.object)));
  assert.isDefined(live);
  const { object, pods, replicaSets }: RolloutStatus = JSON.parse(
    JSON.stringify(rollout).replaceAll(uidOf(rollout.object), uidOf(live)),
  );
  const keys = new Set(pods.map((pod) => objectKey(idOf(pod))));
  for (const key of cluster.objects.keys()) {
    if (key.startsWith("Pod/") && !keys.has(key)) cluster.remove(key);
  }
  for (const each of [...replicaSets, ...pods]) cluster.put(each);
  const status: JsonObject = objectAt(object, "status") ?? {};
  cluster.put({ ...live, status });
}
