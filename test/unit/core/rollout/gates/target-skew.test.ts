import { describe, expect, test } from "vitest";
import type { EdgeEndpoint } from "../../../../../src/core/rollout/edge-endpoint.ts";
import {
  absentEndpoint,
  elasticRollout,
  endpointOf,
  liveObject,
  rolloutStatusOf,
  workload,
} from "../../../../support/rollout/builders.ts";
import {
  checkDependentWrite,
  ES,
  endpoint,
  KB,
  PENDING_UPGRADE,
  RED,
  UNCREATED_KIBANA,
} from "../../../../support/rollout/skew-cases.ts";

describe("upgrade rule: a dependent is upgraded only after its target", () => {
  // Columns: title, the dependent that is written, its target, and the gate's result. `git`, `spec`
  // and `status` are an object's version in Git, in the live spec and in the status. `RED` is a
  // status with red health. `change: "sent"` means applied earlier in this pass.
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "a target whose upgrade is not applied holds the dependent",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, PENDING_UPGRADE),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "an applied target that reports the old version holds the dependent",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a target that has rolled out opens the gate",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a target that this pass upgrades holds the dependent",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, PENDING_UPGRADE, { change: "sent" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a target with a downgraded spec holds the dependent, although its pods still run the higher version",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "8.19.2", git: "9.1.0", status: "9.1.0" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a new dependent is created once its target reports the version",
      UNCREATED_KIBANA,
      endpoint(ES, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a new dependent is held while its target reports no version",
      UNCREATED_KIBANA,
      endpoint(ES, { spec: "9.1.0", status: "none" }),
      "VersionUnknown, wants 9.1.0, has status reports no version",
    ],
    [
      "a new dependent is held if this pass creates its target",
      UNCREATED_KIBANA,
      absentEndpoint(ES, { desired: elasticRollout(ES, "9.1.0").object, change: "sent" }),
      "RollingOut, wants 9.1.0, has it has yet to roll out",
    ],
    [
      "a missing target holds the dependent",
      UNCREATED_KIBANA,
      absentEndpoint(ES),
      "TargetNotFound, wants 9.1.0, has it is neither in the cluster nor in Git",
    ],
    [
      "an unmanaged target with a lower version holds the dependent",
      UNCREATED_KIBANA,
      endpoint(ES, { spec: "9.0.0" }, { desired: undefined }),
      "VersionBehind, wants 9.1.0, has 9.0.0",
    ],
    [
      "a recreated target without a status holds the dependent",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(
        ES,
        { spec: "9.1.0", status: "none", otherStatusFields: "{}" },
        { isRecreated: true },
      ),
      "VersionUnknown, wants 9.1.0, has status reports no version",
    ],
    [
      "a target with a lower version in Git makes the gate unsatisfiable",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "8.19.2", git: "9.0.0" }),
      "VersionUnsatisfiable, wants 9.1.0, has 9.0.0",
    ],
    [
      "a stalled target is reported with its cause",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }, { stall: "no progress" }),
      "Stalled, wants 9.1.0, has 8.19.2; no progress",
    ],
    [
      "a target whose write was rejected holds the dependent",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, PENDING_UPGRADE, { error: "denied" }),
      "Refused, wants applied, has denied",
    ],
    [
      "a rollback proceeds while the target's upgrade is rejected",
      endpoint(KB, { spec: "9.1.0", git: "9.0.0" }),
      endpoint(ES, { spec: "9.1.0", git: "9.2.0" }, { error: "denied" }),
      "open",
    ],
    [
      "a rollback is held while the target's downgrade is rejected",
      endpoint(KB, { spec: "9.1.0", git: "9.0.0" }),
      endpoint(ES, { spec: "9.1.0", git: "9.0.0" }, { error: "denied" }),
      "Refused, wants applied, has denied",
    ],
    [
      "a rollback is held while the target's manifest is invalid",
      endpoint(KB, { spec: "9.1.0", git: "9.0.0" }),
      endpoint(ES, { spec: "9.1.0", git: "9.2.0" }, { error: "denied", isRejectedInGit: true }),
      "Refused, wants applied, has denied",
    ],
    [
      "a terminating target holds the dependent",
      endpoint(KB, PENDING_UPGRADE),
      terminatingTarget(),
      "TargetTerminating, wants 9.1.0, has it is being deleted",
    ],
    // The dependent's highest running version is unknown, so the write may be an upgrade.
    [
      "a dependent in the middle of its own rollout is held",
      endpoint(KB, { git: "9.1.0", spec: "9.0.0", status: "8.19.2", otherStatusFields: RED }),
      endpoint(ES, { spec: "9.0.0", git: "9.1.0" }),
      "VersionBehind, wants 9.1.0, has 9.0.0",
    ],
  ])("%s", (_name, ...[dependent, target, expected]) => {
    expect(checkDependentWrite(dependent, target)).toBe(expected);
  });

  test("compare: minor lets the dependent be a patch release ahead", () => {
    const dependent = endpoint(KB, { git: "9.1.5", spec: "9.1.0" });
    const target = endpoint(ES, { spec: "9.1.0" });
    expect([
      checkDependentWrite(dependent, target, { edgeOverrides: { compare: "minor" } }),
      checkDependentWrite(dependent, target),
    ]).toEqual(["open", "VersionUnsatisfiable, wants 9.1.5, has 9.1.0"]);
  });

  test("every live pod of a plain workload counts", () => {
    const pods = [
      { version: "9.1.0" },
      { version: "9.1.0" },
      { version: "8.19.2", revision: "old", isTerminating: true },
    ] as const;
    const target = endpointOf(workload("Deployment", "9.1.0", { pods }));
    expect(checkDependentWrite(UNCREATED_KIBANA, target)).toBe(
      "VersionBehind, wants 9.1.0, has 8.19.2",
    );
  });

  test("a revert that raises no version does not wait for the target's rollout", () => {
    const drifted = endpoint(KB, { git: "9.1.0", spec: "8.0.0", status: "8.19.2" });
    const body = elasticRollout(KB, "8.19.2").object;
    expect(
      checkDependentWrite(drifted, endpoint(ES, PENDING_UPGRADE), { kind: "revert", body }),
    ).toBe("open");
  });

  test("restoring a deleted dependent above its target's version is held like an upgrade", () => {
    const deletedDependent = absentEndpoint(KB, { desired: elasticRollout(KB, "9.1.0").object });
    const target = endpoint(ES, { spec: "8.19.2" });
    expect(checkDependentWrite(deletedDependent, target, { kind: "revert" })).toBe(
      "VersionBehind, wants 9.1.0, has 8.19.2",
    );
  });
});

