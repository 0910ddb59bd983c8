import { beforeAll, expect, test } from "vitest";
import { describeReal, reserveUser, type TestUser } from "../../../support/cluster/real-cluster.ts";
import {
  CHOSEN_SEEDS,
  runStates,
  stateRanges,
} from "../../../support/random-states/seed-ranges.ts";
import { suiteSize } from "../../../support/runner/soak.ts";

/** The number of random cluster states that are tested concurrently, each with its own agent. */
const CONCURRENCY = 6;

describeReal("Preview", () => {
  const users: TestUser[] = [];
  const plannedCounts = new Map<string, number>();

  beforeAll(async () => {
    for (let slot = 0; slot < CONCURRENCY; slot += 1) {
      users.push(await reserveUser());
    }
  });

  // `PREVIEW_SEED=17 npx vitest run test/e2e/agent/apply/preview` runs one state.
  test.each(stateRanges().map((range) => [range.seeds, range] as const))(
    "the plan of a random state lists exactly the writes of the next pass (seeds %s)",
    { timeout: 300_000 },
    async (_seeds, range) => {
      const results = await runStates(range, users);
      for (const [requests, count] of results.plannedCounts) {
        plannedCounts.set(requests, (plannedCounts.get(requests) ?? 0) + count);
      }
      expect(results.failures).toEqual([]);
    },
  );

  test.skipIf(CHOSEN_SEEDS !== undefined)("the random states cover every kind of write", () => {
    const minCount = suiteSize({ sample: 1, soak: 10 });
    const coveredRequests = [...plannedCounts]
      .filter(([, count]) => count >= minCount)
      .map(([requests]) => requests);
    // Each entry lists the requests for one object. `transfer` is a patch of field ownership.
    expect(coveredRequests.toSorted()).toEqual(["apply", "create", "delete", "transfer, apply"]);
  });
});
