import { describe, expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { drawScenario } from "../../../support/restarts/scenario-generator.ts";
import { runScenario } from "../../../support/restarts/scenario-runner.ts";
import { scenarioSeeds } from "../../../support/restarts/seeds.ts";

describeReal("restarts happen exactly once, exactly there", () => {
  // Each of them waits for pods most of its time.
  describe.concurrent("played side by side", () => {
    test.for(scenarioSeeds())(
      "S1: random sequences of changes, stack %i with seeds %j",
      { timeout: 240_000 },
      async ([group, seeds], { onTestFinished }) => {
        const { faults, trace } = await runScenario(drawScenario(group, seeds), onTestFinished);
        // The trace is long: only where it is needed.
        if (faults.length > 0) throw new Error([...faults, ...trace].join("\n"));
        expect(trace.length).toBeGreaterThan(0);
      },
    );
  });
});
