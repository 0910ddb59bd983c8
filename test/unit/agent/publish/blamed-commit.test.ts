import { describe, expect, test } from "vitest";
import { chatMessageOf } from "../../../../src/adapters/notifications/chat-message.ts";
import { checkCommit } from "../../../../src/agent/operations/wait.ts";
import {
  describeChoice,
  renderOutcome,
  renderPreview,
} from "../../../../src/cli/commands/rollback/output.ts";
import { followCommit } from "../../../../src/cli/commands/wait/command.ts";
import { renderHistory } from "../../../../src/cli/status/history.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { shortCommit } from "../../../../src/core/model/base/text.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { FakeNode } from "../../../support/agent/fake-node.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PULL_REQUEST, runReportingParent } from "../../../support/agent/reporting-parent.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";
import { release, runSeconds, runWaveAgent } from "../../../support/agent/wave.ts";
import { workload } from "../../../support/agent/workload-parent.ts";
import { incidentPage } from "../../../support/web/incident-pages.ts";
import { pageLines, renderStackPage } from "../../../support/web/page-text.ts";

const VIEW = { nowMs: 0, palette: PLAIN };
const JOB = JSON.stringify({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "migrate" },
  spec: { template: { spec: { containers: [{ name: "main", image: "example/job:1" }] } } },
});
const LAYOUTS = ["a stack", "a child"] as const;

/** Runs `web`, `api` and the ConfigMap `map`. The tag 2.0.0 crashes at once, and 3.0.0 after 20 seconds. */
async function start(layout: (typeof LAYOUTS)[number], onFailure = {}) {
  const [stack, folder] = layout === "a child" ? ["shop", "shop"] : ["prod", "clusters/prod"];
  const children = ["shop", "mail"].map((name) => [
    `clusters/prod/${name}.yaml`,
    stackDocument(name, { source: { path: name }, namespace: "shop" }),
  ]);
  const agent = await runReportingParent(
    {
      ...(layout === "a child" && Object.fromEntries(children)),
      "mail/a.yaml": configMapText("mail", "1"),
      [`${folder}/map.yaml`]: configMapText("map", "1"),
      [`${folder}/web.yaml`]: workload("web", "1.0.0"),
      [`${folder}/api.yaml`]: workload("api", "1.0.0"),
    },
    {
      children: layout === "a child" ? { from: ["lockstep"] } : undefined,
      onFailure: { within: "1m", after: "30s", ...onFailure },
      reports: { pullRequest: { ...PULL_REQUEST, perChild: true }, history: true, every: "10s" },
    },
  );
  agent.repository("prod").hasParents = true;
  const node = new FakeNode(agent.cluster);
  node.runsMs.set("web:2.0.0", 0).set("web:3.0.0", 20_000);
  async function wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 2) {
      node.tick(agent.clock.now());
      await agent.clock.advance(2_000);
    }
  }
  await wait(20);
  let count = 1;
  function branch() {
    return [...agent.childPullRequests.branches.values()].at(-1);
  }
  return {
    ...agent,
    node,
    stack,
    folder,
    wait,
    setTag: (name: string, tag: string, more = {}) =>
      agent.commit({ [`${folder}/${name}.yaml`]: workload(name, tag), ...more }, `Release ${name}`),
    configure: () =>
      agent.commit({ [`${folder}/map.yaml`]: configMapText("map", `${++count}`) }, "Configure"),
    commitElsewhere: () => agent.commit({ "mail/a.yaml": configMapText("mail", `${++count}`) }),
    records: (name = stack) => agent.stackOf(name).rollouts.records,
    stateText: () => describeState(agent.stackOf(stack).status).text,
    /** The newest status of a commit on the forge, as `state description`. */
    forgeText: (commit: string) =>
      agent.forge.statuses.findLast((it) => it.startsWith(shortCommit(commit)))?.slice(8) ?? "none",
    revert: () => ({
      ...branch()?.pulls[0],
      paths: [...(branch()?.branchTip?.files.keys() ?? [])],
    }),
  };
}

type Agent = Awaited<ReturnType<typeof start>>;

function statesOf(agent: Agent, ...commits: readonly string[]): readonly string[] {
  return commits.map((each) => agent.forgeText(each).split(" ")[0]);
}

async function runWait({ clock, cluster, stack, stackOf }: Agent, commit: string) {
  storeLease({ clock, cluster, reconciler: stackOf("prod") });
  const question = { commit, deadlineMs: 0, isAncestor: async () => true };
  const progress = await checkCommit(stackOf(stack).setup, question);
  let text = "";
  const context = {
    now: () => 0,
    signal: new AbortController().signal,
    palette: PLAIN,
    stdout: (more: string) => (text += more),
    stderr: { palette: PLAIN, write: () => undefined },
  };
  const exitCode = await followCommit(
    { command: { commit, timeoutMs: 1_000, failsFast: true }, context },
    {
      names: [stack],
      deadlineMs: 1_000,
      follow: async (_, { onProgress }) => onProgress(progress),
      readDescendants: async () => [],
    },
  );
  return { exitCode, lastLine: text.trim().split("\n").at(-1) };
}

