import { describe, expect, test } from "vitest";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billingStack } from "../../../../support/plan/other-stack-builder.ts";
import { planWithQueryResults, type QueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW_COMMIT,
  NOW_MS,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends.

const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: {x: '1'}" });
const manifestInGit = manifest("ConfigMap/shop/other", { extraFields: "data: {x: '1'}" });
const claim = manifest("PersistentVolumeClaim/shop/data");
const manyConfigMaps = Array.from({ length: 11 }, (_, index) =>
  manifest(`ConfigMap/shop/m${index + 10}`),
);

const SETTINGS = "ConfigMap/shop/settings";
const settingsLive = appliedAt(settings, NEW_COMMIT);
const live = [appliedAt(manifestInGit, NEW_COMMIT), settingsLive];

/** The queries about other stacks, followed by the plan lines of the orphans. */
function linesOf(snapshot: SnapshotOptions, queryResults: QueryResults = {}): readonly string[] {
  const { queries, lines } = planWithQueryResults(snapshotOf(snapshot), queryResults);
  return [
    ...queries.filter((line) => line.startsWith("query other-stacks")),
    ...lines.filter((line) => line.includes("orphan ")),
  ];
}

const DELETED_LINE = `delete orphan ${SETTINGS}: removed from Git`;
const QUERY_LINE = `query other-stacks ${SETTINGS}`;
const NOT_LOADED_LINE = `hold orphan ${SETTINGS}: MayBeMoving(billing, NotLoaded)`;

// `keys` holds the objects that another stack has in Git, and is undefined until its manifests are
// loaded. `stackChecks` holds the time at which an earlier pass searched the other stacks for each
// orphan.
describe("the repositories of other stacks are checked", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: Omit<SnapshotOptions, "git">;
    readonly queryResults?: QueryResults;
    readonly lines: readonly string[];
  }>([
    {
      title: "before each delete",
      snapshot: { live, otherStacks: [billingStack()] },
      lines: [QUERY_LINE, DELETED_LINE],
    },
    {
      title: "also if they were checked in an earlier pass",
      snapshot: { live, otherStacks: [billingStack()], stackChecks: { [SETTINGS]: NOW_MS - 1 } },
      lines: [QUERY_LINE, DELETED_LINE],
    },
    {
      title: "an object found there is kept, without a further check",
      snapshot: { live, otherStacks: [billingStack({ keys: undefined })] },
      queryResults: { otherStacks: [billingStack({ keys: new Set([keyFrom(SETTINGS)]) })] },
      lines: [QUERY_LINE, `keep orphan ${SETTINGS}: it is moving to stack billing`],
    },
    {
      title: "a stack whose manifests are not loaded holds the prune",
      snapshot: { live, otherStacks: [billingStack({ keys: undefined })] },
      lines: [QUERY_LINE, NOT_LOADED_LINE],
    },
    {
      title: "not again within 30 s for a stack whose manifests are not loaded",
      snapshot: {
        live,
        otherStacks: [billingStack({ keys: undefined })],
        stackChecks: { [SETTINGS]: NOW_MS - 29_999 },
      },
      lines: [NOT_LOADED_LINE],
    },
    {
      title: "again after 30 s for a stack whose manifests are not loaded",
      snapshot: {
        live,
        otherStacks: [billingStack({ keys: undefined })],
        stackChecks: { [SETTINGS]: NOW_MS - 30_000 },
      },
      lines: [QUERY_LINE, NOT_LOADED_LINE],
    },
    {
      title: "never for a kept orphan",
      snapshot: {
        live: [appliedAt(claim, NEW_COMMIT)],
        otherStacks: [billingStack({ keys: undefined })],
      },
      lines: [
        "keep orphan PersistentVolumeClaim/shop/data: a PersistentVolumeClaim is only pruned when prune.allowKinds lists PersistentVolumeClaim",
      ],
    },
    {
      title: "never for an orphan that is held for another reason",
      snapshot: {
        live,
        otherStacks: [billingStack({ keys: undefined })],
        history: historyOf({
          [SETTINGS]: {
            refused: {
              desiredHash: "delete",
              error: { code: "forbidden", message: "may not delete", retry: "after-change" },
              attempts: 1,
              retryAtMs: NOW_MS + 1,
            },
          },
        }),
      },
      lines: [`hold orphan ${SETTINGS}: DeleteRefused(may not delete)`],
    },
    {
      title: "a running stack that has not read the cluster yet holds the prune",
      snapshot: { live, otherStacks: [billingStack({ rollouts: undefined })] },
      lines: [QUERY_LINE, `hold orphan ${SETTINGS}: MayBeUsed(billing)`],
    },
  ])("$title", ({ snapshot, queryResults, lines }) => {
    expect(linesOf({ git: [manifestInGit], ...snapshot }, queryResults)).toEqual(lines);
  });

  test("again after a timer if a stack's manifests are not loaded", () => {
    const snapshot = {
      git: [manifestInGit],
      live,
      otherStacks: [billingStack({ keys: undefined })],
      stackChecks: { [SETTINGS]: NOW_MS - 10_000 },
    };
    expect(planWithQueryResults(snapshotOf(snapshot)).plan.requeueAtMs).toBe(NOW_MS + 20_000);
  });

  test("once before the prune limit applies, so that moved objects do not count", () => {
    const liveObjects = [...live, ...manyConfigMaps.map((each) => appliedAt(each, NEW_COMMIT))];
    const keys = new Set(manyConfigMaps.map(({ id }) => objectKey(id)));
    const snapshot = {
      git: [manifestInGit],
      live: liveObjects,
      otherStacks: [billingStack({ keys: undefined })],
    };
    const lines = linesOf(snapshot, { otherStacks: [billingStack({ keys })] });
    expect(lines.filter((line) => line.startsWith("keep orphan"))).toHaveLength(
      manyConfigMaps.length,
    );
    expect(lines).toContain(DELETED_LINE);
  });

  test("not again while the prune waits for confirmation", () => {
    const orphans = manyConfigMaps.map((each) => appliedAt(each, NEW_COMMIT));
    const stackChecks = Object.fromEntries(manyConfigMaps.map(({ id }) => [objectKey(id), 0]));
    const snapshot = {
      git: [manifestInGit],
      live: [appliedAt(manifestInGit, NEW_COMMIT), ...orphans],
      stackChecks,
    };
    const lines = linesOf({ ...snapshot, otherStacks: [billingStack()] });
    expect(lines).toHaveLength(manyConfigMaps.length);
    expect(lines[0]).toContain(
      "hold orphan ConfigMap/shop/m10: NeedsConfirmation(LimitExceeded, LimitCounts((11 objects",
    );
  });
});
