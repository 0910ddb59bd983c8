import { expect, test } from "vitest";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, stateText } from "../../../support/agent/pins.ts";

test("a slow pass does not keep a stored 'in sync' that the rate limit has left in place", async () => {
  const agent = runFakeManager();
  const { clock, cluster, repository, statusOf } = agent;
  const git = repository("shop");
  function isStoredInSync(): boolean {
    return stateText(cluster, "shop", "status.json").includes('"inSync":true');
  }
  git.commit({ "a.yaml": configMapText("a", "1") });
  await agent.install({ shop: {} });
  git.commit({ "a.yaml": configMapText("a", "2") });
  await clock.advance(1_200);
  requestRollback(cluster, "shop", clock.now());
  await clock.advance(200);
  expect([statusOf("shop")?.inSync, isStoredInSync()]).toEqual([false, true]);

  git.onRequest = async (line) => {
    if (line === "blob") await new Promise<void>((resolve) => void clock.after(7_000, resolve));
  };
  git.commit({ "a.yaml": configMapText("a", "3") });
  await clock.advance(1_500);
  const wasStoredInSync = isStoredInSync();
  await clock.advance(20_000);
  expect([wasStoredInSync, isStoredInSync()]).toEqual([false, true]);
});
