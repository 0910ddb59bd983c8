import { describe, expect, test } from "vitest";
import { Outbox } from "../../../../src/agent/publish/outbox.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runReportingParent } from "../../../support/agent/reporting-parent.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const DEADLINE_MS = 60_000;
const REVOKED = new SourceError("unauthorized", "the token was rejected");
const SKY = "clusters/prod/sky.yaml";
const FILES = {
  [SKY]: configMapText("sky", "blue"),
  "apps/a/x.yaml": configMapText("a", "1"),
  "apps/b/x.yaml": configMapText("b", "1"),
};
const WAITS = '{ lockstep.dev/after: "ConfigMap/shop/missing" }';
const SUSPENSION = { suspendedSince: "1970-01-01T00:10:00.000Z", suspendedReason: "INC-1" };

async function runAgent(settings: JsonObject = {}, files = {}) {
  const gates = { progressDeadline: "60s" };
  const agent = await runReportingParent({ ...FILES, ...files }, { gates, ...settings });
  agent.notifications.length = 0;
  return {
    ...agent,
    /** Lets time pass, with a fetch first. @returns the notifications since the last call. */
    async sentWithin(durationMs: number) {
      for (const fetch of agent.schedules) fetch();
      await agent.clock.advance(durationMs);
      return agent.notifications.splice(0);
    },
    change(id: string, fields: JsonObject): void {
      const live = agent.cluster.objects.get(keyFrom(id)) ?? {};
      agent.cluster.put(editObject(live, "kubectl-edit", fields));
    },
    /** Removes what only this release stores, as an upgrade finds it. */
    forgetNotified(): void {
      for (const [key, live] of agent.cluster.objects) {
        const { notified, ...data } = objectAt(live, "data") ?? {};
        if (notified !== undefined) agent.cluster.objects.set(key, { ...live, data });
      }
    },
  };
}
type Agent = Awaited<ReturnType<typeof runAgent>>;

function skip(agent: Agent, id: string): void {
  agent.change(`ConfigMap/${id}`, {
    metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } },
  });
}

function rejectWrites(agent: Agent): void {
  agent.cluster.onRequest = (line) => {
    if (/^apply .*shop\/sky/.test(line)) throw new ClusterError("quota", "exceeded quota");
  };
  agent.commit({ [SKY]: configMapText("sky", "red"), "apps/a/x.yaml": configMapText("a", "2") });
}

function fail(): never {
  throw new ClusterError("unreachable", "connection refused");
}

describe("drift that stays is reported once", () => {
  test.each([
    ["under the skip label", "shop/sky", {}, async (agent: Agent) => skip(agent, "shop/sky")],
    ["under a child's skip label", "a/a", {}, async (agent: Agent) => skip(agent, "a/a")],
    ["in observe mode", "shop/sky", { mode: "observe" }],
    ["with selfHeal: false", "shop/sky", { apply: { selfHeal: false } }],
    [
      "while suspended",
      "shop/sky",
      {},
      async (agent: Agent) => agent.editState("prod", SUSPENSION),
    ],
  ])("%s", async (_, id, settings, prepare = async () => undefined) => {
    const agent = await runAgent();
    Object.assign(agent.prod, settings);
    await agent.restart();
    await prepare(agent);
    agent.edit(id, "edited");
    const sent = await agent.sentWithin(10_000);
    for (let round = 0; round < 3; round += 1) {
      agent.change(`ConfigMap/${id}`, {});
      agent.stackOf(id === "a/a" ? "a" : "prod")?.queue.requestPass();
      sent.push(...(await agent.sentWithin(10_000)));
    }
    await agent.restart();
    sent.push(...(await agent.sentWithin(2 * DEADLINE_MS)));
    expect(sent.map(({ event }) => event).filter((each) => each !== "suspended")).toEqual([
      "drift",
    ]);
  });

  test("and again when it returns, or another field drifts", async () => {
    const agent = await runAgent();
    agent.edit("shop/sky", "red");
    expect(await agent.sentWithin(5_000)).toMatchObject([{ event: "drift" }]);
    skip(agent, "shop/sky");
    agent.edit("shop/sky", "red");
    expect(await agent.sentWithin(5_000)).toMatchObject([{ event: "drift" }]);
    agent.change("ConfigMap/shop/sky", { data: { y: "new" } });
    expect(await agent.sentWithin(5_000)).toMatchObject([
      { details: [expect.stringContaining("data.y")] },
    ]);
  });
});

