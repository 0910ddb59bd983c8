import { expect, test } from "vitest";
import { rewordAdHocPlan } from "../../../../src/cli/commands/plan.ts";
import { stackStatus } from "../../../support/documents/status-builder.ts";

// An ad hoc plan is that of a folder or URL, without a configuration file. The last argument of
// `rewordAdHocPlan` says whether --from was given.

test.each([
  ["working-tree", "working-tree"],
  ["committed", stackStatus().revision],
] as const)("the plan of a folder that is read as %s shows the revision %s", (adHoc, revision) => {
  expect(rewordAdHocPlan(stackStatus(), { adHoc }, false).revision).toBe(revision);
});

test.each([
  ["a.example:5000 in the stack's source.allowHosts", "--allow-host a.example:5000"],
  ["its URL in children.allow.repositories, in the agent's configuration", "--allow-host"],
])("with --from, the advice %j names the flag", (expected, flag) => {
  const status = stackStatus({ problems: [{ where: "a.yaml", what: "not allowed", expected }] });
  expect(rewordAdHocPlan(status, {}, true).problems[0].expected).toContain(flag);
  expect(rewordAdHocPlan(status, {}, false)).toEqual(status);
});
