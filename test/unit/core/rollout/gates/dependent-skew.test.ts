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
  checkTargetWrite,
  ES,
  endpoint,
  KB,
  PENDING_UPGRADE,
  RED,
} from "../../../../support/rollout/skew-cases.ts";

describe("downgrade rule: a target is downgraded only after its live dependents", () => {
  const downgradingTarget = endpoint(ES, { git: "8.19.2", spec: "9.1.0" });
  // Columns: title, the target that is written, its dependent, and the gate's result. `git`, `spec`
  // and `status` are an object's version in Git, in the live spec and in the status. `RED` is a
  // status with red health. `change: "sent"` means applied earlier in this pass.
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "a dependent with a higher version holds the downgrade",
      downgradingTarget,
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "a downgraded dependent whose pods are not replaced yet holds the downgrade",
      downgradingTarget,
      endpoint(KB, { spec: "8.19.2", status: "9.1.0" }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "a downgraded dependent that has not rolled out holds the downgrade",
      downgradingTarget,
      endpoint(KB, { spec: "8.19.2", otherStatusFields: RED }),
      "RollingOut, wants 8.19.2, has not rolled out, so its highest version is not known",
    ],
    [
      "a fully downgraded dependent opens the gate",
      downgradingTarget,
      endpoint(KB, { spec: "8.19.2" }),
      "open",
    ],
    [
      "a dependent that this pass upgrades holds the downgrade",
      downgradingTarget,
      endpoint(
        KB,
        { git: "9.1.0", spec: "8.19.2" },
        { change: "sent", desired: undefined, planned: elasticRollout(KB, "9.1.0").object },
      ),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "an absent dependent opens the gate",
      downgradingTarget,
      absentEndpoint(KB, { desired: elasticRollout(KB, "8.19.2").object, change: "pending" }),
      "open",
    ],
    [
      "a dependent that this pass creates with a higher version holds the downgrade",
      downgradingTarget,
      absentEndpoint(KB, {
        desired: undefined,
        change: "sent",
        planned: elasticRollout(KB, "9.1.0").object,
      }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "an orphaned dependent holds the downgrade",
      downgradingTarget,
      endpoint(KB, { spec: "9.1.0" }, { desired: undefined }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "an unreadable dependent holds the downgrade",
      downgradingTarget,
      absentEndpoint(KB, { observation: "unreadable" }),
      "Unreadable, wants 8.19.2, has it could not be read",
    ],
    [
      "a dependent with a higher version in Git makes the gate unsatisfiable",
      downgradingTarget,
      endpoint(KB, { git: "9.0.0", spec: "9.1.0" }),
      "VersionUnsatisfiable, wants 8.19.2, has 9.0.0",
    ],
    [
      "a dependent without a version opens the gate",
      downgradingTarget,
      endpointOf(rolloutStatusOf(liveObject("ConfigMap/n/c"))),
      "open",
    ],
    [
      "a dependent with zero replicas counts with the version in its spec",
      downgradingTarget,
      endpointOf(workload("Deployment", "9.1.0", { pods: [], spec: "{replicas: 0}" }), {
        desired: undefined,
      }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "an upgrade is not held",
      endpoint(ES, PENDING_UPGRADE),
      endpoint(KB, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a change that keeps the version is not held",
      endpoint(ES, { spec: "9.1.0" }, { change: "pending" }),
      endpoint(KB, { spec: "9.2.0", git: "9.1.0" }),
      "open",
    ],
    [
      "the create of an absent target is not held",
      absentEndpoint(ES, { desired: elasticRollout(ES, "8.19.2").object, change: "pending" }),
      endpoint(KB, { spec: "9.1.0" }),
      "open",
    ],
    [
      "if the target's status has no version, a version below its spec counts as a downgrade",
      endpoint(ES, { git: "8.19.2", spec: "9.1.0", status: "none" }),
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "a stalled dependent is reported with its cause",
      downgradingTarget,
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }, { stall: "no progress" }),
      "Stalled, wants 8.19.2, has 9.1.0; no progress",
    ],
    [
      "a change to a tag that is not a version is held",
      endpoint(ES, { git: "latest", spec: "9.1.0" }),
      endpoint(KB, { spec: "9.1.0" }),
      "VersionUnknown, wants a version, has it runs 9.1.0, but latest, this object's value in Git, is not a valid version to compare with",
    ],
  ])("%s", (_name, ...[target, dependent, expected]) => {
    expect(checkTargetWrite(target, dependent)).toBe(expected);
  });

  test("reverting a manual upgrade of the target is checked too", () => {
    const upgradedByHand = endpoint(
      ES,
      { git: "8.19.2", spec: "9.1.0" },
      { change: "none", isDrifted: true },
    );
    const body = elasticRollout(ES, "8.19.2").object;
    expect(
      checkTargetWrite(upgradedByHand, endpoint(KB, { spec: "9.1.0" }), { kind: "revert", body }),
    ).toBe("VersionAhead, wants 8.19.2, has 9.1.0");
  });

  test("a dependent's pod without a version makes its highest version unknown", () => {
    const pods = [{ version: "8.19.2" }, { version: "" }];
    const dependent = endpointOf(workload("StatefulSet", "8.19.2", { pods }));
    expect(checkTargetWrite(downgradingTarget, dependent)).toBe(
      "VersionUnknown, wants 8.19.2, has x-1 reports no version",
    );
  });
});
