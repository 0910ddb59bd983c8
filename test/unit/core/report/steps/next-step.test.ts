import { expect, test } from "vitest";
import { listIncidentNotes, noteText } from "../../../../../src/core/report/messages/incidents.ts";
import { describeState } from "../../../../../src/core/report/messages/stack-state.ts";
import { nextStepText } from "../../../../support/documents/next-step.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const CAUSE = { pod: "job-1", container: "app", reason: "Failed", message: "" };
const JOB = objectStatus("Job.batch/shop/job", { phase: "Stalled", cause: CAUSE });
const HOOK = { ...JOB, conditions: [{ type: "Hook", since: "", message: "" }] };
const KILLED = { ...JOB, cause: { ...CAUSE, lastExit: { reason: "OOMKilled", code: 137 } } };
const CLAIM = objectStatus("PersistentVolumeClaim/shop/data", { phase: "Stalled" });
const NO_CLASS = { ...CLAIM, cause: { ...CAUSE, codes: ["MissingStorageClass"] } };
const OBSERVED = driftStatus("ConfigMap/shop/a", { action: "observed", mode: "observe" });
const ORPHAN = { id: "ConfigMap/shop/a", action: "hold", reason: "", confirm: "1a2b3c4" };
const READ_LOG = "kubectl logs -n shop job-1 -c app and then push a fix";
const CREATING = { codes: ["NotStarted"] };
const LIVENESS = { reason: "Unhealthy", message: "Liveness probe failed: refused" };
const READINESS = { reason: "Unhealthy", message: "Readiness probe failed: 404" };
const UNREADY = { codes: ["RunsUnready"] };
const NO_ACCOUNT = { reason: "FailedCreate", message: "error looking up service account shop/app" };
const NO_NODE = {
  reason: "Unschedulable",
  message: "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector.",
};
const FINALIZING = {
  id: ORPHAN.id,
  action: "prune",
  reason: "",
  why: { code: "Finalizers", name: "a" },
  terminating: true,
};
const FIGHT = {
  drift: [driftStatus(ORPHAN.id, { action: "observed" })],
  fights: [{ id: ORPHAN.id, contested: true, state: "contested" }],
};

function failing(cause: object, warning?: object) {
  return { objects: [{ ...JOB, cause: { ...CAUSE, ...cause }, warning }] };
}

function skipped(...types: string[]) {
  const conditions = ["Skipped", ...types].map((type) => ({ type, since: "", message: "" }));
  return objectStatus(JOB.id, { phase: "Skipped", conditions });
}

function gated(declared: string) {
  const db = objectStatus("Deployment.apps/shop/db", { version: { declared, running: ["1.1.0"] } });
  const blockers = [
    blockerStatus(db.id, { reason: "VersionOutOfRange", have: "1.1.0", want: ">=2" }),
  ];
  return {
    objects: [db, objectStatus("Deployment.apps/shop/web", { phase: "DelayingChanges", blockers })],
  };
}

function sourceError(code: string, message = "") {
  return { refusals: [{ id: "", service: "repository", code, message }] };
}

