import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billingStack } from "../../../../support/plan/other-stack-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends.

const manifestInGit = manifest("ConfigMap/shop/other", { extraFields: "data: {x: '1'}" });
const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: {x: '1'}" });
const dependent = manifest("ConfigMap/elsewhere/user", { after: "ConfigMap/shop/settings@exists" });
const withInvalidOrder = manifest("ConfigMap/shop/unreadable", { after: "no id at all" });

function withMetadata(object: JsonObject, overrides: JsonObject): JsonObject {
  return { ...object, metadata: { ...objectAt(object, "metadata"), ...overrides } };
}

function withLabels(object: JsonObject, labels: JsonObject): JsonObject {
  const mergedLabels = { ...objectAt(object, "metadata", "labels"), ...labels };
  return withMetadata(object, { labels: mergedLabels });
}

const REJECTED_DELETE = {
  desiredHash: "delete",
  error: { code: "forbidden", message: "may not delete", retry: "after-change" },
  attempts: 1,
  retryAtMs: NOW_MS + 1,
} as const;

const liveOrphan = appliedAt(settings, NEW_COMMIT);
const liveObjectInGit = appliedAt(manifestInGit, NEW_COMMIT);

test.each<{
  readonly title: string;
  readonly snapshot: SnapshotOptions;
  readonly lines: readonly string[];
}>([
  {
    title: "a skipped orphan is kept",
    snapshot: {
      git: [manifestInGit],
      live: [
        liveObjectInGit,
        withLabels(liveOrphan, { "lockstep.dev/skip-reconciliation": "true" }),
      ],
    },
    lines: [
      "keep orphan ConfigMap/shop/settings: it is skipped, no changes are applied (label lockstep.dev/skip-reconciliation)",
    ],
  },
  {
    title: "an object that Git has under another API group is not an orphan",
    snapshot: {
      git: [manifestInGit],
      live: [
        withMetadata(liveObjectInGit, { uid: "same" }),
        withMetadata({ ...liveOrphan, apiVersion: "mirror.example.com/v1" }, { uid: "same" }),
      ],
    },
    lines: [],
  },
  {
    title: "a reference in another stack's manifests holds the prune",
    snapshot: {
      git: [manifestInGit],
      live: [liveObjectInGit, liveOrphan],
      otherStacks: [
        billingStack({ keys: new Set([objectKey(dependent.id)]), manifests: [dependent] }),
      ],
    },
    lines: [
      "hold orphan ConfigMap/shop/settings: DependentInGit(ConfigMap/elsewhere/user, from lockstep.dev/after)",
    ],
  },
  {
    title: "an invalid order annotation holds every prune",
    snapshot: {
      git: [manifestInGit],
      live: [liveObjectInGit, liveOrphan, appliedAt(withInvalidOrder, NEW_COMMIT)],
    },
    lines: [
      expect.stringMatching(/^hold orphan ConfigMap\/shop\/settings: .*no id at all/),
      expect.stringMatching(/^hold orphan ConfigMap\/shop\/unreadable: .*no id at all/),
    ],
  },
])("$title", ({ snapshot, lines }) => {
  expect(
    planWithQueryResults(snapshotOf(snapshot)).lines.filter((line) => line.includes("orphan ")),
  ).toEqual(lines);
});

test("the fresh reads before a prune are sent in one round, and none without a prune", () => {
  const workloads = Array.from({ length: 15 }, (_, index) =>
    manifest(`Kibana/shop/kb${index + 10}`, { spec: "version: 9.1.0" }),
  );
  const running = workloads.map((each) => runningAt(each, NEW_COMMIT, "9.1.0"));
  function readsAndOrphanLines(orphan: JsonObject): readonly string[] {
    const { queries, lines } = planWithQueryResults(
      snapshotOf({ git: workloads, live: [...running, orphan] }),
    );
    const reads = queries.filter((line) => line.startsWith("query rollout"));
    return [...reads, ...lines.filter((line) => line.includes("orphan "))];
  }
  // One read for each workload, and the orphan's line.
  expect(readsAndOrphanLines(liveOrphan)).toHaveLength(15 + 1);
  expect(readsAndOrphanLines(liveOrphan).at(-1)).toBe(
    "delete orphan ConfigMap/shop/settings: removed from Git",
  );
  expect(
    readsAndOrphanLines(withLabels(liveOrphan, { "lockstep.dev/skip-reconciliation": "true" })),
  ).toHaveLength(1);
});

