import { expect, test } from "vitest";
import { findUnfinishedWork } from "../../../../../src/core/state/migration/unfinished-work.ts";
import {
  readStatus,
  renderStatusText,
} from "../../../../../src/core/state/records/stored-status.ts";
import { readEarlierStatus } from "../../../../support/documents/earlier-state.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

const OLD = "ConfigMap/shop/old";

function stored(fields: object) {
  return readEarlierStatus(6, { ...stackStatus(), ...fields });
}

const FIRST = { code: "PrunedFirst", object: "Pod/shop/a" };

test.each([
  [{ reason: "any words", why: { code: "Waits", parts: [FIRST] } }, true],
  [
    { reason: "waits for it", why: { code: "Waits", parts: [FIRST, { code: "KeptDependent" }] } },
    false,
  ],
  [{ reason: "waits for it", why: { code: "OfALaterRelease" } }, false],
  [{ reason: "waits for Pod/shop/a, which uses it" }, true],
  [{ reason: "waits for stack new, which seems to replace it, to roll out" }, true],
  [{ reason: "stack root is suspended" }, true],
  [{ reason: "waits for stack db, which still depends on it" }, false],
  [{ reason: "waits for Pod/shop/a, which is kept and depends on it" }, false],
])("the stored hold %j lets the prune go on after an upgrade: %s", (hold, goesOn) => {
  const status = stored({ orphans: [{ id: OLD, action: "hold", ...hold }] });
  expect(findUnfinishedWork(status)?.released.includes(OLD)).toBe(goesOn);
});

test("the texts of an earlier release get their codes, and stay", () => {
  const cause = {
    pod: "",
    reason: "Failed",
    message: "it is paused (spec.paused)",
  };
  const reason = "stack shop has not finished pruning";
  const status = stored({
    objects: [{ ...objectStatus("Deployment.apps/shop/web"), cause }],
    promotion: { branch: "live", commit: "c", state: "held", reason },
  });
  expect(status?.objects[0].cause).toEqual({ ...cause, codes: ["Paused"] });
  expect(status?.promotion).toMatchObject({ reason, why: { code: "StackPruning", stack: "shop" } });
});

test("a status that is too large loses the arguments of its holds before its orphans", () => {
  const why = { code: "StackRollout", stack: "db", detail: "x".repeat(400) };
  const orphans = Array.from({ length: 900 }, (_, index) => ({
    id: OLD + index,
    action: "hold",
    reason: why.detail,
    why,
  }));
  const status = readStatus(renderStatusText(stackStatus({ orphans })));
  expect(findUnfinishedWork(status)?.released).toHaveLength(900);
});
