import { expect, test } from "vitest";
import {
  assessPromotionHealth,
  findLag,
  isOutdatedHold,
} from "../../../../../src/core/release/promotion/obstacles.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

test.each([
  ["StackPruning", "shop", "complete", true],
  ["StackIncomplete", "shop", "complete", true],
  ["StackPruning", "shop", "pruning", false],
  ["StackPruning", "db", "complete", false],
])(
  "a promotion that is held for %s in %s, while shop's rollout is %s, has an outdated reason: %s",
  (code, stack, rollout, isOutdated) => {
    const status = stackStatus({ name: "shop", rollout });
    const promotion = { state: "held", commit: status.revision, why: { code, stack } };
    expect(isOutdatedHold(promotion, status)).toBe(isOutdated);
  },
);

test("the hold of a rolled-out stack that is suspended is not outdated", () => {
  const status = stackStatus({
    name: "shop",
    rollout: "complete",
    suspended: { reason: "freeze" },
  });
  const promotion = {
    state: "held",
    commit: status.revision,
    why: { code: "StackSuspended", stack: "shop" },
  };
  expect(isOutdatedHold(promotion, status)).toBe(false);
});

test.each([
  [{}, { state: "healthy" }],
  [{ inSync: false, rollout: undefined }, { state: "unknown" }],
  [{ hotfixes: [{ id: "ConfigMap/shop/a" }] }, { hold: { code: "StackHotfixed" } }],
  [
    { objects: [objectStatus("ConfigMap/shop/a", { phase: "Skipped", skip: {} })] },
    { hold: { code: "StackSkips" } },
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
