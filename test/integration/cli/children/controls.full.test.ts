// In the test workspace, the stack `prod` has the children `shop` and `web` (folders of /apps) and
// `team`. `team` has the child `db`, whose manifests are in values/db.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openFamilyWorkspace, settings } from "../../../support/cli/children-workspace.ts";
import { startLockstep } from "../../../support/cli/run-lockstep.ts";
import { eventually } from "../../../support/runner/eventually.ts";

test("a parent's suspension also applies to a child that is synced alone, and releasing the parent releases its children", async () => {
  const { commit, configure, run, runJson } = await openFamilyWorkspace();
  expect(await run("sync --one-pass")).toMatchObject({ stdout: expect.stringContaining("web: ") });
  expect(await run("suspend prod --reason freeze")).toMatchObject({ code: 0 });
  expect(await run("resume web")).toMatchObject({
    code: 0,
    stdout: "web: still suspended: stack prod above it is suspended (freeze)\n",
  });
  await commit({ "apps/web/settings.yaml": settings("2") });
  const suspended = { reason: "stack prod above it is suspended (freeze)" };
  expect(await runJson("sync web")).toMatchObject({ code: 1, stacks: { web: { suspended } } });
  expect(await runJson("status team")).toMatchObject({ stacks: { db: { suspended } } });

  expect(await run("release web")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("apps/web: stack prod still declares the child web"),
  });
  await configure({ mode: "off" });
  expect(await run("release prod")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/released ConfigMap\/shop\/settings/),
  });
  expect(await runJson("status")).toMatchObject({ names: ["prod"] });
});

test("suspend --all followed by resume --all ends neither a rollback nor a child's own suspension", async () => {
  const { commit, run } = await openFamilyWorkspace();
  await run("sync");
  await commit({ "apps/shop/settings.yaml": settings("2") });
  await run("sync");
  const { rollback } = JSON.parse((await run("rollback shop -o json")).stdout);
  expect(rollback.requestedBy).toMatch(/\w/);
  await run("suspend web --reason INC-7");
  expect((await run("suspend --all --until 30d --reason freeze")).stdout).toMatch(
    /^prod: suspended until \S+ \S+ UTC\n$/,
  );
  expect(JSON.parse((await run("suspend --all --until 1h -o json")).stdout)).toMatchObject({
    stacks: [{ name: "prod", suspended: { reason: "freeze" } }],
  });
  expect((await run("resume --all")).stdout.split("\n")).toEqual([
    expect.stringMatching(/^prod: resumed; it was suspended until \S+ \S+ UTC: freeze$/),
    expect.stringMatching(/^shop: stays rolled back to /),
    "web: still suspended: INC-7",
    "",
  ]);
});

test("status shows no child in sync while its parent cannot read Git", async () => {
  const { folder, run, runJson } = await openFamilyWorkspace();
  await run("sync");
  await rm(join(folder, "repository.git"), { recursive: true });
  expect(await run("sync --one-pass")).toMatchObject({ code: 3 });
  const { stacks } = await runJson("status");
  expect(Object.values(stacks).map(({ inSync }) => inSync)).toEqual(Array(5).fill(false));
  expect(await runJson("status db")).toMatchObject({ code: 1, stacks: { db: { inSync: false } } });
});

test("plan shows a removed child, and sync removes it once the prune is confirmed", async () => {
  const { commit, run, runJson } = await openFamilyWorkspace({
    prune: { limit: { objects: 0, percent: 0 } },
  });
  await run("sync");
  const tip = await commit({ "apps/shop/settings.yaml": null });
  const { stacks } = await runJson("plan");
  expect(stacks["shop"]?.orphans.map(({ id }) => id)).toContain("ConfigMap/shop/settings");
  expect(await run("sync --timeout 20s")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("--confirm-prune"),
  });
  expect(await run(`sync --confirm-prune ${tip} --timeout 20s`)).toMatchObject({ code: 0 });
  expect(await runJson("status")).toMatchObject({ code: 0, names: ["db", "prod", "team", "web"] });
});

test.each([
  [100, "prune"],
  [50, "hold"],
])(
  "with a limit of %i percent, plan says %s for a removed child, as sync does",
  async (percent, action) => {
    const { commit, run, runJson } = await openFamilyWorkspace({
      prune: { limit: { objects: 0, percent } },
    });
    await run("sync");
    await commit({ "apps/shop/settings.yaml": null });
    const { shop } = (await runJson("plan")).stacks;
    expect(shop.orphans).toContainEqual(
      expect.objectContaining({ id: "ConfigMap/shop/settings", action }),
    );
    expect(shop.lints[0].what).toBe("the stack is no longer declared, and is being removed");
    expect((await run("sync --timeout 20s")).code).toBe(action === "hold" ? 1 : 0);
  },
);

test("check fails for a child that has the name of an earlier stack, until children.allow.stacks lists that name", async () => {
  const { configure, run } = await openFamilyWorkspace({
    name: "web",
    source: { url: "./repository.git", path: "apps/web" },
    children: undefined,
  });
  await run("sync");
  await configure({});
  expect(await run("check web")).toMatchObject({
    code: 2,
    stdout: expect.stringMatching(/failed +manifests \(web\): apps\/web: the name web is in use/),
  });
  expect((await run("plan web")).stdout).toContain("no plan, because its name is in use");
  await configure({
    children: { folders: ["/apps/*"], from: ["lockstep"], allow: { stacks: ["web"] } },
  });
  expect(await run("check web")).toMatchObject({ code: 0 });
});

test("consumers finds a workload of a child stack, and reports no use only if no stack has one", async () => {
  const { commit, run } = await openFamilyWorkspace();
  const containers = [
    { name: "web", image: "web:1", envFrom: [{ configMapRef: { name: "settings" } }] },
  ];
  const spec = { template: { spec: { containers } } };
  const web = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" }, spec };
  await commit({ "apps/web/web.yaml": JSON.stringify(web) });
  expect((await run("consumers ConfigMap/web/settings")).stdout).toMatch(/^web: 1 workload uses/);
  expect((await run("consumers ConfigMap/web/other")).stdout).toMatch(/^prod: nothing uses/);
});

test("only sync --stack applies a manual stack and its children, with or without an agent", async () => {
  const { commit, folder, run, runJson } = await openFamilyWorkspace({ apply: { manual: true } });
  expect(await run("sync")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("run: lockstep sync --stack"),
  });
  expect(await run("sync --stack prod")).toMatchObject({ code: 0 });
  await commit({ "apps/shop/settings.yaml": settings("2") });
  expect(await run("sync --stack shop")).toMatchObject({ code: 0 });

  await commit({
    "apps/web/settings.yaml": settings("2"),
    "values/db/settings.yaml": settings("2"),
  });
  const agent = startLockstep(["run"], { folder });
  await eventually("the agent logs the sync command to run", async () =>
    agent.output().includes("lockstep sync --stack web"),
  );
  expect(await run("sync --stack web")).toMatchObject({ code: 0 });
  expect(await runJson("status")).toMatchObject({
    code: 1,
    stacks: { db: { suspended: { manual: true } } },
  });
  expect(await run("sync --stack prod")).toMatchObject({ code: 0 });
}, 90_000);
