import { describe, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  objectAt,
} from "../../../../../src/core/model/object/json.ts";
import type { FoundDependents } from "../../../../../src/core/plan/model/snapshot.ts";
import { findUnmanagedBlockers } from "../../../../../src/core/report/status/waits.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  NOW_MS,
  OLD_COMMIT,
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

const DEPENDENTS_QUERY = "query dependents Elasticsearch/shop/es";
const APPLIED_LINE = "apply Elasticsearch/shop/es change [ApplyingChanges]";
const HELD_LINE =
  "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]";

const GROUP = "elasticsearch.k8s.elastic.co";

function kibanaWithGate(gate: string): JsonObject {
  const after = `Elasticsearch.${GROUP}/shop/es@${gate}`;
  const spec = "{version: 9.1.0, elasticsearchRef: {name: es}}";
  return runningAt(manifest("Kibana/shop/kb", { after, spec }), OLD_COMMIT, "9.1.0");
}

/** A copy of the object whose field manager is another agent. */
function appliedByOtherAgent(object: JsonObject): JsonObject {
  const text = JSON.stringify(object).replaceAll('"manager":"lockstep"', '"manager":"other"');
  const copy: unknown = JSON.parse(text);
  if (!isJsonObject(copy)) throw new Error("no object");
  return copy;
}

/** A copy of the object without labels and field managers. */
function createdByHand(object: JsonObject): JsonObject {
  const { labels: _, managedFields: __, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}

const newKibana = runningAt(kb("9.1.0"), OLD_COMMIT, "9.1.0");
const oldKibana = runningAt(kb("8.19.2"), OLD_COMMIT, "8.19.2");
const LIST_FAILURE = { group: "kibana.k8s.elastic.co", kind: "Kibana", reason: "no" } as const;

/**
 * Plans the downgrade when a search of the cluster finds these dependents. Returns the search query
 * and the queries about Kibana, followed by the plan lines.
 */
function planDowngrade(dependents: Partial<FoundDependents>): readonly string[] {
  const found = { objects: [], listFailed: [], ...dependents };
  const { queries, lines } = planWithQueryResults(snapshotOf(DOWNGRADE), {
    dependents: found,
    freshReads: found.objects,
  });
  return [...queries.filter((line) => line === DEPENDENTS_QUERY || line.includes("kb")), ...lines];
}

describe("before a downgrade, the cluster is searched for dependents", () => {
  test.each([
    {
      title: "without a dependent, the downgrade is applied",
      found: {},
      expected: [DEPENDENTS_QUERY, APPLIED_LINE],
    },
    {
      title: "another agent's object with a higher version holds the downgrade",
      found: { objects: [appliedByOtherAgent(newKibana)] },
      expected: [DEPENDENTS_QUERY, "query rollout Kibana/shop/kb", HELD_LINE],
    },
    {
      title: "an object that was created by hand holds the downgrade",
      found: { objects: [createdByHand(newKibana)] },
      expected: [DEPENDENTS_QUERY, "query rollout Kibana/shop/kb", HELD_LINE],
    },
    {
      title: "a dependent whose version is low enough does not hold the downgrade",
      found: { objects: [appliedByOtherAgent(oldKibana)] },
      expected: [DEPENDENTS_QUERY, "query rollout Kibana/shop/kb", APPLIED_LINE],
    },
    {
      title:
        "@none in an annotation that another agent applied disables the gate of the elasticsearchRef",
      found: { objects: [appliedByOtherAgent(kibanaWithGate("none"))] },
      expected: [DEPENDENTS_QUERY, APPLIED_LINE],
    },
    {
      title: "@none in an annotation that was set by hand is ignored",
      found: { objects: [createdByHand(kibanaWithGate("none"))] },
      expected: [DEPENDENTS_QUERY, "query rollout Kibana/shop/kb", HELD_LINE],
    },
    {
      title: "a kind that the agent is forbidden to list holds the downgrade",
      found: { listFailed: [{ ...LIST_FAILURE, isForbidden: true }] },
      expected: [
        DEPENDENTS_QUERY,
        "hold Elasticsearch/shop/es: Kibana/* Unreadable its objects cannot be listed (no), so a dependent may still run a version above 8.19.2; grant the agent get, list and watch on this kind in all namespaces<8.19.2 [DelayingChanges]",
      ],
    },
  ])("$title", ({ found, expected }) => {
    expect(planDowngrade(found)).toEqual(expected);
  });
});

test.each([
  { title: "an upgrade", from: "8.19.2", to: "9.1.0" },
  { title: "a change that keeps the version", from: "9.1.0", to: "9.1.0" },
])("the cluster is not searched for $title", ({ from, to }) => {
  const before = es(from, { annotations: { note: "old" } });
  const snapshot = { git: [es(to)], before: [before], live: [runningAt(before, OLD_COMMIT, from)] };
  const { queries, lines } = planWithQueryResults(snapshotOf(snapshot));
  expect(queries).not.toContain(DEPENDENTS_QUERY);
  expect(lines).toEqual([APPLIED_LINE]);
});

test("the cluster is not searched while a known dependent holds the downgrade, or for a create", () => {
  const live = [
    runningAt(es("9.1.0"), OLD_COMMIT, "9.1.0"),
    runningAt(kb("9.1.0"), OLD_COMMIT, "9.1.0"),
  ];
  const held = snapshotOf({
    git: [es("8.19.2"), kb("9.1.0")],
    before: [es("9.1.0"), kb("9.1.0")],
    live,
  });
  expect(planWithQueryResults(held).queries).not.toContain(DEPENDENTS_QUERY);
  expect(planWithQueryResults(snapshotOf({ git: [es("8.19.2")] })).queries).not.toContain(
    DEPENDENTS_QUERY,
  );
});

test("a failed list is retried after 30 s, and an unmanaged dependent that holds the downgrade is watched", () => {
  const listFailed = [{ ...LIST_FAILURE, isForbidden: false }];
  const afterFailedList = planWithQueryResults(snapshotOf(DOWNGRADE), {
    dependents: { objects: [], listFailed },
  });
  expect(afterFailedList.plan.requeueAtMs).toBe(NOW_MS + 30_000);
  const objects = [appliedByOtherAgent(newKibana)];
  const { plan, snapshot } = planWithQueryResults(snapshotOf(DOWNGRADE), {
    dependents: { objects, listFailed: [] },
    freshReads: objects,
  });
  expect(
    findUnmanagedBlockers(plan, snapshot).map(({ id, apiVersion }) => [id.name, apiVersion]),
  ).toEqual([["kb", "kibana.k8s.elastic.co/v1"]]);
});

test("while a failed list holds a write, the dependents of that object wait too", () => {
  const after = `Elasticsearch.${GROUP}/shop/es@rolled-out`;
  const git = [...DOWNGRADE.git, manifest("ConfigMap/shop/settings", { after })];
  const { lines } = planWithQueryResults(snapshotOf({ ...DOWNGRADE, git }), {
    dependents: { objects: [], listFailed: [{ ...LIST_FAILURE, isForbidden: false }] },
  });
  expect(lines[1]).toMatch(/^hold ConfigMap\/shop\/settings: Elasticsearch\/shop\/es /);
});
