import { expect, test } from "vitest";
import { listIncidentNotes, noteText } from "../../../../../src/core/report/messages/incidents.ts";
import {
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const CAUSE = { pod: "job-1", container: "app", reason: "Failed", message: "" };
const JOB = objectStatus("Job.batch/shop/job", { phase: "Stalled", cause: CAUSE });
const HOOK = { ...JOB, conditions: [{ type: "Hook", since: "", message: "" }] };
const KILLED = { ...JOB, cause: { ...CAUSE, lastExit: { reason: "OOMKilled", code: 137 } } };
const CLAIM = objectStatus("PersistentVolumeClaim/shop/data", { phase: "Stalled" });
const NO_CLASS = { ...CLAIM, cause: { ...CAUSE, message: "StorageClass fast does not exist" } };
const OBSERVED = driftStatus("ConfigMap/shop/a", { action: "observed", mode: "observe" });
const ORPHAN = { id: "ConfigMap/shop/a", action: "hold", reason: "", confirm: "1a2b3c4" };
const READ_LOG = "kubectl logs -n shop job-1 -c app and then push a fix";

test.each([
  ["a failed hook", { objects: [HOOK] }, `${READ_LOG}, or run the failed hook again`],
  ["a risky rollback", { objects: [JOB], rollbackObstacle: "it ran" }, `${READ_LOG}. A rollback`],
  ["a first rollout", { objects: [JOB], noGoodCommit: true }, `${READ_LOG}. There is no good`],
  ["an out-of-memory kill", { objects: [KILLED] }, "memory limit"],
  ["a pending claim", { objects: [CLAIM] }, "Events with kubectl describe pvc -n shop data"],
  ["a missing StorageClass", { objects: [NO_CLASS] }, "create the StorageClass"],
  ["observed drift", { drift: [OBSERVED] }, "to keep the edit, make it in Git"],
  ["a held prune", { orphans: [ORPHAN] }, "revert the commit"],
])("the next step fits %s", (_title, fields, advice) => {
  expect(listIncidentNotes(stackStatus(fields)).map(noteText)[0]).toContain(advice);
});

test("the reason for a rollback from the page is given once", () => {
  const at = "2026-01-01T00:00:00Z";
  const stack = stackStatus({
    rollback: { from: "b", to: "a", since: at, reason: "by ada: OPS-1" },
    actions: [{ verb: "rollback", user: "ada", reason: "OPS-1", at }],
  });
  const texts = listIncidentNotes(stack, Date.parse(at)).map(noteText);
  expect(texts.filter((each) => each.includes("OPS-1"))).toHaveLength(1);
});
