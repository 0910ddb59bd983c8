// No agent runs, so a command that names a child opens it without its parent.

import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { openFamilyWorkspace, settings } from "../../../support/cli/children-workspace.ts";
import { commitFiles } from "../../../support/git/git-repository.ts";

const SIBLING_CHANGE = { "apps/web/settings.yaml": settings("2") };

function declare(changes: JsonObject) {
  const spec = { source: { path: "api" }, namespace: "api", createNamespace: true, ...changes };
  return { "clusters/prod/api.yaml": stackDocument("api", spec) };
}

async function openSynced(spec: JsonObject) {
  const workspace = await openFamilyWorkspace();
  const names = ["a", "b", "c"].map((name) => [`api/${name}.yaml`, settings("1", name)]);
  await workspace.commit({ ...declare(spec), ...Object.fromEntries(names) });
  await workspace.run("sync");
  return workspace;
}

test("sync prunes a child that was confirmed at the commit before a sibling's", async () => {
  const { commit, run } = await openSynced({ prune: { limit: { objects: 0, percent: 0 } } });
  const removal = await commit({ "api/a.yaml": null, "api/b.yaml": null });
  await commit(SIBLING_CHANGE);
  expect(await run("sync api")).toMatchObject({ code: 1 });
  expect(await run(`sync --stack api --confirm-prune ${removal}`)).toMatchObject({ code: 0 });
});

test("sync approves a child at the commit before a sibling's, but not before its own", async () => {
  const { commit, run } = await openSynced({ apply: { manual: true } });
  const outdated = await commit({ "api/a.yaml": settings("2", "a") });
  const reviewed = await commit({ "api/a.yaml": settings("3", "a") });
  await commit(SIBLING_CHANGE);
  expect(await run(`sync api --commit ${outdated}`)).toMatchObject({ code: 2 });
  expect(await run(`sync api --commit ${reviewed}`)).toMatchObject({ code: 0 });
});

test("sync does not approve a child that another file of its parent has changed since", async () => {
  const { commit, run } = await openSynced({ apply: { manual: true } });
  const reviewed = await commit({ "api/a.yaml": settings("2", "a") });
  const patch = JSON.stringify([{ op: "replace", path: "/spec/namespace", value: "other" }]);
  const patches = [{ target: { name: "api" }, patch }];
  const kustomization = JSON.stringify({ resources: ["api.yaml", "team.yaml"], patches });
  await commit({ "clusters/prod/kustomization.yaml": kustomization });
  expect(await run(`sync api --commit ${reviewed}`)).toMatchObject({
    code: 2,
    stdout: expect.stringContaining("nothing was approved"),
  });
});

test("plan and sync follow a window override from before a sibling's commit", async () => {
  const { commit, repository, run, runJson } = await openSynced({});
  const windows = [{ kind: "deny", schedule: "* * * * *", duration: "1h", allowOverride: true }];
  await commit({ ...declare({ windows }), "api/a.yaml": settings("2", "a") });
  expect(await run("sync api")).toMatchObject({ code: 1 });
  expect((await runJson("plan api")).stacks["api"]?.closedWindow).toBeDefined();
  const message = "Fix\n\nLockstep-Override-Window: api";
  await commitFiles(repository, { files: { "api/a.yaml": settings("3", "a") }, message });
  await commit(SIBLING_CHANGE);
  expect((await runJson("plan api")).stacks["api"]?.closedWindow).toBeUndefined();
  expect(await run("sync api")).toMatchObject({ code: 0 });
});
