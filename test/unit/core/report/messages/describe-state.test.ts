import { expect, test } from "vitest";
import { describeState } from "../../../../../src/core/report/messages/stack-state.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const WEB = "Deployment.apps/shop/web";
const problem = { where: "a.yaml:1:1", what: "is broken", expected: "none" };

test.each<readonly [title: string, stack: Partial<StackStatus>, text: string]>([
  [
    "a suspended stack does not claim to run a pending commit",
    {
      suspended: { reason: "", since: "", until: "" },
      objects: [objectStatus(WEB, { phase: "Pending" })],
    },
    "suspended until resumed. No changes are applied, so the cluster may differ from 1a2b3c4",
  ],
  [
    "a manual stack does not offer to sync an invalid commit",
    {
      suspended: { reason: "run: lockstep sync", since: "", until: "", manual: true },
      problems: [problem],
      tip: "5d6e7f8a9b",
    },
    "5d6e7f8 is not applied because it has 1 validation error. The stack stays at 1a2b3c4",
  ],
  [
    "a stack does not stay at a commit that was never approved",
    { approval: { changes: 1, stack: "shop" }, problems: [problem], tip: "5d6e7f8a9b" },
    "5d6e7f8 is not applied because it has 1 validation error. 1a2b3c4 waits for approval (1 change)",
  ],
  [
    "a stack does not stay at a commit that is held",
    {
      objects: [objectStatus(WEB, { phase: "DelayingChanges", action: "hold" })],
      refusals: [{ id: "", code: "unreachable", message: "", service: "repository" }],
    },
    "the repository cannot be reached. 1a2b3c4 has changes that are not applied",
  ],
  [
    "a missing CRD is named as the cause of a hold",
    {
      objects: [
        objectStatus("Probe.example.org/shop/a", {
          blockers: [
            blockerStatus("Probe.example.org/shop/a", {
              reason: "NotServed",
              origin: "structure:object",
            }),
          ],
        }),
      ],
    },
    "1a2b3c4 is held because Probe/shop/a needs a missing API, 0 of 1 object ready, 1 held",
  ],
  [
    "a stall does not hide observe mode",
    { objects: [objectStatus(WEB, { phase: "Stalled", mode: "observe", modeFrom: "stack" })] },
    "stalled at 1a2b3c4 because Deployment/shop/web is making no progress. No changes are applied (mode: observe)",
  ],
  [
    "a pending change in observe mode is out of sync, not rolling out",
    {
      inSync: false,
      objects: [
        objectStatus("Namespace/a"),
        objectStatus(WEB, { phase: "Pending", mode: "observe", modeFrom: "object" }),
      ],
    },
    "out of sync at 1a2b3c4, 1 object only observed",
  ],
  [
    "a held change in observe mode is not rolling out",
    { objects: [objectStatus(WEB, { phase: "DelayingChanges", mode: "observe" })] },
    "1a2b3c4 is not rolled out, 0 of 1 object ready",
  ],
  [
    "a stack in observe mode says that no changes are applied",
    { objects: [objectStatus(WEB, { mode: "observe", modeFrom: "stack" })] },
    "in sync at 1a2b3c4 (1 object). No changes are applied (mode: observe)",
  ],
  [
    "a stack in create-only mode says that existing objects are not updated",
    { objects: [objectStatus(WEB, { mode: "create-only", modeFrom: "stack" })] },
    "in sync at 1a2b3c4 (1 object). Existing objects are not updated (mode: create-only)",
  ],
  [
    "a stack with a validation error and no revision is not synced",
    { inSync: false, problems: [problem], revision: "", tip: "" },
    "not synced: 1 validation error",
  ],
  [
    "skipped objects and those with mode off are counted",
    {
      inSync: true,
      objects: [
        objectStatus("Namespace/a"),
        objectStatus(WEB, { phase: "Skipped", action: "skip" }),
        objectStatus("ConfigMap/shop/b", { phase: "Skipped", action: "skip" }),
        objectStatus("ConfigMap/shop/c", { phase: "Skipped", action: "skip", mode: "off" }),
      ],
    },
    "in sync at 1a2b3c4 (4 objects, 2 skipped, 1 off)",
  ],
  [
    "a deadlocked commit is not rolling out",
    {
      inSync: false,
      objects: [
        objectStatus(WEB, {
          phase: "DelayingChanges",
          conditions: [{ type: "Deadlock", since: "", message: "" }],
        }),
      ],
    },
    "1a2b3c4 is deadlocked, 0 of 1 object ready",
  ],
  [
    "a commit that waits for a stalled stack is held, not rolling out",
    {
      inSync: false,
      objects: [
        objectStatus(WEB, {
          phase: "DelayingChanges",
          blockers: [blockerStatus("Stack/db", { reason: "Stalled" })],
        }),
      ],
    },
    "1a2b3c4 is held, 0 of 1 object ready, 1 held",
  ],
  [
    "a skipped object is not counted as ready",
    {
      inSync: false,
      objects: [
        objectStatus("Namespace/a"),
        objectStatus("ConfigMap/shop/b", { phase: "ApplyingChanges", action: "apply" }),
        objectStatus(WEB, { phase: "Skipped", action: "skip" }),
      ],
    },
    "1a2b3c4 is rolling out, 1 of 3 objects ready, 1 skipped",
  ],
  [
    "a stack that is out of sync counts its skipped objects too",
    { inSync: false, objects: [objectStatus(WEB, { phase: "Skipped", action: "skip" })] },
    "out of sync at 1a2b3c4, 1 skipped",
  ],
])("%s", (_, stack, text) => {
  expect(describeState(stackStatus(stack)).text).toBe(text);
});
