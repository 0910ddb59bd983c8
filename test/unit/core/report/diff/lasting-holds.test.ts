import { expect, test } from "vitest";
import { findLastingHolds } from "../../../../../src/core/report/diff/lasting-holds.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

const [API, DB] = ["Deployment.apps/shop/api", "StatefulSet.apps/shop/db"];

test.each([
  ["VersionOutOfRange", { action: "keep", phase: "Ready" }, true],
  ["VersionOutOfRange", { action: "apply", phase: "ApplyingChanges" }, false],
  ["Stalled", { action: "keep", phase: "Stalled" }, true],
  ["Stalled", { action: "hold", phase: "DelayingChanges" }, false],
  ["NotReady", { action: "keep", phase: "ApplyingChanges" }, false],
  ["TargetNotApplied", { action: "skip", phase: "Skipped" }, true],
  ["VersionAhead", "outside", true],
  ["VersionAhead", "changing", false],
  ["TargetNotFound", "outside", true],
  ["RollingOut", "outside", false],
] as const)("a hold with %s for the target %j lasts: %s", (reason, target, isLasting) => {
  const blockers = [blockerStatus(DB, { reason })];
  const plans = [
    stackStatus({ objects: [objectStatus(API, { action: "hold", blockers })] }),
    stackStatus({
      objects: typeof target === "string" ? [] : [objectStatus(DB, target)],
    }),
  ];
  const holds = findLastingHolds(plans, () => target === "changing");
  expect(holds.map(({ id }) => id)).toEqual(isLasting ? [API] : []);
});
