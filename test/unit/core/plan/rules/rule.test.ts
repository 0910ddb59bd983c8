import { expect, test } from "vitest";
import { PlanState } from "../../../../../src/core/plan/incremental/state.ts";
import type { Query } from "../../../../../src/core/plan/model/plan.ts";
import {
  type Check,
  holdWith,
  needs,
  PASS,
  runRules,
} from "../../../../../src/core/plan/rules/rule.ts";
import { snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

function objectQuery(name: string): Query {
  return {
    type: "object",
    ref: { id: { group: "", kind: "ConfigMap", namespace: "shop", name }, apiVersion: "v1" },
  };
}

function runChecks(stopAt: readonly ("hold" | "needs")[], checks: readonly Check<string>[]) {
  const { context } = new PlanState(snapshotOf({ git: [] }));
  const results = runRules({ stopAt, rules: checks.map((check) => () => check) }, { context });
  return { ...results, reads: [...context.queries.values()].map(({ ref }) => ref.id.name) };
}

// `needs` requests cluster reads. The arguments of `holdWith` are the reason, the time at which the
// hold ends, and the reads that may end it. `stopAt` lists the results that skip the later rules.
const CHECKS = [
  PASS,
  needs([objectQuery("a")]),
  holdWith("first", 2_000, [objectQuery("b")]),
  holdWith("second", 1_000, [objectQuery("a"), objectQuery("c")]),
];

test.each([
  { stopAt: [], holds: ["first", "second"], untilMs: 1_000, reads: ["a", "b", "c"] },
  { stopAt: ["hold"], holds: ["first"], untilMs: 2_000, reads: ["a", "b"] },
  { stopAt: ["hold", "needs"], holds: [], untilMs: undefined, reads: ["a"] },
] as const)(
  "a rule list that stops at $stopAt requests only the reads $reads",
  ({ stopAt, ...expected }) => {
    expect(runChecks(stopAt, CHECKS)).toEqual({ ...expected, hasQueries: true });
  },
);

test("a rule that needs no reads passes, and a hold until an event or a backoff sets no end time", () => {
  const checks = [needs([]), holdWith("watched", "event"), holdWith("rejected", "backoff")];
  expect(runChecks(["needs"], checks)).toEqual({
    holds: ["watched", "rejected"],
    hasQueries: false,
    untilMs: undefined,
    reads: [],
  });
});
