import { expect, test } from "vitest";
import { readStatusWithLiveness } from "../../../../src/agent/operations/status.ts";
import { checkCommit } from "../../../../src/agent/operations/wait.ts";
import { ClusterError, type ClusterErrorCode } from "../../../../src/core/model/base/errors.ts";
import { describeCommitStatuses } from "../../../../src/core/report/history/commit-status.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { type FakeManager, runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { liveValue, stateText } from "../../../support/agent/pins.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

function files(value: string) {
  return { "a.yaml": configMapText("a", value), "b.yaml": configMapText("b", value) };
}

async function runShop() {
  const agent = runFakeManager();
  const first = agent.repository("shop").commit(files("1"));
  await agent.install({ shop: {} });
  return { ...agent, first };
}

function refuse(
  { cluster }: Pick<FakeManager, "cluster">,
  stacks: string[],
  code: ClusterErrorCode = "invalid",
) {
  cluster.onRequest = (line) => {
    const id = line.replace("apply ", "");
    if (stacks.some((each) => id === `ConfigMap/agents/lockstep-${each}`)) {
      throw new ClusterError(code, `${id}: needs the label team`);
    }
  };
}

async function allow({ clock, cluster }: FakeManager): Promise<void> {
  cluster.onRequest = () => undefined;
  await clock.advance(15_000);
}

async function edit({ clock, cluster }: FakeManager, id: string): Promise<void> {
  const live = cluster.objects.get(keyFrom(`ConfigMap/${id}`));
  cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
  await clock.advance(1_000);
}

/** Opens the stack as a command does, with the signal that its leader has left on the Lease. */
async function openAsCommand(agent: FakeManager, spec = {}) {
  const { signals } = await agent.world.leases.portOf("command").hold("lockstep-shop", () => false);
  const command = openFakeStack({ reuseFrom: agent.world.ports, term: undefined });
  storeLease(command, spec, { "lockstep.dev/signal-refused": signals.refused });
  return command.reconciler;
}

test.each(["invalid", "too-large", "quota", "forbidden", "webhook-failed"] as const)(
  "while the state is refused as %s, drift is reverted and the new commit waits",
  async (code) => {
    const agent = await runShop();
    const { clock, cluster } = agent;
    refuse(agent, ["shop"], code);
    const second = agent
      .repository("shop")
      .commit({ ...files("2"), "c.yaml": configMapText("c", "2") });
    await clock.advance(10_000);
    await edit(agent, "shop/a");
    expect(liveValue(cluster, "shop/a")).toBe("1");
    cluster.remove("ConfigMap/shop/b");
    await clock.advance(1_000);
    expect(liveValue(cluster, "shop/b")).toBe("1");
    expect(liveValue(cluster, "shop/c")).toBeUndefined();
    expect(agent.statusOf("shop")?.refusals).toMatchObject([{ code: "state-refused" }]);
    expect(agent.manager.health).toMatchObject([{ isInSync: false }]);

    await allow(agent);
    expect(agent.statusOf("shop")).toMatchObject({ revision: second, inSync: true });
    expect(parseRollouts(stateText(cluster, "shop", "rollouts"))).toMatchObject([
      { commit: second, outcome: "succeeded" },
      { commit: agent.first, outcome: "succeeded" },
    ]);
  },
);

test("after a restart, drift is still reverted to the stored revision, and nothing is pruned", async () => {
  const before = await runShop();
  refuse(before, ["shop"]);
  before.repository("shop").commit({ "a.yaml": configMapText("a", "2") });
  await before.clock.advance(10_000);
  await before.stop();
  await edit(before, "shop/a");
  const agent = runFakeManager(before.world);
  await agent.install({ shop: {} });
  expect(liveValue(agent.cluster, "shop/a")).toBe("1");
  expect(liveValue(agent.cluster, "shop/b")).toBe("1");
  agent.cluster.remove("ConfigMap/shop/a");
  await agent.clock.advance(1_000);
  expect(liveValue(agent.cluster, "shop/a")).toBe("1");
  await allow(agent);
  expect(liveValue(agent.cluster, "shop/a")).toBe("2");
  expect(liveValue(agent.cluster, "shop/b")).toBeUndefined();
});

