import { describe, expect, test } from "vitest";
import { LEFT_DELETED } from "../../../../../src/core/plan/model/mode.ts";
import type { OrphanPlan } from "../../../../../src/core/plan/model/plan.ts";
import { NO_HISTORY } from "../../../../../src/core/plan/model/snapshot.ts";
import type { StepResult } from "../../../../../src/core/plan/model/step-result.ts";
import type { PassSummaryInput } from "../../../../../src/core/report/status/summary.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import {
  blockerOf,
  driftOf,
  objectPlan,
  passResultOf,
  planOf,
  resultsOf,
  writeStep,
} from "../../../../support/plan/plan-builder.ts";
import { OLD_COMMIT } from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const apiError = { code: "invalid", message: "no", retry: "after-change" } as const;
const rejectedResult: StepResult = { kind: "refused", error: apiError };
const heldPlan = objectPlan(ID, {
  phase: "DelayingChanges",
  action: "hold",
  blockers: [blockerOf("ConfigMap/shop/b")],
});
const revertPlan = objectPlan(ID, {
  action: "revert",
  drifts: [{ drift: driftOf(ID), action: "reverted" }],
  step: writeStep(ID, { why: "revert", revision: OLD_COMMIT }),
});
const changePlan = objectPlan(ID, {
  action: "apply",
  phase: "ApplyingChanges",
  appliedRevision: OLD_COMMIT,
  step: writeStep(ID),
});

/**
 * Formats each object's action and phase, each drift's class and action, the codes of the API
 * errors (`refusals`), and whether the stack is in sync.
 */
function formatStatus({ objects, drift, refusals, inSync }: StackStatus): string {
  const parts = [
    ...objects.map((each) => `${each.action} ${each.phase}`),
    ...drift.map((each) => `${each.class} ${each.action}`),
    ...refusals.map(({ code }) => `error ${code}`),
  ];
  return `${parts.join(", ")}: ${inSync ? "in sync" : "out of sync"}`;
}

