import { expect, test } from "vitest";
import { listWrites } from "../../../../../src/core/plan/model/plan.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { idFrom } from "../../../../support/plan/graph-builders.ts";
import {
  objectPlan,
  passRecord,
  planOf,
  resultsOf,
  writeStep,
} from "../../../../support/plan/plan-builder.ts";

const ID = "ConfigMap/shop/a";
const OLD_ID = "ConfigMap/shop/old";
const move = { op: "replace", path: "/metadata/managedFields", value: [] } as const;
const change = writeStep(ID);
const goes = { ref: change.ref, uid: "uid-a", resourceVersion: "1", after: [] };

test.each([
  { what: "an absent object", step: writeStep(ID, { live: undefined }), writes: "create" },
  {
    what: "an object with foreign fields",
    step: writeStep(ID, { transfer: [move] }),
    writes: "transfer, apply",
  },
  { what: "a change", step: change, writes: "apply" },
  { what: "a revert", step: writeStep(ID, { why: "revert" }), writes: "apply" },
  { what: "a recreate", step: writeStep(ID, { why: "recreate" }), writes: "delete" },
  {
    what: "a recreate whose object is gone",
    step: writeStep(ID, { why: "create", live: undefined }),
    writes: "create",
  },
  { what: "an orphan", step: goes, writes: "delete" },
])("the requests for $what are: $writes", ({ step, writes }) => {
  expect(listWrites(step).join(", ")).toBe(writes);
});

const orphan = {
  ref: { id: idFrom(OLD_ID), apiVersion: "v1" },
  action: "prune",
  reason: "",
  behind: [],
  requeueAtMs: undefined,
} as const;
const plan = {
  ...planOf(objectPlan(ID, { action: "apply", step: change }), objectPlan("ConfigMap/shop/kept")),
  orphans: [
    { ...orphan, step: { ...goes, ref: orphan.ref } },
    { ...orphan, ref: { id: idFrom("ConfigMap/shop/going"), apiVersion: "v1" }, step: undefined },
  ],
};

function told(
  results: Parameters<typeof resultsOf>[0],
  more: Parameters<typeof passRecord>[1] = {},
): readonly string[] {
  const { status } = summarizePass(passRecord(plan, { results: resultsOf(results), ...more }));
  return [...status.objects, ...status.orphans].map(
    ({ id, writes }) => `${id}: ${writes?.join(", ") ?? "nothing"}`,
  );
}

test("a preview lists each object's requests, and no delete for a terminating orphan", () => {
  expect(told({})).toEqual([
    "ConfigMap/shop/a: apply",
    "ConfigMap/shop/kept: nothing",
    "ConfigMap/shop/old: delete",
    "ConfigMap/shop/going: nothing",
  ]);
});

test("the status after a pass lists no requests", () => {
  const done = told({ [ID]: { kind: "written" }, [OLD_ID]: { kind: "skipped" } });
  expect(done.filter((line) => !line.endsWith(": nothing"))).toEqual([]);
});

test("the preview of a suspended stack lists no requests", () => {
  const suspension = { reason: "freeze", until: "", since: "2026-01-01T00:00:00Z" };
  expect(told({}, { suspension }).filter((line) => !line.endsWith(": nothing"))).toEqual([]);
});

test("the removal of a revert request is listed after the revert", () => {
  const { ref, live = {} } = writeStep(ID, { why: "revert" });
  const asked = { ref, live };
  const asking = planOf(objectPlan(ID, { action: "revert", step: change, acknowledge: asked }));
  const { status } = summarizePass(passRecord(asking));
  expect(status.objects[0]?.writes).toEqual(["apply", "answer"]);
});
