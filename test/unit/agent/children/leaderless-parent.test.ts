import { expect, test } from "vitest";
import { child, WITHOUT_DB } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue } from "../../../support/agent/pins.ts";

// The clock starts at 00:16:40.
const windows = [{ kind: "deny", schedule: "18 0 * * *", duration: "2m" }];

test.each([
  [
    "rollout goes on, and a window does not undo it",
    { "db/a.yaml": configMapText("db", "2") },
    ["2", "2", "2"],
  ],
  ["removal waits until the parent has recorded it", WITHOUT_DB, ["1", "1", undefined]],
])("while the parent's leader is dead, a child's %s", async (_, files, want) => {
  const agent = await runParent({ ...child("db"), ...child("web") }, { windows });
  const { clock, cluster, foreignLeases } = agent;
  foreignLeases.add("lockstep-prod");
  await clock.advance(10_000);
  await agent.push(files);
  const values = [liveValue(cluster, "shop/db")];

  await clock.advance(60_000);
  foreignLeases.clear();
  await clock.advance(30_000);
  values.push(liveValue(cluster, "shop/db"));

  await clock.advance(120_000);
  expect([...values, liveValue(cluster, "shop/db")]).toEqual(want);
});
