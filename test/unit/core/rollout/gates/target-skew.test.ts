import { describe, expect, test } from "vitest";
import type { EdgeEndpoint } from "../../../../../src/core/rollout/edge-endpoint.ts";
import {
  absentEndpoint,
  elastic,
  endpointOf,
  liveObject,
  readingOf,
  workload,
} from "../../../../support/rollout/rollout-builders.ts";
import {
  BUMPED,
  dependentWrite,
  ES,
  endpoint,
  KB,
  NEW_KB,
  RED,
} from "../../../../support/rollout/skew-cases.ts";

describe("upgrade rule: a dependent is upgraded only after its target", () => {
  // Columns: title, the dependent that is written, its target, and the gate's result.
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "a target whose upgrade is not applied holds the dependent",
      endpoint(KB, BUMPED),
      endpoint(ES, BUMPED),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "an applied target that reports the old version holds the dependent",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a target that has rolled out opens the gate",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a target that this pass upgrades holds the dependent",
      endpoint(KB, BUMPED),
      endpoint(ES, BUMPED, { change: "sent" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a target with a downgraded spec holds the dependent, although its pods are still new",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "8.19.2", git: "9.1.0", status: "9.1.0" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a new dependent is created once its target reports the version",
      NEW_KB,
      endpoint(ES, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a new dependent is held while its target reports no version",
      NEW_KB,
      endpoint(ES, { spec: "9.1.0", status: "none" }),
      "VersionUnknown, wants 9.1.0, has status reports no version",
    ],
    [
      "a new dependent is held if this pass creates its target",
      NEW_KB,
      absentEndpoint(ES, { desired: elastic(ES, "9.1.0").object, change: "sent" }),
      "RollingOut, wants 9.1.0, has applied just now",
    ],
    [
      "a missing target holds the dependent",
      NEW_KB,
      absentEndpoint(ES),
      "TargetNotFound, wants 9.1.0, has it is neither in the cluster nor in Git",
    ],
    [
      "an unmanaged target with a lower version holds the dependent",
      NEW_KB,
      endpoint(ES, { spec: "9.0.0" }, { desired: undefined }),
      "VersionBehind, wants 9.1.0, has 9.0.0",
    ],
    [
      "a recreated target without a status holds the dependent",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", status: "none", more: "{}" }, { isRecreated: true }),
      "VersionUnknown, wants 9.1.0, has status reports no version",
    ],
    [
      "Git's versions can never satisfy the gate",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "8.19.2", git: "9.0.0" }),
      "VersionUnsatisfiable, wants 9.1.0, has 9.0.0",
    ],
    [
      "a stalled target is reported with its cause",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }, { stall: "no progress" }),
      "Stalled, wants 9.1.0, has 8.19.2; no progress",
    ],
    [
      "a rejected target holds the dependent",
      endpoint(KB, BUMPED),
      endpoint(ES, BUMPED, { error: "denied" }),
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
      endpoint(KB, BUMPED),
      terminating(),
      "TargetTerminating, wants 9.1.0, has it is being deleted",
    ],
    // The dependent's highest running version is unknown, so the write may be an upgrade.
    [
      "a dependent in the middle of its own rollout is held",
      endpoint(KB, { git: "9.1.0", spec: "9.0.0", status: "8.19.2", more: RED }),
      endpoint(ES, { spec: "9.0.0", git: "9.1.0" }),
      "VersionBehind, wants 9.1.0, has 9.0.0",
    ],
  ])("%s", (_name, ...[self, target, expected]) => {
    expect(dependentWrite(self, target)).toBe(expected);
  });

  test("compare: minor lets the dependent be a patch release ahead", () => {
    const self = endpoint(KB, { git: "9.1.5", spec: "9.1.0" });
    const target = endpoint(ES, { spec: "9.1.0" });
    expect([
      dependentWrite(self, target, { choices: { compare: "minor" } }),
      dependentWrite(self, target),
    ]).toEqual(["open", "VersionUnsatisfiable, wants 9.1.5, has 9.1.0"]);
  });

  test("every live pod of a plain workload counts", () => {
    const pods = [
      { version: "9.1.0" },
      { version: "9.1.0" },
      { version: "8.19.2", revision: "old", isTerminating: true },
    ] as const;
    const target = endpointOf(workload("Deployment", "9.1.0", { pods }));
    expect(dependentWrite(NEW_KB, target)).toBe("VersionBehind, wants 9.1.0, has 8.19.2");
  });

  test("a revert that raises no version does not wait for the target's rollout", () => {
    const drifted = endpoint(KB, { git: "9.1.0", spec: "8.0.0", status: "8.19.2" });
    const body = elastic(KB, "8.19.2").object;
    expect(dependentWrite(drifted, endpoint(ES, BUMPED), { kind: "revert", body })).toBe("open");
  });

  test("restoring a deleted dependent above its target's version is held like an upgrade", () => {
    const gone = absentEndpoint(KB, { desired: elastic(KB, "9.1.0").object });
    const target = endpoint(ES, { spec: "8.19.2" });
    expect(dependentWrite(gone, target, { kind: "revert" })).toBe(
      "VersionBehind, wants 9.1.0, has 8.19.2",
    );
  });
});