describe.each(LAYOUTS)("in %s", (layout) => {
  test("every text names the commit with the crashing image, of several that were pushed at once", async () => {
    const agent = await start(layout, { pullRequest: true });
    const bad = agent.setTag("web", "2.0.0");
    agent.commitElsewhere();
    const innocent = agent.configure();
    const tip = agent.commitElsewhere();
    await agent.wait(90);
    const name = shortCommit(bad);
    expect.soft(agent.stateText()).toContain(`stalled at ${name} because`);
    const stalled = agent.notifications.find(({ event }) => event === "stalled");
    expect.soft(chatMessageOf(stalled, "demo")).toMatchObject({
      title: expect.stringMatching(`stalled at commit ${name}$`),
      lines: expect.arrayContaining([`${name} Release web`]),
    });

    for (const each of new Set([agent.stack, "prod"])) {
      const history = renderHistory(
        { stacks: [{ name: each, rollouts: agent.records(each) }] },
        VIEW,
      );
      expect.soft(history).toMatch(new RegExp(`newest: +${name} failed`));
      expect.soft(history).toContain(`with ${shortCommit(innocent)} Configure`);
      expect.soft(history).toContain(`blamed: ${name} Release web`);
    }
    const page = pageLines(renderStackPage(incidentPage({}, agent.records()), "history"));
    expect.soft(page).toContain(`Blamed: ${name} Release web by someone`);
    const [, markdown] = [...agent.reportBranch.files].find(([path]) =>
      path.endsWith(`/${agent.stack}/0001.md`),
    );
    expect.soft(markdown).toContain(`blamed: \`${name} Release web`);

    const choice = chooseRollback({
      stack: agent.stack,
      records: agent.records(),
      reason: "",
      nowMs: 0,
    });
    const document = describeChoice(agent.stack, choice, agent.records());
    expect.soft(renderPreview(document, VIEW)).toContain(`undoes ${name} Release web`);
    const outcome = renderOutcome({ ...document, outcome: "rolled-back" }, VIEW);
    expect.soft(outcome).toContain(`now fix or revert commit ${name}`);

    expect.soft(agent.revert()).toMatchObject({
      title: expect.stringContaining(`Revert ${name} in ${agent.stack}:`),
      body: expect.stringContaining(`Failed commit: ${bad}`),
      paths: [`${agent.folder}/web.yaml`],
    });
    expect.soft(agent.forgeText(bad)).toMatch(/^failure .*shop\/web/);
    expect.soft(agent.forgeText(tip)).toMatch(new RegExp(`^success .*${name} still fails`));
    expect.soft(await runWait(agent, tip)).toEqual({
      exitCode: 1,
      lastLine: expect.stringContaining(`stalled at ${name}`),
    });
  });

  test("commits on top of a crashing workload get their own result, also after a restart", async () => {
    const agent = await start(layout);
    const bad = agent.setTag("web", "2.0.0");
    await agent.wait(60);
    const readme = agent.commit({ "README.md": "Hello" });
    await agent.wait(14);
    await agent.uninstall();
    await agent.install({ prod: agent.prod });
    const innocent = agent.configure();
    await agent.wait(50);
    expect(statesOf(agent, bad, readme, innocent)).toEqual(["failure", "success", "success"]);
    for (const each of [readme, innocent]) {
      expect(agent.forgeText(each)).toContain(`${shortCommit(bad)} still fails`);
    }
    expect(agent.stateText()).toContain(`stalled at ${shortCommit(bad)} because`);
    expect(await runWait(agent, innocent)).toMatchObject({ exitCode: 1 });

    const worse = agent.commit({ [`${agent.folder}/job.yaml`]: JOB });
    const tip = agent.configure();
    await agent.wait(20);
    const job = agent.cluster.objects.values().find(({ kind }) => kind === "Job");
    agent.cluster.put({ ...job, status: { conditions: [{ type: "Failed", status: "True" }] } });
    await agent.wait(20);
    expect(statesOf(agent, worse, tip)).toEqual(["failure", "success"]);
  });

  test("a late failure is posted on the commit to blame, and so is its recovery", async () => {
    const agent = await start(layout);
    const bad = agent.setTag("web", "3.0.0");
    const innocent = agent.configure();
    await agent.wait(130);
    expect(statesOf(agent, bad, innocent)).toEqual(["failure", "success"]);
    expect(agent.notifications.find(({ event }) => event === "stalled")).toMatchObject({
      summary: expect.stringContaining(`commit ${shortCommit(bad)} has failed after its rollout`),
      change: { commit: bad },
    });
    agent.node.runsMs.clear();
    await agent.wait(180);
    expect(statesOf(agent, bad)).toEqual(["success"]);
  });
});

