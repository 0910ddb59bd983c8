import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { openPageRoutes } from "../../../support/web/page-routes.ts";

const DB = "StatefulSet.apps%2Fshop%2Fdb";

async function openPage() {
  const workloads = {
    "web/db.yaml": workload("db", "1.0.0"),
    "web/ui.yaml": workload("ui", "1.0.0"),
  };
  const agent = await runParentWithStatefulSets({ ...child("web"), ...workloads }, {});
  const send = await openPageRoutes(agent, ["web"]);
  return {
    agent,
    read: async (line: string, form = "") => (await send(line, form)).body.split("<main")[1],
  };
}

test("Fetch now says what it found", async () => {
  const { agent, read } = await openPage();
  const fetch = "POST /api/stacks/web/fetch";
  expect(await read(fetch)).toContain("no new commit");
  // A commit of the fake repository tells the agent, which a move of its tip does not.
  const repository = agent.repository("prod");
  const { tip } = repository;
  repository.error = new SourceError("unreachable", "Git is down");
  const commit = agent.commit({ "web/ui.yaml": workload("ui", "1.1.0") });
  expect(await read(fetch)).toMatch(/cannot fetch: .*Git is down/);
  Object.assign(repository, { tip, error: undefined });
  await read(fetch);
  repository.tip = commit;
  expect(await read(fetch)).toMatch(new RegExp(`found the new commit.*/commits/${commit}`, "s"));
});

test("a restart is of a workload that the user has chosen, and is confirmed", async () => {
  const { read } = await openPage();
  const open = await read("GET /stacks/web/restart");
  expect(open).toMatch(/<select[^>]* required[^>]*><option value(="")?>.*Restart the workload/s);
  expect(await read(`GET /stacks/web/object?id=${DB}`)).toContain(`/restart?object=${DB}`);
  expect(await read(`GET /stacks/web/restart?object=${DB}`)).toMatch(/shop\/db" selected/);
  expect(await read("POST /api/stacks/web/restart", `object=${DB}`)).toMatch(/Done\..*shop\/db/s);
});

test("an object that is no workload has only a hot-fix", async () => {
  const page = await (await openPage()).read("GET /stacks/web/object?id=ConfigMap/shop/web");
  expect(page.match(/(?<=\/stacks\/web\/)\w+(?=\?object=)/g)).toEqual(["hotfix"]);
});

test("the form of a hot-fix offers only the objects that the user may get", async () => {
  const form = await (await openPage()).read("GET /stacks/web/hotfix");
  // The user has rights on the name `web` only.
  expect(form.match(/(?<=<option value=")[^"]+/g)).toEqual(["ConfigMap/shop/web"]);
});