describe("the status of one object", () => {
  test.each<{
    readonly title: string;
    readonly plan: typeof heldPlan;
    readonly result?: StepResult;
    readonly isPreview?: boolean;
    readonly status: string;
  }>([
    { title: "unchanged", plan: objectPlan(ID), status: "keep Ready: in sync" },
    { title: "held", plan: heldPlan, status: "hold DelayingChanges: out of sync" },
    {
      title: "stalled",
      plan: objectPlan(ID, { phase: "Stalled" }),
      status: "keep Stalled: out of sync",
    },
    {
      title: "skipped",
      plan: objectPlan(ID, { phase: "Skipped", action: "skip" }),
      status: "skip Skipped: in sync",
    },
    {
      title: "a change in a preview is pending",
      plan: changePlan,
      status: "apply ApplyingChanges: out of sync",
    },
    {
      title: "a change that was written is not rolled out yet",
      plan: changePlan,
      result: { kind: "written" },
      status: "apply ApplyingChanges: out of sync",
    },
    {
      title: "a revert in a preview is only planned",
      plan: revertPlan,
      isPreview: true,
      status: "revert Ready, changed reverted: out of sync",
    },
    {
      title: "a revert that was not sent, as in a suspended stack, leaves the drift open",
      plan: revertPlan,
      status: "revert Ready, changed open: out of sync",
    },
    {
      title: "a revert that was written leaves nothing to do",
      plan: revertPlan,
      result: { kind: "written" },
      status: "revert Ready, changed reverted: in sync",
    },
    {
      title: "a revert that conflicted is open",
      plan: revertPlan,
      result: { kind: "conflict" },
      status: "revert Ready, changed open: out of sync",
    },
    {
      title: "a rejected revert has failed",
      plan: revertPlan,
      result: rejectedResult,
      status: "revert Ready, changed failed, error invalid: out of sync",
    },
    {
      title: "a rejected dry run",
      plan: objectPlan(ID, { action: "hold", phase: "Stalled", error: apiError }),
      status: "hold Stalled, error invalid: out of sync",
    },
    {
      title: "drift that is reported but not reverted keeps the stack out of sync",
      plan: objectPlan(ID, { drifts: [{ drift: driftOf(ID), action: "observed" }] }),
      status: "keep Ready, changed observed: out of sync",
    },
    {
      title: "ignored drift leaves the stack in sync",
      plan: objectPlan(ID, { drifts: [{ drift: driftOf(ID), action: "ignored" }] }),
      status: "keep Ready, changed ignored: in sync",
    },
    {
      title: "a co-owned equal value leaves the stack in sync",
      plan: objectPlan(ID, {
        drifts: [{ drift: driftOf(ID, { class: "coowned" }), action: "observed" }],
      }),
      status: "keep Ready, coowned observed: in sync",
    },
  ])("$title: $status", ({ plan, result, isPreview, status }) => {
    const results = resultsOf(result === undefined ? {} : { [ID]: result });
    expect(
      formatStatus(summarizePass(passResultOf(planOf(plan), { results, isPreview })).status),
    ).toBe(status);
  });

  test.each<{ readonly title: string; readonly overrides: Partial<PassSummaryInput> }>([
    {
      title: "a validation error in the newest commit",
      overrides: { problems: [{ where: "a", what: "b", expected: "c" }] },
    },
    {
      title: "an error of the whole stack",
      overrides: { refusals: [{ id: "", code: "x", message: "y" }] },
    },
  ])("$title makes a stack of unchanged objects out of sync", ({ overrides }) => {
    expect(summarizePass(passResultOf(planOf(objectPlan(ID)), overrides)).status.inSync).toBe(
      false,
    );
  });

  test("appliedRevision advances after a write, but not after a conflict", () => {
    const appliedRevisions = (["written", "conflict"] as const).map((kind) => {
      const results = resultsOf({ [ID]: { kind } });
      const { status } = summarizePass(passResultOf(planOf(changePlan), { results }));
      return status.objects[0]?.appliedRevision;
    });
    expect(appliedRevisions).toEqual([planOf().revision, OLD_COMMIT]);
  });

  test.each([
    [ID, "0a1b", "0a1b"],
    ["Secret/shop/a", "secret-0a1b", "secret-0a1b"],
    ["Secret/shop/a", "0a1b", undefined],
  ])(
    "the deleted %s with digest %s has the digest %s in its status",
    (id, appliedDigest, shown) => {
      const plan = objectPlan(id, {
        mode: LEFT_DELETED,
        nextHistory: { ...NO_HISTORY, appliedDigest },
      });
      expect(summarizePass(passResultOf(planOf(plan))).status.objects[0]?.appliedDigest).toBe(
        shown,
      );
    },
  );

  test("a revert that conflicted is left for the next pass to report", () => {
    const reported = (["written", "conflict", "skipped"] as const).map((kind) => {
      const results = resultsOf({ [ID]: { kind } });
      return summarizePass(passResultOf(planOf(revertPlan), { results })).drift.length;
    });
    expect(reported).toEqual([1, 0, 0]);
  });

  test("a revert is reported as open from its third conflict on", () => {
    const results = resultsOf({ [ID]: { kind: "conflict" } });
    const reported = [2, 3].map((conflictCount) => {
      const plan = planOf({
        ...revertPlan,
        nextHistory: { ...NO_HISTORY, conflictCount },
      });
      return summarizePass(passResultOf(plan, { results })).drift.map(({ action }) => action);
    });
    expect(reported).toEqual([[], ["open"]]);
  });

  test("an object that could not be checked is out of sync, and keeps its open drift", () => {
    const results = resultsOf({ [ID]: { kind: "conflict" } });
    const { status: previous } = summarizePass(passResultOf(planOf(revertPlan), { results }));
    const uncheckedPlan = planOf(objectPlan(ID, { isDriftUnknown: true }));
    const { status } = summarizePass(passResultOf(uncheckedPlan, { previous }));
    expect(status.inSync).toBe(false);
    expect(status.drift).toEqual(previous.drift);
    expect(summarizePass(passResultOf(uncheckedPlan)).status.inSync).toBe(false);
  });
});

