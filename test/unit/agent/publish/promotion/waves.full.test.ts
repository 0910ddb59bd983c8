import { describe, expect, test } from "vitest";
import { pause } from "../../../../../src/agent/runtime/timers.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { nextIntervalMs } from "../../../../../src/core/report/fleet/status-file.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { requestRollback, setStateText } from "../../../../support/agent/pins.ts";
import {
  readReports,
  release,
  runSeconds,
  runWaveAgent,
  STATUS_PATH,
} from "../../../../support/agent/wave.ts";

const PROMOTE = { branch: "production", after: "20s" };
const REPORTS = { status: true, every: "2s" };

/** An agent that has promoted its first commit. */
async function runPromoted(settings: JsonObject = {}) {
  const agent = await runWaveAgent({ promote: PROMOTE, ...settings });
  await runSeconds(25, agent);
  expect(agent.promoted).toEqual([agent.firstCommit]);
  return agent;
}

describe("in a busy repository", () => {
  test.each([
    ["a README", (count: number) => ({ "README.md": String(count) })],
    ["another child", (count: number) => release("mail", `1.${count}.0`)],
    ["another child, which breaks,", (count: number) => release("mail", `1.${count}.9`)],
  ])("commits to %s do not delay a release, whose event names its version", async (_, change) => {
    const agent = await runPromoted();
    const commit = agent.commit(release("web", "1.1.0"));
    for (const count of [1, 2, 3]) {
      await runSeconds(6, agent);
      expect(agent.promoted).toHaveLength(1);
      agent.commit(change(count));
    }
    await runSeconds(6, agent);
    expect(agent.promoted).toEqual([agent.firstCommit, commit]);
    expect(agent.notifications.findLast(({ event }) => event === "promoted")).toMatchObject({
      commit,
      details: ["tested before the promotion: web: StatefulSet.apps/web/web 1.0.0 → 1.1.0"],
    });
  });

  test("short pauses of another child do not delay a release", async () => {
    const agent = await runPromoted();
    const commit = agent.commit(release("web", "1.1.0"));
    for (let count = 0; count < 6; count += 1) {
      await runSeconds(1, agent);
      agent.crashing.add("mail");
      await runSeconds(3, agent);
      agent.crashing.clear();
    }
    expect(agent.promoted.at(-1)).toBe(commit);
  });

  test("a pause of the release only adds its length, and a stall begins the time again and is named", async () => {
    const agent = await runPromoted();
    const commit = agent.commit(release("web", "1.1.0"));
    async function breakFor(seconds: number): Promise<number> {
      await runSeconds(4, agent);
      const dueAtMs = Date.parse(agent.promotion()?.dueAt ?? "");
      agent.crashing.add("web");
      await runSeconds(seconds, agent);
      expect(agent.promotion()?.state).toBe("held");
      agent.crashing.clear();
      await runSeconds(3, agent);
      return (Date.parse(agent.promotion()?.dueAt ?? "") - dueAtMs) / 1_000;
    }
    expect(await breakFor(5)).toBe(5);
    expect(agent.promotion()?.interruption).toBeUndefined();
    expect(await breakFor(25)).toBeGreaterThan(30);
    expect(agent.promotion()?.interruption).toBe("in stack web, StatefulSet.apps/web/web stalled");
    await runSeconds(20, agent);
    expect(agent.promoted.at(-1)).toBe(commit);
  });

  test("a release is promoted although commits and restarts come more often than `after`", async () => {
    const agent = await runPromoted();
    const commit = agent.commit(release("web", "1.1.0"));
    for (const count of [1, 2, 3, 4]) {
      await runSeconds(5, agent);
      await agent.bounce(() => agent.commit(release("mail", `1.${count}.0`)));
    }
    await runSeconds(2, agent);
    expect(agent.promoted).toEqual([agent.firstCommit, commit]);
  });

  test("a commit that a force-push has removed is skipped", async () => {
    const agent = await runPromoted();
    agent.commit(release("web", "1.1.0"));
    await runSeconds(10, agent);
    const amended = agent.commit({ "README.md": "amended" });
    agent.source.relation = "diverged";
    await runSeconds(25, agent);
    expect(agent.promoted).toEqual([agent.firstCommit, amended]);
  });

  test("a pull request names the stacks and versions that move", async () => {
    const agent = await runPromoted({
      promote: { ...PROMOTE, pullRequest: true },
      reports: { pullRequest: { forge: "gitea", tokenFile: "/token" } },
    });
    agent.commit(release("web", "1.1.0"));
    await runSeconds(25, agent);
    expect(agent.forge.pulls.at(-1)).toMatchObject({
      title: expect.stringMatching(/^Promote \w{7} from demo: web$/),
      body: expect.stringContaining("- `web`: `StatefulSet.apps/web/web 1.0.0 → 1.1.0`"),
    });
    const events = agent.notifications.filter(({ event }) => event.startsWith("promot"));
    expect(events.map(({ event }) => event)).toEqual(["promotion-proposed", "promotion-proposed"]);

    // The merge is announced once, even after a restart and while a later commit is held.
    const commit = agent.source.tip;
    agent.commit(release("mail", "1.1.9"));
    await runSeconds(3, agent);
    await agent.restart();
    agent.forge.editPullRequest(1, { state: "merged" });
    await agent.step(70_000);
    expect(agent.notifications.filter(({ event }) => event === "promotion-proposed")).toEqual(
      events,
    );
    expect(agent.notifications.filter(({ event }) => event === "promoted")).toMatchObject([
      {
        commit,
        details: ["tested before the promotion: web: StatefulSet.apps/web/web 1.0.0 → 1.1.0"],
      },
    ]);
  });
});

