import { expect, test } from "vitest";
import { BUDGET_SPENT, ScriptBudget } from "../../../../src/agent/cache/script-budget.ts";
import { LONG_RUN_STEPS, SHORT_RUN_STEPS } from "../../../../src/core/rollout/health/script.ts";
import { OK, waiting } from "../../../../src/core/rollout/verdict.ts";
import type { ScriptPort } from "../../../../src/ports/script-port.ts";
import { liveObject } from "../../../support/rollout/builders.ts";
import { FakeClock } from "../../../support/time/fake-clock.ts";

const AT_LIMIT = waiting("NotReady", "at its limit");

/** Each object says how many steps its run takes. With `NaN`, the run has to be ended from outside. */
function openBudget() {
  const clock = new FakeClock();
  const counts = { short: 0, long: 0, renewals: 0 };
  const port: ScriptPort = {
    async run({ object, stepsMax }) {
      counts[stepsMax === SHORT_RUN_STEPS ? "short" : "long"] += 1;
      const steps = Number(object["steps"]);
      const isAtLimit = steps > stepsMax;
      return Number.isNaN(steps)
        ? undefined
        : { verdict: isAtLimit ? AT_LIMIT : OK, steps, isAtLimit };
    },
    findError: async () => undefined,
  };
  const budget = new ScriptBudget(port, clock, () => {
    counts.renewals += 1;
  });
  async function assess(lua: string, name: string, steps: number) {
    return budget.assess({ lua }, { ...liveObject(`ConfigMap/shop/${name}`), steps }, 0);
  }
  return { clock, counts, assess };
}

async function times<Result>(count: number, run: (name: string) => Promise<Result>) {
  return Promise.all(Array.from({ length: count }, async (_, index) => run(`n${index}`)));
}

test.each([
  ["loops", Infinity, AT_LIMIT],
  ["stays just under the limit", LONG_RUN_STEPS, OK],
])("a script that %s runs for 13 of 100 objects in each minute", async (_, steps, verdict) => {
  const { assess, clock, counts } = openBudget();
  const verdicts = await times(100, async (name) => assess("a", name, steps));
  expect(verdicts).toEqual(verdicts.map((_each, index) => (index < 10 ? verdict : BUDGET_SPENT)));
  await clock.advance(59_999);
  expect(counts).toEqual({ short: 13, long: 10, renewals: 0 });
  await clock.advance(1);
  expect([counts.renewals, await assess("a", "n99", steps)]).toEqual([1, verdict]);
});

test("different scripts share the budget, and an ordinary one runs although it is spent", async () => {
  const { assess, counts } = openBudget();
  await times(100, async (name) => assess(name, name, Infinity));
  const verdicts = await times(5000, async (name) => assess("plain", name, SHORT_RUN_STEPS));
  expect([counts.long, new Set(verdicts)]).toEqual([10, new Set([OK])]);
});

test("one odd object that keeps changing does not stop its script for the others", async () => {
  const { assess } = openBudget();
  await times(50, async () => assess("a", "odd", Infinity));
  expect(await assess("a", "other", 1)).toBe(OK);
});

test("a run that had to be ended spends the budget, and is tried again", async () => {
  const { assess, clock, counts } = openBudget();
  expect(await assess("a", "a", Number.NaN)).toBe(BUDGET_SPENT);
  await clock.advance(60_000);
  expect(counts).toEqual({ short: 1, long: 0, renewals: 1 });
});