describe("a stack that cannot deploy for its progress deadline says so once, and once that it recovered", () => {
  test.each([
    [
      "a revoked token, for a parent and its children",
      /token was rejected/,
      (agent: Agent) => void (agent.repository("prod").error = REVOKED),
    ],
    ["a half-applied commit", /shop\/sky: exceeded quota/, rejectWrites],
    [
      "a held gate",
      /shop\/sky waits for ConfigMap\/shop\/missing/,
      (agent: Agent) => agent.commit({ [SKY]: configMapText("sky", "red", WAITS) }),
    ],
    [
      "a held gate in a child",
      /^a: .* waits for ConfigMap\/shop\/missing/,
      (agent: Agent) => agent.commit({ "apps/a/x.yaml": configMapText("a", "2", WAITS) }),
    ],
    [
      "a held prune",
      /prune of ConfigMap\/shop\/sky is held/,
      (agent: Agent) => agent.commit({ [SKY]: null }),
    ],
  ])("%s", async (_, reason, breakIt) => {
    const agent = await runAgent({ prune: { limit: { objects: 0, percent: 0 } } });
    breakIt(agent);
    expect(await agent.sentWithin(DEADLINE_MS - 10_000)).toEqual([]);
    // The time before a restart counts.
    await agent.restart();
    expect(await agent.sentWithin(15_000)).toMatchObject([
      { event: "blocked", stack: "prod", details: [expect.stringMatching(reason)] },
    ]);
    await agent.restart();
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
    agent.repository("prod").error = undefined;
    agent.cluster.onRequest = () => undefined;
    agent.commit({ ...FILES, [SKY]: configMapText("sky", "green") });
    const events = (await agent.sentWithin(DEADLINE_MS * 2)).map(({ event }) => event);
    expect(events.toSorted()).toEqual(["recovered", "rolled-out"]);
  });

  test("an API server that is down, although the Lease has expired", async () => {
    const agent = await runAgent();
    const lease = { ...agent.lease };
    agent.cluster.onRequest = fail;
    agent.lease.hold = async () => fail();
    expect(await agent.sentWithin(3 * DEADLINE_MS)).toMatchObject([
      { event: "blocked", details: [expect.stringContaining("connection refused")] },
    ]);
    agent.cluster.onRequest = () => undefined;
    Object.assign(agent.lease, lease);
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([{ event: "recovered" }]);
  });

  test("an invalid commit is marked as a repetition, and a later outage is not", async () => {
    const agent = await runAgent();
    agent.commit({ [SKY]: "kind: [" }, "Paint the sky\n\nRed.");
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([
      { event: "commit-rejected", subject: "Paint the sky" },
      { event: "blocked", repeats: ["commit-rejected"] },
    ]);
    agent.repository("prod").error = REVOKED;
    const sent = await agent.sentWithin(3 * DEADLINE_MS);
    expect(sent.map(({ event, repeats }) => [event, repeats])).toEqual([["blocked", undefined]]);
  });

  test("a child that depends on a suspended one", async () => {
    const agent = await runAgent();
    await agent.editState("a", SUSPENSION);
    agent.notifications.length = 0;
    const spec = { source: { path: "db" }, dependsOn: ["a"] };
    agent.commit({
      "clusters/prod/db.yaml": stackDocument("db", spec),
      "apps/a/x.yaml": configMapText("a", "2"),
      "db/x.yaml": configMapText("x", "1"),
      "db/y.yaml": configMapText("z", "1"),
    });
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([
      {
        event: "blocked",
        details: [expect.stringMatching(/^db: .*and 1 more waits for Stack.*a/)],
      },
    ]);
  });

  test("but not after a shorter outage", async () => {
    const agent = await runAgent();
    for (let round = 0; round < 2; round += 1) {
      agent.repository("prod").error = REVOKED;
      expect(await agent.sentWithin(DEADLINE_MS - 10_000)).toEqual([]);
      agent.repository("prod").error = undefined;
      expect(await agent.sentWithin(10_000)).toEqual([]);
    }
  });

  test.each([{ mode: "observe" }, { apply: { manual: true } }])(
    "and not for a deliberate wait: %o",
    async (settings) => {
      const agent = await runAgent();
      Object.assign(agent.prod, settings);
      await agent.restart({ [SKY]: configMapText("sky", "red", WAITS), "apps/a/x.yaml": null });
      expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
    },
  );
});

test("a suspension and its expiry are one message each, not one for each child", async () => {
  const agent = await runAgent();
  const suspendedUntil = new Date(agent.clock.now() + 3 * DEADLINE_MS).toISOString();
  await agent.editState("prod", { ...SUSPENSION, suspendedUntil });
  await agent.restart({ [SKY]: configMapText("sky", "red", WAITS) });
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([
    { event: "suspended", details: ["INC-1"], next: "lockstep resume prod" },
  ]);
  expect(await agent.sentWithin(DEADLINE_MS)).toMatchObject([
    { event: "resumed", summary: expect.stringContaining("expired") },
  ]);
});

test("a child's resume while the agent is down is reported when it starts", async () => {
  const agent = await runAgent();
  await agent.editState("a", SUSPENSION);
  await agent.uninstall();
  await agent.editState("a", { suspendedSince: "" });
  await agent.restart();
  expect((await agent.sentWithin(10_000)).map(({ summary }) => summary)).toEqual([
    "child a: suspended until it is resumed",
    "child a: resumed",
  ]);
});

