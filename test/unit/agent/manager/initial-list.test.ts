import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

test("a commit made during the initial list is applied without another event", async () => {
  const earlier = openFakeStack();
  const { cluster, source, clock } = earlier;
  source.commit({ "a.yaml": configMapText("a", "1") });
  await earlier.stack.source.fetch();
  await earlier.stack.pass();

  cluster.isListing = true;
  const fake = openFakeStack({ like: earlier });
  runFakeStack(fake);
  await clock.pass(100);
  const revision = source.commit({ "a.yaml": configMapText("a", "2") });
  await clock.pass(100);
  expect(fake.stack.source.tip).toBe(revision);
  cluster.catchUp();
  await clock.pass(2_000);

  expect(fake.stack.status).toMatchObject({ revision, inSync: true });
  expect(cluster.objects.get(keyFrom("ConfigMap/shop/a"))?.["data"]).toEqual({ x: "2" });
});