describe("rollout rule: a dependent's change waits for its target's change", () => {
  const changedAtSameVersion = endpoint(KB, { spec: "8.19.2" }, { change: "pending" });
  // The columns are the same as in the table above.
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "a change at the same version waits for the target's pending change",
      changedAtSameVersion,
      endpoint(ES, PENDING_UPGRADE),
      "TargetNotApplied, wants 9.1.0, has its own change is not applied yet",
    ],
    [
      "a change at the same version waits for the target's rollout",
      changedAtSameVersion,
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a change at the same version proceeds once the target has rolled out",
      changedAtSameVersion,
      endpoint(ES, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a target that reports the version for an old generation holds the change",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "9.1.0", otherStatusFields: "{observedGeneration: 1, health: green}" }),
      "NotObserved, wants 9.1.0, has generation 2 of the Elasticsearch, observed 1",
    ],
    [
      "a target with red health holds the change",
      endpoint(KB, PENDING_UPGRADE),
      endpoint(ES, { spec: "9.1.0", otherStatusFields: RED }),
      "NotReady, wants 9.1.0, has health red",
    ],
    [
      "a drifted target holds the change",
      changedAtSameVersion,
      endpoint(ES, { spec: "9.1.0" }, { isDrifted: true }),
      "TargetNotApplied, wants 9.1.0, has its live spec differs from what was applied",
    ],
    [
      "a target without a version holds the change",
      changedAtSameVersion,
      endpointOf(rolloutStatusOf(liveObject("ConfigMap/n/c"))),
      "VersionUnknown, wants a version, has it declares no version",
    ],
    [
      "a target with the tag latest holds the change",
      changedAtSameVersion,
      endpoint(ES, { spec: "latest" }),
      "VersionUnknown, wants a version, has latest is not a valid version",
    ],
    [
      "a downgrade proceeds while the target's upgrade is stuck",
      endpoint(KB, { git: "8.18.0", spec: "8.19.2" }),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2", otherStatusFields: RED }),
      "open",
    ],
    [
      "a downgrade proceeds if the target's downgrade waits for this dependent",
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      endpoint(ES, { git: "8.19.2", spec: "9.1.0" }),
      "open",
    ],
    [
      "an unhealthy dependent's change proceeds if the target's downgrade waits for it",
      endpoint(
        KB,
        { spec: "8.19.2", status: "8.19.2", otherStatusFields: RED },
        { change: "pending" },
      ),
      endpoint(ES, { git: "8.19.2", spec: "9.1.0" }, { isDowngradeHeld: true }),
      "open",
    ],
    [
      "a change proceeds if the target's downgrade waits for another dependent",
      changedAtSameVersion,
      endpoint(ES, { spec: "9.1.0" }, { change: "pending", isDowngradeHeld: true }),
      "open",
    ],
    [
      "a dependent without a version waits until its target has rolled out",
      { ...endpointOf(rolloutStatusOf(liveObject("ConfigMap/n/c"))), change: "pending" },
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
  ])("%s", (_name, ...[dependent, target, expected]) => {
    expect(checkDependentWrite(dependent, target)).toBe(expected);
  });

  test("a revert of a dependent without a version is never held", () => {
    const dependent = endpointOf(rolloutStatusOf(liveObject("ConfigMap/n/c")));
    expect(checkDependentWrite(dependent, endpoint(ES, PENDING_UPGRADE), { kind: "revert" })).toBe(
      "open",
    );
  });
});

function terminatingTarget(): EdgeEndpoint {
  const rollout = elasticRollout(ES, "9.1.0", { version: "9.1.0" });
  const object = liveObject(
    ES,
    "{metadata: {deletionTimestamp: t}, spec: {version: 9.1.0}, status: {version: 9.1.0}}",
  );
  return endpointOf({ ...rollout, object });
}