function elasticPair(version: string): readonly Manifest[] {
  return [
    manifest("Elasticsearch/shop/s", { spec: `version: ${version}` }),
    manifest("Kibana/shop/t", { spec: `{version: ${version}, elasticsearchRef: {name: s}}` }),
  ];
}

test("the prune of a dependent does not wait for the downgrades of its targets, which wait for it", () => {
  const apmServer = manifest("ApmServer/shop/d", {
    spec: "{version: 9.1.0, kibanaRef: {name: t}}",
  });
  const before = elasticPair("9.1.0");
  const running = [...before, apmServer].map((each) => runningAt(each, OLD_COMMIT, "9.1.0"));
  const { lines } = planWithQueryResults(
    snapshotOf({ git: elasticPair("8.19.2"), before: [...before, apmServer], live: running }),
  );
  expect(lines.at(-1)).toBe("delete orphan ApmServer/shop/d: removed from Git");
});

/** The live ConfigMap `from`, which depends on the ConfigMap `to`. */
function liveWithEdge(from: string, to: string): JsonObject {
  return appliedAt(
    manifest(`ConfigMap/shop/${from}`, { after: `ConfigMap/shop/${to}@exists` }),
    NEW_COMMIT,
  );
}

describe("orphans that depend on each other", () => {
  const CYCLE =
    "ConfigMap/shop/a → ConfigMap/shop/b (from lockstep.dev/after) → ConfigMap/shop/a (from lockstep.dev/after)";
  const cycleMembers = [liveWithEdge("a", "b"), liveWithEdge("b", "a")];
  const web = liveWithEdge("web", "a");

  test("are pruned in one pass, one after the other, and the cycle is named", () => {
    const { plan, lines } = planWithQueryResults(
      snapshotOf({ git: [manifestInGit], live: [liveObjectInGit, ...cycleMembers] }),
    );
    expect(lines.filter((line) => line.includes("orphan "))).toEqual([
      `delete orphan ConfigMap/shop/a: removed from Git; it is pruned with the rest of the dependency cycle ${CYCLE}`,
      `delete orphan ConfigMap/shop/b: removed from Git; it is pruned with the rest of the dependency cycle ${CYCLE}`,
    ]);
    expect(plan.orphans.map(({ step }) => step?.after)).toEqual([[], ["ConfigMap/shop/a"]]);
  });

  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly lines: readonly string[];
  }>([
    {
      title: "all orphans in the cycle wait for a dependent of one of them",
      snapshot: { git: [manifestInGit], live: [liveObjectInGit, ...cycleMembers, web] },
      lines: [
        `hold orphan ConfigMap/shop/a: InCycle(${CYCLE}) + PrunedFirst(ConfigMap/shop/web)`,
        `hold orphan ConfigMap/shop/b: InCycle(${CYCLE}) + PrunedFirst(ConfigMap/shop/web)`,
        "delete orphan ConfigMap/shop/web: removed from Git",
      ],
    },
    {
      title: "dependents outside the cycle are deleted first",
      snapshot: {
        git: [manifestInGit],
        live: [
          liveObjectInGit,
          liveWithEdge("a", "b"),
          liveWithEdge("b", "c"),
          liveWithEdge("c", "d"),
          liveWithEdge("d", "c"),
        ],
      },
      lines: [
        expect.stringMatching(/^delete orphan ConfigMap\/shop\/a: /),
        "hold orphan ConfigMap/shop/b: PrunedFirst(ConfigMap/shop/a)",
        expect.stringMatching(
          /^hold orphan ConfigMap\/shop\/c: InCycle.* PrunedFirst\(ConfigMap\/shop\/b/,
        ),
        expect.stringMatching(
          /^hold orphan ConfigMap\/shop\/d: InCycle.* PrunedFirst\(ConfigMap\/shop\/b/,
        ),
      ],
    },
    {
      title: "a kept orphan in the cycle holds its targets",
      snapshot: {
        git: [manifestInGit],
        live: [
          liveObjectInGit,
          withLabels(liveWithEdge("a", "b"), { "lockstep.dev/skip-reconciliation": "true" }),
          liveWithEdge("b", "a"),
        ],
      },
      lines: [
        "keep orphan ConfigMap/shop/a: it is skipped, no changes are applied (label lockstep.dev/skip-reconciliation)",
        "hold orphan ConfigMap/shop/b: KeptDependent(ConfigMap/shop/a, from lockstep.dev/after)",
      ],
    },
    {
      title: "a rejected delete holds the rest of the cycle too",
      snapshot: {
        git: [manifestInGit],
        live: [liveObjectInGit, ...cycleMembers],
        history: historyOf({ "ConfigMap/shop/b": { refused: REJECTED_DELETE } }),
      },
      lines: [
        "hold orphan ConfigMap/shop/a: DeleteRefused(may not delete)",
        "hold orphan ConfigMap/shop/b: DeleteRefused(may not delete)",
      ],
    },
    {
      title: "a terminating orphan in the cycle is not waited for",
      snapshot: {
        git: [manifestInGit],
        live: [
          liveObjectInGit,
          withMetadata(liveWithEdge("a", "b"), { deletionTimestamp: "2026-01-01T00:00:00Z" }),
          liveWithEdge("b", "a"),
        ],
      },
      lines: [
        "prune orphan ConfigMap/shop/a: Terminating",
        expect.stringMatching(/^delete orphan ConfigMap\/shop\/b: /),
      ],
    },
  ])("$title", ({ snapshot, lines }) => {
    expect(
      planWithQueryResults(snapshotOf(snapshot)).lines.filter((line) => line.includes("orphan ")),
    ).toEqual(lines);
  });
});

describe("a kind that the agent is forbidden to list", () => {
  const { id: orphanId } = settings;
  test("holds the whole dependency cycle of one of its orphans", () => {
    const cycleMembers = [
      manifest("ConfigMap/shop/a", { after: "Secret/shop/b@exists" }),
      manifest("Secret/shop/b", { after: "ConfigMap/shop/a@exists" }),
    ].map((each) => appliedAt(each, NEW_COMMIT));
    const snapshot = {
      git: [manifestInGit],
      live: [liveObjectInGit, ...cycleMembers],
      listForbidden: { Secret: "forbidden" },
    };
    const { lines } = planWithQueryResults(snapshotOf(snapshot));
    expect(lines.filter((line) => line.includes("orphan "))).toEqual([
      "hold orphan ConfigMap/shop/a: ListForbidden(Secret, forbidden)",
      "hold orphan Secret/shop/b: ListForbidden(Secret, forbidden)",
    ]);
  });

  test("holds its own cached orphans and their targets, and no others", () => {
    const secret = appliedAt(
      manifest("Secret/shop/key", { after: "ConfigMap/shop/db@exists" }),
      NEW_COMMIT,
    );
    const db = appliedAt(manifest("ConfigMap/shop/db"), NEW_COMMIT);
    const snapshot = {
      git: [manifestInGit],
      live: [liveObjectInGit, liveOrphan, db, secret],
      listForbidden: { Secret: "forbidden" },
    };
    expect(
      planWithQueryResults(snapshotOf(snapshot)).lines.filter((line) => line.includes("orphan ")),
    ).toEqual([
      "hold orphan ConfigMap/shop/db: PrunedFirst(Secret/shop/key)",
      `delete orphan ${objectKey(orphanId)}: removed from Git`,
      "hold orphan Secret/shop/key: ListForbidden(Secret, forbidden)",
    ]);
  });
});
