import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";

/** `db` has crashed twice, after runs of 50 seconds, and must stay up for 90 seconds more. */
async function startRecovering(shop: JsonObject = {}) {
  const agent = await runReleasingParent(shop);
  await agent.wait(20);
  await agent.deploy(release({ db: "2.0.0" }), 20);
  agent.node.crash("db");
  await agent.wait(52);
  agent.node.crash("db");
  await agent.wait(20);
  return agent;
}

test("a recovering workload holds dependents in both stacks, also after a takeover, and then all goes on without a rollback", async () => {
  const agent = await startRecovering({ gates: { progressDeadline: "20s" } });
  await agent.deploy(release({ api: "2.0.0", web: "2.0.0" }), 30);
  await agent.interrupt(1);
  await agent.wait(35);
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
  expect(agent.statusOf("shop")?.objects[0]?.recovering).toBe(true);
  await agent.wait(30);
  expect(agent.tags()).toBe("2.0.0 2.0.0 2.0.0");
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a recovery writes nothing while it lasts", async () => {
  const agent = await startRecovering();
  // The outage names the container for a minute after its restart.
  await agent.wait(55);
  const before = agent.cluster.requests.length;
  await agent.wait(30);
  expect(agent.statusOf("shop")?.inSync).toBe(false);
  expect(agent.cluster.requests.slice(before)).toEqual([]);
});

test.each([
  { stack: "shop" },
  { apiVersion: "apps/v1", kind: "StatefulSet", namespace: "shop", name: "db" },
])("a health check of %j waits for its recovery past the deadline", async (check) => {
  const agent = await startRecovering();
  const gates = { healthChecks: [check], progressDeadline: "20s" };
  const settings = { source: { path: "late" }, namespace: "shop", gates };
  const files = {
    "clusters/prod/late.yaml": stackDocument("late", settings),
    "late/map.yaml": configMapText("a", "1"),
  };
  await agent.deploy(files, 70);
  expect(agent.statusOf("late")?.healthChecks).toMatchObject([{ isProgressing: true }]);
  await agent.wait(30);
  expect(agent.statusOf("late")?.inSync).toBe(true);
});
