import { expect, test } from "vitest";
import { KnownCredentials } from "../../../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../../../src/core/model/masking/output-mask.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import {
  blockerOf,
  objectPlan,
  passResultOf,
  planOf,
  resultsOf,
} from "../../../../support/plan/plan-builder.ts";

const ID = "ConfigMap/shop/a";
const MESSAGE = "cannot reach postgres://app:hunter2@db.example/shop";

test("credentials in messages from controllers and the API server are masked", () => {
  const plan = objectPlan(ID, {
    blockers: [{ ...blockerOf("ConfigMap/shop/b"), have: MESSAGE, want: MESSAGE, note: MESSAGE }],
    conditions: [{ type: "NotUnderstood", message: MESSAGE }],
    cause: { pod: "a-1", reason: "Error", message: MESSAGE },
  });
  const writeError = { code: "invalid", message: MESSAGE, retry: "after-change" } as const;
  const results = resultsOf({ [ID]: { kind: "refused", error: writeError } });
  const { status } = summarizePass(passResultOf(planOf(plan), { results }));
  const text = JSON.stringify(new OutputMask(new KnownCredentials()).apply(status));
  expect(text).not.toContain("hunter2");
  // Three in the blocker, and one each in the condition, the cause and the error.
  expect(text.match(/postgres:\/\/\(credentials\)@db\.example/g)).toHaveLength(6);
});