/** `web` and a ConfigMap, as two documents of one file. */
function file(tag: string, x: string) {
  return { "shop/web.yaml": `${workload("web", tag)}\n---\n${configMapText("more", x)}` };
}

/** The same as one document. */
function list(tag: string, x: string) {
  const map = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "more" }, data: { x } };
  const items = [JSON.parse(workload("web", tag)), map];
  return { "shop/web.yaml": JSON.stringify({ apiVersion: "v1", kind: "List", items }) };
}

test("an automatic rollback names the commit to blame, and its revert keeps another document of the file", async () => {
  const agent = await start("a child", { pullRequest: true, rollback: true });
  agent.commit(file("1.0.0", "1"));
  await agent.wait(10);
  const bad = agent.commit(file("2.0.0", "1"));
  agent.commit(file("2.0.0", "2"));
  await agent.wait(100);
  const { summary } = agent.notifications.find(({ event }) => event === "rollback");
  expect(summary).toContain(`from commit ${shortCommit(bad)}`);
  const [{ branchTip }] = agent.childPullRequests.branches.values();
  expect(Object.fromEntries(branchTip.files)).toEqual(file("1.0.0", "2"));
});

test("all candidates are named, and reverted, if two commits changed the image", async () => {
  const agent = await start("a child", { pullRequest: true });
  const first = agent.setTag("web", "1.1.0", { "shop/new.yaml": configMapText("new", "1") });
  const second = agent.setTag("web", "2.0.0");
  const innocent = agent.configure();
  await agent.wait(90);
  expect(agent.stateText()).toContain(
    `stalled at ${shortCommit(second)} or ${shortCommit(first)} `,
  );
  expect(statesOf(agent, first, second, innocent)).toEqual(["failure", "failure", "success"]);
  expect(agent.revert().body).toMatch(new RegExp(`Suspected commit: ${second}.*\n.*${first}`));
  expect(agent.revert().paths.toSorted()).toEqual(["shop/new.yaml", "shop/web.yaml"]);
});

test("the whole stack is restored if the render does not prove that other changes stay", async () => {
  const agent = await start("a child", { pullRequest: true });
  agent.commit(list("1.0.0", "1"));
  await agent.wait(10);
  const bad = agent.commit(list("2.0.0", "1"));
  agent.commit(list("2.0.0", "2"));
  await agent.wait(90);
  expect(agent.revert()).toMatchObject({
    title: expect.stringMatching(/^Revert shop to/),
    body: expect.stringContaining(`Failed commit: ${bad}`),
  });
});

test("a commit gets its failure although a later one overtook it before it crashed", async () => {
  const agent = await start("a stack");
  const bad = agent.setTag("web", "2.0.0");
  await agent.wait(4);
  const readme = agent.commit({ "README.md": "Hello" });
  await agent.wait(70);
  expect(statesOf(agent, bad, readme)).toEqual(["failure", "success"]);
  agent.node.runsMs.clear();
  await agent.wait(180);
  expect(statesOf(agent, bad)).toEqual(["success"]);
});

test("a commit whose change waits for the crashing workload does not succeed", async () => {
  const agent = await start("a stack");
  agent.setTag("web", "2.0.0");
  await agent.wait(60);
  const after = { "lockstep.dev/after": "StatefulSet.apps/shop/web" };
  const held = agent.commit({ "clusters/prod/api.yaml": workload("api", "1.1.0", after) });
  await agent.wait(40);
  expect(statesOf(agent, held)).toEqual(["failure"]);
});

test("no commit that contains the bad change is promoted, although its own status is a success", async () => {
  const agent = await runWaveAgent({
    promote: { branch: "production", after: "4s" },
    reports: { pullRequest: PULL_REQUEST },
    gates: { progressDeadline: "6s" },
  });
  agent.source.hasParents = true;
  await runSeconds(10, agent);
  agent.commit(release("web", "1.0.9"));
  const innocent = agent.commit({ "apps/web/map.yaml": configMapText("map", "1") });
  await runSeconds(20, agent);
  agent.commit(release("mail", "1.1.0"));
  await runSeconds(20, agent);
  expect(agent.forge.statuses).toContainEqual(
    expect.stringMatching(`^${shortCommit(innocent)} success`),
  );
  expect(agent.promoted).toEqual([agent.firstCommit]);
  const fix = agent.commit(release("web", "1.1.0"));
  await runSeconds(20, agent);
  expect(agent.promoted).toEqual([agent.firstCommit, fix]);
});
