import { expect, test } from "vitest";
import { shareSlices } from "../../../../src/agent/runtime/turns.ts";
import type { Steps } from "../../../../src/core/manifests/yaml/steps.ts";

test.each([
  [1, "abcd"],
  [10, "abc|d"],
])("pieces of work of %i ms each share their slices, and run as %s", async (costMs, expected) => {
  let nowMs = 0;
  let order = "";
  function* work(name: string): Steps<void> {
    nowMs += costMs;
    order += name;
    yield;
  }
  const finish = shareSlices(() => nowMs);
  const marker = setImmediate(() => {
    order += "|";
  });
  await Promise.all(["a", "b", "c", "d"].map(async (name) => finish(work(name))));
  clearImmediate(marker);
  expect(order).toBe(expected);
});
