import { expect, test } from "vitest";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { FakeNode } from "../../../support/agent/fake-node.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PULL_REQUEST, runReportingParent } from "../../../support/agent/reporting-parent.ts";
import { workload } from "../../../support/agent/workload-parent.ts";

const FOLDERS = { parent: "clusters/prod", child: "data" } as const;

/** Runs `db` in the parent or in its child. The tag 2.0.0 crashes after 20 seconds. */
async function start(owner: keyof typeof FOLDERS) {
  const folder = FOLDERS[owner];
  const agent = await runReportingParent(
    {
      "clusters/prod/data.yaml": stackDocument("data", {
        source: { path: "data" },
        namespace: "shop",
      }),
      "data/map.yaml": configMapText("map", "1"),
      [`${folder}/db.yaml`]: workload("db", "1.0.0"),
    },
    {
      children: { from: ["lockstep"] },
      onFailure: { within: "1m" },
      reports: { pullRequest: PULL_REQUEST, history: true, every: "10s" },
    },
  );
  const node = new FakeNode(agent.cluster);
  node.runsMs.set("db:2.0.0", 20_000);
  async function wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 2) {
      node.tick(agent.clock.now());
      await agent.clock.advance(2_000);
    }
  }
  await wait(20);
  return {
    ...agent,
    node,
    wait,
    folder,
    async deploy(files: Record<string, string>, seconds: number): Promise<string> {
      const commit = agent.commit(files);
      await wait(seconds);
      return commit;
    },
    /** The commit statuses after the last `pending`, without the commit. */
    statusesOf: (commit: string) =>
      agent.forge.statuses
        .filter((line) => line.startsWith(commit.slice(0, 7)) && !line.includes(" pending "))
        .map((line) => line.slice(line.indexOf(" ") + 1)),
    alarms: () => agent.notifications.filter(({ event }) => event !== "rolled-out"),
    outcomesOnBranch: (commit: string) =>
      [...agent.reportBranch.files]
        .filter(([path]) => path.endsWith("/prod/0001.jsonl"))
        .flatMap(([, text]) => parseRollouts(text))
        .flatMap((each) => (each.commit === commit ? each.outcome : [])),
  };
}

const SUCCESS = expect.stringMatching(/^success /);
const LATE = expect.stringMatching(/^failure .*failed after its rollout: .*shop\/db/);

test.for(["parent", "child"] as const)(
  "a late failure in the %s is published once, despite a restart, and so is its end",
  async (owner) => {
    const agent = await start(owner);
    const bad = await agent.deploy({ [`${agent.folder}/db.yaml`]: workload("db", "2.0.0") }, 16);
    expect(agent.statusesOf(bad)).toEqual([SUCCESS]);
    await agent.wait(120);
    await agent.uninstall();
    await agent.install({ prod: agent.prod });
    await agent.wait(60);
    expect(agent.statusesOf(bad)).toEqual([SUCCESS, LATE]);
    expect(agent.alarms()).toMatchObject([
      {
        event: "stalled",
        commit: bad,
        summary: expect.stringContaining("failed after its rollout"),
      },
    ]);
    expect(agent.outcomesOnBranch(bad)).toEqual(["succeeded", "failed"]);

    agent.node.runsMs.clear();
    await agent.wait(180);
    expect(agent.statusesOf(bad)).toEqual([SUCCESS, LATE, SUCCESS]);
    expect(agent.alarms().map(({ event }) => event)).toEqual(["stalled", "recovered"]);
    expect(agent.outcomesOnBranch(bad)).toEqual(["succeeded", "failed", "succeeded"]);
  },
);

test("a late failure reaches its commit after later ones have changed nothing, or another stack", async () => {
  const agent = await start("child");
  const bad = await agent.deploy({ "data/db.yaml": workload("db", "2.0.0") }, 16);
  const other = await agent.deploy({ "clusters/prod/own.yaml": configMapText("own", "1") }, 14);
  const idle = await agent.deploy({ "README.md": "Nothing to deploy." }, 120);
  expect([bad, other, idle].map(agent.statusesOf)).toEqual([[SUCCESS, LATE], [SUCCESS], [SUCCESS]]);
  expect(agent.outcomesOnBranch(bad)).toEqual(["succeeded", "failed"]);
});

test.for(["parent", "child"] as const)(
  "a crash loop in the %s that no rollout caused fails no commit",
  async (owner) => {
    const agent = await start(owner);
    await agent.wait(70);
    agent.node.runsMs.set("db:1.0.0", 10_000);
    await agent.wait(90);
    const commit = await agent.deploy({ [`${agent.folder}/a.yaml`]: configMapText("a", "1") }, 30);
    expect(agent.statusOf("prod")?.inSync).toBe(false);
    expect([agent.firstCommit, commit].map(agent.statusesOf)).toEqual([[SUCCESS], [SUCCESS]]);
  },
);
