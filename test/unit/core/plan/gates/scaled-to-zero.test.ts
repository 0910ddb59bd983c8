import { expect, test } from "vitest";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, NEW_COMMIT, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

test.each([
  { count: 0, status: { phase: "Ready", observedGeneration: 1 }, conditionText: ": NothingRuns" },
  // The operator still reports an available node.
  {
    count: 0,
    status: { phase: "Ready", observedGeneration: 1, availableNodes: 1 },
    conditionText: "",
  },
  {
    count: 1,
    status: { phase: "Ready", observedGeneration: 1, version: "9.1.0" },
    conditionText: "",
  },
])(
  "NothingRuns is reported only if both count and status show no nodes: $count, $status",
  ({ count, status, conditionText }) => {
    const es = manifest("Elasticsearch/shop/es", { spec: `{version: 9.1.0, count: ${count}}` });
    const live = [withStatus(appliedAt(es, NEW_COMMIT), status)];
    const { lines } = planWithQueryResults(snapshotOf({ git: [es], live }));
    expect(lines[0]).toMatch(new RegExp(`^keep Elasticsearch/shop/es${conditionText} \\[`));
  },
);
