import { expect, test } from "vitest";
import { findUnrecordedWrites } from "../../../../../src/core/plan/policy/unrecorded-writes.ts";
import { readStoredState } from "../../../../../src/core/state/objects/state-config-map.ts";
import { live } from "../../../../support/agent/child-removal.ts";
import { runParent } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

const KEY = "ConfigMap/shop/a";
const DAY_MS = 86_400_000;

test.each([
  ["a later rollback", "known", 0, true],
  ["a later commit", "unknown", 0, true],
  ["a known commit in an older backup", "known", -DAY_MS, false],
  ["a forgotten commit in an older backup", "unknown", -DAY_MS, false],
  ["a server whose clock is far ahead", "known", DAY_MS, false],
])("a restored object from %s (%s, %i ms) shows a stale state: %s", async (...row) => {
  const [, commit, offsetMs, isUnrecorded] = row;
  const agent = await runParent({ "clusters/prod/a.yaml": configMapText("a", "1") });
  const object = structuredClone(live(agent, KEY));
  await agent.push({ "clusters/prod/a.yaml": configMapText("a", "2") });
  const nowMs = agent.clock.now();
  object.metadata.managedFields[0].time = new Date(nowMs + offsetMs).toISOString();
  object.metadata.creationTimestamp = new Date(nowMs + 2 * DAY_MS).toISOString();
  if (commit === "unknown") object.metadata.annotations["lockstep.dev/revision"] = "f".repeat(40);
  const writes = findUnrecordedWrites(
    readStoredState(live(agent, "ConfigMap/agents/lockstep-prod")),
    {
      members: new Set([KEY]),
      observations: new Map([[KEY, { kind: "present", object }]]),
      rules: agent.stackOf("prod").setup.rules,
      nowMs,
    },
  );
  expect(writes.map(({ key }) => key)).toEqual(isUnrecorded ? [KEY] : []);
});
