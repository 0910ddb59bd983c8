import { describe, expect, test } from "vitest";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import {
  NO_HISTORY,
  type ObjectHistory,
  type WriteError,
} from "../../../../src/core/plan/model/snapshot.ts";
import type { StepResult } from "../../../../src/core/plan/model/step-result.ts";
import { historyAfterPass } from "../../../support/plan/full-pass.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { objectPlan, planOf, resultsOf, writeStep } from "../../../support/plan/plan-builder.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW_COMMIT,
  NOW_MS,
  snapshotOf,
} from "../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const FAR_FUTURE_MS = 9e9;
const a = manifest(ID);
const b = manifest("ConfigMap/shop/b", { after: `${ID}@exists` });

// `retry` is when a retry can succeed: after a wait, after the user changes something, or never.
function writeErrorOf(retry: WriteError["retry"]): WriteError {
  return { code: "code", message: "no", retry };
}

function rejectionWithAttempts(
  attempts: number,
  desiredHash = "hash",
): NonNullable<ObjectHistory["refused"]> {
  return { desiredHash, error: writeErrorOf("after-wait"), attempts, retryAtMs: NOW_MS };
}

/** The history of `a` after its step had this result. */
function historyAfterStep(
  result: StepResult & { readonly object?: ReturnType<typeof appliedAt> },
  before: Partial<ObjectHistory> = {},
): ObjectHistory | undefined {
  const history = historyOf({ [ID]: before });
  const nextHistory = { ...NO_HISTORY, ...before };
  const plan = planOf(objectPlan(ID, { step: writeStep(ID), nextHistory }));
  return historyAfterPass(plan, resultsOf({ [ID]: result }), snapshotOf({ git: [a], history })).get(
    keyFrom(ID),
  );
}

describe("the backoff of a rejected write", () => {
  test.each<{
    readonly retry: WriteError["retry"];
    readonly rejectionCount: number;
    readonly seconds: number;
  }>([
    { retry: "after-wait", rejectionCount: 0, seconds: 1 },
    { retry: "after-wait", rejectionCount: 1, seconds: 2 },
    { retry: "after-wait", rejectionCount: 5, seconds: 32 },
    { retry: "after-wait", rejectionCount: 6, seconds: 60 },
    { retry: "after-wait", rejectionCount: 2000, seconds: 60 },
    { retry: "after-change", rejectionCount: 0, seconds: 30 },
    { retry: "after-change", rejectionCount: 4, seconds: 480 },
    { retry: "after-change", rejectionCount: 5, seconds: 600 },
    { retry: "never", rejectionCount: 0, seconds: 600 },
    { retry: "never", rejectionCount: 3, seconds: 600 },
  ])(
    "an error with retry $retry after $rejectionCount rejections waits $seconds s",
    ({ retry, rejectionCount, seconds }) => {
      const writeError = writeErrorOf(retry);
      const previousRejection =
        rejectionCount === 0 ? undefined : rejectionWithAttempts(rejectionCount);
      expect(
        historyAfterStep({ kind: "refused", error: writeError }, { refused: previousRejection })
          ?.refused,
      ).toEqual({
        desiredHash: "hash",
        error: writeError,
        attempts: rejectionCount + 1,
        retryAtMs: NOW_MS + seconds * 1_000,
      });
    },
  );

  test("starts again when the desired object changes", () => {
    const refused = rejectionWithAttempts(5, "another");
    const nextHistory = historyAfterStep(
      { kind: "refused", error: writeErrorOf("after-wait") },
      { refused },
    );
    expect(nextHistory?.refused).toMatchObject({ attempts: 1, retryAtMs: NOW_MS + 1_000 });
  });
});

describe("the backoff of a rejected dry run", () => {
  const outcome = writeErrorOf("after-change");
  const preflight = { desiredHash: "hash", outcome };

  function rejectionAfterDryRun(
    before: Partial<ObjectHistory>,
    latestPreflight: ObjectHistory["preflight"],
  ): unknown {
    const history = historyOf({ [ID]: before });
    const nextHistory = { ...NO_HISTORY, ...before, preflight: latestPreflight };
    const plan = planOf(objectPlan(ID, { nextHistory, error: outcome }));
    const snapshot = snapshotOf({ git: [a], history });
    return historyAfterPass(plan, new Map(), snapshot).get(keyFrom(ID))?.refused;
  }

  test("starts at the same delay as for a rejected write", () => {
    expect(rejectionAfterDryRun({}, preflight)).toMatchObject({
      attempts: 1,
      retryAtMs: NOW_MS + 30_000,
    });
  });

  test("doubles when a later dry run is rejected too", () => {
    // Dry runs are compared by reference, so the copy stands for an earlier one.
    const before = { preflight: { ...preflight }, refused: rejectionWithAttempts(1) };
    expect(rejectionAfterDryRun(before, preflight)).toMatchObject({
      attempts: 2,
      retryAtMs: NOW_MS + 60_000,
    });
  });

  test("does not grow without a new dry run", () => {
    const before = { preflight, refused: rejectionWithAttempts(1) };
    expect(rejectionAfterDryRun(before, preflight)).toEqual(rejectionWithAttempts(1));
  });

  test("is absent after a dry run that passed", () => {
    expect(rejectionAfterDryRun({}, { desiredHash: "hash", outcome: "passed" })).toBeUndefined();
  });
});

