import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { isSyncedExternally } from "../../../../src/core/plan/desired/live-match.ts";
import { assessRolledOut } from "../../../../src/core/rollout/gates/rolled-out.ts";
import { contextOf } from "../../../support/plan/decide.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { appliedAt, keyFrom, snapshotOf } from "../../../support/plan/snapshot-builder.ts";
import { endpointOf, workload } from "../../../support/rollout/rollout-builders.ts";

/** A copy of the object that counts the reads of one field. */
function counting(object: JsonObject, member: string): { object: JsonObject; count: () => number } {
  let looks = 0;
  const counted = Object.defineProperty({ ...object }, member, {
    enumerable: true,
    get() {
      looks += 1;
      return object[member];
    },
  });
  return { object: counted, count: () => looks };
}

test("a target's status is assessed once, however many edges end at it", () => {
  const reading = workload("Deployment", "9.1.0", { pods: [{ version: "9.1.0" }] });
  const { object, count } = counting(reading.object, "status");
  const target = endpointOf({ ...reading, object });
  const options = { paths: new Map(), trust: "status" } as const;
  const first = assessRolledOut(target, options);
  const looks = count();
  expect([assessRolledOut(target, options), looks > 0, count()]).toEqual([first, true, looks]);
});

test("an observed object is compared with its manifest once for each snapshot", () => {
  const settings = manifest("ConfigMap/shop/settings", { rest: "data: {size: '2'}" });
  const { object, count } = counting(appliedAt(settings), "data");
  const snapshot = snapshotOf({ git: [settings], live: [object], rules: { mode: "observe" } });
  const item = contextOf(snapshot).states.get(keyFrom("ConfigMap/shop/settings"));
  const first = isSyncedExternally(item, snapshot.memos);
  const looks = count();
  expect([isSyncedExternally(item, snapshot.memos), looks > 0, count()]).toEqual([
    first,
    true,
    looks,
  ]);
});
