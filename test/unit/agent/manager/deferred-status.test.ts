import { expect, test, vi } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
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

test("a slow pass does not store the deferred status of a child that has stored none", async () => {
  const agent = await runParent({});
  const { clock, cluster } = agent;
  cluster.onRequest = (line) => {
    // Each pass reads this before it plans.
    if (line === "apply ConfigMap/web/a") {
      const { source } = agent.stackOf("web");
      vi.spyOn(source, "readGeneratedState").mockImplementationOnce(
        async () => new Promise((resolve) => void clock.after(3_000, resolve)),
      );
    }
  };
  await agent.push({ "apps/web/a.yaml": configMapText("a", "1") });
  await clock.advance(5_000);
  const writes = cluster.requests.filter((line) => line === "apply ConfigMap/agents/lockstep-web");
  expect([writes.length, agent.statusOf("web")?.inSync]).toEqual([2, true]);
});

test("a deferred status is stored although its first write fails", async () => {
  const agent = runFakeManager();
  const { clock, cluster, repository } = agent;
  repository("shop").commit({ "a.yaml": configMapText("a", "1") });
  await agent.install({ shop: {} });
  repository("shop").commit({ "a.yaml": configMapText("a", "2") });
  await clock.advance(500);
  expect(stateText(cluster, "shop", "status.json")).toContain('"inSync":false');
  cluster.onRequest = () => {
    cluster.onRequest = () => undefined;
    throw new ClusterError("unreachable", "down");
  };
  await clock.advance(2_000);
  expect(stateText(cluster, "shop", "status.json")).toContain('"inSync":true');
});
