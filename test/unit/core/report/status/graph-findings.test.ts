import { expect, test } from "vitest";
import { withGraphFindings } from "../../../../../src/core/report/status/graph-findings.ts";
import { stackStatus } from "../../../../support/documents/status-builder.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const [API, DB] = [keyFrom("ConfigMap/api/a"), keyFrom("ConfigMap/db/a")];
const problem = { where: "api/a.yaml:1:1", what: "is in a dependency cycle", expected: "" };

test.each([
  [[], 1],
  [[[DB, API]], 0],
])("if the cycles that hold a change are %j, a plan gets %i warnings", (cycles, count) => {
  const plans = [stackStatus({ name: "api" }), stackStatus({ name: "db", cycles })];
  const [api] = withGraphFindings(plans, [
    { kind: "cycle", severity: "error", key: API, stacks: ["api", "db"], problem },
  ]);
  expect(api?.lints).toHaveLength(count);
});
