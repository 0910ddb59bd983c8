import { describe, expect, test } from "vitest";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { REPORT_INTERVAL_MS } from "../../../../support/agent/proposal-fixture.ts";
import { PULL_REQUEST, runReportingParent } from "../../../../support/agent/reporting-parent.ts";

function apps(value: string, names = ["pay-api", "pay-web", "search"]): Record<string, string> {
  return Object.fromEntries(
    names.map((name) => [`apps/${name}/a.yaml`, configMapText("a", value)]),
  );
}

function receiver(...stacks: readonly string[]) {
  return { type: "slack", url: "https://chat.example/hook", stacks };
}

async function run(settings = {}) {
  const notifications = [receiver("pay-*"), receiver("search"), receiver("*")];
  const agent = await runReportingParent(apps("1"), { notifications, ...settings });
  async function takeMessages() {
    await agent.clock.advance(30_000);
    return agent.inboxes.map(({ received }) => received.splice(0));
  }
  await takeMessages();
  return { ...agent, takeMessages };
}

describe("a receiver that selects stacks", () => {
  test("hears nothing of the other teams' drift, even in the same batch", async () => {
    const { edit, takeMessages } = await run();
    for (const name of ["pay-api", "pay-web", "search"]) edit(`${name}/a`, "edited");
    const [pay, search, all] = await takeMessages();
    expect(JSON.stringify(pay)).toContain("2 children have drifted: pay-api, pay-web");
    expect(JSON.stringify(pay)).not.toContain("search");
    expect(search).toMatchObject([{ event: "drift", stack: "search" }]);
    expect(JSON.stringify(search)).not.toContain("pay-");
    expect(all).toMatchObject([{ stack: "prod", summary: expect.stringMatching(/^3 children/) }]);
  });

  test("gets its child's rollout, which the others get once, from the parent", async () => {
    const agent = await run();
    const { takeMessages } = agent;
    const commit = await agent.push(apps("2", ["search"]));
    expect(await takeMessages()).toMatchObject([
      [],
      [{ event: "rolled-out", stack: "search", commit }],
      [
        {
          event: "rolled-out",
          stack: "prod",
          commit,
          details: ["child search: ConfigMap/search/a changed"],
        },
      ],
    ]);
  });

  test("hears once that the parent's window holds its child", async () => {
    // The fake clock starts at 00:16:40.
    const agent = await run({
      windows: [{ kind: "deny", schedule: "20 0 * * *", duration: "5m" }],
    });
    await agent.clock.advance(20 * 60_000 - agent.clock.now());
    await agent.push(apps("2", ["search"]));
    expect(await agent.takeMessages()).toMatchObject([
      [],
      [{ event: "held", stack: "search" }],
      [{ event: "held", stack: "prod" }],
    ]);
    await agent.restart();
    expect(await agent.takeMessages()).toEqual([[], [], []]);
  });
});

test("the shared pull request names its children, whose status and message link to it", async () => {
  const agent = await runReportingParent(apps("1"));
  agent.edit("search/a", "edited");
  await agent.clock.advance(REPORT_INTERVAL_MS);
  const [{ title, url, body } = {}] = agent.forge.pulls;
  expect(title).toMatch(/\(search on demo\)$/);
  expect(body).toContain("of stack `search` (in the branch)<br>Changed by");
  expect(agent.statusOf("search")?.pullRequest).toEqual({ number: 1, url, offered: 1 });
  expect(agent.statusOf("pay-api")?.pullRequest).toBeUndefined();
  expect(agent.notifications.filter(({ event }) => event === "drift")).toMatchObject([{ url }]);
  agent.forge.editPullRequest(1, { state: "closed" });
  await agent.clock.advance(2 * REPORT_INTERVAL_MS);
  expect(agent.statusOf("search")?.pullRequest).toBeUndefined();
});

test("with perChild, each child that drifts gets its own pull request, based on the newest commit", async () => {
  const reports = { pullRequest: { ...PULL_REQUEST, perChild: true }, safeNames: ["x"] };
  const agent = await runReportingParent(apps("1"), { reports });
  const base = await agent.push({ "README.md": "touches no child" });
  for (const name of ["pay-api", "search"]) agent.edit(`${name}/a`, "edited");
  await agent.clock.advance(REPORT_INTERVAL_MS + 10_000);
  const { branches } = agent.childPullRequests;
  expect([...branches.keys()].toSorted()).toEqual([
    "lockstep/demo/pay-api-adopt",
    "lockstep/demo/search-adopt",
  ]);
  const search = branches.get("lockstep/demo/search-adopt");
  expect(search?.pulls).toMatchObject([{ title: expect.stringMatching(/\(search on demo\)$/) }]);
  expect(search?.branchTip?.base).toBe(base);
  expect([...(search?.branchTip?.files.keys() ?? [])].join()).not.toContain("pay-api");
  expect(search?.branchTip?.files.get("apps/search/a.yaml")).toBe(configMapText("a", "edited"));
  expect(agent.forge.pulls).toEqual([]);

  search?.editPullRequest(1, { state: "merged" });
  await agent.push(apps("edited", ["search"]));
  await agent.clock.advance(REPORT_INTERVAL_MS);
  expect(agent.statusOf("search")?.pullRequest).toBeUndefined();
  expect(agent.statusOf("pay-api")?.pullRequest).toMatchObject({ offered: 1 });
});

test("with agent.pageUrl, commit statuses, messages and pull requests link to the console", async () => {
  const agent = await runReportingParent(apps("1"), {}, ({ hooks }) => {
    hooks.pageUrl = "https://lockstep.example";
  });
  agent.edit("search/a", "edited");
  await agent.clock.advance(REPORT_INTERVAL_MS);
  const [parentUrl, childUrl] = ["prod", "search"].map(
    (name) => `https://lockstep.example/stacks/${name}`,
  );
  const commitUrl = `https://lockstep.example/commits/${agent.firstCommit}`;
  const status = await agent.forge.findCommitStatus(agent.firstCommit, "lockstep/demo/prod");
  expect(status).toMatchObject({ state: "success", url: commitUrl });
  expect(agent.notifications[0]?.commitPageUrl).toBe(commitUrl);
  expect(agent.notifications.map(({ pageUrl }) => pageUrl)).toEqual([parentUrl, childUrl]);
  expect(agent.forge.pulls[0]?.body).toContain(`(${childUrl})`);
});
