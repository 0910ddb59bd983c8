import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { countPlannedPrunes } from "../../../../../src/core/plan/prune/limit.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: {x: '1'}" });
const manifestInGit = manifest("ConfigMap/shop/other", { extraFields: "data: {x: '1'}" });

function liveObjectsOf(...manifests: readonly (typeof settings)[]): readonly JsonObject[] {
  return manifests.map((each) => appliedAt(each, NEW_COMMIT));
}

function orphanLines(snapshot: SnapshotOptions): readonly string[] {
  return planWithQueryResults(snapshotOf(snapshot)).lines.filter((line) =>
    line.includes("orphan "),
  );
}

describe("the prune limit", () => {
  const removable = Array.from({ length: 11 }, (_, index) =>
    manifest(`ConfigMap/shop/m${index + 10}`),
  );
  const keepable = Array.from({ length: 60 }, (_, index) =>
    manifest(`ConfigMap/shop/r${index + 10}`),
  );
  const limitExceeded =
    /^hold orphan .*: NeedsConfirmation\(LimitExceeded, LimitCounts\(\(11 objects of \d+\). The limit is 10 objects or 20%, whichever is more\), AddTrailer\(shop, Lockstep-Confirm-Prune\), LapsesWithCommit, RunConfirm\(shop, 2222222222\)\)$/;

  // The limits are 10 objects and 20 percent of the stack.
  test.each([
    { title: "both limits are exceeded", keptCount: 5, removedCount: 11, isHeld: true },
    { title: "the percentage is not exceeded", keptCount: 60, removedCount: 11, isHeld: false },
    { title: "the count is not exceeded", keptCount: 1, removedCount: 10, isHeld: false },
  ])(
    "holds the prune only if both limits are exceeded: $title",
    ({ keptCount, removedCount, isHeld }) => {
      const git = keepable.slice(0, keptCount);
      const lines = orphanLines({
        git,
        live: liveObjectsOf(...git, ...removable.slice(0, removedCount)),
      });
      expect(lines).toHaveLength(removedCount);
      expect(lines.filter((line) => limitExceeded.test(line))).toHaveLength(
        isHeld ? removedCount : 0,
      );
    },
  );

  test.each([
    [10, 5],
    [11, 0],
  ])("counts orphans whose mode cannot be read: of %i, it deletes %i", (count, deleted) => {
    const live = [
      ...liveObjectsOf(manifestInGit, ...removable.slice(0, 5)),
      ...removable.slice(5, count).map((each) => appliedAt(each, OLD_COMMIT)),
    ];
    const { earlierManifests } = snapshotOf({ git: removable, before: "unreachable" });
    const unread = { ...snapshotOf({ git: [manifestInGit], live }), earlierManifests };
    const { plan, snapshot } = planWithQueryResults(unread);
    expect(plan.orphans.filter(({ step }) => step)).toHaveLength(deleted);
    expect(countPlannedPrunes(plan, snapshot).orphans).toBe(count);
  });

  test("holds even a single prune if Git has no objects", () => {
    expect(orphanLines({ git: [], live: liveObjectsOf(settings) })).toEqual([
      expect.stringContaining(
        "hold orphan ConfigMap/shop/settings: NeedsConfirmation(NoObjectsInGit, AddTrailer(",
      ),
    ]);
  });

  test("only a confirmation of the current revision lifts the limit", () => {
    const snapshot = { git: [], live: liveObjectsOf(settings) };
    const held = orphanLines({ ...snapshot, confirmedPrune: "1".repeat(40) });
    expect(held).toEqual([expect.stringContaining("hold orphan")]);
    expect(orphanLines({ ...snapshot, confirmedPrune: NEW_COMMIT })).toEqual([
      "delete orphan ConfigMap/shop/settings: removed from Git",
    ]);
  });

  test("protected orphans, such as PersistentVolumeClaims, do not count towards the limit", () => {
    const claims = Array.from({ length: 11 }, (_, index) =>
      manifest(`PersistentVolumeClaim/shop/c${index + 10}`),
    );
    const lines = orphanLines({
      git: [manifestInGit],
      live: liveObjectsOf(manifestInGit, settings, ...claims),
    });
    expect(lines).toContain("delete orphan ConfigMap/shop/settings: removed from Git");
  });
});
