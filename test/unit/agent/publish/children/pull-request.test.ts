import { expect, test } from "vitest";
import { CLAIM } from "../../../../support/agent/child-removal.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { REPORT_INTERVAL_MS } from "../../../../support/agent/proposal-fixture.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";

const FILES = {
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { from: ["lockstep"] },
  }),
  "team/deep.yaml": stackDocument("deep", { source: { path: "deep" } }),
  "deep/deep.yaml": configMapText("deep", "1"),
  "apps/a/a.yaml": configMapText("a", "1"),
};

type Agent = Awaited<ReturnType<typeof runReportingParent>>;

async function waitForReport({ clock }: Agent): Promise<void> {
  await clock.advance(REPORT_INTERVAL_MS + 10_000);
}

function editedFiles({ forge }: Agent): readonly string[] {
  return [...(forge.branchTip?.files.keys() ?? [])].filter((each) => each.endsWith(".yaml"));
}

test("one pull request, based on the newest commit, has the changes of the parent, a child and a grandchild", async () => {
  const agent = await runReportingParent(FILES);
  const base = await agent.push({ "README.md": "touches no child" });
  for (const id of ["shop/own", "a/a", "shop/deep"]) agent.edit(id, "edited");
  await waitForReport(agent);
  expect(agent.forge.pulls).toMatchObject([
    { title: expect.stringMatching(/^Adopt .* and 2 more edits \(prod on demo\)$/) },
  ]);
  expect(agent.forge.pulls[0]?.body).toContain("`ConfigMap/shop/deep`** of stack `deep`");
  expect(agent.forge.branchTip?.base).toBe(base);
  expect(agent.forge.branchTip?.files.get("apps/a/a.yaml")).toBe(configMapText("a", "edited"));
  expect(editedFiles(agent)).toHaveLength(3);
});

test("closing and reopening the pull request affect a child", async () => {
  const agent = await runReportingParent(FILES);
  agent.edit("a/a", "edited");
  await waitForReport(agent);
  expect(editedFiles(agent)).toEqual(["apps/a/a.yaml"]);
  agent.forge.editPullRequest(1, { state: "closed" });
  await waitForReport(agent);
  expect(agent.statusOf("a")?.declined).toMatchObject([{ pullRequest: 1, live: "edited" }]);
  agent.edit("a/a", "edited");
  await waitForReport(agent);
  expect(agent.forge.pulls).toHaveLength(1);
  agent.forge.editPullRequest(1, { state: "open" });
  await waitForReport(agent);
  expect(agent.statusOf("a")?.declined ?? []).toEqual([]);
  expect(agent.forge.pulls).toMatchObject([{ state: "open" }]);
});

test("a merged change is not proposed again when a later commit undoes it", async () => {
  const agent = await runReportingParent(FILES);
  agent.edit("a/a", "edited");
  await waitForReport(agent);
  agent.forge.editPullRequest(1, { state: "merged" });
  for (const value of ["edited", "1"]) {
    await agent.push({ "apps/a/a.yaml": configMapText("a", value) });
    await waitForReport(agent);
  }
  expect(agent.forge.pulls).toHaveLength(1);
});

test("a restart leaves the pull request as it is", async () => {
  const agent = await runReportingParent(FILES);
  agent.edit("shop/deep", "edited");
  await waitForReport(agent);
  await agent.stop();
  await agent.startReplica();
  await waitForReport(agent);
  expect(agent.forge.writes).toEqual(["push deep/deep.yaml", expect.stringMatching(/^create 1/)]);
});

test("a child with an invalid manifest does not prevent the proposal of another child's drift", async () => {
  const agent = await runReportingParent(FILES);
  await agent.push({ "apps/a/bad.yaml": "apiVersion: v1\nkind: ConfigMap\n" });
  for (const id of ["a/a", "shop/deep"]) agent.edit(id, "edited");
  await waitForReport(agent);
  expect(editedFiles(agent)).toEqual(["deep/deep.yaml"]);
});

test("a value from a child's own variables is reported, and stays out of Git", async () => {
  const agent = await runReportingParent({
    "clusters/prod/db.yaml": stackDocument("db", {
      source: { path: "db" },
      substitute: { vars: { HOST: "internal.example" } },
    }),
    "db/db.yaml": configMapText("db", "1"),
  });
  agent.edit("shop/db", "https://internal.example");
  await waitForReport(agent);
  const { branchTip, pulls } = agent.forge;
  expect(pulls).toMatchObject([{ title: expect.stringMatching(/^Report .*\(db on demo\)$/) }]);
  expect(branchTip?.files.size).toBe(0);
  expect(JSON.stringify([pulls, ...(branchTip?.files ?? [])])).not.toContain("internal.example");
});

test.each([
  ["is gone", {}],
  ["waits for a confirmation", { "apps/a/claim.yaml": CLAIM }],
])("the changes of a removed child that %s leave the pull request", async (_, files) => {
  const agent = await runReportingParent({ ...FILES, ...files });
  for (const id of ["a/a", "shop/deep"]) agent.edit(id, "edited");
  await waitForReport(agent);
  await agent.push({ "apps/a/a.yaml": null, "apps/a/claim.yaml": null });
  await waitForReport(agent);
  expect(editedFiles(agent)).toEqual(["deep/deep.yaml"]);
  expect(agent.forge.pulls[0]?.body).not.toContain("stack `a`");
  await agent.push({ "clusters/prod/team.yaml": null });
  await waitForReport(agent);
  expect(agent.forge.pulls).toMatchObject([{ state: "closed" }]);
});
