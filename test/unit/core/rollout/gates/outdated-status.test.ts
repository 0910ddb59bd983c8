import { expect, test } from "vitest";
import { elasticRollout } from "../../../../support/rollout/builders.ts";
import {
  checkDependentWrite,
  ES,
  endpoint,
  KB,
  PENDING_UPGRADE,
  UNCREATED_KIBANA,
} from "../../../../support/rollout/skew-cases.ts";

// `spec` and `status` are an object's version in the live spec and in the status. Live objects are
// at generation 2.

/**
 * A target that was downgraded by hand and upgraded again by Lockstep. Its status predates both
 * changes.
 */
const outdatedTarget = endpoint(ES, {
  spec: "9.1.0",
  status: "9.1.0",
  otherStatusFields: "{observedGeneration: 1}",
});
const body = elasticRollout(KB, "9.1.0").object;
const NOT_OBSERVED = "NotObserved, wants 9.1.0, has generation 2 of the Elasticsearch, observed 1";

test("a target's outdated status holds the dependent's upgrade", () => {
  expect(checkDependentWrite(UNCREATED_KIBANA, outdatedTarget)).toBe(NOT_OBSERVED);
  expect(
    checkDependentWrite(endpoint(KB, PENDING_UPGRADE), outdatedTarget, { kind: "revert", body }),
  ).toBe(NOT_OBSERVED);
});

test("reverting a manual downgrade counts as an upgrade, even if the status still shows the higher version", () => {
  const dependent = endpoint(KB, { spec: "8.19.2", status: "9.1.0" });
  expect(checkDependentWrite(dependent, outdatedTarget, { kind: "revert", body })).toBe(
    NOT_OBSERVED,
  );
  const oldTarget = endpoint(ES, { spec: "8.19.2", status: "8.19.2" });
  expect(checkDependentWrite(dependent, oldTarget, { kind: "revert", body })).toBe(
    "VersionBehind, wants 9.1.0, has 8.19.2",
  );
  const rolledOut = endpoint(ES, { spec: "9.1.0" });
  expect(checkDependentWrite(dependent, rolledOut, { kind: "revert", body })).toBe("open");
});
