import { expect, test } from "vitest";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";

// `db` and `api` are in the child `shop`, and `web` is in `front`. `api` and `web` wait for `db`.

function settings(value: string): Record<string, string> {
  return { "shop/settings.yaml": configMapText("settings", value) };
}

async function start() {
  const agent = await runReleasingParent();
  // Only `observedGeneration` shows that a restart has yet to begin, and it counts only with this fact.
  const { cluster } = agent;
  const original = cluster.findKind.bind(cluster);
  cluster.findKind = async (id) => {
    const kind = await original(id);
    if (kind?.kind !== "StatefulSet") return kind;
    return { ...kind, facts: { ...kind.facts, hasStatusSubresource: true } };
  };
  await agent.interrupt(1);
  await agent.wait(20);
  const envFrom = '"envFrom": [{ "configMapRef": { "name": "settings" } }], "image"';
  const readers = Object.entries(release({ db: "1.1.0", api: "1.1.0", web: "1.1.0" })).map(
    ([path, text]) => [path, text.replace('"image"', envFrom)],
  );
  const good = await agent.deploy({ ...settings("good"), ...Object.fromEntries(readers) }, 40);
  agent.node.started.length = 0;
  return { ...agent, good };
}

test("a committed setting restarts each reader once, after what it depends on, also in another stack", async () => {
  const agent = await start();
  await agent.deploy(settings("better"), 40);
  const [first, ...later] = agent.node.started;
  expect(first).toBe("db=better");
  expect(later.toSorted()).toEqual(["api=better", "web=better"]);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a setting that crashes the pods fails its commit, and the rollback restarts them with the old one", async () => {
  const agent = await start();
  agent.node.runsMs.set("db=crash", 0);
  const bad = await agent.deploy(settings("crash"), 200);
  expect(agent.records().find(({ commit }) => commit === bad)?.outcome).toBe("failed");
  expect(agent.statusOf("shop")?.rollback?.to).toBe(agent.good);
  expect(agent.node.started).toEqual(["db=crash", "db=good"]);
});
