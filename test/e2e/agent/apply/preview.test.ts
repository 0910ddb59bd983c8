import { beforeAll, expect, test } from "vitest";
import { describeReal, type TestUser, takeUser } from "../../../support/cluster/real-cluster.ts";
import { CHOSEN_SEEDS, runStates, stateRanges } from "../../../support/random-states/state-runs.ts";
import { suiteSize } from "../../../support/runner/soak.ts";

/** The number of states that run concurrently, each with its own agent. */
const SLOTS = 6;

describeReal("Preview", () => {
  const users: TestUser[] = [];
  const planned = new Map<string, number>();

  beforeAll(async () => {
    for (let slot = 0; slot < SLOTS; slot += 1) {
      users.push(await takeUser());
    }
  });

  // `PREVIEW_SEED=17 npx vitest run test/e2e/agent/apply/preview.test.ts` runs one state.
  test.each(stateRanges().map((range) => [range.seeds, range] as const))(
    "the plan of a random state lists exactly the writes of the next pass (seeds %s)",
    { timeout: 300_000 },
    async (_seeds, range) => {
      const played = await runStates(range, users);
      for (const [requests, count] of played.planned) {
        planned.set(requests, (planned.get(requests) ?? 0) + count);
      }
      expect(played.faults).toEqual([]);
    },
  );

  test.skipIf(CHOSEN_SEEDS !== undefined)("the random states cover every kind of write", () => {
    const least = suiteSize({ sample: 1, soak: 10 });
    const often = [...planned].filter(([, count]) => count >= least).map(([requests]) => requests);
    expect(often.toSorted()).toEqual(["apply", "create", "delete", "transfer, apply"]);
  });
});
