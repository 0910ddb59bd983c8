import { assert, expect, test } from "vitest";
import { endRollback, requestRollback } from "../../../../src/agent/operations/rollback.ts";
import { planRollback } from "../../../../src/agent/operations/rollback-plan.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { findLastingHolds } from "../../../../src/core/report/diff/lasting-holds.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import { statefulSet } from "../../../support/manifests/immutable-objects.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { commitExactly, commitExactlyAndSync } from "../../../support/stack/whole-commits.ts";

const SERVICE = {
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "db" },
  spec: { selector: { role: "db" }, ports: [{ port: 5432 }] },
};

function database(name: string, tag: string, spec: JsonObject = {}): JsonObject {
  const template = {
    metadata: { labels: { app: name, role: "db" } },
    spec: { containers: [{ name: "db", image: `db:${tag}` }] },
  };
  return statefulSet(name, {
    replicas: 1,
    selector: { matchLabels: { app: name } },
    template,
    ...spec,
  });
}

/** Creates two volumes, and returns the part of a StatefulSet's spec that claims one until the set is deleted. */
async function createStorage({ namespace: name }: TestStack): Promise<JsonObject> {
  await admin().create({
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name },
    provisioner: "kubernetes.io/no-provisioner",
    volumeBindingMode: "WaitForFirstConsumer",
  });
  const common = { storageClassName: name, accessModes: ["ReadWriteOnce"] };
  for (const index of [0, 1]) {
    const spec = { ...common, capacity: { storage: "1Gi" }, hostPath: { path: "/data" } };
    await admin().create({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: `${name}-${index}` },
      spec,
    });
  }
  const spec = { ...common, resources: { requests: { storage: "1Gi" } } };
  return {
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec }],
    persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
  };
}

async function namesOf({ namespace }: TestStack, apiVersion: string, kind: string) {
  return (await admin().list({ apiVersion, kind, namespace })).map((each) => idOf(each).name);
}

/** The rollback to the first rollout. */
function chooseFirst({ name, reconciler }: TestStack) {
  const { records } = reconciler.rollouts;
  const request = {
    stack: name,
    records,
    to: records.at(-1)?.commit,
    reason: "test",
    nowMs: Date.now(),
  };
  const choice = chooseRollback(request);
  return choice.kind === "chosen"
    ? { request, rollback: choice.rollback }
    : assert.fail(choice.kind);
}

async function rollBack(stack: TestStack): Promise<void> {
  const { request, rollback } = chooseFirst(stack);
  await requestRollback(stack.reconciler, request, rollback);
}

describeReal("data in prunes and rollbacks", () => {
  test.concurrent("a renamed database keeps its claim until that is confirmed, and does not come back beside its successor", async ({
    onTestFinished,
    skip,
  }) => {
    requireFeature("StatefulSetAutoDeletePVC", skip);
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const storage = await createStorage(stack);
    await commitExactlyAndSync(stack, SERVICE, database("db", "1", storage));
    await commitExactly(stack, SERVICE, database("pg", "1", storage));
    const { orphans } = await stack.sync();
    expect(orphans[0]?.reason).toMatch(
      /^the claim data-db-0 would be deleted with it, and until then Service/,
    );

    await stack.commit({ "README.md": "" }, `Confirm\n\nLockstep-Confirm-Prune: ${stack.name}`);
    expect(await stack.sync()).toMatchObject({ inSync: true });
    const reader = await openTestStack({ reuseFrom: stack, registerCleanup: onTestFinished });
    const { plan = assert.fail() } = await planRollback(
      reader.reconciler,
      chooseFirst(stack).rollback,
    );
    expect(findLastingHolds([plan], () => false)).toMatchObject([{ code: "SharedService" }]);

    await rollBack(stack);
    expect(await stack.sync()).toMatchObject({ rollout: "incomplete" });
    expect(await namesOf(stack, "apps/v1", "StatefulSet")).toEqual(["pg"]);
    await admin().delete({
      apiVersion: "apps/v1",
      kind: "StatefulSet",
      namespace: stack.namespace,
      name: "pg",
    });
    stack.start();
    await eventually("db is back", async () =>
      (await namesOf(stack, "apps/v1", "StatefulSet")).includes("db"),
    );
  });

  test.concurrent("with onFailure.deletePods, a rollback gets past a pod that never became ready", async ({
    onTestFinished,
  }) => {
    const config = ["onFailure: { deletePods: true }"];
    const stack = await openTestStack({ config, registerCleanup: onTestFinished });
    await commitExactlyAndSync(stack, database("db", "1"));
    await commitExactly(stack, database("db", "broken-2"));
    await stack.sync();
    await rollBack(stack);
    stack.start();
    await stack.until(
      "the rollback is complete",
      ({ rollback, rollout }) => rollback && rollout === "complete",
    );
    const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace: stack.namespace });
    expect(JSON.stringify(pods)).not.toContain("broken-2");
  });

  test.concurrent("a Job that a rollback has pruned does not run again after resume", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const template = {
      spec: { restartPolicy: "Never", containers: [{ name: "run", image: "run:1" }] },
    };
    const job = {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name: "migrate" },
      spec: { template },
    };
    await commitExactlyAndSync(stack, configMapManifest("version", { x: "1" }));
    await commitExactlyAndSync(stack, configMapManifest("version", { x: "2" }), job);
    await rollBack(stack);
    await stack.sync();
    await endRollback(stack.reconciler);
    expect(await stack.sync()).toMatchObject({ inSync: true });
    expect(await namesOf(stack, "batch/v1", "Job")).toEqual([]);
  });
});
