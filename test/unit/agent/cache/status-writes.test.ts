import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const WEB = keyFrom("Deployment.apps/shop/web");
const READY = {
  observedGeneration: 1,
  conditions: [
    { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable" },
    { type: "Available", status: "True" },
  ],
};
const MANIFEST = `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 0
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: "web:1.0.0" }] }
`;

/** Runs a stack with one ready Deployment. */
async function runReadyStack(otherFiles: Record<string, string> = {}) {
  const fake = openFakeStack();
  fake.source.commit({ "web.yaml": MANIFEST, ...otherFiles });
  const running = runFakeStack(fake);
  function live(): JsonObject {
    return fake.cluster.objects.get(WEB) ?? {};
  }
  async function writeStatus(fields: JsonObject, object = live()): Promise<void> {
    const resourceVersion = String(Number(resourceVersionOf(object)) + 1);
    const metadata = { ...objectAt(object, "metadata"), resourceVersion };
    fake.cluster.put({ ...object, metadata, status: { ...READY, ...fields } });
    await fake.clock.advance(100);
  }
  await fake.clock.advance(10_000);
  await writeStatus({});
  await fake.clock.advance(10_000);
  const passesBefore = running.passCount();
  return {
    ...fake,
    running,
    live,
    writeStatus,
    newPassCount: () => running.passCount() - passesBefore,
  };
}

// `collisionCount` serves as a status field that does not affect health.
test("status updates that leave an object healthy start no pass, but reach the cache", async () => {
  const { clock, live, newPassCount, reconciler, writeStatus } = await runReadyStack();
  for (let count = 1; count <= 10; count += 1) await writeStatus({ collisionCount: count });
  await clock.advance(30_000);
  expect(newPassCount()).toBe(0);
  expect(reconciler.cache.rollouts?.get(WEB)?.object).toEqual(live());
});

test("during a rollout, only progress starts a pass", async () => {
  const { clock, newPassCount, writeStatus } = await runReadyStack();
  await writeStatus({ replicas: 2 });
  await clock.advance(10_000);
  const passCount = newPassCount();
  for (let count = 1; count <= 10; count += 1) {
    await writeStatus({ replicas: 2, collisionCount: count });
  }
  expect(newPassCount()).toBe(passCount);
  await writeStatus({ replicas: 1 });
  expect(newPassCount()).toBe(passCount + 1);
});

test("a status write of a pod that the stack does not own starts no pass", async () => {
  const { clock, cluster, newPassCount } = await runReadyStack();
  const metadata = { name: "other", namespace: "shop", uid: "p", resourceVersion: "900" };
  const pod = { apiVersion: "v1", kind: "Pod", metadata, status: { phase: "Pending" } };
  cluster.put(pod);
  await clock.advance(10_000);
  const passCount = newPassCount();
  cluster.put({
    ...pod,
    metadata: { ...metadata, resourceVersion: "901" },
    status: { phase: "Running" },
  });
  await clock.advance(10_000);
  expect(newPassCount()).toBe(passCount);
});

test("a status update that makes an object unhealthy, or healthy again, is reported at once", async () => {
  const { reconciler, writeStatus } = await runReadyStack();
  await writeStatus({ collisionCount: 1 });
  // The spec asks for 0 replicas, so a remaining pod makes the Deployment unhealthy.
  await writeStatus({ replicas: 1 });
  expect(reconciler.status.inSync).toBe(false);
  await writeStatus({});
  expect(reconciler.status.inSync).toBe(true);
});

test("an edit that comes with a status update is reverted at once", async () => {
  const { live, writeStatus } = await runReadyStack();
  const edited = editObject(live(), "kubectl-edit", { metadata: { labels: { added: "1" } } });
  await writeStatus({ collisionCount: 1 }, edited);
  expect(objectAt(live(), "metadata", "labels")).not.toHaveProperty("added");
});

test("a heartbeat starts no pass in a stack that is not in sync", async () => {
  const held = configMapText("held", "1", "{ lockstep.dev/after: ConfigMap/shop/missing@exists }");
  const { newPassCount, reconciler, writeStatus } = await runReadyStack({ "held.yaml": held });
  await writeStatus({ collisionCount: 1 });
  expect(reconciler.status.inSync).toBe(false);
  expect(newPassCount()).toBe(0);
});
