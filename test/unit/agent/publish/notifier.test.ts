import { describe, expect, test } from "vitest";
import { Outbox } from "../../../../src/agent/publish/outbox.ts";
import { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runReportingParent } from "../../../support/agent/reporting-parent.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const DEADLINE_MS = 60_000;
const TOKEN_REVOKED = new SourceError("unauthorized", "the token was rejected");
const SKY_PATH = "clusters/prod/sky.yaml";
const FILES = {
  [SKY_PATH]: configMapText("sky", "blue"),
  "apps/a/x.yaml": configMapText("a", "1"),
  "apps/b/x.yaml": configMapText("b", "1"),
};
const WAITS_FOR_MISSING_TARGET = '{ lockstep.dev/after: "ConfigMap/shop/missing" }';
const SUSPENSION = { suspendedSince: "1970-01-01T00:10:00.000Z", suspendedReason: "INC-1" };

async function runAgent(settings: JsonObject = {}, files = {}) {
  const gates = { progressDeadline: "60s" };
  const agent = await runReportingParent({ ...FILES, ...files }, { gates, ...settings });
  agent.notifications.length = 0;
  return {
    ...agent,
    /** Triggers a fetch and advances the clock. Returns the notifications since the last call. */
    async sentWithin(durationMs: number) {
      for (const fetch of agent.schedules) fetch();
      await agent.clock.advance(durationMs);
      return agent.notifications.splice(0);
    },
    patchLive(id: string, fields: JsonObject): void {
      const live = agent.cluster.objects.get(keyFrom(id)) ?? {};
      agent.cluster.put(editObject(live, "kubectl-edit", fields));
    },
    /** Removes the record of sent notifications, to simulate state from an earlier release. */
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
  agent.patchLive(`ConfigMap/${id}`, {
    metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } },
  });
}

function rejectWrites(agent: Agent): void {
  agent.cluster.onRequest = (line) => {
    if (/^apply .*shop\/sky/.test(line)) throw new ClusterError("quota", "exceeded quota");
  };
  agent.commit({
    [SKY_PATH]: configMapText("sky", "red"),
    "apps/a/x.yaml": configMapText("a", "2"),
  });
}

function throwUnreachable(): never {
  throw new ClusterError("unreachable", "connection refused");
}

describe("drift that stays is notified once", () => {
  // Columns: title, the edited ConfigMap, the parent's settings, and an optional step before the
  // edit.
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
      agent.patchLive(`ConfigMap/${id}`, {});
      agent.stackOf(id === "a/a" ? "a" : "prod")?.queue.requestPass();
      sent.push(...(await agent.sentWithin(10_000)));
    }
    await agent.restart();
    sent.push(...(await agent.sentWithin(2 * DEADLINE_MS)));
    expect(sent.map(({ event }) => event).filter((each) => each !== "suspended")).toEqual([
      "drift",
    ]);
  });

  test("but is notified again when it recurs or when another field drifts", async () => {
    const agent = await runAgent();
    agent.edit("shop/sky", "red");
    expect(await agent.sentWithin(5_000)).toMatchObject([{ event: "drift" }]);
    skip(agent, "shop/sky");
    agent.edit("shop/sky", "red");
    expect(await agent.sentWithin(5_000)).toMatchObject([{ event: "drift" }]);
    agent.patchLive("ConfigMap/shop/sky", { data: { y: "new" } });
    expect(await agent.sentWithin(5_000)).toMatchObject([
      { details: [expect.stringContaining("data.y")] },
    ]);
  });
});

