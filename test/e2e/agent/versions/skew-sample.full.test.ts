import { describe, expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { briefScenario, generateScenario } from "../../../support/sample/scenario-generator.ts";
import { runScenario } from "../../../support/sample/scenario-runner.ts";
import { sampleSeeds } from "../../../support/sample/seeds.ts";

const SCENARIOS = sampleSeeds().map((seed) => {
  const scenario = generateScenario(seed);
  return [seed, briefScenario(scenario), scenario] as const;
});

describeReal("Random version scenarios", () => {
  // The scenarios spend most of their time waiting for pods, so they can overlap.
  describe.concurrent("run concurrently", () => {
    test.for(SCENARIOS)(
      "seed %i on the real server: %s",
      { timeout: 240_000 },
      async ([_seed, _summary, scenario], { onTestFinished }) => {
        const { violations, checkedCount, trace } = await runScenario(scenario, onTestFinished);
        // The trace is long, so it is printed only on failure.
        if (violations.length > 0) throw new Error([...violations, ...trace].join("\n"));
        expect(checkedCount).toBeGreaterThan(0);
      },
    );
  });
});