test.each(["web", "prod"])(
  "after a rollback of %s, its commits stay skipped through resume and a restart, until a later one",
  async (stack) => {
    const agent = await runPromoted({ reports: REPORTS });
    agent.commit(release("web", "1.1.0"));
    await runSeconds(5, agent);
    const tip = agent.commit({ "README.md": "" });
    await runSeconds(3, agent);
    requestRollback(agent.cluster, stack, agent.clock.now());
    await runSeconds(5, agent);
    expect(agent.promotion()?.reason).toBe(`stack ${stack} is rolled back`);
    setStateText(agent.cluster, stack, "rollback", "");
    for (const _ of ["after resume", "after a restart"]) {
      await runSeconds(26, agent);
      expect(agent.promotion()).toMatchObject({
        commit: tip,
        reason: expect.stringMatching(/^it was rolled back/),
      });
      expect(agent.reportBranch.files.get(STATUS_PATH)).toMatch(
        new RegExp(`${tip}.*"rolled-back"`),
      );
      agent.manager.setStacks([]);
      await agent.step();
      agent.declare({ prod: agent.prod });
    }
    const later = agent.commit({});
    await runSeconds(26, agent);
    expect(agent.promoted).toEqual([agent.firstCommit, later]);
  },
);

test("a revert undoes the right commit if the child is faster than its parent", async () => {
  const agent = await runPromoted({ reports: REPORTS });
  agent.cluster.onRequest = async (line) =>
    line.includes("/slow") ? pause(agent.clock, 900, new AbortController().signal) : undefined;
  const slow = { "clusters/prod/slow.yaml": configMapText("slow", "1") };
  const bad = agent.commit({ ...release("web", "1.1.0"), ...slow });
  await runSeconds(6, agent);
  agent.commit(release("web", "1.0.0"));
  await runSeconds(6, agent);
  const [report] = readReports(agent.reportBranch);
  const commits = report?.kind === "valid" ? report.file.commits : [];
  expect(commits.filter(({ skipped }) => skipped)).toMatchObject([{ commit: bad, undone: true }]);
});

