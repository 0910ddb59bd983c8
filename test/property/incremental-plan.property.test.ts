import { expect, test } from "vitest";
import { findHistoryUpdates } from "../../src/core/plan/history.ts";
import { emptyStatus } from "../../src/core/report/status/empty-status.ts";
import { StatusSummarizer } from "../../src/core/report/status/summary.ts";
import { summarizePass } from "../support/plan/full-pass.ts";
import { passResultOf } from "../support/plan/plan-builder.ts";
import { checkedPlanner, planWithQueryResults } from "../support/plan/query-results.ts";
import { RandomStack } from "../support/plan/random-stack.ts";
import { suiteSize } from "../support/runner/soak.ts";
import { seededRandom } from "./simulation/random.ts";

/** In seed 18, a source is lost before a plan with open queries. */
const SEEDS = suiteSize({
  sample: [0, 1, 2, 3, 4, 5, 18],
  soak: Array.from({ length: 300 }, (_, seed) => seed),
});
const PASSES = 40;

test.each(SEEDS)(
  "incremental and full planning agree on plan, object history and status (seed %i)",
  (seed) => {
    const stack = new RandomStack(seededRandom(seed));
    const replan = checkedPlanner();
    const summarizer = new StatusSummarizer();
    let previousStatus = emptyStatus("shop");
    for (let pass = 0; pass < PASSES; pass += 1) {
      stack.changeSomething();
      const { plan, snapshot } = planWithQueryResults(
        stack.observe(),
        { live: stack.live },
        replan,
      );
      if (plan.queries.length > 0) continue;
      const results = stack.execute(plan, snapshot);
      // Only the objects in `plan.active` are processed again, so listing all forces a full computation.
      const fullPlan = { ...plan, active: plan.objects };
      expect(findHistoryUpdates(plan, results, snapshot)).toEqual(
        findHistoryUpdates(fullPlan, results, snapshot),
      );
      const passResult = passResultOf(plan, {
        results,
        previous: previousStatus,
        now: new Date(snapshot.nowMs).toISOString(),
      });
      previousStatus = summarizer.summarize(passResult).status;
      expect(previousStatus).toEqual(summarizePass({ ...passResult, plan: fullPlan }).status);
    }
  },
);
