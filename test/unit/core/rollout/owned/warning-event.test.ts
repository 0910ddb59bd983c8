import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  chooseWarning,
  listWarnings,
  quoteWarning,
} from "../../../../../src/core/rollout/owned/warning-event.ts";

function quoteLastWarning(events: readonly JsonObject[], agentNames: readonly string[]): string {
  return listWarnings(events, agentNames).map(quoteWarning)[0] ?? "";
}

function warning(reason: string, second: number, overrides: JsonObject = {}): JsonObject {
  const metadata = { creationTimestamp: `2026-01-01T00:00:0${second}Z` };
  return { type: "Warning", reason, message: "m", metadata, ...overrides };
}

const LATER = "2026-01-01T00:00:09.000000Z";

// Each row's Event B competes with a Warning A from second 1. The last column is the reason that is
// quoted.
test.each<[string, JsonObject, string]>([
  ["the newer one is quoted", warning("B", 2), "B"],
  ["an older one that was repeated is quoted", warning("B", 0, { lastTimestamp: LATER }), "B"],
  [
    "an older series that continues is quoted",
    warning("B", 0, { series: { lastObservedTime: LATER } }),
    "B",
  ],
  ["a Normal Event is ignored", warning("B", 2, { type: "Normal" }), "A"],
  ["the agent's own Event is ignored", warning("B", 2, { reportingComponent: "lockstep" }), "A"],
])("of two Events, %s", (_, event, reason) => {
  expect(quoteLastWarning([event, warning("A", 1)], ["lockstep"])).toContain(`UTC: ${reason}: m`);
});

test("the text is masked, kept on one line and shortened", () => {
  const message = `Bearer s3cr3t-value\n\u001B[2J${"x".repeat(5_000)}`;
  const quote = quoteLastWarning([warning("A", 1, { message })], []);
  expect(quote).toMatch(
    /^last Warning Event at 2026-01-01 00:00:01 UTC: A: Bearer \(credentials\)\\n\\u001b\[2Jx{900,1024}…$/,
  );
});

test("without a warning there is no quote", () => {
  expect(quoteLastWarning([], [])).toBe("");
});

// The Events are listed newest first.
test.each([
  [2, ["BackOff", "Unhealthy|Readiness probe errored", "Unhealthy|Liveness probe failed: dial"]],
  [1, ["BackOff", "Failed|Error: failed to create containerd task"]],
  [0, ["BackOff", "Failed|Error: ErrImagePull", "FailedScheduling"]],
  [0, ["Unhealthy|Readiness probe failed", "Unhealthy|Startup probe failed"]],
  [0, ["Evicted", "BackOff", "Unhealthy|Liveness probe failed"]],
])("Event %d explains %j", (index, texts) => {
  const events = texts
    .map((each) => each.split("|"))
    .map(([reason = "", message = ""]) => ({ reason, message, at: "" }));
  expect(chooseWarning(events)).toBe(events[index]);
});