describe("the since time of blockers and conditions", () => {
  const early = "2026-01-01T00:00:00.000Z";
  const late = "2026-01-02T00:00:00.000Z";

  function sinceOf(before: typeof heldPlan, now: typeof heldPlan): readonly string[] {
    const { status: previous } = summarizePass(passResultOf(planOf(before), { now: early }));
    const { status } = summarizePass(passResultOf(planOf(now), { previous, now: late }));
    const [object] = status.objects;
    return [...(object?.blockers ?? []), ...(object?.conditions ?? [])].map(({ since }) => since);
  }

  const healthUnknown = { type: "HealthUnknown", message: "m" } as const;

  test.each([
    { title: "is kept for the same blocker", before: heldPlan, now: heldPlan, since: [early] },
    {
      title: "is kept when the observed value changes",
      before: heldPlan,
      now: { ...heldPlan, blockers: [blockerOf("ConfigMap/shop/b", { have: "2 of 3" })] },
      since: [early],
    },
    {
      title: "is reset for another reason",
      before: heldPlan,
      now: { ...heldPlan, blockers: [blockerOf("ConfigMap/shop/b", { reason: "NotReady" })] },
      since: [late],
    },
    {
      title: "is reset for another target",
      before: heldPlan,
      now: { ...heldPlan, blockers: [blockerOf("ConfigMap/shop/c")] },
      since: [late],
    },
    {
      title: "is kept when a condition's message changes",
      before: objectPlan(ID, { conditions: [healthUnknown] }),
      now: objectPlan(ID, { conditions: [{ ...healthUnknown, message: "n" }] }),
      since: [early],
    },
  ])("$title", ({ before, now, since }) => {
    expect(sinceOf(before, now)).toEqual(since);
  });

  test("a second pass with the same facts gives an equal status", () => {
    const first = summarizePass(passResultOf(planOf(heldPlan), { now: early })).status;
    const second = summarizePass(
      passResultOf(planOf(heldPlan), { previous: first, now: late }),
    ).status;
    expect(second).toEqual(first);
  });
});

test("the status and the reported drift contain no Secret values", () => {
  const id = "Secret/shop/a";
  const drift = driftOf(id, { desired: "aHVudGVy", live: "aHVudGVyMg==" });
  const plan = objectPlan(id, { drifts: [{ drift, action: "observed" }] });
  const { status, drift: reported } = summarizePass(passResultOf(planOf(plan)));
  const text = JSON.stringify([status, reported]);
  expect(text).not.toContain("aHVudGVy");
});

test.each<{ readonly action: OrphanPlan["action"]; readonly inSync: boolean }>([
  { action: "prune", inSync: false },
  { action: "hold", inSync: false },
  { action: "keep", inSync: true },
])(
  "an orphan with the action $action is listed with its reason; in sync: $inSync",
  ({ action, inSync }) => {
    const ref = { id: heldPlan.ref.id, apiVersion: "v1" };
    const defaults = { blockingStacks: [], requeueAtMs: undefined, step: undefined };
    const orphans = [{ ref, action, reason: "gone from Git", ...defaults }];
    const { status } = summarizePass(passResultOf({ ...planOf(), orphans }));
    expect(status.orphans).toEqual([{ id: ID, action, reason: "gone from Git" }]);
    expect(status.inSync).toBe(inSync);
  },
);

test("a change in a suspended stack stays Pending", () => {
  const suspension = { reason: "freeze", until: "", since: "2026-01-01T00:00:00Z" };
  const { status } = summarizePass(passResultOf(planOf(changePlan), { suspension }));
  expect(status.objects.map(({ phase }) => phase)).toEqual(["Pending"]);
});

test.each([
  ["StateUnchecked", "Stalled"],
  ["Held", "DelayingChanges"],
])("an object that had stalled, and is held by a state that is %s, is %s", (code, phase) => {
  const stalled = planOf(objectPlan(ID, { phase: "Stalled" }));
  const { status: previous } = summarizePass(passResultOf(stalled));
  const held = planOf({ ...heldPlan, blockers: [blockerOf(ID, { reason: "StaleState" })] });
  const { status } = summarizePass(passResultOf(held, { previous, staleState: { code } }));
  expect(status.objects[0]?.phase).toBe(phase);
});
