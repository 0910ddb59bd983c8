import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends.

const ABSENT = { kind: "absent" } as const;

/** Far exceeds the number of query rounds in a pass. */
const CHAIN_LENGTH = 50;

describe("a long chain of exists gates is planned in one pass", () => {
  test.each([{ isPreflighted: false }, { isPreflighted: true }])(
    "when no object is cached (preflight: $isPreflighted)",
    (rules) => {
      const git = chain("x");
      const observations = Object.fromEntries(
        git.map(({ id }) => [`ConfigMap/shop/${id.name}`, ABSENT]),
      );
      const { plan, queries } = planWithQueryResults(snapshotOf({ git, observations, rules }));
      expect(plan.queries).toEqual([]);
      expect(plan.objects.filter(({ step }) => step?.why === "create")).toHaveLength(CHAIN_LENGTH);
      expect(queries.filter((each) => each.startsWith("query object"))).toHaveLength(CHAIN_LENGTH);
    },
  );

  test.each([{ isPreflighted: false }, { isPreflighted: true }])(
    "when every object changes (preflight: $isPreflighted)",
    (rules) => {
      const before = chain("x");
      const git = chain("y");
      const live = before.map((each) => appliedAt(each));
      const { plan } = planWithQueryResults(snapshotOf({ git, before, live, rules }));
      expect(plan.queries).toEqual([]);
      expect(plan.objects.filter(({ step }) => step?.why === "change")).toHaveLength(CHAIN_LENGTH);
    },
  );
});

function chain(text: string): readonly Manifest[] {
  return Array.from({ length: CHAIN_LENGTH }, (_, index) =>
    manifest(`ConfigMap/shop/${nameAt(index)}`, {
      ...(index === 0 ? {} : { after: `ConfigMap/shop/${nameAt(index - 1)}@exists` }),
      extraFields: `data: {text: ${text}}`,
    }),
  );
}

function nameAt(index: number): string {
  return `a${String(index).padStart(2, "0")}`;
}
