import { expect, test } from "vitest";
import { readStatusWithLiveness } from "../../../../src/agent/operations/status.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";

test("a stored status is not in sync once the rollout of another commit has begun", async () => {
  const { reconciler, source, cluster, clock } = openFakeStack();
  async function push(value: string): Promise<string> {
    const commit = source.commit({ "a.yaml": configMapText("a", value) });
    await reconciler.source.fetch();
    return commit;
  }
  await push("1");
  for (let count = 0; count < 3; count += 1) {
    await clock.advance(5_000);
    await reconciler.pass();
  }
  expect(await readStatusWithLiveness(reconciler)).toMatchObject({ inSync: true });

  const tip = await push("2");
  let statusDuringWrite;
  cluster.onRequest = async (line) => {
    if (line !== "apply ConfigMap/shop/a") return;
    statusDuringWrite = await readStatusWithLiveness(reconciler);
  };
  await reconciler.pass();
  expect(statusDuringWrite).toMatchObject({ inSync: false, reconciling: true, tip });
});
