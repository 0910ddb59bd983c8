import { expect, test } from "vitest";
import { describeDuration } from "../../../../../src/core/report/messages/rollouts.ts";

test.each([
  ["00.400", "<1s"],
  ["01.000", "1s"],
])("a rollout that ends after %s seconds took %s", (seconds, text) => {
  const times = { start: "2030-01-31T14:00:00.000Z", end: `2030-01-31T14:00:${seconds}Z` };
  expect(describeDuration({ ...times, trigger: "commit" })).toBe(text);
});