describe("a promotion by pull request", () => {
  const settings = {
    promote: { ...PROMOTE, after: "2s", pullRequest: true },
    reports: { pullRequest: { forge: "gitea", tokenFile: "/token" } },
  };

  test("never pushes the target branch, and repeats no closed pull request", async () => {
    const agent = await runWaveAgent(settings);
    const branches: string[] = [];
    agent.hooks.promotion.fastForward = async (branch) => branches.push(branch) > 0;
    await runSeconds(5, agent);
    agent.forge.editPullRequest(1, { state: "closed" });
    await agent.uninstall();
    setStateText(agent.cluster, "prod", "status.json", "");
    await agent.install({ prod: agent.prod });
    expect(branches.map((each) => each === PROMOTE.branch)).toEqual([false, false]);
    expect(agent.forge.pulls).toHaveLength(1);
  });

  test("fails if the target branch is missing", async () => {
    const agent = await runWaveAgent(settings);
    agent.hooks.promotion.contains = async () => undefined;
    await runSeconds(5, agent);
    expect([agent.promotion()?.state, agent.promoted]).toEqual(["failed", []]);
  });

  test("is followed only by the leader", async () => {
    const agent = await runWaveAgent(settings);
    await runSeconds(5, agent);
    for (const lease of agent.heldLeases) agent.foreignLeases.add(lease);
    await agent.step(10_000);
    const checked: string[] = [];
    agent.hooks.promotion.contains = async (branch) => checked.push(branch) > 0;
    await agent.step(31_000);
    expect([agent.forge.pulls.length, checked]).toEqual([1, []]);
  });
});

async function runWave() {
  const north = await runWaveAgent({ reports: REPORTS }, { clockOffsetMs: 3_600_000 });
  const promote = { ...PROMOTE, clusters: [{ name: "demo", keysFile: "demo.pub" }] };
  const west = await runWaveAgent({ promote }, { reportsOf: north.reportBranch });
  async function run(seconds: number): Promise<void> {
    await runSeconds(seconds, west, north);
  }
  await run(45);
  expect(west.promoted).toEqual([west.firstCommit]);
  north.commit(release("web", "1.1.0"));
  return { north, west, run, commit: west.commit(release("web", "1.1.0")) };
}

describe("a wave", () => {
  test("is not opened by a replayed report, but by a restored cluster whose clock went back", async () => {
    const north = await runWaveAgent({ reports: REPORTS }, { clockOffsetMs: 3_600_000 });
    await runSeconds(36, north);
    const { files } = north.reportBranch;
    const healthy = files.get(STATUS_PATH);
    setStateText(north.cluster, "prod", "suspendedSince", "now");
    await runSeconds(4, north);
    await north.uninstall();
    const promote = { ...PROMOTE, clusters: [{ name: "demo", keysFile: "demo.pub" }] };
    const west = await runWaveAgent({ promote }, { reportsOf: north.reportBranch });
    await runSeconds(25, west);
    expect(west.promotion()?.reason).toContain("suspended");
    files.set(STATUS_PATH, healthy);
    west.manager.setStacks([]);
    await west.step(3_600_000);
    west.declare({ prod: west.prod });
    await runSeconds(25, west);
    expect(west.promotion()?.reason).toContain("is older than one that was already read");

    const restored = await runWaveAgent({ reports: REPORTS }, { reportBranch: north.reportBranch });
    await runSeconds(45, west, restored);
    expect(west.promoted).toEqual([west.firstCommit]);
  });

  test("is held by a failing cluster, and goes on by itself", async () => {
    const { north, west, run, commit } = await runWave();
    north.crashing.add("web");
    await run(40);
    expect(west.promotion()?.reason).toMatch(/^in cluster demo, stack web is failing: /);
    north.crashing.clear();
    await run(45);
    expect(west.promoted.at(-1)).toBe(commit);
  });

  test("counts no time after a report was written, and calls it stale by its own clock", async () => {
    const { north, west, run } = await runWave();
    await run(8);
    await north.uninstall();
    await run(18);
    expect(west.promotion()?.reason).toContain("has not yet reported it healthy for 20s");
    await run(40);
    expect([west.promoted.length, west.promotion()?.reason]).toEqual([
      1,
      expect.stringContaining("is stale"),
    ]);
  });

  test("goes on after a restart of either cluster, and keeps the time", async () => {
    const { north, west, run, commit } = await runWave();
    for (const agent of [west, north]) {
      await run(8);
      agent.manager.setStacks([]);
      await run(1);
      agent.declare({ prod: agent.prod });
    }
    expect(west.promoted).toHaveLength(1);
    await run(18);
    expect(west.promoted.at(-1)).toBe(commit);
  });

  test("goes on if the clusters never fetch the same tip, but not with files that one never ran", async () => {
    const { north, west, run } = await runWave();
    await run(3);
    const commits = [];
    for (let count = 0; count < 16; count += 1) {
      // Only west fetches the first of these, and it keeps that version for 21 seconds.
      const change = { 0: release("mail", "1.1.0"), 1: release("mail", "1.2.0") }[count] ?? {};
      north.commit(change, count % 2 === 1);
      commits.push(west.commit(change, count % 2 === 0));
      await run(count === 0 ? 21 : 3);
    }
    expect(west.promoted).not.toContain(commits[0]);
    expect(west.promoted).toContain(commits[4]);
  });

  test("remembers a branch that has vanished, across a restart", async () => {
    const { north, west, run } = await runWave();
    await north.uninstall();
    north.reportBranch.files.clear();
    await west.restart();
    await run(25);
    expect(west.promotion()?.reason).toContain("on lockstep/demo/prod has vanished");
  });
});

