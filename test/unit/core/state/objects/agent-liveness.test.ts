import { expect, test } from "vitest";
import type { Observation } from "../../../../../src/core/model/object/observation.ts";
import { assessAgentLiveness } from "../../../../../src/core/state/objects/agent-liveness.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const NOW = "2026-01-01T12:00:00Z";

const stateConfigMap = yaml(`
metadata:
  managedFields:
  - {manager: other, operation: Apply, time: "2026-01-01T11:59:00Z", fieldsV1: {}}
  - {manager: lockstep, operation: Apply, time: "2026-01-01T09:00:00Z", fieldsV1: {}}
`);

function lease(holder: string, renewTime: string): Observation {
  const spec = { holderIdentity: holder, leaseDurationSeconds: 15, renewTime };
  return { kind: "present", object: { spec } };
}

// Expected: `<whether an agent watches the stack> by <Lease holder, if any> as of <time>`.
test.each<readonly [string, Observation, string]>([
  [
    "a renewed Lease counts as alive, even without recent writes",
    lease("a-1", "2026-01-01T11:59:56.000000Z"),
    "watched by a-1 as of 2026-01-01T11:59:56.000000Z",
  ],
  [
    "an expired Lease does not count, although it still names a holder",
    lease("a-1", "2026-01-01T10:00:00.000000Z"),
    "unwatched by  as of 2026-01-01T10:00:00.000000Z",
  ],
  [
    "a Lease that just expired is tolerated as clock skew",
    lease("a-1", "2026-01-01T11:59:16.000000Z"),
    "watched by a-1 as of 2026-01-01T11:59:16.000000Z",
  ],
  [
    "a released Lease means that no agent is watching",
    lease("", "2026-01-01T11:59:56.000000Z"),
    "unwatched by  as of 2026-01-01T11:59:56.000000Z",
  ],
  [
    "a write after the last renewal gives the later time",
    lease("", "2026-01-01T08:00:00.000000Z"),
    "unwatched by  as of 2026-01-01T09:00:00Z",
  ],
  [
    "without a Lease, the time is that of the last write",
    { kind: "absent" },
    "unwatched by  as of 2026-01-01T09:00:00Z",
  ],
  [
    "an unreadable Lease leaves only the time of the last write",
    { kind: "unreadable", reason: "forbidden" },
    "unknown by  as of 2026-01-01T09:00:00Z",
  ],
  [
    "an invalid renewal time does not count as alive",
    lease("a-1", "soon"),
    "unwatched by  as of 2026-01-01T09:00:00Z",
  ],
])("%s", (_, observation, expected) => {
  const inputs = {
    lease: observation,
    stateConfigMap,
    manager: "lockstep",
    nowMs: Date.parse(NOW),
  };
  const { state, holder, asOf } = assessAgentLiveness(inputs);
  expect(`${state} by ${holder} as of ${asOf}`).toBe(expected);
});

test("the time is unknown if the state ConfigMap is missing or has no entry of Lockstep's", () => {
  const inputs = { lease: { kind: "absent" }, manager: "lockstep", nowMs: 0 } as const;
  expect(assessAgentLiveness({ ...inputs, stateConfigMap: {} }).asOf).toBe("");
  expect(assessAgentLiveness({ ...inputs, stateConfigMap: undefined }).asOf).toBe("");
});
