import pLimit from "p-limit";
import type { TestUser } from "../cluster/real-cluster.ts";
import { suiteSize } from "../runner/soak.ts";
import { plannedLines } from "../stack/sent-writes.ts";
import { checkState } from "./state-check.ts";
import { runState, type StateResult } from "./state-run.ts";

/** An inclusive range of seeds. */
export interface StateRange {
  /** The range as text, such as `0-39`, in the format of `PREVIEW_SEED`. */
  readonly seeds: string;
  readonly first: number;
  readonly last: number;
}

/** The results of many random states. Each compares a plan with the writes of the pass after it. */
export interface StateResults {
  /** The differences between plan and pass, each with its seed. */
  readonly failures: readonly string[];
  /** How often each request sequence, such as `transfer, apply`, was planned. */
  readonly plannedCounts: ReadonlyMap<string, number>;
}

/**
 * The maximum number of attempts at one random state. A state is retried if another client writes
 * between its plan and its pass.
 */
const TRIES_MAX = 4;
const SOAK_STATES = 200;
const STATES_PER_TEST = 10;
/** The seeds of the default run. Together they plan every kind of write. */
const SAMPLE_SEEDS = "9-14";

/** `PREVIEW_SEED=17` or `PREVIEW_SEED=200-399` overrides the default seeds. */
// oxlint-disable-next-line node/no-process-env -- the only way to pass an option through `npx vitest`
export const CHOSEN_SEEDS = process.env["PREVIEW_SEED"];

/** The seeds to run, one range for each test. */
export function stateRanges(): readonly StateRange[] {
  if (CHOSEN_SEEDS !== undefined) return [parseRange(CHOSEN_SEEDS)];
  const soak = Array.from(
    { length: SOAK_STATES / STATES_PER_TEST },
    (_, index) => `${index * STATES_PER_TEST}-${(index + 1) * STATES_PER_TEST - 1}`,
  );
  return suiteSize({ sample: [SAMPLE_SEEDS], soak }).map((seeds) => parseRange(seeds));
}

function parseRange(seeds: string): StateRange {
  const [first = Number.NaN, last = first] = seeds.split("-").map(Number);
  if (!(first <= last)) throw new Error("PREVIEW_SEED is neither a number nor a range");
  return { seeds, first, last };
}

/** Runs the random states of these seeds concurrently. Each user runs one state at a time. */
export async function runStates(
  { first, last }: StateRange,
  users: readonly TestUser[],
): Promise<StateResults> {
  const idleUsers = [...users];
  const limit = pLimit(users.length);
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  // Waits for all states before failing, so that none writes during the next test.
  const outcomes = await Promise.allSettled(
    seeds.map(async (seed) =>
      limit(async () => {
        const user = idleUsers.pop();
        if (user === undefined) throw new Error("more states at a time than users");
        return runStateUntilUndisturbed(seed, user).finally(() => idleUsers.push(user));
      }),
    ),
  );
  const plannedCounts = new Map<string, number>();
  const failures = outcomes.flatMap((outcome, index) => {
    const differences =
      outcome.status === "fulfilled" ? checkState(outcome.value) : [String(outcome.reason)];
    const lines = outcome.status === "fulfilled" ? plannedLines(outcome.value.plan) : [];
    for (const line of lines) {
      const requests = line.slice(line.indexOf(" ") + 1);
      plannedCounts.set(requests, (plannedCounts.get(requests) ?? 0) + 1);
    }
    return differences.map((difference) => `seed ${first + index}: ${difference}`);
  });
  return { failures, plannedCounts };
}

async function runStateUntilUndisturbed(seed: number, user: TestUser): Promise<StateResult> {
  let result = await runState(seed, user);
  for (let tries = 1; result.isDisturbed && tries < TRIES_MAX; tries += 1) {
    result = await runState(seed, user);
  }
  return result;
}
