import { describe, expect, test } from "vitest";
import { chatMessageOf } from "../../../../src/adapters/notifications/chat-message.ts";
import { renderHistory } from "../../../../src/cli/status/history.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { shortCommit } from "../../../../src/core/model/base/text.ts";
import { approveCommand } from "../../../../src/core/report/messages/incidents.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { nameAction } from "../../../../src/core/state/status/actions.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";

const BAD = { "web/db.yaml": workload("db", "1.0.9") };
const GOOD = { "web/db.yaml": workload("db", "1.1.0") };

function other(version: string) {
  return { "other/a.yaml": configMapText("other", version) };
}

async function run(web: object = {}, dependent: object = {}) {
  const agent = await runParentWithStatefulSets(
    {
      ...child("web", { ...web }),
      "web/db.yaml": workload("db", "1.0.0"),
      ...child("other", { ...dependent }),
    },
    { onFailure: {} },
  );
  const source = agent.repository("prod");
  source.hasParents = true;
  return {
    ...agent,
    source,
    stateOf: (name: string) => describeState(agent.stackOf(name).status).text,
    records: () => agent.stackOf("web").rollouts.records,
  };
}

test("a stall names the commit that changed the stack, also for dependents and after a restart", async () => {
  const agent = await run({}, { dependsOn: ["web"] });
  const bad = agent.commit(BAD, "Break it");
  const tip = await agent.deploy(other("2"));
  const name = shortCommit(bad);
  expect(agent.statusOf("web")).toMatchObject({ revision: tip, change: { commit: bad } });
  expect(agent.records()[0]).toMatchObject({ commit: tip, change: { subject: "Break it" } });
  const stalled = agent.notifications.find(({ event }) => event === "stalled");
  expect(stalled?.commit).toBe(tip);
  expect(stalled && chatMessageOf(stalled, "demo")).toMatchObject({
    title: expect.stringContaining(`stalled at commit ${name}`),
    lines: expect.arrayContaining([`${name} Break it`]),
  });
  agent.source.requests.length = 0;
  await agent.restart(other("3"));
  await agent.wait(40_000);
  expect(agent.stateOf("web")).toContain(`stalled at ${name}`);
  expect(JSON.stringify(agent.statusOf("other")?.objects)).toContain(`it is stalled at ${name} `);
  expect(agent.source.requests).not.toContain("history");
});

test("a parent's own stall does not name a commit for its child", async () => {
  const agent = await run();
  const bad = await agent.deploy({ "clusters/prod/db.yaml": workload("own", "1.0.9") });
  const forChild = await agent.push(other("2"));
  await agent.push({ "README.md": "" });
  expect(agent.stateOf("prod")).toContain(`stalled at ${shortCommit(bad)}`);
  expect(agent.statusOf("prod")?.change?.commit).toBe(forChild);
});

test("the history lists every commit of one rollout, but no later one that renders the same", async () => {
  const agent = await run();
  const first = agent.commit(GOOD, "Upgrade");
  const second = agent.commit({ "web/a.yaml": configMapText("web", "2") }, "Configure");
  agent.commit({ "web/README.md": "" }, "Explain");
  await agent.deploy(other("2"));
  const stacks = [{ name: "web", rollouts: agent.records() }];
  const text = renderHistory({ stacks }, { nowMs: 0, palette: PLAIN });
  expect(text).toMatch(new RegExp(`${shortCommit(second)} +someone +Configure`));
  expect(text).toContain(`with ${shortCommit(first)} Upgrade (someone)`);
  expect(text).not.toContain("Explain");
});

function declare(versions: Record<string, string>) {
  const documents = Object.entries(versions).map(([name, version]) =>
    stackDocument(name, { source: { path: name }, commonMetadata: { labels: { version } } }),
  );
  return {
    "clusters/prod/web.yaml": documents.join("\n---\n"),
    "clusters/prod/other.yaml": null,
  };
}

test("of the commits to a file that declares two children, each history lists only its own", async () => {
  const agent = await run();
  await agent.deploy(declare({ web: "1", other: "1" }));
  agent.commit(declare({ web: "1", other: "2" }), "For other");
  const commit = agent.commit(declare({ web: "2", other: "2" }), "For web");
  await agent.deploy(declare({ web: "2", other: "3" }));
  expect(agent.records()[0]?.change).toEqual({ commit, subject: "For web", author: "someone" });
});

