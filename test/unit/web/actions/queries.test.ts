import { expect, test } from "vitest";
import { child } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { openPageRoutes } from "../../../support/web/page-routes.ts";

test.each([[["mail"]], [["mail", "web"]]])(
  "a selection has the child that was found while the rights on %j were reviewed",
  async (stacks) => {
    const agent = await runParent(child("web"));
    const send = await openPageRoutes(agent, stacks, async () => agent.push(child("mail")));
    const { body } = await send("GET /api/selection?command=wait");
    expect(JSON.parse(body)).toMatchObject({ ok: true, value: stacks });
  },
);
