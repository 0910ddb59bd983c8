import { expect, test } from "vitest";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import { assess, withVerdict } from "../../../../../src/core/state/verdict/assessment.ts";
import { HOTFIX, ROLLBACK, WINDOW } from "../../../../support/documents/incidents.ts";
import {
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const WEB = "Deployment.apps/shop/web";
const problems = [{ where: "a.yaml:1:1", what: "is broken", expected: "" }];
const children = { total: 1, inSync: 0, rolledOut: 0, progressing: 0, notInSync: [], rejected: [] };

function error(code: string, service: string, id = ""): Partial<StackStatus> {
  return { refusals: [{ id, code, message: "", service }] };
}

function web(phase: string, mode?: string): Partial<StackStatus> {
  return { objects: [objectStatus(WEB, { phase, mode })] };
}

function orphan(action: string): Partial<StackStatus> {
  return { orphans: [{ id: WEB, action, reason: "" }] };
}

// Columns: the reason, the status, then the group, exit code, commit status, history and promotion.
test.each<readonly [string, Partial<StackStatus>, string]>([
  ["RequestFailed", error("unreachable", "repository"), "failing 3 success none none"],
  ["PublishFailed", error("forbidden", "forge"), "failing 3 success none none"],
  ["HeldByParent", error("held-by-parent", "repository"), "waiting-for-parent 1 success none none"],
  ["ObjectRejected", error("invalid", "cluster", WEB), "failing 1 failure none incomplete"],
  ["NotEnforcing", { notEnforcing: { lastSeenAt: "" } }, "failing 1 success none none"],
  ["TipInvalid", { problems, tip: "f" }, "failing 2 success none none"],
  ["ManifestInvalid", { problems }, "failing 1 failure none incomplete"],
  ["Stalled", web("Stalled"), "failing 1 failure failed incomplete"],
  ["RollingOut", web("ApplyingChanges"), "progressing 1 pending in-progress incomplete"],
  ["ChangeObserved", web("Pending", "observe"), "observed 1 failure none incomplete"],
  ["Drifted", { drift: [driftStatus(WEB, { action: "failed" })] }, "failing 1 success none none"],
  [
    "RestartMissed",
    {
      objects: [
        objectStatus(WEB, { conditions: [{ type: "RestartMissed", since: "", message: "" }] }),
      ],
    },
    "failing 1 success none none",
  ],
  ["Pruning", orphan("prune"), "progressing 1 pending in-progress pruning"],
  ["PruneHeld", orphan("hold"), "failing 1 pending none pruning"],
  ["RolledBack", { rollback: ROLLBACK }, "on-hold 1 success none rollback"],
  ["HeldByWindow", { window: WINDOW }, "on-hold 1 success none none"],
  ["Hotfixed", { hotfixes: [{ ...HOTFIX, edits: 1 }] }, "on-hold 1 success none hotfix"],
  ["RepairedByHand", { manualRepairs: [WEB] }, "failing 1 failure failed incomplete"],
  ["ChildrenFailing", { children }, "waiting 1 success none none"],
])("%s ends being in sync, and has its effects", (reason, fields, effects) => {
  const status = withVerdict(stackStatus(fields), true);
  const { reasons, group, exitCode, commitStatus, history, promotion } = assess(status);
  expect([status.inSync, reasons]).toEqual([false, [reason]]);
  expect([group, exitCode, commitStatus, history, promotion].join(" ")).toBe(effects);
});

test("a stack without reasons is in sync only if a pass has verified that", () => {
  expect(assess(withVerdict(stackStatus(), true))).toMatchObject({ reasons: [], exitCode: 0 });
  expect(assess(withVerdict(stackStatus(), false)).reasons).toEqual(["Unverified"]);
});

test("a child that waits for its parent is still failing if it has a stall of its own", () => {
  const status = stackStatus({ ...error("held-by-parent", "repository"), ...web("Stalled") });
  expect(assess(status).group).toBe("failing");
});
