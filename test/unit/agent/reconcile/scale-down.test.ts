import { expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { numberAt } from "../../../../src/core/model/object/json.ts";
import { findConfirmation } from "../../../../src/core/state/status/actions.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const KEY = keyFrom("StatefulSet.apps/shop/db");

async function runDatabase(whenScaled: string) {
  const fake = openFakeStack({});
  const { clock, cluster, source } = fake;
  function commit(replicas: number) {
    const spec = { replicas, persistentVolumeClaimRetentionPolicy: { whenScaled } };
    const body = { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "db" }, spec };
    source.commit({ "db.yaml": JSON.stringify(body) });
  }
  commit(3);
  runFakeStack(fake);
  await clock.advance(5_000);
  return {
    ...fake,
    commit,
    replicas: () => numberAt(cluster.objects.get(KEY), "spec", "replicas"),
    async scale(this: void, replicas: number, readyReplicas: number) {
      const scaled = editObject(cluster.objects.get(KEY), "kubectl-edit", { spec: { replicas } });
      cluster.put(withStatus(scaled, { readyReplicas }));
      await clock.advance(5_000);
    },
  };
}

test("a revert that would delete the claims of ready pods waits for a confirmation", async () => {
  const { clock, reconciler, replicas, scale } = await runDatabase("Delete");
  await scale(5, 5);
  expect(replicas()).toBe(5);
  expect(reconciler.status.objects[0].blockers).toMatchObject([{ reason: "RemovesClaims" }]);

  await confirmPrune(reconciler, findConfirmation(reconciler.status)?.commit ?? "none");
  await clock.advance(5_000);
  expect(replicas()).toBe(3);
});

test.each([
  ["the added pods are not ready yet", "Delete", 3],
  ["the claims are retained", "Retain", 5],
])("scaling is reverted unasked if %s", async (_, whenScaled, readyReplicas) => {
  const { replicas, scale } = await runDatabase(whenScaled);
  await scale(5, readyReplicas);
  expect(replicas()).toBe(3);
});

test("a commit lowers the count unasked", async () => {
  const { clock, commit, replicas, scale } = await runDatabase("Delete");
  await scale(3, 3);
  commit(1);
  await clock.advance(5_000);
  expect(replicas()).toBe(1);
});
