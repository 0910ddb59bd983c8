import { expect, test } from "vitest";
import { explainSkip } from "../../../../../src/core/report/messages/outcomes.ts";

test.each([
  { until: "", end: "" },
  { until: "2030-01-31T18:00:00Z", end: " until 2030-01-31T18:00:00Z" },
  { until: "tomorrow", end: "" },
])("explains a skip until $until", ({ until, end }) => {
  const skip = { label: "lockstep.dev/skip-reconciliation", by: "kubectl-label", until };
  expect(explainSkip(skip)).toBe(
    `no changes are applied${end} (label lockstep.dev/skip-reconciliation, set by kubectl-label)`,
  );
});
