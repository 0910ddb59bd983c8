import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { expireLease } from "../../../support/agent/leadership.ts";
import { pass } from "../../../support/agent/proposal-fixture.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const STATE_WRITE = "apply ConfigMap/agents/lockstep-shop";

test.each([
  "create Secret/agents/lockstep-shop-inputs",
  STATE_WRITE,
  "patch ConfigMap/shop/a",
  "event DriftReverted ConfigMap/shop/a",
])("the request `%s` is not sent if the Lease expires while it is queued", async (request) => {
  const fake = openFakeStack({ config: ["substitute: { vars: { X: b } }"] });
  const { cluster, reconciler } = fake;
  cluster.onQueued = (line) => {
    if (line === request) expireLease(reconciler);
  };
  fake.source.commit({ "a.yaml": configMapText("a", "${X}") });
  await pass(fake);
  await pass(fake);
  const live = cluster.objects.get(keyFrom("ConfigMap/shop/a"));
  if (live !== undefined) cluster.put(editObject(live, "kubectl-edit", { data: { added: "1" } }));
  await pass(fake);

  expect(reconciler.health.holdsLease).toBe(false);
  expect(cluster.requests).not.toContain(request);
});

test("a delete is not sent if the Lease expires while it is queued", async () => {
  const fake = openFakeStack();
  const { cluster, reconciler } = fake;
  cluster.onQueued = (line) => {
    if (line === "delete ConfigMap/shop/b") expireLease(reconciler);
  };
  fake.source.commit({ "a.yaml": configMapText("a", "1"), "b.yaml": configMapText("b", "1") });
  await pass(fake);
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  await pass(fake);
  await pass(fake);

  expect(reconciler.health.holdsLease).toBe(false);
  expect(cluster.objects.has(keyFrom("ConfigMap/shop/b"))).toBe(true);
});

test("a status that is replaced while its write is queued is not stored", async () => {
  const { cluster, reconciler } = openFakeStack();
  let status = "outdated";
  cluster.onQueued = (line) => {
    if (line === STATE_WRITE) status = "current";
  };
  cluster.namespaces.add("agents");
  await reconciler.state.write(() => ({ status }));
  expect(reconciler.state.current?.content.status).toBe("current");
  expect(cluster.writes()).toEqual([STATE_WRITE]);
});
