import { expect, test } from "vitest";
import { RolloutStatuses } from "../../../../src/agent/cache/rollout-statuses.ts";

test("a claim's status changes once its StorageClass is known to be missing", () => {
  const statuses = new RolloutStatuses({
    ports: { clock: { now: () => 0 } },
    rules: { health: new Map() },
  });
  const key = "PersistentVolumeClaim/shop/data";
  const object = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "data" } };
  const changes = [undefined, [], []].map((related) =>
    statuses.update(key, { object, pods: [], replicaSets: [], related }, []),
  );
  expect(changes).toEqual([true, true, false]);
});
