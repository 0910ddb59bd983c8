import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { parseRoute } from "../../../../src/web/views/route.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, stateText } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { openPageRoutes } from "../../../support/web/page-routes.ts";
import { pageLines, renderPage } from "../../../support/web/page-text.ts";

const DB = "StatefulSet.apps%2Fshop%2Fdb";

async function openPage(stacks = ["web"], settings = {}) {
  const workloads = {
    "web/db.yaml": workload("db", "1.0.0"),
    "web/ui.yaml": workload("ui", "1.0.0"),
  };
  const agent = await runParentWithStatefulSets({ ...child("web"), ...workloads }, settings);
  const send = await openPageRoutes(agent, stacks);
  return {
    agent,
    send,
    read: async (line: string, form = "") => (await send(line, form)).body.split("<main")[1],
  };
}

test("Fetch now says what it found", async () => {
  const { agent, read } = await openPage();
  const fetch = "POST /api/stacks/web/fetch";
  expect(await read(fetch)).toContain("No new commit");
  // A commit of the fake repository tells the agent, which a move of its tip does not.
  const repository = agent.repository("prod");
  const { tip } = repository;
  repository.error = new SourceError("unreachable", "Git is down");
  const commit = agent.commit({ "web/ui.yaml": workload("ui", "1.1.0") });
  expect(await read(fetch)).toMatch(/Cannot fetch: .*Git is down/);
  Object.assign(repository, { tip, error: undefined });
  await read(fetch);
  repository.tip = commit;
  expect(await read(fetch)).toMatch(new RegExp(`Found the new commit.*/commits/${commit}`, "s"));
});

