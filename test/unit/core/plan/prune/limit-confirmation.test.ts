import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  NEW,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const settings = manifest("ConfigMap/shop/settings", { rest: "data: {x: '1'}" });
const other = manifest("ConfigMap/shop/other", { rest: "data: {x: '1'}" });

function live(...manifests: readonly (typeof settings)[]): readonly JsonObject[] {
  return manifests.map((each) => appliedAt(each, NEW));
}

function orphansOf(snapshot: WrittenSnapshot): readonly string[] {
  return decide(snapshotOf(snapshot)).lines.filter((line) => line.includes("orphan "));
}

describe("the prune limit", () => {
  const many = Array.from({ length: 11 }, (_, index) => manifest(`ConfigMap/shop/m${index + 10}`));
  const rest = Array.from({ length: 60 }, (_, index) => manifest(`ConfigMap/shop/r${index + 10}`));
  const braked =
    /^hold orphan .*: prune limit exceeded \(11 objects of \d+\): to confirm pruning, add the commit trailer "Lockstep-Confirm-Prune: shop", or run: lockstep sync --stack shop --confirm-prune 2222222222$/;

  test.each([
    { title: "both limits are exceeded", stay: 5, go: 11, isBraked: true },
    { title: "the percentage is not exceeded", stay: 60, go: 11, isBraked: false },
    { title: "the count is not exceeded", stay: 1, go: 10, isBraked: false },
  ])("holds the prune only if both limits are exceeded: $title", ({ stay, go, isBraked }) => {
    const git = rest.slice(0, stay);
    const lines = orphansOf({ git, live: live(...git, ...many.slice(0, go)) });
    expect(lines).toHaveLength(go);
    expect(lines.filter((line) => braked.test(line))).toHaveLength(isBraked ? go : 0);
  });

  test("an empty source holds even a single prune", () => {
    expect(orphansOf({ git: [], live: live(settings) })).toEqual([
      expect.stringContaining("hold orphan ConfigMap/shop/settings: Git contains no objects: "),
    ]);
  });

  test("only a confirmation of the current revision lifts the limit", () => {
    const snapshot = { git: [], live: live(settings) };
    const held = orphansOf({ ...snapshot, confirmedPrune: "1".repeat(40) });
    expect(held).toEqual([expect.stringContaining("hold orphan")]);
    expect(orphansOf({ ...snapshot, confirmedPrune: NEW })).toEqual([
      "delete orphan ConfigMap/shop/settings: removed from Git",
    ]);
  });

  test("kept orphans do not count", () => {
    const claims = Array.from({ length: 11 }, (_, index) =>
      manifest(`PersistentVolumeClaim/shop/c${index + 10}`),
    );
    const lines = orphansOf({ git: [other], live: live(other, settings, ...claims) });
    expect(lines).toContain("delete orphan ConfigMap/shop/settings: removed from Git");
  });
});
