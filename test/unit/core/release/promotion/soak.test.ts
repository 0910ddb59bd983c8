import { expect, test } from "vitest";
import { contentKeyOf, findSoak } from "../../../../../src/core/release/promotion/soak.ts";

function record(content: string, fromMs?: number, toMs?: number, outcome = "succeeded") {
  const [from, to] = [fromMs, toMs].map((each) => each && new Date(each).toISOString());
  return { content, outcome, ...(from && { healthy: { from, to } }) };
}

const STACK = { name: "web", atMs: 100, content: "a", isHealthy: true, records: [] };

test.each([
  ["runs it", { records: [record("a", 10)] }, "running 10 100"],
  ["is paused", { records: [record("a", 10, 50)], isHealthy: false }, "paused 10 50"],
  ["has moved on", { records: [record("b", 60), record("a", 10, 50)] }, "ended 10 50"],
  ["has returned to it", { records: [record("a", 80), record("a", 10, 50)] }, "running 80 100"],
  ["has failed it late", { records: [record("b", 60), record("a", 10, 50, "failed")] }, "failed"],
  [
    "is a parent whose child has failed",
    { records: [{ ...record("a", 10, undefined, "failed"), declarations: "d" }] },
    "running 10 100",
  ],
  ["was interrupted", { records: [record("a")] }, undefined],
  ["has no records", {}, "running 30 100"],
  ["has no records, and is unhealthy", { isHealthy: false }, undefined],
  ["has no records, and has moved on", { content: "b" }, undefined],
])("the time of a content in a stack that %s", (_, stack, expected) => {
  const soak = findSoak({ ...STACK, ...stack }, "a", 30);
  const text = typeof soak === "object" ? `${soak.state} ${soak.fromMs} ${soak.toMs}` : soak;
  expect(text).toBe(expected);
});

test("a change that needed no write continues the newest record", () => {
  expect(contentKeyOf({ ...STACK, content: "b", records: [record("a", 10)] })).toBe("a");
});
