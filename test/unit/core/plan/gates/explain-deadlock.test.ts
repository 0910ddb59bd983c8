import { expect, test } from "vitest";
import {
  explainDeadlock,
  type PermanentWait,
} from "../../../../../src/core/plan/gates/deadlock-advice.ts";
import { idFrom } from "../../../../support/plan/graph-builders.ts";

function permanentWait(
  from: string,
  to: string,
  overrides: Partial<PermanentWait> = {},
): PermanentWait {
  return {
    dependent: idFrom(`ConfigMap/shop/${from}`),
    target: idFrom(`ConfigMap/shop/${to}`),
    gate: "rolled-out",
    origin: "association:spec.ref",
    reason: "TargetNotApplied",
    isReverse: false,
    otherGateCount: 0,
    ...overrides,
  };
}

/** The wait of a target's downgrade for its own dependent, which reverses the usual direction. */
const DOWNGRADE_WAIT = { reason: "VersionAhead", gate: "lockstep", isReverse: true } as const;
const WAVE = "annotation:argocd.argoproj.io/sync-wave";
const AFTER = "annotation:lockstep.dev/after";

test.each<{ readonly cycle: readonly PermanentWait[]; readonly advice: string }>([
  {
    cycle: [permanentWait("a", "b"), permanentWait("b", "a", DOWNGRADE_WAIT)],
    advice: "add ConfigMap/shop/b@none to lockstep.dev/after of ConfigMap/shop/a",
  },
  {
    cycle: [
      permanentWait("a", "b"),
      permanentWait("b", "c", { origin: WAVE }),
      permanentWait("c", "a", DOWNGRADE_WAIT),
    ],
    advice:
      "change argocd.argoproj.io/sync-wave of ConfigMap/shop/b, so that it no longer comes after ConfigMap/shop/c",
  },
  {
    cycle: [
      permanentWait("a", "b", { origin: WAVE }),
      permanentWait("b", "c", { origin: AFTER }),
      permanentWait("c", "a", DOWNGRADE_WAIT),
    ],
    advice: "remove or relax ConfigMap/shop/c in lockstep.dev/after of ConfigMap/shop/b",
  },
])("advises: $advice", ({ cycle, advice }) => {
  const expectedSuffix = `. In Git, ${advice}, at least until all of them are applied`;
  expect(explainDeadlock(cycle).slice(-expectedSuffix.length)).toBe(expectedSuffix);
});

test("a long cycle and a long range are truncated", () => {
  const names = Array.from({ length: 200 }, (_, index) => `n${index}`);
  const range = ">=1.0.0 <2.0.0 || ".repeat(100);
  const cycle = names.map((name, index) =>
    permanentWait(name, names[index + 1] ?? "n0", { gate: range, origin: AFTER }),
  );
  expect(explainDeadlock(cycle).length).toBeLessThan(2_000);
});
