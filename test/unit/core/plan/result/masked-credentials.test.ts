import { expect, test } from "vitest";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import {
  blockerOf,
  objectPlan,
  passRecord,
  planOf,
  resultsOf,
} from "../../../../support/plan/plan-builder.ts";

const ID = "ConfigMap/shop/a";
const SAID = "cannot reach postgres://app:hunter2@db.example/shop";

test("credentials in messages from controllers and the API server are masked", () => {
  const plan = objectPlan(ID, {
    blockers: [{ ...blockerOf("ConfigMap/shop/b"), have: SAID, want: SAID, note: SAID }],
    conditions: [{ type: "NotUnderstood", message: SAID }],
    cause: { pod: "a-1", reason: "Error", message: SAID },
  });
  const refusal = { code: "invalid", message: SAID, retry: "after-change" } as const;
  const results = resultsOf({ [ID]: { kind: "refused", error: refusal } });
  const { status } = summarizePass(passRecord(planOf(plan), { results }));
  const text = JSON.stringify(status);
  expect(text).not.toContain("hunter2");
  expect(text.match(/postgres:\/\/\(credentials\)@db\.example/g)).toHaveLength(6);
});
