import { expect, test } from "vitest";
import { isOutdatedHold } from "../../../../../src/core/report/promotion/obstacles.ts";
import { stackStatus } from "../../../../support/documents/status-builder.ts";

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