test("a restart is of a workload that the user has chosen", async () => {
  const { read } = await openPage();
  const open = await read("GET /stacks/web/restart");
  expect(open).toMatch(/<select[^>]* required[^>]*><option value(="")?>.*Restart the workload/s);
  expect(await read(`GET /stacks/web/object?id=${DB}`)).toContain(`/restart?object=${DB}`);
  expect(await read(`GET /stacks/web/restart?object=${DB}`)).toMatch(/shop\/db" selected/);
});

test.each([
  ["restart", `object=${DB}`, "Restart requested"],
  ["hotfix", "object=ConfigMap/shop/web", "Hot-fix request sent. It is complete."],
])("the answer to a %s leads to a page that can be reloaded", async (verb, form, text) => {
  const { agent, send } = await openPage();
  const { headers, status } = await send(`POST /api/stacks/web/${verb}`, form);
  expect(status).toBe(303);
  await agent.wait(2_000);
  const { pathname, searchParams } = new URL(headers.Location, "http://localhost");
  const page = renderPage(agent.manager.view.read(), parseRoute(pathname, searchParams));
  expect(pageLines(page).join("\n")).toContain(text);
});

test("an approval stays with its rollout, however many actions follow", async () => {
  const { agent, read, send } = await openPage(FAMILY, { apply: { manual: true } });
  const form = await read("GET /stacks/web/sync");
  await send("POST /api/stacks/web/sync", `${fieldsOf(form)}&reason=launch`);
  await agent.wait();
  for (let count = 0; count < 11; count += 1) await send("POST /api/stacks/web/suspend", "");
  expect(agent.manager.view.statusOf("web").actions).toHaveLength(11);
  const route = parseRoute("/stacks/web", new URLSearchParams("tab=history"));
  const lines = pageLines(renderPage(agent.manager.view.read(), route));
  expect(lines.join("\n")).toMatch(/approved by ada: launch/i);
});

test("the address of a form fills in its entries, but never sends it", async () => {
  const { agent, read } = await openPage();
  expect(await read("GET /stacks/web/suspend?reason=audit&until=2h")).toMatch(/"2h".*"audit"/s);
  await agent.deploy(UPGRADE);
  const plan = fieldsOf(await read("GET /stacks/web/rollback"));
  expect(await read(`GET /stacks/web/rollback?reason=bad&${plan}`)).toContain('value="bad"');
  expect(stateText(agent.cluster, "web", "rollback")).toBe("");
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

test.each([
  ['"volumeClaimTemplates": [{ "metadata": { "name": "data" } }],', true],
  ["", false],
])(
  "the form of a rollback of a StatefulSet with [%s] offers a downgrade: %s",
  async (claims, isOffered) => {
    const { agent, read } = await openPage(["web", "prod"], { apply: { force: true } });
    for (const tag of ["15.8", "16.4"]) {
      await agent.deploy({
        "web/pg.yaml": workload("pg", tag).replace('"replicas"', `${claims}"replicas"`),
      });
    }
    for (const stack of ["web", "prod"]) {
      const form = await read(`GET /stacks/${stack}/rollback`);
      expect(form).toContain('name="plan"');
      expect(form.includes("rollback?allowDowngrade=true")).toBe(isOffered);
    }
  },
);

test.each([
  ["", "", "16.4"],
  ["", "&allowDowngrade=true", "16.4"],
  ["?allowDowngrade=true", "", "16.4"],
  ["?allowDowngrade=true", "&allowDowngrade=true", "15.8"],
])("a rollback that is planned with %j and sent with %j leaves %s", async (query, field, tag) => {
  const { agent, read, send } = await openPage(["web"], { apply: { force: true } });
  const claims = '"volumeClaimTemplates": [{ "metadata": { "name": "data" } }], "replicas"';
  for (const each of ["15.8", "16.4"]) {
    await agent.deploy({ "web/pg.yaml": workload("pg", each).replace('"replicas"', claims) });
  }
  const [, plan] = /name="plan" value="(.*?)"/.exec(await read(`GET /stacks/web/rollback${query}`));
  await send("POST /api/stacks/web/rollback", `plan=${plan}${field}`);
  await agent.wait();
  expect(agent.tagOf("shop/pg")).toBe(tag);
});

test("a rollback lists its steps, and the next page follows it, even from an old status", async () => {
  const { agent, read, send } = await openPage();
  for (const tag of ["1.4.0", "1.5.9"]) {
    await agent.deploy({
      "web/db.yaml": workload("db", tag.replace("9", "0")),
      "web/ui.yaml": workload("ui", tag, {
        "lockstep.dev/after": "StatefulSet.apps/db@rolled-out",
      }),
    });
  }
  const form = await read("GET /stacks/web/rollback");
  expect(form).toMatch(/value="1">.*shop\/ui \(.*value="2">.*shop\/db \(1.5.0 → 1.4.0.*Cancel/s);
  expect(form).not.toMatch(/would hold|tier|DependentFirst|\dZ\)|nothing was written/);
  const before = agent.manager.view.read();
  const [, plan] = /name="plan" value="(.*?)"/.exec(form);
  const { headers } = await send("POST /api/stacks/web/rollback", `plan=${plan}`);
  const { pathname, searchParams } = new URL(headers.Location, "http://localhost");
  function show(document = agent.manager.view.read()): string {
    const stacks = document.stacks.map((each) => ({ ...each, verbs: ["rollback"] }));
    return pageLines(renderPage({ ...document, stacks }, parseRoute(pathname, searchParams))).join(
      "\n",
    );
  }
  expect(show(before)).toContain("Rollback requested. Waiting for the agent");
  expect(show(before)).not.toContain("Roll back");
  expect(show()).toMatch(/Rollback requested. \d of 3 objects ready/);
  await agent.wait();
  expect(show()).toContain("Rollback requested. It is complete.");
  await agent.deploy({ "web/ui.yaml": workload("ui", "1.6.0") });
  expect(show()).not.toContain("Rollback requested");
});

test("a plan with a warning has no main button", async () => {
  const { agent, read } = await openPage();
  await agent.deploy({ "web/ui.yaml": workload("ui", "1.1.0") });
  expect(await read("GET /stacks/web/rollback")).toContain("button primary");
  const claims = '"volumeClaimTemplates": [{ "metadata": { "name": "data" } }], "replicas"';
  for (const tag of ["15.8", "16.4"]) {
    await agent.deploy({ "web/pg.yaml": workload("pg", tag).replace('"replicas"', claims) });
  }
  const form = await read("GET /stacks/web/rollback");
  expect(form).toMatch(/Warning.*class="button">Roll back/s);
});

test("the forms of Resume and Retry have no main button", async () => {
  const { read, send } = await openPage();
  expect(await read("GET /stacks/web/retry")).toContain('class="button">Retry');
  await send("POST /api/stacks/web/suspend", "reason=audit");
  expect(await read("GET /stacks/web/resume")).toMatch(/if there is none.*class="button">Resume/s);
});

const FAMILY = ["prod", "web", ""];
const UPGRADE = { "web/db.yaml": workload("db", "1.1.0") };
const UPGRADE_STEP = /<li value="1">.*shop\/db \(1.0.0 → 1.1.0/s;

function fieldsOf(form: string): string {
  return `plan=${/name="plan" value="(.*?)"/.exec(form)[1]}`;
}

test.each(["web", "prod"])(
  "Resume of %s lists what piled up, and again after a push",
  async (name) => {
    const { agent, read, send } = await openPage(FAMILY);
    await send(`POST /api/stacks/${name}/suspend`, "reason=audit");
    await agent.deploy(UPGRADE);
    const form = await read(`GET /stacks/${name}/resume`);
    expect(form).toMatch(UPGRADE_STEP);
    expect(form).not.toContain("Nothing to do");
    await agent.deploy({ "web/ui.yaml": null });
    const second = await read(`POST /api/stacks/${name}/resume`, fieldsOf(form));
    expect(second).toMatch(/the plan has changed.*value="2">.*Delete.*shop\/ui/s);
    expect((await send(`POST /api/stacks/${name}/resume`, fieldsOf(second))).status).toBe(303);
  },
);

test.each(["web", "prod"])(
  "Resume of %s lists what its rollback undid, unless that stays",
  async (name) => {
    const { agent, read, send } = await openPage(FAMILY);
    await agent.deploy(UPGRADE);
    requestRollback(agent.cluster, name, agent.clock.now());
    await agent.wait();
    expect(await read(`GET /stacks/${name}/resume`)).toMatch(UPGRADE_STEP);
    await send("POST /api/stacks/prod/suspend", "reason=audit");
    const form = await read("GET /stacks/prod/resume");
    expect(form).toContain("tays rolled back");
    expect(form).not.toMatch(UPGRADE_STEP);
  },
);

test("Resume of a parent shows the children that come and go", async () => {
  const { agent, read, send } = await openPage([...FAMILY, "mail"]);
  await send("POST /api/stacks/prod/suspend", "reason=audit");
  await agent.deploy({ ...child("mail"), "clusters/prod/web.yaml": null });
  expect(await read("GET /stacks/prod/resume")).toMatch(/may be deleted: web.*Create.*shop\/mail/s);
});

test("Resume works without a plan while Git is down", async () => {
  const { agent, read, send } = await openPage();
  await send("POST /api/stacks/web/suspend", "reason=audit");
  agent.repository("prod").error = new SourceError("unreachable", "Git is down");
  const form = await read("GET /stacks/web/resume");
  expect(form).toContain("Git is down");
  expect((await send("POST /api/stacks/web/resume", fieldsOf(form))).status).toBe(303);
});

test("a line of a plan that names a hidden stack is withheld", async () => {
  const { agent, read, send } = await openPage();
  await send("POST /api/stacks/web/suspend", "reason=audit");
  agent.repository("prod").error = new SourceError("unreachable", "stack prod has no Git");
  const form = await read("GET /stacks/web/resume");
  expect(form).toContain("The details involve");
  expect(form).not.toContain("has no Git");
});

test("a user who may resume a stack, but not get it, sees no steps", async () => {
  const { agent } = await openPage();
  const send = await openPageRoutes(agent, ["web"], undefined, "get");
  await send("POST /api/stacks/web/suspend", "reason=audit");
  await agent.deploy(UPGRADE);
  const { body } = await send("POST /api/stacks/web/resume", "plan=old");
  expect(body).toContain("the plan has changed");
  expect(body).not.toMatch(/plan-steps|1\.1\.0/);
});

/** The bodies that ask for a suspension with this end: of the form, the API and the command. */
function suspensionsUntil(until: string): readonly string[] {
  const commands = [{}, { command: {} }].map((each) => JSON.stringify({ until, ...each }));
  return [`until=${until}`, ...commands];
}

test.each(["", "2h"])(
  "a user who may not resume cannot shorten or end a suspension until [%s]",
  async (until) => {
    const { agent, send: sendAsAdmin } = await openPage();
    const send = await openPageRoutes(agent, ["web"], undefined, "resume");
    const path = "POST /api/stacks/web/suspend";
    await sendAsAdmin(path, `reason=audit&until=${until}`);
    const end = stateText(agent.cluster, "web", "suspendedUntil");
    const past = JSON.stringify({ until: "1970-01-01T00:00:00Z", command: {} });
    for (const body of [...suspensionsUntil("5s"), past]) {
      expect(await send(path, body)).toMatchObject({
        status: 403,
        body: expect.stringContaining("needs the verb resume"),
      });
    }
    await send(path, JSON.stringify({ until: "5s", command: { isForAll: true } }));
    expect(stateText(agent.cluster, "web", "suspendedUntil")).toBe(end);
    expect(stateText(agent.cluster, "web", "suspendedReason")).toContain("audit");
  },
);

test.each([
  ["extends one without the verb resume", "resume", "3h"],
  ["shortens one with the verb resume", "", "1h"],
])("a suspension %s", async (_, deniedVerb, until) => {
  const { agent, send: sendAsAdmin } = await openPage();
  const send = await openPageRoutes(agent, ["web"], undefined, deniedVerb);
  for (const body of suspensionsUntil(until)) {
    await sendAsAdmin("POST /api/stacks/web/suspend", "until=2h");
    const endMs = agent.clock.now() + Number.parseInt(until, 10) * 3_600_000;
    await send("POST /api/stacks/web/suspend", body);
    expect(Date.parse(stateText(agent.cluster, "web", "suspendedUntil"))).toBe(endMs);
  }
});

test("the form of Suspend shows the suspension in force, also a parent's", async () => {
  const { read, send } = await openPage(FAMILY);
  expect(await read("GET /stacks/web/suspend")).not.toContain("Already");
  await send("POST /api/stacks/prod/suspend", "reason=audit");
  for (const name of ["prod", "web"]) {
    expect(await read(`GET /stacks/${name}/suspend`)).toMatch(/Already .*until resumed.*audit/s);
  }
});

test("a parent offers Approve only until its children's commit is approved", async () => {
  const { agent, read, send } = await openPage(FAMILY, { apply: { manual: true } });
  function show(): string {
    const document = agent.manager.view.read();
    const stacks = document.stacks.map((each) => ({ ...each, verbs: ["sync"] }));
    const route = parseRoute("/stacks/prod", new URLSearchParams());
    return pageLines(renderPage({ ...document, stacks }, route)).join("\n");
  }
  for (const change of [UPGRADE, { "web/ui.yaml": workload("ui", "1.1.0") }]) {
    await agent.deploy(change);
    expect(show()).toMatch(/Approve\b/);
    await send("POST /api/stacks/prod/sync", fieldsOf(await read("GET /stacks/prod/sync")));
    expect(agent.manager.view.statusOf("prod").inSync).toBe(false);
    expect(show()).not.toMatch(/Approve\b/);
    await agent.wait();
  }
});

test.each([
  ["web", "web"],
  ["web", "prod"],
  ["prod", "web"],
  ["prod", "prod"],
])("after a rollback of %s, Resume of %s lists only what will happen", async (owner, name) => {
  const { agent, read, send } = await openPage(FAMILY);
  await agent.deploy(UPGRADE);
  requestRollback(agent.cluster, owner, agent.clock.now());
  await agent.wait();
  for (const [change, tag] of [
    [{ "notes.txt": "unrelated" }, "1.0.0"],
    [{ "web/ui.yaml": workload("ui", "1.1.0") }, "1.0.0"],
    [{ "web/db.yaml": workload("db", "1.2.0") }, "1.2.0"],
  ] as const) {
    await send(`POST /api/stacks/${name}/suspend`, "reason=audit");
    await agent.deploy(change);
    const form = await read(`GET /stacks/${name}/resume`);
    expect(form.includes("shop/db (1.0.0 → ")).toBe(tag === "1.2.0");
    expect(form.includes("tays rolled back")).toBe(tag === "1.0.0");
    await send(`POST /api/stacks/${name}/resume`, fieldsOf(form));
    await agent.wait();
    expect(agent.tagOf("shop/db")).toBe(tag);
  }
});

test("Resume lists the steps of a change that the agent has not fetched yet", async () => {
  const { agent, read, send } = await openPage();
  await agent.deploy(UPGRADE);
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.wait();
  await send("POST /api/stacks/web/suspend", "reason=audit");
  const repository = agent.repository("prod");
  repository.error = new SourceError("unreachable", "Git is down");
  await agent.deploy({ "web/db.yaml": workload("db", "1.2.0") });
  repository.error = undefined;
  expect(await read("GET /stacks/web/resume")).toMatch(/may end the rollback.*shop\/db \(1.0.0/s);
});

test("Resume of a parent names a child that is manual, or stays suspended", async () => {
  const { agent, read, send } = await openPage(FAMILY);
  await agent.deploy(child("web", { apply: { manual: true } }));
  await send("POST /api/stacks/prod/suspend", "reason=audit");
  await agent.deploy(UPGRADE);
  expect(await read("GET /stacks/prod/resume")).toMatch(/after an approval: web.*shop\/db/s);
  await send("POST /api/stacks/web/suspend", "reason=audit");
  const form = await read("GET /stacks/prod/resume");
  expect(form).toContain("Stays suspended: web");
  expect(form).not.toContain("shop/db");
});

test.each([
  [1, 0],
  [12, 12],
])("Confirm gives no advice, and of a sibling's %i prunes, %i stay held", async (count, held) => {
  const { agent, read, send } = await openPage([...FAMILY, "mail"]);
  const files = Object.entries({ web: 12, mail: count }).flatMap(([name, length]) =>
    Array.from({ length }, (_, at) => [`${name}/${at}.yaml`, configMapText(`${name}${at}`, "1")]),
  );
  await agent.deploy({ ...child("mail"), ...Object.fromEntries(files) });
  await agent.deploy(Object.fromEntries(files.map(([path]) => [path, null])));
  expect(agent.stackOf("mail").status.orphans).toHaveLength(count);
  const form = await read("GET /stacks/web/confirm");
  await send("POST /api/stacks/web/confirm", fieldsOf(form));
  await agent.wait();
  expect(agent.stackOf("web").status.orphans).toEqual([]);
  expect(agent.stackOf("mail").status.orphans).toHaveLength(held);
  expect(form).toMatch(/Delete.*shop\/web11.*prune limit exceeded.*>Delete the objects/s);
  expect(form).not.toMatch(/objects of|trailer|--confirm-prune/);
});
