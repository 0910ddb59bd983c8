import { expect, test } from "vitest";
import { ACTION_VERBS } from "../../../../src/core/config/access/verbs.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { parseRoute } from "../../../../src/web/views/route.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { openPageRoutes } from "../../../support/web/page-routes.ts";
import { renderPage } from "../../../support/web/page-text.ts";

function ui(tag: string) {
  return { "web/ui.yaml": workload("ui", tag) };
}

async function openPage() {
  const files = { ...child("web"), ...ui("1.0.0"), ...child("other") };
  const agent = await runParentWithStatefulSets(files, { onFailure: {} });
  const send = await openPageRoutes(agent, ["prod", "web", "other", "mail", ""]);
  async function read(path: string): Promise<string> {
    return (await send(`GET ${path}`, "")).body;
  }
  return {
    agent,
    read,
    submit: async (path: string): Promise<void> => {
      const [, plan] = /name="plan" value="(.*?)"/.exec(await read(path));
      await send(`POST /api${path}`, `plan=${plan}`);
      await agent.wait();
    },
    /** A stack's page for a user with every verb. */
    show: (name: string): string => {
      const document = agent.manager.view.read();
      const stacks = document.stacks.map((each) => ({ ...each, verbs: ACTION_VERBS }));
      const route = parseRoute(`/stacks/${name}`, new URLSearchParams());
      return renderHtml(renderPage({ ...document, stacks }, route), agent.clock.now());
    },
  };
}

test("the form of a stack that is rolled back offers each older commit once", async () => {
  const { agent, read, submit } = await openPage();
  const first = agent.repository("prod").tip;
  for (const tag of ["1.1.0", "1.2.0"]) await agent.deploy(ui(tag));
  await submit("/stacks/web/rollback");
  const form = await read("/stacks/web/rollback");
  expect(form.match(/(?<=rollback\?to=)\w+/g)).toEqual([first]);
  expect(form).toMatch(/<details open[^>]*><summary>Choose the commit/);
  expect(form).not.toContain("--to");
  expect(await read(`/stacks/web/rollback?to=${first}`)).toContain('name="plan"');
});

test("a child that went back with its parent can be resumed on its own page", async () => {
  const { agent, show, submit } = await openPage();
  await agent.deploy(ui("1.1.0"));
  await submit("/stacks/prod/rollback");
  expect(show("web")).toMatch(/href="\/stacks\/web\/resume">Deploy \w+ again/);
  expect(show("web")).toMatch(/follows stack prod/i);
  expect(show("web")).not.toContain("Ask someone");
  expect(show("other")).not.toContain("/resume");
  await submit("/stacks/web/resume");
  expect(agent.tagOf("shop/ui")).toBe("1.1.0");
});

test("a child whose declaration went back has no button, because only its parent can be resumed", async () => {
  const { agent, show, submit } = await openPage();
  await agent.deploy({
    "clusters/prod/web.yaml": child("web", { prune: false })["clusters/prod/web.yaml"],
  });
  await submit("/stacks/prod/rollback");
  expect(show("web")).toMatch(/follows stack prod/i);
  expect(show("web")).not.toContain("/stacks/web/resume");
});
