import { expect, test } from "vitest";
import { deadlockMessages, ES, KB, RUNNING } from "../../../../support/plan/deadlock-snapshots.ts";
import { es, kb } from "../../../../support/rollout/elastic-pair.ts";

const BEFORE = { before: [es("9.4.0"), kb("9.4.0")], live: RUNNING };

test.each([
  ["is upgraded", "9.5.0"],
  ["does not change", "9.4.0"],
  ["loses its version too", "latest"],
])("a target without a valid version in Git is deadlocked if its dependent %s", (_, version) => {
  const messages = deadlockMessages({ ...BEFORE, git: [es("latest"), kb(version)] });
  expect(Object.fromEntries(messages)).toEqual({
    [ES]: `it has no valid version in Git to compare with its dependent ${KB}, so waiting will not help; commit a version such as 1.2.3`,
  });
});

test("a target without a valid version in Git is not deadlocked if its dependent is being removed", () => {
  expect(deadlockMessages({ ...BEFORE, git: [es("latest")] }).size).toBe(0);
});
