import { describe, expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { generateScenario } from "../../../support/restarts/scenario-generator.ts";
import { runScenario } from "../../../support/restarts/scenario-runner.ts";
import { scenarioSeeds } from "../../../support/restarts/seeds.ts";

describeReal("Restarts happen exactly once, and only where needed", () => {
  // The scenarios mostly wait for pods.
  describe.concurrent("run concurrently", () => {
    test.for(scenarioSeeds())(
      "random changes in stack %i with seeds %j",
      { timeout: 240_000 },
      async ([group, seeds], { onTestFinished }) => {
        const { violations, trace } = await runScenario(
          generateScenario(group, seeds),
          onTestFinished,
        );
        // The trace is long, so it is printed only on failure.
        if (violations.length > 0) throw new Error([...violations, ...trace].join("\n"));
        expect(trace.length).toBeGreaterThan(0);
      },
    );
  });
});
