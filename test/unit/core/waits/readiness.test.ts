import { expect, test } from "vitest";
import type { StackConfig } from "../../../../src/core/config/agent-config.ts";
import { emptyStatus } from "../../../../src/core/report/status/empty-status.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import { isReady } from "../../../../src/core/waits/readiness.ts";
import { recordOfStatus } from "../../../../src/core/waits/record.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

const { config } = openFakeStack().reconciler.setup;
const id = { group: "helm.toolkit.fluxcd.io", kind: "HelmRelease", namespace: "a", name: "db" };
const tool = { name: "flux", id, prunesOnRemoval: true } as const;
const parent = { name: "prod", lineage: ["prod"], file: "db.yaml", sharesCommit: true, tool };

const CRASHING = {
  id: "StatefulSet.apps/a/db",
  tier: 0,
  phase: "Stalled",
  action: "keep",
  conditions: [],
  version: { declared: null, running: [] },
  blockers: [],
  appliedRevision: "c1",
} as const;

const FAILED = {
  number: 1,
  trigger: "commit",
  commit: "c1",
  subject: "",
  author: "",
  start: "",
  outcome: "failed",
  versions: [],
} as const;
const FAILED_LATE = { ...FAILED, failedLate: true } as const;

test.each<[string, boolean, RolloutRecord, Partial<StackConfig["gates"]>]>([
  ["during its upgrade", false, FAILED, {}],
  ["after its upgrade", true, FAILED_LATE, {}],
  ["with disableWait", true, FAILED, { startsPostHooksAtOnce: true }],
  ["after its upgrade, with stableFor", false, FAILED_LATE, { stableFor: 1_000 }],
])("a HelmRelease that crashes %s is ready for Flux: %s", (_, expected, newestRollout, gates) => {
  const progress = { revision: "c1", tip: "c1", rollout: "incomplete" } as const;
  const release = { ...config, parent, gates: { ...config.gates, ...gates } };
  const status = { ...emptyStatus("db"), ...progress, objects: [CRASHING] };
  const stack = { ...recordOfStatus(release, "elsewhere", status), rollouts: [newestRollout] };
  expect(isReady(stack)).toBe(expected);
});
