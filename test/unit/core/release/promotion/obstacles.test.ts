import { expect, test } from "vitest";
import {
  assessPromotionHealth,
  findLag,
  isOutdatedHold,
} from "../../../../../src/core/release/promotion/obstacles.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

test.each([
  ["stack shop has not finished pruning", "complete", true],
  ["stack shop is not rolled out and healthy", "complete", true],
  ["stack shop has not finished pruning", "pruning", false],
  ["stack db has not finished pruning", "complete", false],
])(
  "a promotion that is held because '%s', while shop's rollout is %s, has an outdated reason: %s",
  (reason, rollout, isOutdated) => {
    const status = stackStatus({ name: "shop", rollout });
    const promotion = { state: "held", branch: "production", commit: status.revision, reason };
    expect(isOutdatedHold(promotion, status)).toBe(isOutdated);
  },
);

test("the hold of a rolled-out stack that is suspended is not outdated", () => {
  const status = stackStatus({
    name: "shop",
    rollout: "complete",
    suspended: { reason: "freeze" },
  });
  const promotion = { state: "held", commit: status.revision, reason: "stack shop is suspended" };
  expect(isOutdatedHold(promotion, status)).toBe(false);
});

test.each([
  [{}, { state: "healthy" }],
  [{ inSync: false, rollout: undefined }, { state: "unknown" }],
  [{ hotfixes: [{ id: "ConfigMap/shop/a" }] }, { hold: "stack shop has a live hot-fix" }],
  [
    { objects: [objectStatus("ConfigMap/shop/a", { phase: "Skipped", skip: {} })] },
    { hold: "stack shop has skipped objects" },
  ],
])("the health of a stack for a promotion (%#)", (changes, expected) => {
  const status = stackStatus({ name: "shop", rollout: "complete", ...changes });
  expect(assessPromotionHealth(status)).toMatchObject(expected);
});

test.each([
  [{ revision: "c2" }, false],
  [{ revision: "c1" }, true],
  [{ parent: "prod", revision: "c1", tip: "c1" }, false],
  [{ parent: "prod", revision: "c1", tip: "c2" }, true],
  [{ parent: "prod", revision: "", tip: "" }, true],
])("a stack with %j lags behind c2: %s", (status, isLagging) => {
  expect(findLag(stackStatus(status), "c2") !== undefined).toBe(isLagging);
});
