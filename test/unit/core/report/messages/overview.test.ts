import { expect, test } from "vitest";
import { describeStack } from "../../../../../src/core/report/messages/overview.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import type { StackGroup } from "../../../../../src/core/state/verdict/effects.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const DB = "StatefulSet.apps/shop/db";
const WEB = "Deployment.apps/shop/web";
const held = objectStatus(WEB, {
  tier: 1,
  phase: "DelayingChanges",
  blockers: [blockerStatus(DB)],
});
const rolling = objectStatus(DB, { phase: "ApplyingChanges" });
const cause = { pod: "db-0", reason: "CrashLoopBackOff", message: "exit\ncode 1" };
const stalled = objectStatus(DB, { phase: "Stalled", cause });
const actionRequired = { type: "ActionRequired", since: "", message: "delete pod db-0" } as const;
const outage = { id: "", code: "unreachable", message: "no route" };
const suspended = { reason: "", until: "", since: "" };
const problems = [{ where: "a.yaml:1:1", what: "is broken", expected: "" }];
const notInSync = [{ name: "db", isProgressing: false }];
const children = { total: 2, inSync: 1, rolledOut: 1, progressing: 0, notInSync, rejected: [] };

// Columns: title, status, the stack's group in the overview, and its cause. In a status, `refusals`
// are API errors, `problems` are validation errors, and `tip` is the newest commit.
test.each<readonly [string, Partial<StackStatus>, StackGroup, RegExp]>([
  ["in sync", {}, "in-sync", /^$/],
  ["a parent of a failing child", { inSync: false, children }, "waiting", /^$/],
  ["a parent that rolls out too", { objects: [rolling], children }, "progressing", /rolling out$/],
  ["a parent with a stall of its own", { objects: [stalled], children }, "failing", /CrashLoop/],
  [
    "a parent with an invalid child declaration",
    { inSync: false, children: { ...children, rejected: problems } },
    "failing",
    /^a\.yaml:1:1: is broken/,
  ],
  ["not started", { revision: "", inSync: false }, "progressing", /^$/],
  ["reading a new commit", { inSync: false, reconciling: true }, "progressing", /^$/],
  [
    "rolling out",
    { objects: [held, rolling] },
    "progressing",
    /^StatefulSet\/shop\/db is rolling out$/,
  ],
  ["held", { objects: [held] }, "progressing", /^Deployment\/shop\/web waits for StatefulSet/],
  [
    "stalled",
    { objects: [held, stalled] },
    "failing",
    /db: pod db-0 crashes \(CrashLoopBackOff\): exit code 1$/,
  ],
  [
    "waiting for a person",
    { objects: [{ ...rolling, conditions: [actionRequired] }] },
    "failing",
    /db: delete pod db-0$/,
  ],
  [
    "in a cycle",
    { objects: [held], cycles: [[WEB, DB]] },
    "failing",
    /web waits for .*db waits for .*web$/,
  ],
  [
    "behind an invalid commit",
    { objects: [stalled], tip: "fff", problems },
    "failing",
    /^a.yaml:1:1/,
  ],
  [
    "cut off from the cluster",
    { objects: [stalled], refusals: [outage] },
    "failing",
    /^no route \(unreachable\)/,
  ],
  [
    "not compared with Git by its agent",
    { objects: [stalled], notEnforcing: { lastSeenAt: "" } },
    "failing",
    /^$/,
  ],
  [
    "drifted",
    { inSync: false, drift: [driftStatus(WEB, { action: "open" })] },
    "failing",
    /web: .* changed/,
  ],
  [
    "not pruned",
    { inSync: false, orphans: [{ id: DB, action: "hold", reason: "over the limit" }] },
    "failing",
    /db: .*over the limit/,
  ],
  [
    "not promoted",
    { promotion: { branch: "prod", commit: "abc", state: "failed", reason: "no" } },
    "failing",
    /could not be promoted/,
  ],
  [
    "only observed",
    { objects: [objectStatus(WEB, { phase: "Pending", mode: "observe" })] },
    "observed",
    /only observed$/,
  ],
  ["observed and held", { objects: [{ ...held, mode: "observe" }] }, "observed", /waits for/],
  ["observed and stalled", { objects: [{ ...stalled, mode: "observe" }] }, "failing", /CrashLoop/],
  [
    "observed and drifted",
    { inSync: false, drift: [driftStatus(WEB, { action: "observed", mode: "observe" })] },
    "observed",
    /web: .* changed/,
  ],
  ["suspended", { objects: [stalled], suspended }, "paused", /^$/],
  [
    "suspended and cut off from the cluster",
    { suspended, refusals: [outage] },
    "failing",
    /^no route/,
  ],
  ["off", { objects: [objectStatus(WEB, { phase: "Skipped", mode: "off" })] }, "paused", /^$/],
  [
    "failing with a very long error",
    { refusals: [{ ...outage, message: "x".repeat(999) }] },
    "failing",
    /^x{399}…$/,
  ],
])("the group and cause of a stack that is %s", (...[, status, group, pattern]) => {
  const assessment = describeStack({ status: stackStatus(status) });
  expect(assessment.group).toBe(group);
  expect(assessment.cause).toMatch(pattern);
});