describe("the history after a write", () => {
  const object = appliedAt(a, NEW_COMMIT);

  test("after a successful write, the owned values count as verified and the error is cleared", () => {
    const before = {
      refused: rejectionWithAttempts(3),
      progress: { fingerprint: "f", sinceMs: 1 },
    };
    expect(historyAfterStep({ kind: "written", object }, before)).toMatchObject({
      verified: { desiredHash: "hash" },
      uid: uidOf(object),
      appliedRevision: NEW_COMMIT,
      refused: undefined,
      progress: undefined,
    });
  });

  test.each<{ readonly result: StepResult; readonly conflictCount: number }>([
    { result: { kind: "conflict" }, conflictCount: 3 },
    { result: { kind: "skipped" }, conflictCount: 2 },
  ])(
    "after the result $result.kind, the uid and applied revision are kept, and only a conflict is counted",
    ({ result, conflictCount }) => {
      const before: Partial<ObjectHistory> = {
        uid: "u",
        appliedRevision: "before",
        conflictCount: 2,
      };
      expect(historyAfterStep(result, before)).toEqual({
        ...NO_HISTORY,
        ...before,
        conflictCount,
      });
    },
  );

  test("a write or a completed drift check resets the count of conflicts", () => {
    const nextHistory = { ...NO_HISTORY, conflictCount: 2 };
    const snapshot = snapshotOf({ git: [a] });
    function conflictCountAfter(isDriftUnknown: boolean): number | undefined {
      const plan = planOf(objectPlan(ID, { nextHistory, isDriftUnknown }));
      return historyAfterPass(plan, new Map(), snapshot).get(keyFrom(ID))?.conflictCount;
    }
    expect(historyAfterStep({ kind: "written", object }, { conflictCount: 2 })).toMatchObject({
      conflictCount: 0,
    });
    expect([conflictCountAfter(true), conflictCountAfter(false)]).toEqual([3, 0]);
  });
});

test("if the delete of a recreate is rejected, the backoff records that error, not the update's", () => {
  const writeError = writeErrorOf("after-change");
  const immutable = { ...writeError, code: "immutable" };
  const nextHistory = { ...NO_HISTORY, preflight: { desiredHash: "hash", outcome: immutable } };
  const step = { ...writeStep(ID), why: "recreate" } as const;
  const results = resultsOf({ [ID]: { kind: "refused", error: writeError } });
  const after = historyAfterPass(
    planOf(objectPlan(ID, { step, nextHistory })),
    results,
    snapshotOf({ git: [a] }),
  );
  expect(after.get(keyFrom(ID))?.refused).toMatchObject({
    error: writeError,
    retryAtMs: NOW_MS + 30_000,
  });
});

describe("a rejection that a target's write may fix", () => {
  const refused = { ...rejectionWithAttempts(3), retryAtMs: FAR_FUTURE_MS };
  const DEPENDENT_ID = "ConfigMap/shop/b";
  const history = historyOf({ [DEPENDENT_ID]: { refused } });
  const plan = planOf(
    objectPlan(ID, { step: writeStep(ID) }),
    objectPlan(DEPENDENT_ID, { nextHistory: { ...NO_HISTORY, refused } }),
  );

  // The dependent's write was rejected. A retry time of 0 means that it is retried at once.
  test.each<{ readonly result: StepResult; readonly retryAtMs: number }>([
    { result: { kind: "written" }, retryAtMs: 0 },
    { result: { kind: "conflict" }, retryAtMs: FAR_FUTURE_MS },
    { result: { kind: "refused", error: writeErrorOf("after-wait") }, retryAtMs: FAR_FUTURE_MS },
  ])(
    "if the target's result is $result.kind, the retry time is $retryAtMs",
    ({ result, retryAtMs }) => {
      const snapshot = snapshotOf({ git: [a, b], history });
      const nextHistory = historyAfterPass(plan, resultsOf({ [ID]: result }), snapshot);
      expect(nextHistory.get(keyFrom(DEPENDENT_ID))?.refused).toEqual({ ...refused, retryAtMs });
    },
  );
});
