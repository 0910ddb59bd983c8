import type { Drift } from "../../../src/core/drift/drift.ts";
import type { ObjectKey } from "../../../src/core/model/object/object-id.ts";
import type { ObjectPlan, Plan, WriteStep } from "../../../src/core/plan/model/plan.ts";
import { NO_HISTORY } from "../../../src/core/plan/model/snapshot.ts";
import type { StepResult } from "../../../src/core/plan/model/step-result.ts";
import { emptyStatus } from "../../../src/core/report/status/empty-status.ts";
import type { PassSummaryInput } from "../../../src/core/report/status/summary.ts";
import type { Blocker } from "../../../src/core/rollout/verdict.ts";
import { idFrom } from "./graph-builders.ts";
import { keyFrom, NEW_COMMIT } from "./snapshot-builder.ts";

/** A plan without queries, for the active commit of test snapshots (`NEW_COMMIT`). */
export function planOf(...objects: readonly ObjectPlan[]): Plan {
  return {
    revision: NEW_COMMIT,
    queries: [],
    objects,
    active: objects,
    forgotten: [],
    orphans: [],
    warnings: [],
    externalTargets: [],
    requeueAtMs: undefined,
  };
}

/** The plan of a `Ready` object in tier 0 that was applied at `NEW_COMMIT` and needs no write. */
export function objectPlan(id: string, overrides: Partial<ObjectPlan> = {}): ObjectPlan {
  return {
    ref: { id: idFrom(id), apiVersion: "v1" },
    tier: 0,
    phase: "Ready",
    action: "keep",
    blockers: [],
    conditions: [],
    drifts: [],
    version: { declared: undefined, running: [] },
    appliedRevision: NEW_COMMIT,
    takesOver: [],
    error: undefined,
    cause: undefined,
    mode: { mode: "enforce", origin: "stack" },
    skip: undefined,
    step: undefined,
    acknowledge: undefined,
    revertedChanges: [],
    unenforced: new Map(),
    waitsForNextPass: false,
    isDriftUnknown: false,
    requeueAtMs: undefined,
    nextHistory: NO_HISTORY,
    ...overrides,
  };
}

/** A step that applies a pending change to a live object. Its desired hash is the string `hash`. */
export function writeStep(id: string, overrides: Partial<WriteStep> = {}): WriteStep {
  const { name, namespace, kind } = idFrom(id);
  const live = {
    apiVersion: "v1",
    kind,
    metadata: { name, namespace, uid: `uid-${name}`, resourceVersion: "1" },
  };
  const desired = { apiVersion: "v1", kind, metadata: { name, namespace } };
  return {
    ref: { id: idFrom(id), apiVersion: "v1" },
    why: "change",
    desired,
    expected: desired,
    desiredHash: "hash",
    revision: NEW_COMMIT,
    live,
    transfer: [],
    releases: [],
    retainedFields: [],
    after: [],
    restartsFor: [],
    ...overrides,
  };
}

export function blockerOf(to: string, overrides: Partial<Blocker> = {}): Blocker {
  return {
    to: idFrom(to),
    gate: "exists",
    origin: "test",
    reason: "TargetNotFound",
    want: "exists",
    have: "nothing",
    ...overrides,
  };
}

/** Drift of `/data/x`, which kubectl changed from `1` to `9`. */
export function driftOf(id: string, overrides: Partial<Drift> = {}): Drift {
  return {
    id: idFrom(id),
    class: "changed",
    path: "/data/x",
    desired: "1",
    live: "9",
    manager: "kubectl-edit",
    operation: "Update",
    at: "2026-01-01T00:00:00Z",
    attribution: "recorded",
    sharedWith: [],
    ...overrides,
  };
}

/**
 * The result of a first pass of the stack `shop`, without writes, skipped files (`leftOut`) or
 * stack-level errors (`refusals`).
 */
export function passResultOf(
  plan: Plan,
  overrides: Partial<PassSummaryInput> = {},
): PassSummaryInput {
  return {
    plan,
    results: new Map(),
    previous: emptyStatus("shop"),
    tip: plan.revision,
    problems: [],
    warnings: [],
    leftOut: [],
    refusals: [],
    fights: [],
    cycles: [],
    writes: 0,
    now: "2026-01-02T00:00:00.000Z",
    ...overrides,
  };
}

/** Converts a record keyed by object id to a map keyed by object key. */
export function resultsOf<Result extends StepResult>(
  resultsById: Readonly<Record<string, Result>>,
): ReadonlyMap<ObjectKey, Result> {
  return new Map(Object.entries(resultsById).map(([id, result]) => [keyFrom(id), result]));
}
