import { expect, test } from "vitest";
import { chooseExitCode } from "../../../../src/cli/output/exit-code.ts";
import {
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

const web = "Deployment.apps/shop/web";
const inSync = stackStatus({ objects: [objectStatus(web)] });
const withRevertedDrift = stackStatus({ objects: [objectStatus(web)], drift: [driftStatus(web)] });
const withHeldObject = stackStatus({ objects: [objectStatus(web, { phase: "DelayingChanges" })] });
// `refusals` are the errors of requests that failed.
const rejectedObject = stackStatus({
  inSync: false,
  refusals: [{ id: web, code: "forbidden", message: "no" }],
});
const cycle = stackStatus({
  inSync: false,
  problems: [{ where: "a.yaml:1:1", what: "waits for itself", expected: "no cycle" }],
});
const invalidTip = stackStatus({ ...cycle, tip: "5d6e7f8" });
const invalidFirstCommit = stackStatus({ ...cycle, revision: "", tip: "" });
const unreachable = stackStatus({
  inSync: false,
  refusals: [{ id: "", code: "unreachable", message: "no answer" }],
});

const heldByParent = stackStatus({
  inSync: false,
  refusals: [{ id: "", code: "held-by-parent", message: "its parent rejects the commit" }],
});

test.each([
  { title: "a child is held by its parent", stacks: [heldByParent], code: 1 },
  { title: "an invalid parent holds its child", stacks: [invalidTip, heldByParent], code: 2 },
  { title: "no stack", stacks: [], code: 0 },
  { title: "all in sync", stacks: [inSync, inSync], code: 0 },
  { title: "drift was reverted", stacks: [withRevertedDrift], code: 0 },
  { title: "an object is held", stacks: [inSync, withHeldObject], code: 1 },
  { title: "an object was rejected", stacks: [rejectedObject], code: 1 },
  { title: "there is a dependency cycle", stacks: [cycle], code: 1 },
  { title: "the tip is invalid and an older commit is active", stacks: [invalidTip], code: 2 },
  { title: "the first commit is invalid", stacks: [invalidFirstCommit], code: 2 },
  { title: "the cluster is unreachable", stacks: [unreachable], code: 3 },
  {
    title: "the worst of several stacks decides",
    stacks: [withHeldObject, unreachable, invalidTip, inSync],
    code: 3,
  },
  {
    title: "an invalid tip is worse than a held object",
    stacks: [withHeldObject, invalidTip],
    code: 2,
  },
])("$title → exit code $code", ({ stacks, code }) => {
  expect(chooseExitCode({ stacks })).toBe(code);
});