test("drift is reverted if the same policy also refuses the stack's Secrets", async () => {
  const agent = runFakeManager();
  agent.repository("shop").commit(files("1"));
  await agent.install({ shop: { commonMetadata: { labels: { team: "a" } } } });
  agent.cluster.onRequest = (line) => {
    if (/^(?:apply|create|patch) \w+\/agents\//.test(line)) throw new ClusterError("invalid", line);
  };
  agent.repository("shop").commit(files("2"));
  await agent.install({ shop: { commonMetadata: { labels: { team: "b" } } } });
  await edit(agent, "shop/a");
  expect(liveValue(agent.cluster, "shop/a")).toBe("1");
  expect(agent.statusOf("shop")?.refusals).toMatchObject([{ code: "state-refused" }]);
  await allow(agent);
  expect(agent.statusOf("shop")?.inSync).toBe(true);
});

test("a refused state is tried again every five seconds, however many passes run", async () => {
  const agent = await runShop();
  refuse(agent, ["shop"]);
  for (let count = 0; count < 10; count += 1) {
    await edit(agent, count % 2 === 0 ? "shop/a" : "shop/b");
  }
  const attempts = agent.cluster.writes().filter((line) => line.endsWith("lockstep-shop"));
  expect(attempts.length).toBeLessThanOrEqual(3);
});

test("the waiting commit's status is pending, and says why", async () => {
  const agent = await runShop();
  refuse(agent, ["shop"]);
  const commit = agent.repository("shop").commit(files("2"));
  await agent.clock.advance(10_000);
  expect(describeCommitStatuses(agent.statusOf("shop"), 500)).toMatchObject([
    { commit, state: "pending", description: expect.stringContaining("cannot be written") },
  ]);
});

test("commands and a standby learn of the refusal from the Lease, and of its end", async () => {
  const agent = await runShop();
  const standby = runFakeManager(agent.world);
  await standby.install({ shop: {} });
  refuse(agent, ["shop"]);
  await edit(agent, "shop/a");
  await agent.clock.advance(10_000);
  const refusals = [{ message: expect.stringContaining("lockstep-shop: needs the label team") }];
  expect(standby.manager.view.statusOf("shop")).toMatchObject({ inSync: false, refusals });
  const command = await openAsCommand(agent);
  const status = await readStatusWithLiveness(command);
  expect(status).toMatchObject({ inSync: false, refusals });
  expect(assess(status).exitCode).toBe(3);
  const question = { commit: agent.first, deadlineMs: 0, isAncestor: async () => false };
  expect((await checkCommit(command.setup, question)).isRolledOut).toBe(false);
  const withoutHolder = await openAsCommand(agent, { holderIdentity: "" });
  expect((await readStatusWithLiveness(withoutHolder))?.refusals).toEqual([]);

  await allow(agent);
  expect(standby.manager.view.statusOf("shop")?.inSync).toBe(true);
  expect((await readStatusWithLiveness(await openAsCommand(agent)))?.inSync).toBe(true);
});

function children(value: string) {
  return {
    "apps/db/a.yaml": configMapText("a", value),
    "apps/web/b.yaml": configMapText("b", value),
  };
}

test("a child whose state is refused keeps its parent out of sync, and holds no sibling", async () => {
  const agent = await runParent(children("1"));
  const standby = runFakeManager(agent.world);
  await standby.install({ prod: agent.prod });
  refuse(agent, ["db"]);
  await agent.push(children("2"));
  await edit(agent, "db/a");
  expect(liveValue(agent.cluster, "db/a")).toBe("1");
  expect(liveValue(agent.cluster, "web/b")).toBe("2");
  const { view } = standby.manager;
  expect(view.statusOf("db")?.refusals).toMatchObject([{ code: "state-refused" }]);
  expect(view.statusOf("web")?.inSync).toBe(true);
  expect(view.statusOf("prod")?.children?.notInSync).toMatchObject([{ name: "db" }]);
  await allow(agent);
  expect(view.statusOf("prod")?.inSync).toBe(true);
});

test("children revert drift, but begin no rollout that their parent cannot record", async () => {
  const agent = await runParent(children("1"));
  refuse(agent, ["prod"]);
  const commit = await agent.push({ "apps/db/a.yaml": configMapText("a", "2") });
  await edit(agent, "db/a");
  expect(liveValue(agent.cluster, "db/a")).toBe("1");
  expect(agent.statusOf("db")?.objects.flatMap(({ blockers }) => blockers)).toMatchObject([
    { reason: "StateRefused" },
  ]);
  expect(agent.statusOf("web")?.inSync).toBe(true);
  await allow(agent);
  expect(liveValue(agent.cluster, "db/a")).toBe("2");
  expect(parseRollouts(stateText(agent.cluster, "prod", "rollouts"))[0]?.commit).toBe(commit);
});

test("a suspension that cannot be stored blames the state, and no manifest", async () => {
  const shop = await openSyncedStack(files("1"));
  refuse(shop, ["shop"]);
  await expect(runFakeCommand(shop, "suspend shop")).rejects.toMatchObject({
    code: "state-refused",
    message: expect.stringContaining("needs the label team"),
  });
});
