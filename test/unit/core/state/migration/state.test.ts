import { expect, test } from "vitest";
import { coverageOf } from "../../../../../src/core/state/holds/upgrade-record.ts";
import { migrateState, STATE_VERSION } from "../../../../../src/core/state/migration/state.ts";
import { parseRollouts } from "../../../../../src/core/state/records/rollout-history.ts";
import {
  readEarlierState,
  readEarlierStatus,
} from "../../../../support/documents/earlier-state.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

const [A, B] = ["ConfigMap/shop/a", "ConfigMap/shop/b"];
const AT = "2026-01-01T00:00:00Z";
const WAITING = stackStatus({
  inSync: false,
  objects: [objectStatus(A, { phase: "Pending" }), objectStatus(B, { phase: "Pending" })],
});

function migrateRollouts(version, ...records) {
  const lines = records.map((each, index) =>
    JSON.stringify({
      number: records.length - index,
      commit: "c",
      subject: "",
      author: "",
      trigger: "commit",
      outcome: "succeeded",
      start: AT,
      versions: [],
      ...each,
    }),
  );
  return parseRollouts(readEarlierState(version, { rollouts: lines.join("\n") }).rollouts);
}

test.each([STATE_VERSION, STATE_VERSION + 1])("a state of version %d is not changed", (version) => {
  const live = { data: { version: String(version), revision: "c" } };
  expect(migrateState(live)).toBe(live);
});

test.each([
  ["no hold", {}, []],
  ["a hold", { hold: { commit: "c", pending: [A] } }, [B]],
  ["a hold that a commit has ended", { hold: { commit: "c", isReleased: true } }, []],
  ["a wait for a sync", { waiting: { commit: "c" } }, [A, B]],
])("of the waiting objects of 0.6.0 with %s, these stay held: %3$j", (_, upgrade, held) => {
  const data = { revision: WAITING.revision, "status.json": { stacks: [WAITING] }, upgrade };
  const { hold } = readEarlierState(7, data).upgrade;
  expect([A, B].filter(coverageOf(hold))).toEqual(held);
});

test("certificates keep the time from which they are renewed", () => {
  const digests = { version: 2, renewsSinceMs: 5 };
  expect(readEarlierState(7, { digests }).renewsSinceMs).toBe("5");
});

test.each([
  [4, "true"],
  [5, undefined],
])("a release of version %d is untested: %s", (version, untested) => {
  expect(readEarlierState(version, { revision: "c" }).untested).toBe(untested);
});

test("a promotion of 0.3.0 gets its log", () => {
  const promotion = { branch: "live", commit: "c", state: "promoted" };
  expect(readEarlierStatus(4, stackStatus({ promotion })).promotionLog).toMatchObject({
    passed: { branch: "live", commit: "c" },
    promoted: { commit: "c" },
  });
});

test("a workload whose rollout ended under 0.4.0, or that 0.5.0 had in doubt, is no longer watched", () => {
  const workloads = [
    { id: "ended", rollout: 1, endedAt: AT },
    { id: "doubted", rollout: 1 },
    { id: "blamed", rollout: 1 },
  ];
  const faults = [
    { id: "doubted", blame: "unknown", rollout: 1, evidence: "" },
    { id: "blamed", blame: "commit", rollout: 1, evidence: "" },
  ];
  expect(migrateRollouts(5, { watch: { workloads, faults } })[0].watch).toEqual({
    workloads: [workloads[2]],
    faults: [faults[1]],
  });
});

test("any hook that 0.5.0 started counts as a migration, and an open healthy period of an ended rollout as none", () => {
  const healthy = { from: AT };
  const [newest, ended] = migrateRollouts(6, { healthy, startedHooks: true }, { healthy });
  expect(newest).toMatchObject({ healthy, migrations: ["a hook"], stopsRemediation: true });
  expect(ended).not.toHaveProperty("healthy");
});
