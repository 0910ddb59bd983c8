import { expect, test } from "vitest";
import type {
  ObjectStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../test/support/documents/status-builder.ts";
import { findEvents } from "../../../src/demo/events.ts";

const DB = "Deployment.apps/shop/db";
const API = "Deployment.apps/shop/api";
const NEXT_REVISION = "5d6e7f8a9b0c1d2e3f4a5d6e7f8a9b0c1d2e3f4a";

function summarize(previous: StackStatus | undefined, next: StackStatus): readonly string[] {
  return findEvents(previous, next).map(({ label, text }) => `${label}: ${text}`);
}

function db(overrides: Partial<ObjectStatus> = {}): ObjectStatus {
  return objectStatus(DB, { version: { declared: "2.0.0", running: ["1.0.0"] }, ...overrides });
}

function api(overrides: Partial<ObjectStatus> = {}): ObjectStatus {
  return objectStatus(API, {
    tier: 1,
    version: { declared: "2.0.0", running: ["1.0.0"] },
    ...overrides,
  });
}

const beforeUpgrade = stackStatus({
  objects: [
    db({ version: { declared: "1.0.0", running: ["1.0.0"] } }),
    api({ version: { declared: "1.0.0", running: ["1.0.0"] } }),
  ],
});
const versionBlocker = blockerStatus(DB, { want: "2.0.0", have: "1.0.0" });
const dbUpgrading = stackStatus({
  revision: NEXT_REVISION,
  objects: [
    db({ phase: "ApplyingChanges", appliedRevision: NEXT_REVISION }),
    api({ phase: "DelayingChanges", blockers: [versionBlocker] }),
  ],
});
const apiUpgrading = stackStatus({
  revision: NEXT_REVISION,
  objects: [
    db({ appliedRevision: NEXT_REVISION, version: { declared: "2.0.0", running: ["2.0.0"] } }),
    api({ phase: "ApplyingChanges", appliedRevision: NEXT_REVISION }),
  ],
});
const afterUpgrade = stackStatus({
  revision: NEXT_REVISION,
  objects: apiUpgrading.objects.map((each) => ({
    ...each,
    phase: "Ready",
    version: { declared: "2.0.0", running: ["2.0.0"] },
  })),
});

test("an upgrade prints causes before effects, and each wait once", () => {
  const steps = [
    beforeUpgrade,
    dbUpgrading,
    { ...dbUpgrading, writes: 5 },
    apiUpgrading,
    afterUpgrade,
  ];
  expect(steps.slice(1).map((step, index) => summarize(steps[index], step))).toEqual([
    [
      "applied: Deployment/shop/db 1.0.0 → 2.0.0",
      "held: Deployment/shop/api waits for Deployment/shop/db, which runs 1.0.0 and must reach 2.0.0 first",
    ],
    [],
    ["running: Deployment/shop/db 2.0.0", "applied: Deployment/shop/api 1.0.0 → 2.0.0"],
    ["running: Deployment/shop/api 2.0.0", "in sync: at 5d6e7f8, 2 objects"],
  ]);
});

test("an install prints objects that change together on one line per tier", () => {
  const objects = [
    objectStatus("Namespace/shop", { phase: "ApplyingChanges" }),
    objectStatus("Namespace/elastic", { phase: "ApplyingChanges" }),
    objectStatus("ConfigMap/shop/settings", { tier: 1, phase: "ApplyingChanges" }),
    objectStatus(API, {
      tier: 2,
      phase: "Pending",
      appliedRevision: "",
      blockers: [versionBlocker],
    }),
  ];
  expect(summarize(undefined, stackStatus({ objects }))).toEqual([
    "applied: Namespace/shop, Namespace/elastic",
    "applied: ConfigMap/shop/settings",
    "held: Deployment/shop/api waits for Deployment/shop/db, which runs 1.0.0 and must reach 2.0.0 first",
  ]);
});

test("drift is printed once, and a stall with its reason", () => {
  const drifted = { ...afterUpgrade, drift: [driftStatus(DB)] };
  expect(summarize(afterUpgrade, drifted)).toEqual([
    "drift: Deployment/shop/db: kubectl-edit changed spec.replicas from 3 to 5. Reverted",
  ]);
  expect(summarize(drifted, { ...drifted, writes: 9 })).toEqual([]);
  const cause = { pod: "api-1", reason: "ImagePullBackOff", message: "" };
  const stalled = stackStatus({
    ...afterUpgrade,
    inSync: false,
    objects: [api({ phase: "Stalled", appliedRevision: NEXT_REVISION, cause })],
  });
  expect(summarize(afterUpgrade, stalled)).toEqual([
    "stalled: Deployment/shop/api cannot pull image (ImagePullBackOff)",
  ]);
});

test("an object that is held for its own sake does not wait for itself", () => {
  const blockers = [
    blockerStatus(DB, { origin: "structure:object", reason: "Unreadable", have: "" }),
  ];
  const next = stackStatus({ objects: [db({ phase: "DelayingChanges", blockers })] });
  expect(summarize(beforeUpgrade, next)).toEqual([
    "held: Deployment/shop/db is held because it could not be read",
  ]);
});
