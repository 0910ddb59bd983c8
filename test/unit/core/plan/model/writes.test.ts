import { expect, test } from "vitest";
import { listWrites } from "../../../../../src/core/plan/model/plan.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { idFrom } from "../../../../support/plan/graph-builders.ts";
import {
  objectPlan,
  passResultOf,
  planOf,
  resultsOf,
  writeStep,
} from "../../../../support/plan/plan-builder.ts";

const ID = "ConfigMap/shop/a";
const OLD_ID = "ConfigMap/shop/old";
const transferPatch = { op: "replace", path: "/metadata/managedFields", value: [] } as const;
const changeStep = writeStep(ID);
const deleteStep = { ref: changeStep.ref, uid: "uid-a", resourceVersion: "1", after: [] };

// `transfer` is a patch of managedFields that takes over fields from other managers.
test.each([
  { what: "an absent object", step: writeStep(ID, { live: undefined }), writes: "create" },
  {
    what: "an object with foreign fields",
    step: writeStep(ID, { transfer: [transferPatch] }),
    writes: "transfer, apply",
  },
  { what: "a change", step: changeStep, writes: "apply" },
  { what: "a revert", step: writeStep(ID, { why: "revert" }), writes: "apply" },
  { what: "a recreate", step: writeStep(ID, { why: "recreate" }), writes: "delete" },
  {
    what: "a recreate whose object is gone",
    step: writeStep(ID, { why: "create", live: undefined }),
    writes: "create",
  },
  { what: "an orphan", step: deleteStep, writes: "delete" },
])("the requests for $what are: $writes", ({ step, writes }) => {
  expect(listWrites(step).join(", ")).toBe(writes);
});

const orphan = {
  ref: { id: idFrom(OLD_ID), apiVersion: "v1" },
  action: "prune",
  reason: "",
  blockingStacks: [],
  requeueAtMs: undefined,
} as const;
const plan = {
  ...planOf(
    objectPlan(ID, { action: "apply", step: changeStep }),
    objectPlan("ConfigMap/shop/kept"),
  ),
  orphans: [
    { ...orphan, step: { ...deleteStep, ref: orphan.ref } },
    {
      ...orphan,
      ref: { id: idFrom("ConfigMap/shop/terminating"), apiVersion: "v1" },
      step: undefined,
    },
  ],
};

/** The requests that the status lists for each object. A pass without results is a preview. */
function formatWrites(
  results: Parameters<typeof resultsOf>[0],
  overrides: Parameters<typeof passResultOf>[1] = {},
): readonly string[] {
  const { status } = summarizePass(
    passResultOf(plan, { results: resultsOf(results), ...overrides }),
  );
  return [...status.objects, ...status.orphans].map(
    ({ id, writes }) => `${id}: ${writes?.join(", ") ?? "nothing"}`,
  );
}

test("a preview lists each object's requests, and no delete for a terminating orphan", () => {
  expect(formatWrites({})).toEqual([
    "ConfigMap/shop/a: apply",
    "ConfigMap/shop/kept: nothing",
    "ConfigMap/shop/old: delete",
    "ConfigMap/shop/terminating: nothing",
  ]);
});

test("the status after a pass lists no requests", () => {
  const lines = formatWrites({ [ID]: { kind: "written" }, [OLD_ID]: { kind: "skipped" } });
  expect(lines.filter((line) => !line.endsWith(": nothing"))).toEqual([]);
});

test("the preview of a suspended stack lists no requests", () => {
  const suspension = { reason: "freeze", until: "", since: "2026-01-01T00:00:00Z" };
  expect(formatWrites({}, { suspension }).filter((line) => !line.endsWith(": nothing"))).toEqual(
    [],
  );
});

test("the removal of a revert request is listed after the revert", () => {
  const { ref, live = {} } = writeStep(ID, { why: "revert" });
  const revertRequest = { ref, live };
  const planWithRequest = planOf(
    objectPlan(ID, { action: "revert", step: changeStep, acknowledge: revertRequest }),
  );
  const { status } = summarizePass(passResultOf(planWithRequest));
  // `answer` is the published name of the write that removes the request annotation.
  expect(status.objects[0]?.writes).toEqual(["apply", "answer"]);
});
