import { expect, test } from "vitest";
import { type EdgeEndpoint } from "../../../../../src/core/rollout/edge-endpoint.ts";
import { checkDowngradeRule } from "../../../../../src/core/rollout/gates/dependent-skew.ts";
import { evaluateGate } from "../../../../../src/core/rollout/gates/gate.ts";
import { type GateResult } from "../../../../../src/core/rollout/gates/result.ts";
import { checkUpgradeAndRolloutRules } from "../../../../../src/core/rollout/gates/target-skew.ts";
import { edgeBetween, endpointOf, workload } from "../../../../support/rollout/builders.ts";

// A bare major version such as `8` may stand for any 8.x release. A gate whose result depends on
// the exact release reports `VersionUnknown`.

function endpointRunning(version: string): EdgeEndpoint {
  return endpointOf(
    workload("Deployment", version, { pods: [{ version }, { version }, { version }] }),
  );
}

function reasonOf({ blockers }: GateResult): string {
  return blockers[0]?.reason ?? "open";
}

test.each([
  [">=7", "open"],
  [">=8.0.0 <9", "open"],
  ["^8", "open"],
  ["<6 || >=8", "open"],
  [">=8.1", "VersionUnknown"],
  ["<8.5", "VersionUnknown"],
  ["8.0.0", "VersionUnknown"],
  [">=9", "VersionOutOfRange"],
  ["<8", "VersionOutOfRange"],
])("the range %s on a target that runs the bare major version 8 gives %s", (range, expected) => {
  const endpoint = endpointRunning("8");
  const edge = edgeBetween({
    dependent: endpoint,
    target: endpoint,
    gate: { kind: "range", range },
  });
  expect(reasonOf(evaluateGate({ edge, endpoint }, new Map()))).toBe(expected);
});

/**
 * The result for an object that changes its version, while the other end of its edge runs
 * `otherVersion`. Pass `checkUpgradeAndRolloutRules` if the object is the dependent, and `checkDowngradeRule` if it is
 * the target.
 */
function checkVersionChange(
  check: typeof checkUpgradeAndRolloutRules,
  [from, to, otherVersion]: readonly [string, string, string],
): string {
  const [self, endpoint] = [endpointRunning(from), endpointRunning(otherVersion)];
  const edge = edgeBetween({ dependent: self, target: endpoint, gate: { kind: "lockstep" } });
  const body = workload("Deployment", to, { pods: [] }).object;
  return reasonOf(
    check(
      { kind: "change", self, body, targets: [], dependents: [] },
      { edge, endpoint },
      new Map(),
    ),
  );
}

test.each([
  ["7.0", "7.9", "8", "open"],
  ["7.0", "8.0.0", "8", "open"],
  ["7.0", "7", "8.2", "open"],
  ["7", "8", "8", "open"],
  ["7.0", "8.1", "8", "VersionUnknown"],
  ["8.1", "8", "8.2", "VersionUnknown"],
  ["8", "8.3", "8", "VersionUnknown"],
  ["7.0", "9", "8", "VersionUnsatisfiable"],
])(
  "a dependent that changes from %s to %s while its target runs %s gives %s",
  (from, to, otherVersion, expected) => {
    expect(checkVersionChange(checkUpgradeAndRolloutRules, [from, to, otherVersion])).toBe(
      expected,
    );
  },
);

test.each([
  ["9.0", "8", "7.9", "open"],
  ["8", "9.0", "8", "open"],
  ["9.0", "8", "8.1", "VersionUnknown"],
  ["8.4", "8", "8.1", "VersionUnknown"],
  ["9.0", "8.4", "8", "VersionUnknown"],
])(
  "a target that changes from %s to %s while its dependent runs %s gives %s",
  (from, to, otherVersion, expected) => {
    expect(checkVersionChange(checkDowngradeRule, [from, to, otherVersion])).toBe(expected);
  },
);
