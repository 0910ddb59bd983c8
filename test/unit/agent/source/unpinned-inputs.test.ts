import { expect, test } from "vitest";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, stateText } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";

const OUTAGE = new SourceError("unreachable", "the repository is down");
const SOURCE = { url: "https://git.example/team/prod", path: "clusters/prod" };

/**
 * A child whose Chart.yaml is the name of its only dependency. It renders that dependency's version, and
 * fails for one that ends in 9.
 */
async function runChild(newest = "1.1.0") {
  const upstream = { newest, asked: [], renders: 0 };
  async function resolveUnpinned({ name }) {
    upstream.asked.push(name);
    if (upstream.newest instanceof Error) throw upstream.newest;
    return upstream.newest;
  }
  async function prepare({ path, entry }, { helm, source, onUnpinned }) {
    upstream.renders += 1;
    const name = String(Buffer.from(await source.readBytes(entry.oid)));
    const input = { kind: "chart", repository: "https://charts.example", name, range: "1.x" };
    const known = helm.unpinned?.find((each) => each.name === name);
    const version = known?.version ?? (await resolveUnpinned(input));
    onUnpinned?.({ ...input, version });
    if (version.endsWith("9")) throw new RenderError({ where: path, what: "broken", expected: "" });
    const file = {
      path,
      text: configMapText("a", version),
      isBuilt: true,
      hasExternalInputs: true,
    };
    return { key: version, run: async () => [file] };
  }
  const manager = runFakeManager();
  manager.hooks.renderers = [
    { markers: ["Chart.yaml"], prepare, resolveUnpinned },
    ...PLAIN_RENDERERS,
  ];
  const source = { ...SOURCE, allowUnpinned: true };
  const agent = await runParent({ "apps/web/Chart.yaml": "db" }, { source }, manager);
  await agent.clock.advance(30_000);
  return {
    ...agent,
    upstream,
    live: () => liveValue(agent.cluster, "web/a"),
    rollouts: () => parseRollouts(stateText(agent.cluster, "web", "rollouts")),
    async publish(version) {
      upstream.newest = version;
      for (const fire of agent.schedules) fire();
      await agent.clock.advance(30_000);
    },
  };
}

test("a new version rolls out on the schedule, as a rollout of its own, and the status shows it", async () => {
  const agent = await runChild();
  const { renders } = agent.upstream;
  await agent.publish("1.1.0");
  expect([agent.upstream.renders, agent.rollouts().length]).toEqual([renders, 1]);
  await agent.publish("1.2.0");
  expect([agent.live(), agent.rollouts().length]).toEqual(["1.2.0", 2]);
  expect(agent.statusOf("web")).toMatchObject({
    inSync: true,
    unpinned: [
      { repository: "https://charts.example", name: "db", range: "1.x", version: "1.2.0" },
    ],
  });
});

test.each([
  ["the repository is down", OUTAGE],
  ["the newest match is older", "1.0.0"],
  ["the newest match does not render", "1.2.9"],
])("if %s, the applied version stays, also after a restart", async (_, newest) => {
  const agent = await runChild();
  await agent.publish(newest);
  expect([agent.live(), agent.statusOf("web").inSync]).toEqual(["1.1.0", false]);
  await agent.restart();
  agent.cluster.remove("ConfigMap/web/a");
  await agent.clock.advance(30_000);
  expect([agent.live(), agent.statusOf("web").inSync]).toEqual(["1.1.0", false]);
  await agent.publish("1.3.0");
  expect([agent.live(), agent.statusOf("web").inSync]).toEqual(["1.3.0", true]);
});

test("a rollback returns to the recorded version, until a newer one appears", async () => {
  const agent = await runChild();
  await agent.publish("1.2.0");
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.clock.advance(30_000);
  await agent.restart();
  await agent.publish("1.2.0");
  expect(agent.live()).toBe("1.1.0");
  await agent.publish("1.3.0");
  expect(agent.live()).toBe("1.3.0");
});

test("an input that a commit removes is no longer checked", async () => {
  const agent = await runChild();
  await agent.push({ "apps/web/Chart.yaml": "cache" });
  agent.upstream.asked.length = 0;
  await agent.publish("1.1.0");
  expect(agent.upstream.asked).toEqual(["cache"]);
});

test("without allowUnpinned, the stored revision is no longer enforced", async () => {
  const agent = await runChild();
  await agent.uninstall();
  agent.upstream.newest = OUTAGE;
  agent.cluster.remove("ConfigMap/web/a");
  await agent.install({ prod: { ...agent.prod, source: SOURCE } });
  await agent.clock.advance(30_000);
  expect(JSON.stringify(agent.statusOf("web"))).toContain("no longer has source.allowUnpinned");
});

test("a stack that never rendered recovers when its input is repaired", async () => {
  const agent = await runChild("1.0.9");
  expect(agent.live()).toBeUndefined();
  await agent.publish("1.1.0");
  expect(agent.live()).toBe("1.1.0");
});

test("a dependent waits for a version that its dependency has yet to poll", async () => {
  const agent = await runChild();
  const stack = { apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name: "shop" } };
  const spec = { source: { path: "apps/shop" }, dependsOn: ["web"] };
  await agent.push({
    "clusters/prod/shop.yaml": JSON.stringify({ ...stack, spec }),
    "apps/shop/b.yaml": configMapText("b", "1"),
  });
  await agent.clock.advance(30_000);
  const seen = [];
  let answer;
  agent.upstream.newest = new Promise((resolve) => {
    answer = resolve;
  });
  await agent.push({ "apps/shop/b.yaml": configMapText("b", "2") });
  await agent.clock.advance(10_000);
  seen.push([agent.live(), liveValue(agent.cluster, "shop/b")]);
  answer("1.2.9");
  await agent.clock.advance(10_000);
  seen.push([agent.live(), liveValue(agent.cluster, "shop/b")]);
  await agent.publish("1.3.0");
  expect([...seen, [agent.live(), liveValue(agent.cluster, "shop/b")]]).toEqual([
    ["1.1.0", "1"],
    ["1.1.0", "1"],
    ["1.3.0", "2"],
  ]);
});