test("an upgrade announces none of the states that it finds", async () => {
  const agent = await runAgent();
  skip(agent, "a/a");
  agent.edit("a/a", "edited");
  await agent.push({ "apps/b/x.yaml": configMapText("b", "2", WAITS), "apps/c/x.yaml": "kind: [" });
  await agent.editState("a", SUSPENSION);
  await agent.uninstall();
  agent.forgetNotified();
  agent.notifications.length = 0;
  await agent.restart();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
});

test("a child's message that waits for its batch is sent once, by the next leader", async () => {
  const agent = await runAgent();
  agent.edit("a/a", "edited");
  await agent.clock.advance(1_500);
  for (const name of agent.heldLeases) agent.foreignLeases.add(name);
  for (const name of ["prod", "a", "b"]) agent.stackOf(name)?.elector.suspend();
  expect(await agent.sentWithin(20_000)).toEqual([]);
  await agent.startReplica();
  expect(await agent.sentWithin(20_000)).toMatchObject([{ event: "drift" }]);
});

test("a child's message that waits for its batch is sent once when the agent stops", async () => {
  const agent = await runAgent();
  agent.edit("a/a", "edited");
  await agent.clock.advance(1_500);
  await agent.restart();
  expect(await agent.sentWithin(20_000)).toMatchObject([{ event: "drift" }]);
});

test.each([
  ["nothing", { "README.md": "hello" }, true],
  ["only a comment", { [SKY]: `# Blue.\n${FILES[SKY]}` }, true],
  ["the stack", { [SKY]: configMapText("sky", "red") }, undefined],
  ["a child", { "apps/a/x.yaml": configMapText("a", "2") }, undefined],
])("a commit that changes %s", async (_, files, unchanged) => {
  const agent = await runAgent();
  await agent.push(files, "Do it");
  const sent = await agent.sentWithin(10_000);
  expect(sent.map((each) => [each.event, each.unchanged, each.subject])).toEqual([
    ["rolled-out", unchanged, unchanged ? undefined : "Do it"],
  ]);
});

test("a hot-fix with its edit is one message, and its expiry another", async () => {
  const agent = await runAgent();
  const annotations = { "lockstep.dev/hotfix": "3m INC-43" };
  agent.change("ConfigMap/shop/sky", { metadata: { annotations }, data: { x: "edited" } });
  const sent = await agent.sentWithin(20_000);
  await agent.restart();
  sent.push(...(await agent.sentWithin(5 * DEADLINE_MS)));
  const details = ["ConfigMap/shop/sky: INC-43"];
  expect(sent).toMatchObject([
    { event: "hotfix", details },
    { event: "hotfix-ended", details, summary: expect.stringContaining("expired") },
  ]);
});

test("a parent's rollback is one message, and no outage", async () => {
  const agent = await runAgent();
  const from = await agent.push({ "apps/a/x.yaml": configMapText("a", "2") });
  agent.notifications.length = 0;
  const since = new Date(agent.clock.now()).toISOString();
  const rollback = JSON.stringify({ to: agent.firstCommit, from, since, reason: "INC-44" });
  await agent.editState("prod", { rollback });
  await agent.restart();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([
    { event: "rollback", commit: agent.firstCommit, details: ["INC-44"] },
  ]);
  await agent.editState("prod", { rollback: "" });
  expect(await agent.sentWithin(DEADLINE_MS)).toMatchObject([
    { event: "resumed" },
    { event: "rolled-out", commit: from },
  ]);
});

test("a standby says nothing of an outage, and does not repeat it as the leader", async () => {
  const agent = await runAgent();
  const standby = await agent.startReplica([...agent.heldLeases]);
  agent.repository("prod").error = REVOKED;
  for (const fetch of standby.schedules) fetch();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([{ event: "blocked" }]);
  await agent.uninstall();
  standby.foreignLeases.clear();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
  agent.repository("prod").error = undefined;
  for (const fetch of standby.schedules) fetch();
  expect(await agent.sentWithin(DEADLINE_MS)).toMatchObject([{ event: "recovered" }]);
});

test("a state that must be read again is no end of a suspension", async () => {
  const agent = await runAgent();
  await agent.editState("prod", SUSPENSION);
  const stack = agent.stackOf("prod");
  stack.state.invalidate();
  await stack.notifier.publish([]);
  expect(await agent.sentWithin(10_000)).toMatchObject([{ event: "suspended" }]);
});

test("a hot-fix's message waits for the link to its pull request", async () => {
  const agent = await runAgent();
  const stack = agent.stackOf("prod");
  const hotfixes = [{ id: "web" }];
  const status = { ...stack.status, hotfixes };
  const outbox = new Outbox(
    { setup: stack.setup, elector: stack.elector, currentStatus: () => status },
    () => undefined,
  );
  const time = new Date(agent.clock.now()).toISOString();
  outbox.add([
    { time, event: "hotfix", object: "web" },
    { time, event: "drift" },
  ]);
  expect(await agent.sentWithin(5_000)).toEqual([]);
  hotfixes[0].pullRequest = { url: "https://git.example/1" };
  outbox.add([]);
  expect(await agent.sentWithin(0)).toMatchObject([
    { event: "hotfix", url: "https://git.example/1" },
    { event: "drift" },
  ]);
});
