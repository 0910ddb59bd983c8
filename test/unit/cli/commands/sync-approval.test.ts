import { expect, test } from "vitest";
import { child } from "../../../support/agent/child-removal.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { runOnFamily } from "../../../support/cli/family-command.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";

test("after a rollback, the commands warn that an approval deploys the failed change", async () => {
  const files = child("web", { apply: { manual: true } });
  const agent = await runParentWithStatefulSets(files, { onFailure: {} });
  async function approve(): Promise<string> {
    const { message } = await actOnPage(agent, { stack: "web", verb: "sync", command: {} });
    await agent.wait(50_000);
    return message;
  }
  for (const tag of ["1.0.0", "1.0.9"]) {
    await agent.push({ "web/db.yaml": workload("db", tag) });
    expect(await approve()).toBe("");
  }
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.wait();
  await agent.editState("web", { rollback: "" });
  const warning = /was rolled back\. .* It failed: /;
  expect((await runOnFamily(agent, "status web")).stdout).toMatch(warning);
  expect((await runOnFamily(agent, "plan web")).stdout).toMatch(warning);
  expect(await approve()).toMatch(warning);
  expect(agent.statusOf("web")?.lints).toEqual([]);
});
