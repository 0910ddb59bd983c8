import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  hasSameRollout,
  isStatusWrite,
} from "../../../../../src/core/rollout/gates/status-update.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";

const APPLY = { manager: "lockstep", operation: "Apply", time: "2026-01-01T00:00:00Z" };
const STATUS_WRITE = { manager: "operator", operation: "Update", subresource: "status" };
const READY = { conditions: [{ type: "Ready", status: "True" }], version: "1.0.0" };
const NOT_READY = { ...READY, conditions: [{ type: "Ready", status: "False" }] };

function database(status: JsonObject, metadata: JsonObject = {}, version = "1.0.0"): JsonObject {
  return {
    apiVersion: "example.org/v1",
    kind: "Database",
    metadata: { name: "db", uid: "1", resourceVersion: "1", managedFields: [APPLY], ...metadata },
    spec: { version },
    status,
  };
}

const HEARTBEAT = { ...READY, checkedAt: "now" };

test.each<[what: string, isRoutine: boolean, after: JsonObject, before?: JsonObject]>([
  [
    "a heartbeat",
    true,
    database(HEARTBEAT, { resourceVersion: "2", managedFields: [APPLY, STATUS_WRITE] }),
  ],
  ["the same status", false, database(READY)],
  ["a failure", false, database(NOT_READY)],
  [
    "a heartbeat of a failing object",
    true,
    database({ ...NOT_READY, at: "now" }),
    database(NOT_READY),
  ],
  [
    "progress of a failing object",
    false,
    database({ ...NOT_READY, ready: 2 }),
    database(NOT_READY),
  ],
  ["a recovery", false, database(READY), database(NOT_READY)],
  ["another running version", false, database({ ...READY, version: "0.9.0" })],
  ["a changed spec", false, database(HEARTBEAT, {}, "2.0.0")],
  ["a new label", false, database(HEARTBEAT, { labels: { a: "b" } })],
  ["a new UID", false, database(HEARTBEAT, { uid: "2" })],
  [
    "Lockstep's managedFields entry removed",
    false,
    database(HEARTBEAT, { managedFields: [STATUS_WRITE] }),
  ],
])("an update with %s needs no pass: %s", (_, isRoutine, after, before = database(READY)) => {
  const rollout: RolloutStatus = {
    object: before,
    pods: [],
    replicaSets: [],
    facts: { hasStatusSubresource: true, declaresObservedGeneration: false },
    readAtMs: 0,
    freshness: "cache",
  };
  expect(
    isStatusWrite(before, after) &&
      hasSameRollout(rollout, { ...rollout, object: after }, new Map()),
  ).toBe(isRoutine);
});

test("the end of a pod is more than a status write, because it may free an orphan", () => {
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "a" },
    status: { phase: "Pending" },
  };
  expect(isStatusWrite(pod, { ...pod, status: { phase: "Running" } })).toBe(true);
  expect(isStatusWrite(pod, { ...pod, status: { phase: "Succeeded" } })).toBe(false);
});
