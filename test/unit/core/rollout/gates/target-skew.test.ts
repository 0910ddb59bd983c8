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
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "target not applied yet",
      endpoint(KB, BUMPED),
      endpoint(ES, BUMPED),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "target applied, old version reported",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    ["target rolled out", endpoint(KB, BUMPED), endpoint(ES, { spec: "9.1.0" }), "open"],
    [
      "target applied by this pass",
      endpoint(KB, BUMPED),
      endpoint(ES, BUMPED, { change: "sent" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "spec lowered, pods still new",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "8.19.2", git: "9.1.0", status: "9.1.0" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    ["new dependent, target reports", NEW_KB, endpoint(ES, { spec: "9.1.0" }), "open"],
    [
      "new dependent, target without status",
      NEW_KB,
      endpoint(ES, { spec: "9.1.0", status: "none" }),
      "VersionUnknown, wants 9.1.0, has status reports no version",
    ],
    [
      "new dependent, target created by this pass",
      NEW_KB,
      absentEndpoint(ES, { desired: elastic(ES, "9.1.0").object, change: "sent" }),
      "RollingOut, wants 9.1.0, has applied just now",
    ],
    [
      "no such target",
      NEW_KB,
      absentEndpoint(ES),
      "TargetNotFound, wants 9.1.0, has it is neither in the cluster nor in Git",
    ],
    [
      "an unmanaged target",
      NEW_KB,
      endpoint(ES, { spec: "9.0.0" }, { desired: undefined }),
      "VersionBehind, wants 9.1.0, has 9.0.0",
    ],
    [
      "target recreated",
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
      "the target's stall",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }, { stall: "no progress" }),
      "Stalled, wants 9.1.0, has 8.19.2; no progress",
    ],
    [
      "a rejected target",
      endpoint(KB, BUMPED),
      endpoint(ES, BUMPED, { error: "denied" }),
      "Refused, wants applied, has denied",
    ],
    [
      "a rollback while the target's upgrade is rejected",
      endpoint(KB, { spec: "9.1.0", git: "9.0.0" }),
      endpoint(ES, { spec: "9.1.0", git: "9.2.0" }, { error: "denied" }),
      "open",
    ],
    [
      "a rollback while the target's downgrade is rejected",
      endpoint(KB, { spec: "9.1.0", git: "9.0.0" }),
      endpoint(ES, { spec: "9.1.0", git: "9.0.0" }, { error: "denied" }),
      "Refused, wants applied, has denied",
    ],
    [
      "a rollback while the target's manifest is invalid",
      endpoint(KB, { spec: "9.1.0", git: "9.0.0" }),
      endpoint(ES, { spec: "9.1.0", git: "9.2.0" }, { error: "denied", isRejectedInGit: true }),
      "Refused, wants applied, has denied",
    ],
    [
      "terminating target",
      endpoint(KB, BUMPED),
      terminating(),
      "TargetTerminating, wants 9.1.0, has it is being deleted",
    ],
    // Its highest version is unknown, so the written one may be an upgrade.
    [
      "dependent half way in its own rollout",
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
      "same version, target pending",
      counted,
      endpoint(ES, BUMPED),
      "TargetNotApplied, wants 9.1.0, has its own change is not applied yet",
    ],
    [
      "same version, target rolling",
      counted,
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    ["same version, target settled", counted, endpoint(ES, { spec: "9.1.0" }), "open"],
    [
      "version reported, generation not observed",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", more: "{observedGeneration: 1, health: green}" }),
      "NotObserved, wants 9.1.0, has generation 2 of the Elasticsearch, observed 1",
    ],
    [
      "target red",
      endpoint(KB, BUMPED),
      endpoint(ES, { spec: "9.1.0", more: RED }),
      "NotReady, wants 9.1.0, has health red",
    ],
    [
      "target drifted",
      counted,
      endpoint(ES, { spec: "9.1.0" }, { isDrifted: true }),
      "TargetNotApplied, wants 9.1.0, has its live spec differs from what was applied",
    ],
    [
      "target without version",
      counted,
      endpointOf(readingOf(liveObject("ConfigMap/n/c"))),
      "VersionUnknown, wants a version, has it declares no version",
    ],
    [
      "target with a tag",
      counted,
      endpoint(ES, { spec: "latest" }),
      "VersionUnknown, wants a version, has latest is not a valid version",
    ],
    [
      "lowering while the target's upgrade hangs",
      endpoint(KB, { git: "8.18.0", spec: "8.19.2" }),
      endpoint(ES, { spec: "9.1.0", status: "8.19.2", more: RED }),
      "open",
    ],
    [
      "the target's downgrade waits for this one",
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      endpoint(ES, { git: "8.19.2", spec: "9.1.0" }),
      "open",
    ],
    [
      "the target waits for this one, which is not rolled out",
      endpoint(KB, { spec: "8.19.2", status: "8.19.2", more: RED }, { change: "pending" }),
      endpoint(ES, { git: "8.19.2", spec: "9.1.0" }),
      "open",
    ],
    [
      "three objects where each waited for the next: the target waits for another dependent",
      counted,
      endpoint(ES, { spec: "9.1.0" }, { change: "pending", isDowngradeHeld: true }),
      "open",
    ],
    [
      "dependent without version: as rolled-out",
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
