import { expect, test } from "vitest";
import { sha256Hex } from "../../../../../src/adapters/digest/digests.ts";
import {
  findProgressTime,
  reportStandstill,
  restoreProgress,
} from "../../../../../src/core/plan/result/standstill.ts";

const NOW_MS = 1_000_000;
const snapshot = { nowMs: NOW_MS, digest: sha256Hex };

function report(ageMs, { kind = "Deployment", phase = "ApplyingChanges" } = {}) {
  const progress = { fingerprint: "1 of 3 ready", sinceMs: NOW_MS - ageMs };
  return reportStandstill({ ref: { id: { kind } } }, { phase, progress }, snapshot);
}

test("a standstill is stored only once it has lasted 30 seconds", () => {
  expect(report(29_999)).toEqual({ fields: {}, requeueAtMs: NOW_MS + 1 });
  expect(report(30_000).fields.standstill.since).toBe("1970-01-01T00:16:10Z");
});

test.each([{ kind: "Secret" }, { phase: "Ready" }])("none is stored for %o", (object) => {
  expect(report(60_000, object).fields).toEqual({});
});

test.each([
  ["goes on if nothing has changed", "1 of 3 ready", {}, NOW_MS - 60_000],
  ["starts again after progress", "2 of 3 ready", {}, NOW_MS],
  ["starts again in a one-off sync", "1 of 3 ready", { isSinglePass: true }, NOW_MS],
])("after a restart, the deadline %s", (_, fingerprint, options, sinceMs) => {
  const restored = restoreProgress(report(60_000).fields.standstill);
  expect(findProgressTime(restored, fingerprint, { ...snapshot, ...options })).toBe(sinceMs);
});
