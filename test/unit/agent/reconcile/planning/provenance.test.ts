import { describe, expect, test } from "vitest";
import { SourceError } from "../../../../../src/core/model/base/errors.ts";
import { backUp, emptyNamespace, restore } from "../../../../support/agent/backups.ts";
import { CONFIRM_PRUNE_COMMIT_MESSAGE, live } from "../../../../support/agent/child-removal.ts";
import { runParent } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { liveValue, setStateText, stateText } from "../../../../support/agent/pins.ts";
import { stopEarlierVersion } from "../../../../support/agent/upgrades.ts";

const [A, B, COPY] = ["ConfigMap/web/a", "ConfigMap/web/b", "ConfigMap/trial/a"];
const WITHOUT_B = { "apps/web/b.yaml": null };

describe.each([0, 2])("with history.revisions: %i", (revisions) => {
  async function run() {
    const files = {
      "clusters/prod/own.yaml": configMapText("own", "1"),
      "apps/web/a.yaml": configMapText("a", "1"),
      "apps/web/b.yaml": configMapText("b", "1"),
    };
    const agent = await runParent(files, { history: { revisions } });
    const git = agent.repository("prod");
    await agent.clock.advance(10_000);
    return {
      ...agent,
      git,
      named: (stack) => agent.statusOf(stack).lints.map(({ where }) => where),
      async copy(id, changes) {
        restore(agent.cluster, [live(agent, id)], changes);
        await agent.clock.advance(10_000);
      },
      async loseState() {
        await agent.uninstall();
        emptyNamespace(agent.cluster, "agents");
      },
      async start(changes = {}) {
        await agent.restart(changes);
        await agent.clock.advance(10_000);
      },
      failToRead(commit) {
        git.onRequest = (line) => {
          if (line.endsWith(commit.slice(0, 7))) {
            throw new SourceError("unreachable", "503");
          }
        };
      },
    };
  }

  test.each([
    ["prod", "ConfigMap/shop/own", { namespace: "trial" }, "ConfigMap/trial/own"],
    ["web", A, { namespace: "trial" }, COPY],
    ["web", A, { name: "old" }, "ConfigMap/web/old"],
  ])("%s keeps a copy of %s with %j, even in a confirmed prune", async (stack, id, to, copy) => {
    const agent = await run();
    await agent.copy(id, to);
    await agent.start();
    await agent.push(WITHOUT_B, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect([agent.has(copy), agent.has(B)]).toEqual([true, false]);
    expect(agent.statusOf(stack)).toMatchObject({ inSync: true, orphans: [] });
    expect(agent.named(stack)).toEqual([copy]);

    await agent.clock.advance(120_000);
    const before = [agent.cluster.requests.length, agent.git.requests.length];
    await agent.stackOf(stack).pass();
    expect([agent.cluster.requests.length, agent.git.requests.length]).toEqual(before);
  });

  test("a removed child finishes its removal, and leaves its copies untouched", async () => {
    const agent = await run();
    await agent.copy(A, { namespace: "trial" });
    const copy = live(agent, COPY);
    await agent.push({ ...WITHOUT_B, "apps/web/a.yaml": null });
    await agent.clock.advance(30_000);
    expect([A, B, "ConfigMap/agents/lockstep-web"].filter(agent.has)).toEqual([]);
    expect(live(agent, COPY)).toBe(copy);
  });

  test("a copy that 0.3.0 listed as an orphan is kept", async () => {
    const agent = await run();
    await stopEarlierVersion(agent, 4);
    await agent.copy(A, { namespace: "trial" });
    const status = JSON.parse(stateText(agent.cluster, "web", "status.json"));
    status.stacks[0].orphans = [{ id: COPY, action: "hold", reason: "it holds data" }];
    setStateText(agent.cluster, "web", "status.json", JSON.stringify(status));
    await agent.start();
    expect([agent.has(COPY), agent.statusOf("web").inSync]).toEqual([true, true]);
  });

  test.each([
    ["is newer than its marks leaves the stack in sync", {}, true],
    ["may be an orphan is held", { creationTimestamp: "2026-01-01T00:00:00Z" }, false],
  ])("while its commit cannot be read, a copy that %s", async (_, changes, inSync) => {
    const agent = await run();
    const commit = await agent.push({ "apps/web/a.yaml": configMapText("a", "saved") });
    const saved = live(agent, A);
    await agent.push({
      ...WITHOUT_B,
      "apps/web/a.yaml": configMapText("a", "2"),
    });
    agent.failToRead(commit);
    restore(agent.cluster, [saved], { namespace: "trial", ...changes });
    await agent.start();
    await agent.start();
    expect(agent.statusOf("web").inSync).toBe(inSync);
    agent.git.onRequest = () => undefined;
    await agent.clock.advance(20_000);
    expect([agent.has(COPY), agent.statusOf("web").inSync]).toEqual([true, true]);
  });

  test("an object that is restored in place is pruned if Git has dropped it", async () => {
    const agent = await run();
    const backup = backUp(agent.cluster, "web");
    await agent.push(WITHOUT_B);
    await agent.uninstall();
    emptyNamespace(agent.cluster, "web");
    restore(agent.cluster, backup);
    await agent.start();
    expect([agent.has(A), agent.has(B), agent.statusOf("web").inSync]).toEqual([true, false, true]);
  });

  test.each([
    { losesState: true, losesCommit: false, kept: [] },
    { losesState: false, losesCommit: true, kept: [] },
    { losesState: true, losesCommit: true, kept: [B] },
  ])("an orphan is pruned as long as any proof is left: %j", async (row) => {
    const agent = await run();
    if (row.losesState) await agent.loseState();
    if (row.losesCommit) agent.git.loseCommit(agent.firstCommit);
    await agent.start(WITHOUT_B);
    expect([B].filter(agent.has)).toEqual(row.kept);
    expect(agent.named("web")).toEqual(row.kept);
  });
});

test("of copies in another stack's namespace, that stack takes those that it declares", async () => {
  const agent = await runParent({
    "apps/web/a.yaml": configMapText("a", "production"),
    "apps/web/b.yaml": configMapText("b", "production"),
    "apps/trial/a.yaml": configMapText("a", "trial"),
  });
  await agent.clock.advance(10_000);
  await agent.uninstall();
  emptyNamespace(agent.cluster, "trial");
  restore(agent.cluster, backUp(agent.cluster, "web"), { namespace: "trial" });
  await agent.restart();
  await agent.clock.advance(30_000);
  expect(["trial/a", "trial/b"].map((id) => liveValue(agent.cluster, id))).toEqual([
    "trial",
    "production",
  ]);
  expect(agent.statusOf("prod").inSync).toBe(true);
});
