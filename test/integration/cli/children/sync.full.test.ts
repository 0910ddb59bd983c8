// In the test workspace, the stack `prod` has the children `shop` and `web` (folders of /apps) and
// `team`. `team` has the child `db`, whose manifests are in values/db.

import { rename } from "node:fs/promises";
import { expect, test } from "vitest";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { openFamilyWorkspace, settings } from "../../../support/cli/children-workspace.ts";
import { startLockstep } from "../../../support/cli/run-lockstep.ts";
import { commitFiles } from "../../../support/git/git-repository.ts";
import { eventually } from "../../../support/runner/eventually.ts";

const ALL = ["db", "prod", "shop", "team", "web"];

test("sync applies children and grandchildren, or one child, and status finds them without Git", async () => {
  const { commit, repository, run, runJson } = await openFamilyWorkspace();
  expect(await runJson("sync")).toMatchObject({ code: 0, names: ALL });

  await commit({
    "apps/web/settings.yaml": settings("2"),
    "apps/shop/settings.yaml": settings("2"),
  });
  expect(await runJson("sync web")).toMatchObject({ code: 0, names: ["web"] });
  const plan = await run("plan");
  expect(plan.stdout).toMatch(/children: 2 of 3 unchanged; see shop[^]*shop: what a sync/);
  expect(plan.stdout).not.toContain("web: what a sync");
  expect(plan.stderr).not.toMatch(/new commit.*"web"/);

  await rename(repository, `${repository}.away`);
  const status = await runJson("status");
  expect(Object.values(status.stacks).filter(({ inSync }) => !inSync)).toEqual([]);
  expect(status).toMatchObject({ code: 0, names: ALL });
  expect(await runJson("status team")).toMatchObject({ code: 0, names: ["db", "team"] });
});

test("plan --ref plans the children declared at that ref, even if one of them is invalid", async () => {
  const { firstCommit, repository, runJson } = await openFamilyWorkspace();
  const topic = await commitFiles(repository, {
    branch: "topic",
    from: firstCommit,
    files: {
      "apps/new/settings.yaml": settings("new"),
      "clusters/prod/key.yaml": stackDocument("key", { verify: {} }),
      "team/taken.yaml": stackDocument("prod", {}),
    },
  });
  const { code, stacks } = await runJson("plan --ref topic");
  expect(code).toBe(2);
  expect(stacks).toMatchObject({
    new: { revision: topic, objects: [{ id: "Namespace/new" }, { id: "ConfigMap/new/settings" }] },
    db: { revision: topic },
    key: { problems: [{ where: expect.stringContaining("clusters/prod/key.yaml:1") }] },
    team: { children: { rejected: [{ where: expect.stringContaining("team/taken.yaml:1") }] } },
  });
  expect(await runJson("plan new --ref topic")).toMatchObject({ code: 1, names: ["new"] });
});

function after(target: string): string {
  const annotations = { "lockstep.dev/after": `ConfigMap/${target}/settings` };
  const metadata = { name: "settings", annotations };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
}

test("plan reports a cycle and a duplicate across children as it does within one stack", async () => {
  const { commit, runJson } = await openFamilyWorkspace();
  await commit({
    "apps/shop/settings.yaml": after("web"),
    "apps/web/settings.yaml": after("shop"),
    "apps/web/copy.yaml":
      "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings, namespace: db }",
  });
  const message = expect.stringContaining("is in a dependency cycle");
  const shop = { refusals: [{ code: "refused-component", message }] };
  const what = expect.stringContaining("is already defined at apps/web/copy.yaml:1:1");
  const db = { problems: [{ where: "values/db/settings.yaml:1:1", what }] };
  expect(await runJson("plan")).toMatchObject({ code: 2, stacks: { shop, db } });
  expect(await runJson("plan shop")).toMatchObject({ code: 1, stacks: { shop } });
});

test("sync and wait get their result from a running agent, also for a child that the commit does not change", async () => {
  const { commit, folder, run, runJson } = await openFamilyWorkspace();
  const agent = startLockstep(["run"], { folder });
  await eventually("the parent is in sync", async () => agent.output().includes("prod: in sync"));
  const tip = await commit({ "apps/shop/settings.yaml": settings("2") });
  const [all, child, waited] = await Promise.all([
    runJson("sync --timeout 20s"),
    runJson("sync db --timeout 20s"),
    run(`wait db --commit ${tip} --timeout 20s`),
  ]);
  expect(all).toMatchObject({ code: 0, names: ALL, stacks: { shop: { revision: tip } } });
  expect(child).toMatchObject({ code: 0, names: ["db"] });
  expect(child.stacks["db"]?.revision).not.toBe(tip);
  expect(waited).toMatchObject({ code: 0 });

  const broken = await commit({ "apps/web/settings.yaml": "kind: [" });
  expect(await run(`wait web --commit ${broken} --timeout 2s`)).toMatchObject({ code: 1 });
  await eventually("the stored status has the broken commit and its error", async () => {
    const { stacks } = await runJson("status");
    return stacks["web"]?.problems.length === 1 && stacks["prod"]?.revision === broken;
  });
  expect(await run(`wait --commit ${broken} --timeout 2s`)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("apps/web/settings.yaml:1"),
  });
  agent.signal("SIGTERM");
  await agent.exited;
});

const MANUAL = { source: { path: "manual" }, namespace: "manual", createNamespace: true };
const MANUAL_FILES = {
  "clusters/prod/manual.yaml": stackDocument("manual", { ...MANUAL, apply: { manual: true } }),
  "manual/settings.yaml": settings("1"),
};
const TYPO = { "clusters/prod/own.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {" };
const FAILED_RENDER = { "clusters/prod/kustomization.yaml": "resources: [missing.yaml]" };

test.each([
  { failure: "has a typo", files: TYPO },
  { failure: "cannot be rendered", files: FAILED_RENDER },
])("plan and sync see the children of a parent that $failure", async ({ files }) => {
  const { commit, run, runJson } = await openFamilyWorkspace();
  await commit(MANUAL_FILES);
  await run("sync");
  const tip = await commit({ ...files, "apps/web/settings.yaml": settings("2") });

  const plan = await runJson("plan");
  expect(plan).toMatchObject({ code: 2, names: [...ALL, "manual"].toSorted() });
  expect(plan.stacks["prod"]?.problems).toHaveLength(1);
  expect(plan.stacks["web"]).toMatchObject({ revision: tip, problems: [] });
  expect(plan.stacks["db"]).toMatchObject({ revision: tip, problems: [], orphans: [] });
  expect(await run("validate")).toMatchObject({ code: 2 });

  const approval = await run(`sync --stack manual --commit ${tip}`);
  expect(approval.code).toBe(0);
  expect(approval.stderr).toContain("clusters/prod/");
});

test("an agent takes the approval of a child that was added while its parent was invalid", async () => {
  const { commit, folder, run, runJson } = await openFamilyWorkspace();
  await run("sync");
  await commit({ ...TYPO, ...MANUAL_FILES });
  expect((await runJson("plan manual")).stacks["manual"]?.problems).toEqual([]);
  const agent = startLockstep(["run"], { folder });
  await eventually("the child waits", async () => /manual: .*approval/.test(agent.output()));

  // Now only the child's record has its declaration.
  const tip = await commit({ ...FAILED_RENDER, "manual/settings.yaml": settings("2") });
  expect(await runJson(`sync --stack manual --commit ${tip} --timeout 30s`)).toMatchObject({
    code: 0,
    stacks: { manual: { revision: tip, inSync: true } },
  });
  agent.signal("SIGTERM");
  await agent.exited;
});
