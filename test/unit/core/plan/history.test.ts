import { describe, expect, test } from "vitest";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import {
  NO_HISTORY,
  type ObjectHistory,
  type WriteError,
} from "../../../../src/core/plan/model/snapshot.ts";
import type { StepResult } from "../../../../src/core/report/status/summary.ts";
import { learnOutcomes } from "../../../support/plan/full-pass.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { objectPlan, planOf, resultsOf, writeStep } from "../../../support/plan/plan-builder.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW,
  NOW_MS,
  snapshotOf,
} from "../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const a = manifest(ID);
const b = manifest("ConfigMap/shop/b", { after: `${ID}@exists` });

function refusalOf(retry: WriteError["retry"]): WriteError {
  return { code: "code", message: "no", retry };
}

function refusedAt(attempts: number, desiredHash = "hash"): NonNullable<ObjectHistory["refused"]> {
  return { desiredHash, error: refusalOf("after-wait"), attempts, retryAtMs: NOW_MS };
}

/** The history of `a` after its step had this result. */
function learnt(
  result: StepResult & { readonly object?: ReturnType<typeof appliedAt> },
  before: Partial<ObjectHistory> = {},
): ObjectHistory | undefined {
  const history = historyOf({ [ID]: before });
  const learned = { ...NO_HISTORY, ...before };
  const plan = planOf(objectPlan(ID, { step: writeStep(ID), nextHistory: learned }));
  return learnOutcomes(plan, resultsOf({ [ID]: result }), snapshotOf({ git: [a], history })).get(
    keyFrom(ID),
  );
}

describe("the backoff of a rejected write", () => {
  test.each<{
    readonly retry: WriteError["retry"];
    readonly before: number;
    readonly seconds: number;
  }>([
    { retry: "after-wait", before: 0, seconds: 1 },
    { retry: "after-wait", before: 1, seconds: 2 },
    { retry: "after-wait", before: 5, seconds: 32 },
    { retry: "after-wait", before: 6, seconds: 60 },
    { retry: "after-wait", before: 2000, seconds: 60 },
    { retry: "after-change", before: 0, seconds: 30 },
    { retry: "after-change", before: 4, seconds: 480 },
    { retry: "after-change", before: 5, seconds: 600 },
    { retry: "never", before: 0, seconds: 600 },
    { retry: "never", before: 3, seconds: 600 },
  ])(
    "an error with retry $retry after $before rejections waits $seconds s",
    ({ retry, before, seconds }) => {
      const refusal = refusalOf(retry);
      const known = before === 0 ? undefined : refusedAt(before);
      expect(learnt({ kind: "refused", error: refusal }, { refused: known })?.refused).toEqual({
        desiredHash: "hash",
        error: refusal,
        attempts: before + 1,
        retryAtMs: NOW_MS + seconds * 1_000,
      });
    },
  );

  test("starts again when the desired object changes", () => {
    const refused = refusedAt(5, "another");
    const learned = learnt({ kind: "refused", error: refusalOf("after-wait") }, { refused });
    expect(learned?.refused).toMatchObject({ attempts: 1, retryAtMs: NOW_MS + 1_000 });
  });
});

describe("the backoff of a rejected dry run", () => {
  const outcome = refusalOf("after-change");
  const preflight = { desiredHash: "hash", outcome };

  function learntFrom(before: Partial<ObjectHistory>, now: ObjectHistory["preflight"]): unknown {
    const history = historyOf({ [ID]: before });
    const learned = { ...NO_HISTORY, ...before, preflight: now };
    const plan = planOf(objectPlan(ID, { nextHistory: learned, error: outcome }));
    const snapshot = snapshotOf({ git: [a], history });
    return learnOutcomes(plan, new Map(), snapshot).get(keyFrom(ID))?.refused;
  }

  test("starts at the same delay as for a rejected write", () => {
    expect(learntFrom({}, preflight)).toMatchObject({ attempts: 1, retryAtMs: NOW_MS + 30_000 });
  });

  test("doubles when a later dry run is rejected too", () => {
    const before = { preflight: { ...preflight }, refused: refusedAt(1) };
    expect(learntFrom(before, preflight)).toMatchObject({
      attempts: 2,
      retryAtMs: NOW_MS + 60_000,
    });
  });

  test("does not grow without a new dry run", () => {
    const before = { preflight, refused: refusedAt(1) };
    expect(learntFrom(before, preflight)).toEqual(refusedAt(1));
  });

  test("is absent after a dry run that passed", () => {
    expect(learntFrom({}, { desiredHash: "hash", outcome: "passed" })).toBeUndefined();
  });
});

