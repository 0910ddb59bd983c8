import { expect, test } from "vitest";
import { TimeSlices } from "../../../../src/agent/runtime/turns.ts";

test.each([
  [1, "abcd"],
  [10, "abc|d"],
])("pieces of work of %i ms each share their slices, and run as %s", async (costMs, expected) => {
  let nowMs = 0;
  let order = "";
  const slices = new TimeSlices(() => nowMs);
  const marker = setImmediate(() => {
    order += "|";
  });
  for (const name of "abcd") {
    nowMs += costMs;
    order += name;
    await slices.nextIfOver();
  }
  clearImmediate(marker);
  expect(order).toBe(expected);
});