test("a rollback names both changes, and accepts the commit that the history shows", async () => {
  const agent = await run();
  const good = agent.commit(GOOD);
  const goodTip = await agent.deploy(other("2"));
  const bad = agent.commit(BAD);
  await agent.deploy(other("3"));
  const request = { stack: "web", records: agent.records(), nowMs: 0, reason: "" };
  expect(chooseRollback({ ...request, to: shortCommit(good) })).toMatchObject({
    rollback: { to: goodTip },
  });
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.wait();
  expect(agent.stateOf("web")).toContain(`back to ${shortCommit(good)} from ${shortCommit(bad)}`);
});

test("a resumed stack names the change that was rolled back, even without the history", async () => {
  const agent = await run();
  const bad = await agent.deploy(BAD);
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.wait();
  await agent.uninstall();
  agent.commit(other("2"));
  agent.source.readHistory = async () => Promise.reject(new SourceError("unreachable", "down"));
  await agent.editState("web", { rollback: "" });
  await agent.install({ prod: agent.prod });
  await agent.wait();
  expect(agent.stateOf("web")).toContain(shortCommit(bad));
});

test("an invalid stack names the commit that broke it", async () => {
  const agent = await run();
  const broken = await agent.push({ "web/a.yaml": "{ apiVersion: v1, kind: ConfigMap }" });
  await agent.push(other("2"));
  expect(agent.stateOf("web")).toContain(`${shortCommit(broken)} is not applied`);
});

test("a window names the commit that it holds", async () => {
  const agent = await run({ windows: [{ kind: "deny", schedule: "20 0 * * *", duration: "5m" }] });
  await agent.clock.advance(20 * 60_000 - agent.clock.now());
  const held = agent.commit(GOOD);
  await agent.push(other("2"));
  expect(agent.stateOf("web")).toContain(`${shortCommit(held)} waits for the deployment window`);
});

describe("the tip is rolled out, and a range is named, if the history", () => {
  test.each([
    ["fails", async () => Promise.reject(new SourceError("unreachable", "down"))],
    ["hangs", async () => new Promise<never>(() => undefined)],
  ])("%s", async (_, readHistory) => {
    const agent = await run();
    const base = agent.records()[0]?.commit ?? "";
    agent.source.readHistory = readHistory;
    agent.commit(GOOD);
    const tip = agent.commit(other("2"));
    await agent.wait(20_000);
    expect(agent.records()[0]).toMatchObject({ commit: tip, outcome: "succeeded" });
    expect(agent.statusOf("web")?.change).toMatchObject({
      commit: tip,
      incomplete: true,
      author: "",
    });
    expect(agent.stateOf("web")).toContain(`${shortCommit(base)}..${shortCommit(tip)}`);
  });
});

test("an approval lists its commits, and its form, record and rollout name the newest", async () => {
  const agent = await run({ apply: { manual: true } });
  async function sync(plan?: string) {
    return actOnPage(agent, { stack: "web", verb: "sync", plan });
  }
  await sync((await sync()).plan);
  await agent.wait();
  const first = await agent.push({ "web/a.yaml": configMapText("web", "2") }, "Configure");
  const second = agent.commit(GOOD, "Upgrade");
  const tip = await agent.push(other("2"));
  const name = shortCommit(second);
  expect(approveCommand(agent.stackOf("web").status)).toContain(`--commit ${shortCommit(tip)}`);
  const { message, plan } = await sync();
  expect(message).toContain(
    `approves:\n  ${name} Upgrade (someone)\n  ${shortCommit(first)} Configure (someone)\n\nweb: what a sync of ${name} would do`,
  );
  const approved = await agent.push(other("3"));
  await sync(plan);
  await agent.wait();
  const [action] = agent.statusOf("web")?.actions ?? [];
  expect([action?.approved, action && nameAction(action)]).toEqual([
    approved,
    `approval of ${name}`,
  ]);
  expect(agent.records()[0]?.change).toMatchObject({
    commit: second,
    earlier: [{ commit: first }],
  });
});
