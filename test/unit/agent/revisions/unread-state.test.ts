import { assert, expect, test } from "vitest";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, stateText } from "../../../support/agent/pins.ts";

test("a write conflict on the state costs neither the history nor a rollback's stored revision", async () => {
  const agent = await runParent({ "clusters/prod/own.yaml": configMapText("own", "1") });
  const { clock, cluster, firstCommit } = agent;
  const { source, state } = agent.stackOf("prod") ?? assert.fail();
  // After this commit, only the history says that the first revision is still needed.
  await agent.push({ "README.md": "Nothing to deploy." });
  // A concurrent write that meets a conflict clears the cached state, at any point of a pass.
  const storeRevision = source.storeRevision.bind(source);
  source.storeRevision = async (plan, isUrgent) => {
    const stored = storeRevision(plan, isUrgent);
    if (isUrgent === true) state.invalidate();
    await stored;
  };
  const second = await agent.push({ "clusters/prod/own.yaml": configMapText("own", "2") });
  const records = parseRollouts(stateText(cluster, "prod", "rollouts"));
  expect.soft(records.map(({ commit }) => commit)).toEqual([second, firstCommit]);

  agent.repository("prod").loseCommit(firstCommit);
  await agent.restart();
  requestRollback(cluster, "prod", clock.now());
  await clock.advance(10_000);
  expect(liveValue(cluster, "shop/own")).toBe("1");
});
