import { expect, test } from "vitest";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  runningAt,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const es = manifest("Elasticsearch/shop/es", { spec: "{version: 9.1.0}" });
const kb = manifest("Kibana/shop/kb", {
  spec: "{version: 9.1.0, elasticsearchRef: {name: es}}",
});
const targetWithoutVersion = withStatus(appliedAt(es, NEW_COMMIT), {
  observedGeneration: 1,
  health: "green",
});
// `VersionOverridden` reports that `unknownVersion: allow` opened a gate.
const OVERRIDDEN_LINE = "keep Kibana/shop/kb: VersionOverridden [Ready]";

test.each([
  {
    rule: "allow",
    target: targetWithoutVersion,
    reportedVersion: "no version",
    line: OVERRIDDEN_LINE,
  },
  {
    rule: "hold",
    target: targetWithoutVersion,
    reportedVersion: "no version",
    line: "keep Kibana/shop/kb [Ready]",
  },
  {
    rule: "allow",
    target: runningAt(es, NEW_COMMIT, "9.1.0"),
    reportedVersion: "9.1.0",
    line: "keep Kibana/shop/kb [Ready]",
  },
] as const)(
  "with unknownVersion $rule and a target that reports $reportedVersion, the plan is $line",
  (row) => {
    const { lines } = planWithQueryResults(
      snapshotOf({
        git: [es, kb],
        live: [row.target, runningAt(kb, NEW_COMMIT, "9.1.0")],
        rules: { unknownVersion: row.rule },
      }),
    );
    expect(lines[1]).toBe(row.line);
  },
);
