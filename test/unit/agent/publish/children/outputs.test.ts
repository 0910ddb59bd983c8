import { describe, expect, test } from "vitest";
import type { NotificationEvent } from "../../../../../src/core/config/schema/notifications.ts";
import { SourceError } from "../../../../../src/core/model/base/errors.ts";
import { groupNotifications } from "../../../../../src/core/notifications/children.ts";
import { CLAIM, child, PARENT } from "../../../../support/agent/child-removal.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";

const NAMES = ["a", "b", "c"];
const INVALID_MANIFEST = "apiVersion: v1\nkind: ConfigMap\n";

function appFiles(textOf: (name: string) => string): Record<string, string> {
  return Object.fromEntries(NAMES.map((name) => [`apps/${name}/x.yaml`, textOf(name)]));
}

const APPS = appFiles((name) => configMapText(name, "1"));

describe("the report branch", () => {
  test("is read once for the parent, and gets the reports of all children in one commit", async () => {
    const { clock, edit, reportBranch } = await runReportingParent(APPS);
    expect(reportBranch.requests).toEqual(["read"]);
    for (const name of ["a", "b"]) edit(`${name}/${name}`, "edited");
    await clock.advance(10_000);
    expect(reportBranch.requests).toEqual(["read", "read", "commit"]);
    expect(reportBranch.commits).toEqual([
      expect.stringMatching(
        /^Drift of a on \w+: ConfigMap\/a\/a data\.\w+ by \S+, and 1 more edit$/,
      ),
    ]);
    expect([...reportBranch.files.keys()].map((path) => path.replace(/.*\//, ""))).toEqual([
      "a.md",
      "a.json",
      "b.md",
      "b.json",
    ]);
  });

  test("gets a commit for a child whose drift ended while the agent was down", async () => {
    const agent = await runReportingParent(APPS);
    await agent.install({ prod: { ...agent.prod, mode: "observe" } });
    agent.edit("a/a", "edited");
    await agent.clock.advance(10_000);
    await agent.stop();
    agent.edit("a/a", "1");
    await agent.startReplica();
    expect(agent.reportBranch.commits).toEqual([
      expect.stringMatching(/^Drift of a /),
      expect.stringMatching(/^Drift of a on \w+ ended: ConfigMap/),
    ]);
  });

  test("shows no values of a child from another repository, and no pull request is opened for that child", async () => {
    const source = { url: "https://git.example/team/other" };
    const agent = await runReportingParent(
      { "clusters/prod/far.yaml": stackDocument("far", { source }) },
      {},
      ({ repository }) => repository("other").commit({ "x.yaml": configMapText("x", "private") }),
    );
    agent.edit("shop/x", "edited");
    await agent.clock.advance(400_000);
    const text = [...agent.reportBranch.files.values()].join();
    expect(text).toContain("ConfigMap/shop/x");
    expect(text).not.toMatch(/private|edited/);
    expect(agent.forge.writes).toEqual([]);
  });
});

describe("a commit", () => {
  test("that changes many children gets one notification and one final status", async () => {
    const agent = await runReportingParent(APPS);
    agent.notifications.length = 0;
    const commit = await agent.push(appFiles((name) => configMapText(name, "2")));
    expect(agent.notifications).toMatchObject([{ event: "rolled-out", stack: "prod", commit }]);
    const statuses = agent.forge.statuses.filter((each) => each.startsWith(commit.slice(0, 7)));
    expect(statuses.filter((each) => !each.includes(" pending "))).toEqual([
      expect.stringMatching(/ success .*3 of 3 children in sync$/),
    ]);
  });

  test("that breaks two children gets a failure status and one notification, which name both", async () => {
    const agent = await runReportingParent(APPS);
    agent.notifications.length = 0;
    await agent.push({ "apps/a/x.yaml": INVALID_MANIFEST, "apps/c/x.yaml": INVALID_MANIFEST });
    expect(agent.forge.statuses.at(-1)).toMatch(
      / failure 2 of 3 children not in sync: a, c; a: apps\/a\/x.yaml:1:1: /,
    );
    expect(agent.notifications).toMatchObject([
      {
        event: "commit-rejected",
        stack: "prod",
        summary: "2 children rejected a commit: a, c",
        details: [expect.stringMatching(/^a: apps/), expect.stringMatching(/^c: apps/)],
      },
    ]);
  });

  test("that breaks a deeper descendant never gets a success status, and its failure status names that stack", async () => {
    const agent = await runReportingParent({
      ...child("team", PARENT),
      ...child("unit", PARENT, "team"),
      ...child("db", {}, "unit"),
    });
    const commit = await agent.push({ "db/a.yaml": INVALID_MANIFEST });
    const statuses = agent.forge.statuses.filter((each) => each.startsWith(commit.slice(0, 7)));
    expect(statuses.filter((each) => !each.includes(" pending "))).toEqual([
      expect.stringMatching(/ failure 1 of 1 children not in sync: team .*; db: db\/a.yaml:1:1: /),
    ]);
  });

  test("is pending while a child rolls out", async () => {
    const agent = await runReportingParent(APPS);
    const web = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" }, spec: {} };
    await agent.push({ "apps/a/web.yaml": JSON.stringify(web) });
    await agent.clock.advance(20_000);
    expect(agent.forge.statuses.at(-1)).toMatch(/ pending 1 of 3 children not in sync: a$/);
  });

  test.each([
    ["a child", "clusters/prod"],
    ["a grandchild", "team"],
  ])("that removes %s is pending until the prune is confirmed", async (_, folder) => {
    const files = { ...child("team", PARENT), ...child("db", {}, folder), "db/claim.yaml": CLAIM };
    const agent = await runReportingParent(files);
    const commit = await agent.push({ [`${folder}/db.yaml`]: null });
    await agent.clock.advance(20_000);
    expect(agent.forge.statuses.at(-1)).toMatch(/ pending waiting to prune; 1 of .*db/);
    expect(agent.statusOf("prod")?.rollout).toBe("pruning");
    await agent.editState("prod", { confirmedPrune: commit });
    await agent.clock.advance(20_000);
    expect(agent.forge.statuses.at(-1)).toMatch(`${commit.slice(0, 7)} success in sync`);
  });

  test("does not fail because a child's report cannot be pushed", async () => {
    const agent = await runReportingParent(APPS);
    agent.reportBranch.error = new SourceError("forbidden", "the token is read-only");
    agent.edit("a/a", "edited");
    await agent.clock.advance(10_000);
    await agent.push({ "apps/b/x.yaml": configMapText("b", "2") });
    expect(agent.forge.statuses.at(-1)).toMatch(/ success rolled out; 1 of 3 children not in sync/);
  });

  test("that declares a child with a name already in use fails, and is reported once", async () => {
    const agent = await runReportingParent(APPS);
    agent.notifications.length = 0;
    await agent.push({ "clusters/prod/x.yaml": stackDocument("prod", {}) });
    expect(agent.forge.statuses.at(-1)).toMatch(/ failure .*the name prod is used/);
    expect(agent.notifications).toMatchObject([{ event: "commit-rejected", stack: "prod" }]);
  });
});

// Columns: the child and event of each notification, and the groups in the order they are sent.
test.each<[Record<string, NotificationEvent>[], string[]]>([
  [
    [{ a: "suspended" }, { a: "resumed" }, { b: "suspended" }],
    ["a suspended, b suspended", "a resumed"],
  ],
  [
    [
      { a: "suspended" },
      { b: "resumed" },
      { a: "resumed" },
      { b: "suspended" },
      { c: "suspended" },
    ],
    ["a suspended", "b resumed, a resumed", "b suspended, c suspended"],
  ],
  [
    [{ a: "drift" }, { b: "stalled" }, { a: "drift" }],
    ["a drift, a drift", "b stalled"],
  ],
])("a batch keeps the notifications of each child in order: %j", (events, expected) => {
  const entries = events
    .flatMap((each) => Object.entries(each))
    .map(([stack, event]) => ({
      notification: { stack, event, commit: "", summary: `${stack} ${event}`, details: [] },
    }));
  const groups = groupNotifications(entries).map((group) =>
    group.map(({ notification }) => notification.summary).join(", "),
  );
  expect(groups).toEqual(expected);
});

// Columns: title, additional files, and why the promotion is held (`undefined` if it is not).
test.each([
  ["rolled out", {}, undefined],
  ["invalid", { "apps/b/x.yaml": INVALID_MANIFEST }, "stack b has not applied its newest commit"],
  [
    "skipped",
    { "clusters/prod/b.yaml": stackDocument("b", { source: { path: "apps/b" }, mode: "off" }) },
    "stack b has skipped objects",
  ],
])(
  "a commit is promoted only if all children have rolled it out (one child is %s)",
  async (_, files, reason) => {
    const pushed: string[] = [];
    const agent = await runReportingParent(
      { ...APPS, ...files },
      { promote: { branch: "production", after: "1m" } },
      ({ hooks }) => {
        hooks.promotion = {
          contains: async () => false,
          previewMerge: async () => ({ commits: new Set<string>() }),
          fastForward: async (_branch, commit, mayPush) => mayPush() && pushed.push(commit) > 0,
          close: async () => undefined,
        };
      },
    );
    const commit = await agent.push({ "apps/a/x.yaml": configMapText("a", "2") });
    await agent.clock.advance(80_000);
    expect(pushed).toEqual(reason === undefined ? [commit] : []);
    expect(agent.statusOf("prod")?.promotion?.reason).toBe(reason);
  },
);

describe("a removed child", () => {
  const WITHOUT_A = { "apps/a/x.yaml": null };

  test("commits its queued drift, and then deletes only its own report", async () => {
    const agent = await runReportingParent(APPS);
    for (const id of ["a/a", "b/b"]) agent.edit(id, "edited");
    await agent.clock.advance(10_000);
    agent.edit("a/a", "again");
    await agent.clock.advance(10_000);
    await agent.push({ ...WITHOUT_A, "apps/c/x.yaml": null });
    await agent.clock.advance(600_000);
    const { commits, files } = agent.reportBranch;
    expect([...files.keys()]).toEqual(["drift-reports/demo/b.md", "drift-reports/demo/b.json"]);
    expect(commits.filter((each) => / of [ac] /.test(each))).toEqual([
      expect.stringMatching(/rift of a on demo/),
      expect.stringMatching(/rift of a on demo/),
      "Remove the report of a on demo",
    ]);
    expect(agent.configOf("a")).toBeUndefined();
  });

  test("is gone even if its report cannot be pushed", async () => {
    const agent = await runReportingParent(APPS);
    agent.reportBranch.error = new SourceError("forbidden", "the token is read-only");
    agent.edit("a/a", "edited");
    await agent.clock.advance(10_000);
    await agent.push(WITHOUT_A);
    expect(agent.has("ConfigMap/agents/lockstep-a")).toBe(false);
  });

  test("keeps its report while its removal waits for a confirmation", async () => {
    const agent = await runReportingParent({ ...APPS, "apps/a/claim.yaml": CLAIM });
    agent.edit("a/a", "edited");
    await agent.clock.advance(10_000);
    await agent.push({ ...WITHOUT_A, "apps/a/claim.yaml": null });
    expect(agent.reportBranch.files.size).toBe(2);
  });
});