describe("rollout rule: a dependent's change waits for its target's change", () => {
  const counted = endpoint(KB, { spec: "8.19.2" }, { change: "pending" });
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "a change at the same version waits for the target's pending change",
      counted,
      endpoint(ES, BUMPED),
      "TargetNotApplied, wants 9.1.0, has its own change is not applied yet",
    ],
    [
      "a change at the same version waits for the target's rollout",
      counted,
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "a change at the same version proceeds once the target has rolled out",
      counted,
      endpoint(ES, { spec: "9.1.0" }),
      "open",
    ],
    [
      "a target that reports the version for an old generation holds the change",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", more: "{observedGeneration: 1, health: green}" }),
      "NotObserved, wants 9.1.0, has generation 2 of the Elasticsearch, observed 1",
    ],
    [
      "a target with red health holds the change",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", more: RED }),
      "NotReady, wants 9.1.0, has health red",
    ],
    [
      "a drifted target holds the change",
      counted,
      endpoint(ES, { spec: "9.1.0" }, { isDrifted: true }),
      "TargetNotApplied, wants 9.1.0, has its live spec differs from what was applied",
    ],
    [
      "a target without a version holds the change",
      counted,
      endpointOf(readingOf(liveObject("ConfigMap/n/c"))),
      "VersionUnknown, wants a version, has it declares no version",
    ],
    [
      "a target with the tag latest holds the change",
      counted,
      endpoint(ES, { spec: "latest" }),
      "VersionUnknown, wants a version, has latest is not a valid version",
    ],
    [
      "a downgrade proceeds while the target's upgrade is stuck",
      endpoint(KB, { git: "8.18.0", spec: "8.19.2" }),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2", more: RED }),
      "open",
    ],
    [
      "a downgrade proceeds if the target's downgrade waits for it",
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      endpoint(ES, { git: "8.19.2", spec: "9.1.0" }),
      "open",
    ],
    [
      "an unhealthy dependent's change proceeds if the target's downgrade waits for it",
      endpoint(KB, { spec: "8.19.2", status: "8.19.2", more: RED }, { change: "pending" }),
      endpoint(ES, { git: "8.19.2", spec: "9.1.0" }),
      "open",
    ],
    [
      "a change proceeds if the target's downgrade waits for another dependent",
      counted,
      endpoint(ES, { spec: "9.1.0" }, { change: "pending", isDowngradeHeld: true }),
      "open",
    ],
    [
      "a dependent without a version waits as for a rolled-out gate",
      { ...endpointOf(readingOf(liveObject("ConfigMap/n/c"))), change: "pending" },
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
  ])("%s", (_name, ...[self, target, expected]) => {
    expect(dependentWrite(self, target)).toBe(expected);
  });

  test("a revert of a dependent without a version is never held", () => {
    const self = endpointOf(readingOf(liveObject("ConfigMap/n/c")));
    expect(dependentWrite(self, endpoint(ES, BUMPED), { kind: "revert" })).toBe("open");
  });
});

function terminating(): EdgeEndpoint {
  const rollout = elastic(ES, "9.1.0", { version: "9.1.0" });
  const object = liveObject(
    ES,
    "{metadata: {deletionTimestamp: t}, spec: {version: 9.1.0}, status: {version: 9.1.0}}",
  );
  return endpointOf({ ...rollout, object });
}
