import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { findAwaitedStacks } from "../../../../../src/core/report/status/waits.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billingStack } from "../../../../support/plan/other-stack-builder.ts";
import { planWithQueryResults, type QueryResults } from "../../../../support/plan/query-results.ts";
import {
  keyOf,
  OLD_COMMIT,
  rolloutStatusOf,
  runningAt,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb } from "../../../../support/rollout/elastic-pair.ts";

// `query <type> <id>` is a query that the planner sends. In plan lines, a blocker is
// `<target> <reason> actual<required`.

const DOWNGRADE: SnapshotOptions = {
  git: [es("8.19.2")],
  before: [es("9.1.0")],
  live: [runningAt(es("9.1.0"), OLD_COMMIT, "9.1.0")],
};

/**
 * Plans a downgrade of Elasticsearch while the stack `billing` has these live objects. Returns the
 * queries about its Kibanas, followed by the plan lines.
 */
function planDowngrade(
  billingObjects: readonly JsonObject[],
  queryResults: QueryResults = {},
): readonly string[] {
  const rollouts = new Map(
    billingObjects.map((each) => [keyOf(each), rolloutStatusOf(each, "cache")]),
  );
  const { queries, lines } = planWithQueryResults(
    snapshotOf({ ...DOWNGRADE, otherStacks: [billingStack({ rollouts })] }),
    queryResults,
  );
  return [...queries.filter((line) => line.includes("kb") || line.includes("user")), ...lines];
}

const newKibana = ownedByBilling(runningAt(kb("9.1.0"), OLD_COMMIT, "9.1.0"));
const oldKibana = ownedByBilling(runningAt(kb("8.19.2"), OLD_COMMIT, "8.19.2"));
const APPLIED_LINE = "apply Elasticsearch/shop/es change [ApplyingChanges]";
const HELD_LINE =
  "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]";

const kibanaWithAfterAnnotation = manifest("Kibana/shop/user", {
  after: "Elasticsearch.elasticsearch.k8s.elastic.co/shop/es@lockstep",
  spec: "{version: 9.1.0}",
});

function ownedByBilling(object: JsonObject): JsonObject {
  const labels = { ...objectAt(object, "metadata", "labels") };
  labels["applyset.kubernetes.io/part-of"] = "applyset-billing-v1";
  return { ...object, metadata: { ...objectAt(object, "metadata"), labels } };
}

describe("a downgrade waits for live dependents in other stacks", () => {
  test.each([
    {
      title: "a dependent with an elasticsearchRef holds the downgrade",
      lines: planDowngrade([newKibana]),
      expected: [HELD_LINE],
    },
    {
      title: "a dependent with an applied lockstep.dev/after annotation holds the downgrade",
      lines: planDowngrade([
        ownedByBilling(runningAt(kibanaWithAfterAnnotation, OLD_COMMIT, "9.1.0")),
      ]),
      expected: [
        "hold Elasticsearch/shop/es: Kibana/shop/user VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
      ],
    },
    {
      title: "a dependent whose cached version is low enough is read first",
      lines: planDowngrade([oldKibana], { freshReads: [oldKibana] }),
      expected: ["query rollout Kibana/shop/kb", APPLIED_LINE],
    },
    {
      title: "a dependent holds the downgrade if a fresh read shows a higher version",
      lines: planDowngrade([oldKibana], { freshReads: [newKibana] }),
      expected: ["query rollout Kibana/shop/kb", HELD_LINE],
    },
    {
      title: "without a dependent, the downgrade is applied",
      lines: planDowngrade([]),
      expected: [APPLIED_LINE],
    },
  ])("$title", ({ lines, expected }) => {
    expect(lines).toEqual(expected);
  });

  test("only the objects that the other stack lists as possibly having references are searched", () => {
    const rollouts = new Map([[keyOf(newKibana), rolloutStatusOf(newKibana, "cache")]]);
    const lines = [[keyOf(newKibana)], []].flatMap((keys) => {
      const otherStacks = [billingStack({ rollouts, referring: new Set(keys) })];
      return planWithQueryResults(snapshotOf({ ...DOWNGRADE, otherStacks })).lines;
    });
    expect(lines).toEqual([HELD_LINE, APPLIED_LINE]);
  });
});

test("a held downgrade waits for the stack that owns the blocking dependent", () => {
  const rollouts = new Map([[keyOf(newKibana), rolloutStatusOf(newKibana, "cache")]]);
  const { plan, snapshot } = planWithQueryResults(
    snapshotOf({ ...DOWNGRADE, otherStacks: [billingStack({ rollouts })] }),
  );
  expect([...findAwaitedStacks(plan, snapshot)]).toEqual(["billing"]);
});
