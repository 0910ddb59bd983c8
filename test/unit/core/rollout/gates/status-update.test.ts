import { expect, test } from "vitest";
import { Memos } from "../../../../../src/core/model/base/memoize.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { isRoutineStatusUpdate } from "../../../../../src/core/rollout/gates/status-update.ts";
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
])(
  "an update with %s is a routine status update: %s",
  (_, isRoutine, after, before = database(READY)) => {
    const rollout: RolloutStatus = {
      object: before,
      pods: [],
      replicaSets: [],
      facts: { hasStatusSubresource: true, declaresObservedGeneration: false },
      readAtMs: 0,
      freshness: "cache",
    };
    expect(isRoutineStatusUpdate(rollout, after, new Map(), new Memos())).toBe(isRoutine);
  },
);
