import { expect, test } from "vitest";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { type FakeManager, runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

/** The newest rollout that the status page shows for each stack. */
function newestRollouts({ manager }: FakeManager): readonly string[] {
  return manager.view.read().stacks.map(({ rollouts, status }) => {
    const [newest] = parseRollouts(rollouts);
    return `${status.name}: ${newest?.subject} ${newest?.outcome}`;
  });
}

test("the status pages of the leader and of a standby follow the rollouts of a parent and its child", async () => {
  const leader = await runParent({ "apps/db/a.yaml": configMapText("a", "1") });
  const standby = runFakeManager(leader.world);
  await standby.install({ prod: leader.prod });

  leader.commit({ "apps/db/a.yaml": configMapText("a", "2") }, "Change a");
  for (const poll of leader.schedules) poll();
  await leader.clock.advance(10_000);

  const expected = ["prod: Change a succeeded", "db: Change a succeeded"];
  expect(newestRollouts(leader)).toEqual(expected);
  expect(newestRollouts(standby)).toEqual(expected);
});
