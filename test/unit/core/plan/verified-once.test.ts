import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { isSyncedExternally } from "../../../../src/core/plan/desired/live-match.ts";
import { assessRolledOut } from "../../../../src/core/rollout/gates/rolled-out.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { contextOf } from "../../../support/plan/query-results.ts";
import { appliedAt, keyFrom, snapshotOf } from "../../../support/plan/snapshot-builder.ts";
import { endpointOf, workload } from "../../../support/rollout/builders.ts";

/** A copy of the object that counts the reads of one field. */
function withReadCounter(
  object: JsonObject,
  field: string,
): { object: JsonObject; count: () => number } {
  let readCount = 0;
  const copy = Object.defineProperty({ ...object }, field, {
    enumerable: true,
    get() {
      readCount += 1;
      return object[field];
    },
  });
  return { object: copy, count: () => readCount };
}

test("a target's status is assessed once, however many dependents it has", () => {
  const rollout = workload("Deployment", "9.1.0", { pods: [{ version: "9.1.0" }] });
  const { object, count } = withReadCounter(rollout.object, "status");
  const target = endpointOf({ ...rollout, object });
  const options = { paths: new Map(), trust: "status" } as const;
  const first = assessRolledOut(target, options);
  const readCount = count();
  expect([assessRolledOut(target, options), readCount > 0, count()]).toEqual([
    first,
    true,
    readCount,
  ]);
});

test("an object in observe mode is compared with its manifest once for each snapshot", () => {
  const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: {size: '2'}" });
  const { object, count } = withReadCounter(appliedAt(settings), "data");
  const snapshot = snapshotOf({ git: [settings], live: [object], rules: { mode: "observe" } });
  const objectState = contextOf(snapshot).states.get(keyFrom("ConfigMap/shop/settings"));
  const first = isSyncedExternally(objectState, snapshot.memos);
  const readCount = count();
  expect([isSyncedExternally(objectState, snapshot.memos), readCount > 0, count()]).toEqual([
    first,
    true,
    readCount,
  ]);
});