describe("a stack that cannot deploy within its progress deadline sends one `blocked` and one `recovered` notification", () => {
  test.each([
    [
      "a revoked token, for a parent and its children",
      /token was rejected/,
      (agent: Agent) => void (agent.repository("prod").error = TOKEN_REVOKED),
    ],
    ["a half-applied commit", /shop\/sky: exceeded quota/, rejectWrites],
    [
      "a closed gate",
      /shop\/sky waits for ConfigMap\/shop\/missing/,
      (agent: Agent) =>
        agent.commit({ [SKY_PATH]: configMapText("sky", "red", WAITS_FOR_MISSING_TARGET) }),
    ],
    [
      "a closed gate in a child",
      /^a: .* waits for ConfigMap\/shop\/missing/,
      (agent: Agent) =>
        agent.commit({ "apps/a/x.yaml": configMapText("a", "2", WAITS_FOR_MISSING_TARGET) }),
    ],
  ])("because of %s", async (_, reason, causeFailure) => {
    const agent = await runAgent();
    causeFailure(agent);
    expect(await agent.sentWithin(DEADLINE_MS - 10_000)).toEqual([]);
    // The time before a restart counts towards the deadline.
    await agent.restart();
    expect(await agent.sentWithin(15_000)).toMatchObject([
      { event: "blocked", stack: "prod", details: [expect.stringMatching(reason)] },
    ]);
    await agent.restart();
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
    agent.repository("prod").error = undefined;
    agent.cluster.onRequest = () => undefined;
    agent.commit({ ...FILES, [SKY_PATH]: configMapText("sky", "green") });
    const events = (await agent.sentWithin(DEADLINE_MS * 2)).map(({ event }) => event);
    expect(events.toSorted()).toEqual(["recovered", "rolled-out"]);
  });

  test("because the API server is down, although the Lease has expired", async () => {
    const agent = await runAgent();
    const lease = { ...agent.lease };
    agent.cluster.onRequest = throwUnreachable;
    agent.lease.hold = async () => throwUnreachable();
    expect(await agent.sentWithin(3 * DEADLINE_MS)).toMatchObject([
      { event: "blocked", details: [expect.stringContaining("connection refused")] },
    ]);
    agent.cluster.onRequest = () => undefined;
    Object.assign(agent.lease, lease);
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([{ event: "recovered" }]);
  });

  test("`blocked` is marked as repeating `commit-rejected` for an invalid commit, but not for a later outage", async () => {
    const agent = await runAgent();
    agent.commit({ [SKY_PATH]: "kind: [" }, "Paint the sky\n\nRed.");
    expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([
      { event: "commit-rejected", subject: "Paint the sky" },
      { event: "blocked", repeats: ["commit-rejected"] },
    ]);
    agent.repository("prod").error = TOKEN_REVOKED;
    const sent = await agent.sentWithin(3 * DEADLINE_MS);
    expect(sent.map(({ event, repeats }) => [event, repeats])).toEqual([["blocked", undefined]]);
  });

  test("because a child depends on a suspended child", async () => {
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

  test("an outage shorter than the deadline sends nothing", async () => {
    const agent = await runAgent();
    for (let round = 0; round < 2; round += 1) {
      agent.repository("prod").error = TOKEN_REVOKED;
      expect(await agent.sentWithin(DEADLINE_MS - 10_000)).toEqual([]);
      agent.repository("prod").error = undefined;
      expect(await agent.sentWithin(10_000)).toEqual([]);
    }
  });

  test.each([{ mode: "observe" }, { apply: { manual: true } }])(
    "a deliberate wait sends no `blocked` notification: %o",
    async (settings) => {
      const agent = await runAgent();
      Object.assign(agent.prod, settings);
      await agent.restart({
        [SKY_PATH]: configMapText("sky", "red", WAITS_FOR_MISSING_TARGET),
        "apps/a/x.yaml": null,
      });
      const sent = await agent.sentWithin(2 * DEADLINE_MS);
      expect(sent.filter(({ event }) => event !== "held")).toEqual([]);
    },
  );
});

test("a suspension and its expiry are one message each, not one for each child", async () => {
  const agent = await runAgent();
  const suspendedUntil = new Date(agent.clock.now() + 3 * DEADLINE_MS).toISOString();
  await agent.editState("prod", { ...SUSPENSION, suspendedUntil });
  await agent.restart({ [SKY_PATH]: configMapText("sky", "red", WAITS_FOR_MISSING_TARGET) });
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

test("an upgrade of Lockstep sends no notification about the drift, errors and suspensions that already exist", async () => {
  const agent = await runAgent();
  skip(agent, "a/a");
  agent.edit("a/a", "edited");
  await agent.push({
    "apps/b/x.yaml": configMapText("b", "2", WAITS_FOR_MISSING_TARGET),
    "apps/c/x.yaml": "kind: [",
  });
  await agent.editState("a", SUSPENSION);
  await agent.uninstall();
  agent.forgetNotified();
  agent.notifications.length = 0;
  await agent.restart();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
});

test("a child's notification that still waits to be batched is sent once, by the next leader", async () => {
  const agent = await runAgent();
  agent.edit("a/a", "edited");
  await agent.clock.advance(1_500);
  // The term ends now. A lost Lease would be noticed only at the next renewal, after the batch is sent.
  await agent.stackOf("prod")?.setup.term.release();
  expect(await agent.sentWithin(20_000)).toEqual([]);
  await agent.stop();
  await agent.startReplica();
  expect(await agent.sentWithin(20_000)).toMatchObject([{ event: "drift" }]);
});

test("a child's notification that still waits to be batched is sent once when the agent stops", async () => {
  const agent = await runAgent();
  agent.edit("a/a", "edited");
  await agent.clock.advance(1_500);
  await agent.restart();
  expect(await agent.sentWithin(20_000)).toMatchObject([{ event: "drift" }]);
});

test("a stack that is opened without a term leaves the stored notifications to the leader", async () => {
  const agent = await runAgent();
  agent.edit("a/a", "edited");
  await agent.clock.advance(1_500);
  const reader = new Reconciler({ ...agent.stackOf("a").setup, term: undefined }, agent.registry);
  await reader.restore();
  await reader.readers.notifier.settle();
  const summaries = (await agent.sentWithin(20_000)).map(({ event, details }) => [
    event,
    details.length,
  ]);
  expect(summaries).toEqual([["drift", 1]]);
});

// The last column is the notification's `unchanged` field.
test.each([
  ["nothing", { "README.md": "hello" }, true],
  ["only a comment", { [SKY_PATH]: `# Blue.\n${FILES[SKY_PATH]}` }, true],
  ["the stack", { [SKY_PATH]: configMapText("sky", "red") }, undefined],
  ["a child", { "apps/a/x.yaml": configMapText("a", "2") }, undefined],
])(
  "a commit that changes %s sends one `rolled-out` notification, which says whether anything changed",
  async (_, files, unchanged) => {
    const agent = await runAgent();
    await agent.push(files, "Do it");
    const sent = await agent.sentWithin(10_000);
    expect(sent.map((each) => [each.event, each.unchanged, each.subject])).toEqual([
      ["rolled-out", unchanged, unchanged ? undefined : "Do it"],
    ]);
  },
);

test("a hot-fix sends one notification when it starts and one when it expires, and none for its edit", async () => {
  const agent = await runAgent();
  const annotations = { "lockstep.dev/hotfix": "3m INC-43" };
  agent.patchLive("ConfigMap/shop/sky", { metadata: { annotations }, data: { x: "edited" } });
  const sent = await agent.sentWithin(20_000);
  await agent.restart();
  sent.push(...(await agent.sentWithin(5 * DEADLINE_MS)));
  const details = ["ConfigMap/shop/sky: INC-43"];
  expect(sent).toMatchObject([
    { event: "hotfix", details },
    { event: "hotfix-ended", details, summary: expect.stringContaining("expired") },
  ]);
});

test("a parent's rollback sends one notification, and no `blocked` notification", async () => {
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

test("a standby does not notify an outage, and does not repeat the notification once it leads", async () => {
  const agent = await runAgent();
  const standby = await agent.startReplica([...agent.heldLeases]);
  agent.repository("prod").error = TOKEN_REVOKED;
  for (const fetch of standby.schedules) fetch();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toMatchObject([{ event: "blocked" }]);
  await agent.uninstall();
  standby.foreignLeases.clear();
  expect(await agent.sentWithin(2 * DEADLINE_MS)).toEqual([]);
  agent.repository("prod").error = undefined;
  for (const fetch of standby.schedules) fetch();
  expect(await agent.sentWithin(DEADLINE_MS)).toMatchObject([{ event: "recovered" }]);
});

test("invalidating the cached state does not report a suspended stack as resumed", async () => {
  const agent = await runAgent();
  await agent.editState("prod", SUSPENSION);
  const stack = agent.stackOf("prod");
  stack.state.invalidate();
  await stack.readers.notifier.onPass({ drift: [] });
  expect(await agent.sentWithin(10_000)).toMatchObject([{ event: "suspended" }]);
});

test("a hot-fix's message waits for the link to its pull request, and is then sent once", async () => {
  const agent = await runAgent();
  const stack = agent.stackOf("prod");
  const hotfixes = [{ id: "web" }];
  const status = { ...stack.status, hotfixes };
  const outbox = new Outbox(
    {
      setup: stack.setup,
      pullRequests: stack.readers.pullRequests,
      currentStatus: () => status,
    },
    () => undefined,
  );
  const time = new Date(agent.clock.now()).toISOString();
  outbox.add([
    { time, event: "hotfix", object: "web" },
    { time, event: "drift" },
  ]);
  expect(await agent.sentWithin(5_000)).toEqual([]);
  hotfixes[0].pullRequest = { url: "https://git.example/1" };
  outbox.add([{ time, event: "hotfix", object: "web" }]);
  expect(await agent.sentWithin(0)).toMatchObject([
    { event: "hotfix", url: "https://git.example/1" },
    { event: "drift" },
  ]);
});
