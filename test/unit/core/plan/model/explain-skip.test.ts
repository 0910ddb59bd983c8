import { expect, test } from "vitest";
import { explainSkip } from "../../../../../src/core/plan/model/skip.ts";

test.each([
  { until: "", untilText: "" },
  { until: "2030-01-31T18:00:00Z", untilText: " until 2030-01-31 18:00 UTC" },
  { until: "tomorrow", untilText: "" },
])("explains a skip until $until", ({ until, untilText }) => {
  const skip = { label: "lockstep.dev/skip-reconciliation", by: "kubectl-label", until };
  expect(explainSkip(skip)).toBe(
    `no changes are applied${untilText} (label lockstep.dev/skip-reconciliation, set by kubectl-label)`,
  );
});
