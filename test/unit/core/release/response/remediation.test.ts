import { expect, test } from "vitest";
import { listAwaitedByHelm } from "../../../../../src/core/release/response/remediation.ts";

const ID = "StatefulSet.apps/shop/db";
const START = "2026-01-01T00:00:00Z";
const DOUBT = { id: ID, blame: "unknown", evidence: "" };

test.each([
  { name: "one in doubt", fault: { ...DOUBT, dueAt: START }, spec: {}, ids: [ID] },
  {
    name: "none whose pods a person must replace",
    fault: { ...DOUBT, dueAt: START },
    spec: { updateStrategy: { type: "OnDelete" } },
    ids: [],
  },
])("of the stalled workloads, Helm's timeout applies to $name", ({ fault, ids, spec }) => {
  const watch = { workloads: [{ id: ID, rollout: 2, changedAt: START }], faults: [fault] };
  const record = { trigger: "commit", outcome: "in-progress", start: START, watch };
  const object = { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "db" }, spec };
  const rollouts = new Map([[ID, { object, pods: [], replicaSets: [] }]]);
  const awaited = listAwaitedByHelm(record, [{ id: ID, phase: "Stalled" }], { rollouts });
  expect(awaited.map(({ id }) => id)).toEqual(ids);
});
