import { suiteSize } from "../../support/runner/soak.ts";
import { Scenario } from "./scenario.ts";

/** Seeds from `from` up to, but excluding, `to`. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

/** The total number of scenarios, unless `SIM_SEEDS` overrides it. */
const SEED_COUNT = suiteSize({ sample: 220, soak: 8000 });

/** The number of test files, which lets workers share the seeds. */
const SHARD_COUNT = 4;

/**
 * Scenarios per test: enough to make a test's overhead negligible, and few enough to show progress.
 */
const SEEDS_PER_TEST = 250;

/** The seed ranges of one test file. With `SIM_SEED`, only that seed, in the first file. */
export function seedRangesOfShard(shard: number): readonly SeedRange[] {
  const singleSeed = numberFromEnvironment("SIM_SEED");
  if (singleSeed !== undefined) {
    return [{ from: singleSeed, to: shard === 0 ? singleSeed + 1 : singleSeed }];
  }
  const seedsPerShard = Math.ceil((numberFromEnvironment("SIM_SEEDS") ?? SEED_COUNT) / SHARD_COUNT);
  const [firstSeed, endSeed] = [shard * seedsPerShard, (shard + 1) * seedsPerShard];
  const testCount = Math.ceil(seedsPerShard / SEEDS_PER_TEST);
  return Array.from({ length: testCount }, (_, index) => ({
    from: firstSeed + index * SEEDS_PER_TEST,
    to: Math.min(firstSeed + (index + 1) * SEEDS_PER_TEST, endSeed),
  }));
}

/**
 * Runs the scenarios of these seeds. `SIM_SEED=17 npx vitest run test/property/simulation` runs one
 * and prints its trace.
 *
 * @returns The violations by seed, with the trace of the first failing seed.
 */
export async function runSeeds({ from, to }: SeedRange): Promise<readonly string[]> {
  const violations: string[] = [];
  for (let seed = from; seed < to; seed += 1) {
    const result = await new Scenario(seed, { isTraced: false }).run().catch((cause: unknown) => {
      throw new Error(`seed ${seed} threw`, { cause });
    });
    const isFirstFailure = violations.length === 0 && result.violations.length > 0;
    for (const violation of result.violations) violations.push(`seed ${seed}: ${violation}`);
    if (isFirstFailure) violations.push(...(await traceOf(seed)).slice(0, TRACE_LINES_MAX));
  }
  if (numberFromEnvironment("SIM_SEED") !== undefined && from < to) {
    process.stdout.write(`${(await traceOf(from)).join("\n")}\n`);
  }
  return violations;
}

const TRACE_LINES_MAX = 400;

async function traceOf(seed: number): Promise<readonly string[]> {
  const { trace } = await new Scenario(seed, { isTraced: true }).run();
  return trace;
}

function numberFromEnvironment(name: "SIM_SEED" | "SIM_SEEDS"): number | undefined {
  // oxlint-disable-next-line node/no-process-env -- `npx vitest` can pass a value to a test only through the environment
  const text = process.env[name];
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!Number.isInteger(number) || number < 0) {
    throw new Error(`${name} is not a non-negative integer`);
  }
  return number;
}
