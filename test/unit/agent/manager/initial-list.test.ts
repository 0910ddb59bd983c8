import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

test("a commit made during the initial list is applied without another event", async () => {
  const previousAgent = openFakeStack();
  const { cluster, source, clock } = previousAgent;
  source.commit({ "a.yaml": configMapText("a", "1") });
  await previousAgent.reconciler.source.fetch();
  await previousAgent.reconciler.pass();

  cluster.isListing = true;
  const fake = openFakeStack({ reuseFrom: previousAgent });
  runFakeStack(fake);
  await clock.advance(100);
  const revision = source.commit({ "a.yaml": configMapText("a", "2") });
  await clock.advance(100);
  expect(fake.reconciler.source.tip).toBe(revision);
  cluster.catchUp();
  await clock.advance(2_000);

  expect(fake.reconciler.status).toMatchObject({ revision, inSync: true });
  expect(cluster.objects.get(keyFrom("ConfigMap/shop/a"))?.["data"]).toEqual({ x: "2" });
});
