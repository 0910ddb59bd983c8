import { expect, test } from "vitest";
import { shortCommit } from "../../../../src/core/model/base/text.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";

test("a doubt that outlasts the progress deadline is reported once, with what to look at", async () => {
  const agent = await runReleasingParent({
    gates: { progressDeadline: "4m" },
    onFailure: { within: "1m" },
  });
  function listRequests() {
    return agent.notifications.filter(({ summary }) => summary.includes("needs a person"));
  }
  await agent.wait(90);
  agent.node.runsMs.set("db:1.0.0", 20_000).set("db:2.0.0", 20_000);
  await agent.wait(90);
  await agent.deploy(release({ db: "2.0.0" }), 200);
  expect(listRequests()).toEqual([]);
  await agent.wait(100);
  await agent.interrupt(5);
  await agent.wait(60);
  expect(listRequests()).toMatchObject([
    {
      event: "stalled",
      details: [expect.stringMatching(/failing before.*look at StatefulSet.apps\/shop\/db$/)],
    },
  ]);
});

test("a caller that fails in both versions names the rollout of its dependency in another stack", async () => {
  const agent = await runReleasingParent();
  await agent.wait(20);
  agent.node.runsMs.set("web:1.1.0", 3_000);
  const commit = await agent.deploy(release({ db: "1.1.0", web: "1.1.0" }), 30);
  agent.node.runsMs.set("web:1.0.0", 3_000);
  await agent.wait(150);
  expect(agent.tags()).toBe("1.1.0 1.0.0 1.0.0");
  expect(agent.statusOf("front")?.faults?.[0]?.evidence).toBe(
    `both versions fail, so look elsewhere; its dependency StatefulSet.apps/shop/db was changed just before, by ${shortCommit(commit)}`,
  );
});

test.each([
  ["late", 20_000, "succeeded"],
  ["at once", 0, "superseded"],
])(
  "a release that fails %s is cleared if its rollback fails too, and its revert is closed",
  async (_, runMs, outcome) => {
    const agent = await runReleasingParent();
    await agent.wait(20);
    agent.node.runsMs.set("db:2.0.0", runMs);
    const commit = agent.commit(release({ db: "2.0.0" }));
    await agent.wait(10);
    agent.node.runsMs.set("db:1.0.0", 20_000);
    await agent.wait(240);
    await agent.interrupt(5);
    await agent.wait(30);
    expect(agent.records()[1]).toMatchObject({ commit, outcome, failsInBoth: true });
    expect(agent.records("prod")[0]?.failedLate).toBeUndefined();
    expect(agent.pulls()).toMatchObject([{ state: "closed" }]);
    expect(agent.statusOf("shop")?.rollback?.from).toBe(commit);
  },
);
