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
  ES,
  endpoint,
  KB,
  RED,
  targetWrite,
} from "../../../../support/rollout/skew-cases.ts";

describe("downgrade rule: a target is downgraded only after its live dependents", () => {
  const lowered = endpoint(ES, { git: "8.19.2", spec: "9.1.0" });
  test.each<[string, EdgeEndpoint, EdgeEndpoint, string]>([
    [
      "dependent above",
      lowered,
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "dependent lowered, its pods not yet",
      lowered,
      endpoint(KB, { spec: "8.19.2", status: "9.1.0" }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "dependent lowered, only its lowest pod is known",
      lowered,
      endpoint(KB, { spec: "8.19.2", more: RED }),
      "RollingOut, wants 8.19.2, has not rolled out, so its highest version is not known",
    ],
    ["dependent lowered everywhere", lowered, endpoint(KB, { spec: "8.19.2" }), "open"],
    [
      "dependent raised by this pass",
      lowered,
      endpoint(
        KB,
        { git: "9.1.0", spec: "8.19.2" },
        { change: "sent", desired: undefined, planned: elastic(KB, "9.1.0").object },
      ),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "dependent gone",
      lowered,
      absentEndpoint(KB, { desired: elastic(KB, "8.19.2").object, change: "pending" }),
      "open",
    ],
    [
      "dependent created by this pass",
      lowered,
      absentEndpoint(KB, {
        desired: undefined,
        change: "sent",
        planned: elastic(KB, "9.1.0").object,
      }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "orphan, not in Git any more",
      lowered,
      endpoint(KB, { spec: "9.1.0" }, { desired: undefined }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "dependent unreadable",
      lowered,
      absentEndpoint(KB, { observation: "unreadable" }),
      "Unreadable, wants 8.19.2, has it could not be read",
    ],
    [
      "Git wants the dependent above",
      lowered,
      endpoint(KB, { git: "9.0.0", spec: "9.1.0" }),
      "VersionUnsatisfiable, wants 8.19.2, has 9.0.0",
    ],
    [
      "dependent without version",
      lowered,
      endpointOf(readingOf(liveObject("ConfigMap/n/c"))),
      "open",
    ],
    [
      "dependent with replicas 0: its spec's version",
      lowered,
      endpointOf(workload("Deployment", "9.1.0", { pods: [], spec: "{replicas: 0}" }), {
        desired: undefined,
      }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    ["an upgrade is not held", endpoint(ES, BUMPED), endpoint(KB, { spec: "9.1.0" }), "open"],
    [
      "the version stays",
      endpoint(ES, { spec: "9.1.0" }, { change: "pending" }),
      endpoint(KB, { spec: "9.2.0", git: "9.1.0" }),
      "open",
    ],
    [
      "target absent",
      absentEndpoint(ES, { desired: elastic(ES, "8.19.2").object, change: "pending" }),
      endpoint(KB, { spec: "9.1.0" }),
      "open",
    ],
    [
      "spec known, status not: a lower version may be a downgrade",
      endpoint(ES, { git: "8.19.2", spec: "9.1.0", status: "none" }),
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }),
      "VersionAhead, wants 8.19.2, has 9.1.0",
    ],
    [
      "the dependent's stall",
      lowered,
      endpoint(KB, { git: "8.19.2", spec: "9.1.0" }, { stall: "no progress" }),
      "Stalled, wants 8.19.2, has 9.1.0; no progress",
    ],
    [
      "losing the version",
      endpoint(ES, { git: "latest", spec: "9.1.0" }),
      endpoint(KB, { spec: "9.1.0" }),
      "VersionUnknown, wants a version, has it runs 9.1.0, but latest, this object's value in Git, is not a valid version to compare with",
    ],
  ])("%s", (_name, ...[self, dependent, expected]) => {
    expect(targetWrite(self, dependent)).toBe(expected);
  });

  test("reverting a manual upgrade of the target is checked too", () => {
    const raised = endpoint(
      ES,
      { git: "8.19.2", spec: "9.1.0" },
      { change: "none", isDrifted: true },
    );
    const body = elastic(ES, "8.19.2").object;
    expect(targetWrite(raised, endpoint(KB, { spec: "9.1.0" }), { kind: "revert", body })).toBe(
      "VersionAhead, wants 8.19.2, has 9.1.0",
    );
  });

  test("a dependent's pod without a version makes its highest version unknown", () => {
    const pods = [{ version: "8.19.2" }, { version: "" }];
    const dependent = endpointOf(workload("StatefulSet", "8.19.2", { pods }));
    expect(targetWrite(lowered, dependent)).toBe(
      "VersionUnknown, wants 8.19.2, has x-1 reports no version",
    );
  });
});
