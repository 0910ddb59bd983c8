import { expect, test } from "vitest";
import type { WatchedHistory } from "../../../../../src/core/drift/watched-edits.ts";
import { resourceVersionOf } from "../../../../../src/core/model/object/live-object.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  keyOf,
  memoryOf,
  NEW,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const a = manifest("ConfigMap/shop/a", { rest: "data: {x: '1', y: '1'}" });
const live = editObject(appliedAt(a, NEW), "anna", yaml("data: {x: null}"));

function decideAfter(resourceVersion: string): ReturnType<typeof decide> {
  const writer = { manager: "ben", operation: "Update", time: "2026-01-01T00:00:00Z" } as const;
  const seen: WatchedHistory = {
    resourceVersion,
    edits: [{ path: "/data/x", before: "1", after: undefined, writer }],
  };
  const snapshot = snapshotOf({
    git: [a],
    live: [live],
    memory: memoryOf({ "ConfigMap/shop/a": { appliedRevision: NEW } }),
  });
  return decide({ ...snapshot, edits: new Map([[keyOf(live), seen]]) });
}

function namedAfter(resourceVersion: string): readonly string[] {
  return decideAfter(resourceVersion).lines;
}

test("W1: who was seen to remove it is counted by name when it is taken back", () => {
  const { plan } = decideAfter(resourceVersionOf(live));
  expect(
    plan.objects.map(({ revertedChanges: takesBack }) => takesBack.map(({ managers }) => managers)),
  ).toEqual([[["ben"]]]);
});

test("the very version that was watched: who removed it is named", () => {
  expect(namedAfter(resourceVersionOf(live))).toEqual([
    "revert ConfigMap/shop/a: removed /data/x by ben reverted [Ready]",
  ]);
});

test("a version that was read since, newer than what was watched: nobody is named, for another may have removed it again", () => {
  expect(namedAfter("1")).toEqual(["revert ConfigMap/shop/a: removed /data/x reverted [Ready]"]);
});
