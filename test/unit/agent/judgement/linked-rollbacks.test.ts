import { expect, test } from "vitest";
import { explainTriaged } from "../../../../src/core/report/messages/triage.ts";
import { triage } from "../../../../src/core/state/verdict/triage.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";
import { nextStepText } from "../../../support/documents/next-step.ts";

/** `db` 2.0.0 crashes after 20 seconds, when `web` in the child `front` has followed it. */
async function releaseBadDatabase(front = {}) {
  const agent = await runReleasingParent();
  const declaration = { source: { path: "front" }, namespace: "shop", ...front };
  await agent.deploy({ "clusters/prod/front.yaml": stackDocument("front", declaration) });
  agent.node.runsMs.set("db:2.0.0", 20_000);
  await agent.deploy(release({ db: "2.0.0", web: "2.0.0" }), 18);
  expect(agent.tags()).toBe("2.0.0 1.0.0 2.0.0");
  return agent;
}

test("a dependent in another stack goes back first, past its later rollouts, and returns with a fix of its target alone", async () => {
  const agent = await releaseBadDatabase();
  await agent.deploy({ "front/flags.yaml": configMapText("flags", "1") }, 1);
  const steps = new Set<string>();
  for (let second = 0; second < 130; second += 1) {
    await agent.wait(1);
    steps.add(agent.tags());
  }
  expect([...steps]).toEqual(["2.0.0 1.0.0 2.0.0", "2.0.0 1.0.0 1.0.0", "1.0.0 1.0.0 1.0.0"]);
  expect(agent.statusOf("front")?.rollback?.reason).toBe(
    "StatefulSet.apps/shop/web: it must not be newer than StatefulSet.apps/shop/db, which goes back to 1.0.0",
  );
  expect(Object.keys(agent.proposed())).toEqual(
    expect.arrayContaining(["shop/db.yaml", "front/web.yaml"]),
  );

  await agent.interrupt(5);
  await agent.wait(30);
  expect(agent.statusOf("front")?.rollback).toBeDefined();
  await agent.deploy(release({ db: "2.0.1" }), 40);
  expect([agent.tags(), agent.statusOf("prod")?.inSync]).toEqual(["2.0.1 1.0.0 2.0.0", true]);
});

test("after the rollbacks, the list has one cause, with what failed and why", async () => {
  const agent = await releaseBadDatabase();
  await agent.wait(130);
  await agent.interrupt(5);
  await agent.wait(10);
  const [shop, _parent, front] = triage(
    agent.manager.view.read().stacks.map(({ status }) => ({ status })),
  );
  expect(front).toMatchObject({ need: "affected", cause: "shop" });
  expect(explainTriaged(shop)).toContainEqual(
    expect.stringMatching(/^version 2\.0\.0 from commit \w{7} "change" failed: .*pod db-0 .*exit/),
  );
});

test("the dependent goes back again if the fix crashes too", async () => {
  const agent = await releaseBadDatabase();
  await agent.wait(130);
  agent.node.runsMs.set("db:2.0.1", 20_000);
  await agent.deploy(release({ db: "2.0.1" }), 18);
  expect(agent.tags()).toBe("2.0.1 1.0.0 2.0.0");
  await agent.wait(130);
  expect(agent.tags()).toBe("1.0.0 1.0.0 1.0.0");
});

test("a dependent whose stack has no automatic rollback stays, and the status says what to do", async () => {
  const agent = await releaseBadDatabase({ onFailure: { rollback: false } });
  await agent.wait(130);
  expect(agent.tags()).toBe("2.0.0 1.0.0 2.0.0");
  const status = agent.statusOf("shop");
  expect(status && nextStepText(status)).toContain("lockstep rollback prod");
});
