import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { FightRules } from "../../src/core/drift/fights/fight.ts";
import {
  FIGHT_RULES,
  HOUR_MS,
  MINUTE_MS,
  simulateFight,
  type TimedChange,
} from "../support/drift/fight-simulation.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const WINDOW_MS = FIGHT_RULES.windowMs;

/** A competing writer with random delays and manager names, on up to forty fields. */
const foreignChanges: fc.Arbitrary<readonly TimedChange[]> = fc
  .array(
    fc.record({
      waitMs: fc.oneof(
        fc.integer({ min: 1, max: 30_000 }),
        fc.integer({ min: 1, max: 15 * MINUTE_MS }),
      ),
      path: fc.integer({ min: 0, max: 40 }).map((index) => `/data/x${index}`),
      managers: fc.array(fc.constantFrom("k9s", "argo", "x", "y"), { maxLength: 2 }),
    }),
    { minLength: 1, maxLength: 200 },
  )
  .map((changes) => {
    let atMs = 0;
    return changes.map(({ waitMs, ...change }) => {
      atMs += waitMs;
      return { atMs, ...change };
    });
  });

/**
 * `budget` is the number of undelayed reverts of one field per window, and a whole object has four
 * times as many. Once a budget is spent, the object is "contested" and `onBudget` applies.
 */
const rules: fc.Arbitrary<FightRules> = fc.record({
  budget: fc.integer({ min: 1, max: 8 }),
  windowMs: fc.constant(WINDOW_MS),
  onBudget: fc.constantFrom("slow" as const, "stop" as const),
});

/** The largest number of timestamps within any one window. */
function maxPerWindow(times: readonly number[], windowMs: number): number {
  return Math.max(
    0,
    ...times.map((from) => times.filter((at) => at >= from && at < from + windowMs).length),
  );
}

test("the number of reverts per window never exceeds four times the budget, plus the four that `onBudget: slow` allows", async () => {
  await fc.assert(
    fc.property(foreignChanges, rules, (changes, fightRules) => {
      const { revertTimesMs } = simulateFight(changes, 12 * HOUR_MS, fightRules);
      // Once the budget is spent, `onBudget: slow` waits 1, 2 and 5 minutes between reverts, so at most
      // four more reverts start within a ten-minute window.
      expect(maxPerWindow(revertTimesMs, WINDOW_MS)).toBeLessThanOrEqual(fightRules.budget * 4 + 4);
    }),
    propertyRuns(200),
  );
});

test("with `onBudget: slow`, every foreign change is still reverted within half a window", async () => {
  await fc.assert(
    fc.property(foreignChanges, fc.integer({ min: 1, max: 8 }), (changes, budget) => {
      const { revertTimesMs } = simulateFight(changes, 12 * HOUR_MS, { ...FIGHT_RULES, budget });
      for (const { atMs } of changes) {
        const isReverted = revertTimesMs.some((at) => at >= atMs && at <= atMs + WINDOW_MS / 2);
        expect(isReverted).toBe(true);
      }
    }),
    propertyRuns(200),
  );
});

test("an object stops being contested within one window of its last revert", async () => {
  await fc.assert(
    fc.property(foreignChanges, fc.integer({ min: 1, max: 8 }), (changes, budget) => {
      const { contestedSpans, revertTimesMs } = simulateFight(changes, 24 * HOUR_MS, {
        ...FIGHT_RULES,
        budget,
      });
      const lastRevertMs = Math.max(...revertTimesMs);
      expect(Math.max(0, ...contestedSpans.map(([, to]) => to))).toBeLessThanOrEqual(
        lastRevertMs + WINDOW_MS,
      );
    }),
    propertyRuns(200),
  );
});
