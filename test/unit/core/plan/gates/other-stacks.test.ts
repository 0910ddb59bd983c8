import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { findAwaitedStacks } from "../../../../../src/core/report/status/waits.ts";
import { decide, type QueryResults } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billing } from "../../../../support/plan/sibling-builder.ts";
import {
  keyOf,
  OLD,
  readingOf,
  runningAt,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb } from "../../../../support/rollout/elastic-pair.ts";

const DOWN: WrittenSnapshot = {
  git: [es("8.19.2")],
  before: [es("9.1.0")],
  live: [runningAt(es("9.1.0"), OLD, "9.1.0")],
};

/** The plan for a downgrade of Elasticsearch, while the stack `billing` has these live objects. */
function lowered(seen: readonly JsonObject[], answers: QueryResults = {}): readonly string[] {
  const rollouts = new Map(seen.map((each) => [keyOf(each), readingOf(each, "cache")]));
  const { asked, lines } = decide(
    snapshotOf({ ...DOWN, otherStacks: [billing({ rollouts })] }),
    answers,
  );
  return [...asked.filter((line) => line.includes("kb") || line.includes("user")), ...lines];
}

const ahead = ofBilling(runningAt(kb("9.1.0"), OLD, "9.1.0"));
const below = ofBilling(runningAt(kb("8.19.2"), OLD, "8.19.2"));
const GOES = "apply Elasticsearch/shop/es change [ApplyingChanges]";
const HELD =
  "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]";

const annotated = manifest("Kibana/shop/user", {
  after: "Elasticsearch.elasticsearch.k8s.elastic.co/shop/es@lockstep",
  spec: "{version: 9.1.0}",
});

function ofBilling(object: JsonObject): JsonObject {
  const labels = { ...objectAt(object, "metadata", "labels") };
  labels["applyset.kubernetes.io/part-of"] = "applyset-billing-v1";
  return { ...object, metadata: { ...objectAt(object, "metadata"), labels } };
}

describe("a downgrade waits for live dependents in other stacks", () => {
  test.each([
    {
      title: "a dependent with a reference holds the downgrade",
      lines: lowered([ahead]),
      want: [HELD],
    },
    {
      title: "a dependent with an applied annotation holds the downgrade",
      lines: lowered([ofBilling(runningAt(annotated, OLD, "9.1.0"))]),
      want: [
        "hold Elasticsearch/shop/es: Kibana/shop/user VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
      ],
    },
    {
      title: "a dependent whose cached version is low enough is read first",
      lines: lowered([below], { fresh: [below] }),
      want: ["ask rollout Kibana/shop/kb", GOES],
    },
    {
      title: "a dependent holds the downgrade if a fresh read shows a higher version",
      lines: lowered([below], { fresh: [ahead] }),
      want: ["ask rollout Kibana/shop/kb", HELD],
    },
    { title: "without a dependent, the downgrade is applied", lines: lowered([]), want: [GOES] },
  ])("$title", ({ lines, want }) => {
    expect(lines).toEqual(want);
  });

  test("only the objects that the other stack lists as referring are searched", () => {
    const rollouts = new Map([[keyOf(ahead), readingOf(ahead, "cache")]]);
    const lines = [[keyOf(ahead)], []].flatMap((keys) => {
      const otherStacks = [billing({ rollouts, referring: new Set(keys) })];
      return decide(snapshotOf({ ...DOWN, otherStacks })).lines;
    });
    expect(lines).toEqual([HELD, GOES]);
  });
});

test("a downgrade is requeued by the stack of the dependent that holds it", () => {
  const rollouts = new Map([[keyOf(ahead), readingOf(ahead, "cache")]]);
  const { plan, snapshot } = decide(snapshotOf({ ...DOWN, otherStacks: [billing({ rollouts })] }));
  expect([...findAwaitedStacks(plan, snapshot)]).toEqual(["billing"]);
});
