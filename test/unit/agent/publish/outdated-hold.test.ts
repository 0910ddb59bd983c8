import { expect, test } from "vitest";
import { isOutdatedHold } from "../../../../src/agent/publish/promoter.ts";
import { stackStatus } from "../../../support/documents/status-builder.ts";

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