describe("the history after a write", () => {
  const object = appliedAt(a, NEW);

  test("after a successful write, the owned values count as verified and the error is cleared", () => {
    const before = { refused: refusedAt(3), progress: { fingerprint: "f", sinceMs: 1 } };
    expect(learnt({ kind: "written", object }, before)).toMatchObject({
      verified: { desiredHash: "hash" },
      uid: uidOf(object),
      appliedRevision: NEW,
      refused: undefined,
      progress: undefined,
    });
  });

  test.each<{ readonly result: StepResult; readonly conflictCount: number }>([
    { result: { kind: "conflict" }, conflictCount: 3 },
    { result: { kind: "skipped" }, conflictCount: 2 },
  ])(
    "after the result $result.kind, the observations are kept, and only a conflict is counted",
    ({ result, conflictCount: lostRaces }) => {
      const before: Partial<ObjectHistory> = {
        uid: "u",
        appliedRevision: "before",
        conflictCount: 2,
      };
      expect(learnt(result, before)).toEqual({
        ...NO_HISTORY,
        ...before,
        conflictCount: lostRaces,
      });
    },
  );

  test("a write or a completed drift check resets the count of conflicts", () => {
    const learned = { ...NO_HISTORY, conflictCount: 2 };
    const snapshot = snapshotOf({ git: [a] });
    function racesAfter(isUnsettled: boolean): number | undefined {
      const plan = planOf(objectPlan(ID, { nextHistory: learned, isDriftUnknown: isUnsettled }));
      return learnOutcomes(plan, new Map(), snapshot).get(keyFrom(ID))?.conflictCount;
    }
    expect(learnt({ kind: "written", object }, { conflictCount: 2 })).toMatchObject({
      conflictCount: 0,
    });
    expect([racesAfter(true), racesAfter(false)]).toEqual([3, 0]);
  });
});

test("a rejected delete for a recreate backs off with its own error, not that of the update", () => {
  const refusal = refusalOf("after-change");
  const immutable = { ...refusal, code: "immutable" };
  const learned = { ...NO_HISTORY, preflight: { desiredHash: "hash", outcome: immutable } };
  const step = { ...writeStep(ID), why: "recreate" } as const;
  const results = resultsOf({ [ID]: { kind: "refused", error: refusal } });
  const after = learnOutcomes(
    planOf(objectPlan(ID, { step, nextHistory: learned })),
    results,
    snapshotOf({ git: [a] }),
  );
  expect(after.get(keyFrom(ID))?.refused).toMatchObject({
    error: refusal,
    retryAtMs: NOW_MS + 30_000,
  });
});

describe("a rejection that a target's write may fix", () => {
  const refused = { ...refusedAt(3), retryAtMs: 9e9 };
  const B = "ConfigMap/shop/b";
  const history = historyOf({ [B]: { refused } });
  const plan = planOf(
    objectPlan(ID, { step: writeStep(ID) }),
    objectPlan(B, { nextHistory: { ...NO_HISTORY, refused } }),
  );

  test.each<{ readonly result: StepResult; readonly retryAtMs: number }>([
    { result: { kind: "written" }, retryAtMs: 0 },
    { result: { kind: "conflict" }, retryAtMs: 9e9 },
    { result: { kind: "refused", error: refusalOf("after-wait") }, retryAtMs: 9e9 },
  ])(
    "if the target's result is $result.kind, the retry time is $retryAtMs",
    ({ result, retryAtMs }) => {
      const snapshot = snapshotOf({ git: [a, b], history });
      const learned = learnOutcomes(plan, resultsOf({ [ID]: result }), snapshot);
      expect(learned.get(keyFrom(B))?.refused).toEqual({ ...refused, retryAtMs });
    },
  );
});