describe("the status file", () => {
  test("has the running and the wanted version of a stalled child", async () => {
    const agent = await runWaveAgent({ reports: REPORTS });
    await runSeconds(5, agent);
    const commit = agent.commit(release("web", "1.1.9"));
    await runSeconds(30, agent);
    const [report] = readReports(agent.reportBranch);
    const file = report?.kind === "valid" ? report.file : undefined;
    expect(file?.stacks.find(({ name }) => name === "web")).toMatchObject({
      commit,
      verdict: "failing",
      versions: [{ id: "StatefulSet.apps/web/web", wanted: "1.1.9" }],
    });
    expect(file?.commits.map((each) => "healthy" in each)).toEqual([false, true]);
  });

  test("hides all versions with reports.values: false", async () => {
    const agent = await runWaveAgent({ reports: { ...REPORTS, values: false } });
    await runSeconds(3, agent);
    expect(agent.reportBranch.files.get(STATUS_PATH)).toContain('"wanted":"(hidden)"');
  });

  test("hides the value of a variable", async () => {
    const substitute = { vars: { TAG: "7.7.7-private" } };
    const agent = await runWaveAgent({ reports: REPORTS, substitute });
    agent.commit({ "clusters/prod/app.yaml": release("db", "${TAG}")["apps/db/app.yaml"] ?? "" });
    await runSeconds(10, agent);
    const text = agent.reportBranch.files.get(STATUS_PATH);
    expect(text).toContain('"running":["(hidden)"],"wanted":"(hidden)"');
    expect(text).not.toContain("7.7.7");
  });

  test("is pushed at doubling intervals by an idle agent, and then once an hour", async () => {
    const agent = await runWaveAgent({
      reports: { status: true, every: "15m" },
      schedule: "0 0 1 1 *",
    });
    await runSeconds(4, agent);
    const pushes: number[] = [];
    for (let quarter = 1; quarter <= 11; quarter += 1) {
      const count = agent.reportBranch.commits.length;
      await agent.step(15 * 60_000);
      for (const _ of agent.reportBranch.commits.slice(count)) pushes.push(quarter * 15);
    }
    expect(pushes).toEqual([15, 45, 105, 165]);
    const minutes = [40, 60, 120].map((each) => nextIntervalMs(each * 60_000) / 60_000);
    expect(minutes).toEqual([60, 60, 120]);
  });
});