test.each([
  ["a liveness kill", failing({ lastExit: { code: 137 } }, LIVENESS), "check the liveness probe"],
  ["a pod that is never ready", failing(UNREADY, READINESS), "check the readiness probe"],
  ["a paused Deployment", failing({ codes: ["Paused"] }), "remove spec.paused"],
  ["a selector that no node matches", failing(NO_NODE), "nodeSelector"],
  ["a quota", failing({ message: "exceeded quota: team" }), "raise the ResourceQuota"],
  [
    "an image that runs as root",
    failing({ message: "container has runAsNonRoot and image will run as root" }),
    "set runAsUser",
  ],
  ["a pod in the way", failing({ codes: ["UnreplacedPod"] }), "delete that pod"],
  ["a missing ServiceAccount", failing(NO_ACCOUNT), "add the ServiceAccount"],
  [
    "a skipped change",
    { objects: [skipped("Deferred")] },
    "Job/shop/job differs from Git, but is skipped",
  ],
  [
    "a workload at zero",
    { drift: [driftStatus(JOB.id, { action: "observed", leftAtZero: true })] },
    "scale Job/shop/job up again",
  ],
  ["a bad command", failing({ lastExit: { reason: "StartError" } }), "container's command"],
  [
    "a failed postStart hook",
    failing({}, { reason: "FailedPostStartHook" }),
    "lifecycle.postStart",
  ],
  ["a missing volume", failing(CREATING, { reason: "FailedMount" }), "volume"],
  ["a container that never ran", failing(CREATING), "kubectl describe pod -n shop job-1"],
  ["a pull error", failing({ reason: "ErrImagePull" }), "reach the registry"],
  ["a finalizer", { orphans: [FINALIZING] }, "controller"],
  ["a range that Git does not meet", gated("1.1.0"), "required range"],
  ["a fight", FIGHT, "stop the other client"],
  ["a failed hook", { objects: [HOOK] }, `${READ_LOG}, or run the failed hook again`],
  ["a risky rollback", { objects: [JOB], rollbackObstacle: "it ran" }, `${READ_LOG}. A rollback`],
  ["a first rollout", { objects: [JOB], noGoodCommit: true }, `${READ_LOG}. There is no good`],
  ["an out-of-memory kill", { objects: [KILLED] }, "memory limit"],
  ["a pending claim", { objects: [CLAIM] }, "Events with kubectl describe pvc -n shop data"],
  ["a missing StorageClass", { objects: [NO_CLASS] }, "create the StorageClass"],
  ["observed drift", { drift: [OBSERVED] }, "to keep the edit, make it in Git"],
  ["a held prune", { orphans: [ORPHAN] }, "revert the commit"],
])("the next step fits %s", (_title, fields, advice) => {
  expect(nextStepText(stackStatus(fields))).toContain(advice);
});

test("a child that follows its parent's rollback is told that its own commit ends it there", () => {
  const rollback = { from: "b", to: "a", since: "", reason: "", inheritedFrom: "prod" };
  const [note] = listIncidentNotes(stackStatus({ rollback })).map(noteText);
  expect(note).toContain("ends here when Git changes the stack");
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

test.each([
  [
    "a probe, if the container exits by itself",
    failing({ lastExit: { code: 1 } }, LIVENESS),
    /probe/,
  ],
  ["a probe that has passed before", failing({ reason: "LostReadiness" }, READINESS), /probe/],
  [
    "the garbage collector's finalizer",
    { orphans: [{ ...FINALIZING, why: { code: "Finalizers", name: "foregroundDeletion" } }] },
    /finalizer/,
  ],
  [
    "a rollback as useless if the repair is known",
    {
      ...failing({ message: "exceeded quota" }),
      faults: [{ id: JOB.id, blame: "other", evidence: "" }],
    },
    /unlikely/,
  ],
  [
    "a fight that holds nothing, while an object is held",
    { ...FIGHT, ...gated("2.0.0") },
    /client/,
  ],
  [
    "an approval while only a prune waits, and needs its confirmation",
    {
      orphans: [ORPHAN],
      suspended: { manual: true, reason: "", since: "", until: "" },
      approval: { changes: 1, stack: "shop", content: "a" },
    },
    /approve/,
  ],
  ["a skip that hides no change", { objects: [skipped()] }, /skip/],
  ["a volume that has been mounted since", failing({}, { reason: "FailedMount" }), /volume/],
  ["a range that the next version meets", gated("2.0.0"), /range/],
  ["the log of a hook twice", { objects: [HOOK] }, /kubectl logs.*kubectl logs/],
])("the next step does not name %s", (_title, fields, advice) => {
  expect(nextStepText(stackStatus(fields))).not.toMatch(advice);
});

test.each([
  [
    "source.path does not exist",
    sourceError("not-found", "commit a has no folder or file b: check source.path of the stack"),
  ],
  ["has no such branch", sourceError("no-such-branch")],
  ["has no matching tag", sourceError("no-such-tag")],
  ["failed its test", failing({ reason: "TestFailed" })],
  ["another client keeps changing ConfigMap/shop/a", FIGHT],
])("the headline says: %s", (text, fields) => {
  expect(describeState(stackStatus(fields)).text).toContain(text);
});
