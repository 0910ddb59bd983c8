import { suiteSize } from "../../support/runner/soak.ts";
import { playCalls } from "./calls/scenario.ts";
import { playDefaults } from "./defaults/scenario.ts";
import { playEdits } from "./edits/scenario.ts";
import { FamilyScenario } from "./family/scenario.ts";
import { playPushes } from "./pushes/scenario.ts";
import { playCauses } from "./releases/causes.ts";
import { playReleases } from "./releases/scenario.ts";
import { Scenario } from "./scenario.ts";
import { playSiblings } from "./siblings/scenario.ts";
import { playWave } from "./wave.ts";

/** The laws that a scenario has broken, and its steps. */
interface ScenarioReport {
  readonly violations: readonly string[];
  readonly trace: readonly string[];
}

/** A kind of scenario. */
export interface Simulation {
  /** The number of scenarios, unless `SIM_SEEDS` overrides it. */
  readonly seedCount: number;
  readonly play: (seed: number, options: { readonly isTraced: boolean }) => Promise<ScenarioReport>;
}

export const ONE_STACK: Simulation = {
  seedCount: suiteSize({ sample: 60, soak: 8000 }),
  play: async (seed, options) => new Scenario(seed, options).run(),
};

export const TAGS: Simulation = {
  seedCount: suiteSize({ sample: 20, soak: 2000 }),
  play: async (seed, options) => new Scenario(seed, { ...options, isAboutTags: true }).run(),
};

export const FAMILY: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 2000 }),
  play: async (seed) => new FamilyScenario(seed).run(),
};

export const SIBLINGS: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 2000 }),
  play: playSiblings,
};

export const WAVE: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 400 }),
  play: playWave,
};

export const RELEASES: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 2000 }),
  play: playReleases,
};

export const CAUSES: Simulation = {
  seedCount: suiteSize({ sample: 8, soak: 2000 }),
  play: playCauses,
};

export const DEFAULTS: Simulation = {
  seedCount: suiteSize({ sample: 12, soak: 2000 }),
  play: playDefaults,
};

export const CALLS: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 2000 }),
  play: playCalls,
};

export const EDITS: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 600 }),
  play: playEdits,
};

export const PUSHES: Simulation = {
  seedCount: suiteSize({ sample: 4, soak: 1000 }),
  play: playPushes,
};

/** Seeds from `from` up to, but excluding, `to`. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

/** The number of test files, which lets workers share the seeds. */
const SHARD_COUNT = 4;

/** Scenarios per test. A wave takes seconds, and the test must end within its timeout on a busy machine. */
const SEEDS_PER_TEST = 30;

/** The seed ranges of one test file. With `SIM_SEED`, only that seed, in the first file. */
export function seedRangesOfShard({ seedCount }: Simulation, shard: number): readonly SeedRange[] {
  const singleSeed = numberFromEnvironment("SIM_SEED");
  if (singleSeed !== undefined) {
    return [{ from: singleSeed, to: shard === 0 ? singleSeed + 1 : singleSeed }];
  }
  const seedsPerShard = Math.ceil((numberFromEnvironment("SIM_SEEDS") ?? seedCount) / SHARD_COUNT);
  const firstSeed = (numberFromEnvironment("SIM_FIRST_SEED") ?? 0) + shard * seedsPerShard;
  const endSeed = firstSeed + seedsPerShard;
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
export async function runSeeds(
  { play }: Simulation,
  { from, to }: SeedRange,
): Promise<readonly string[]> {
  async function traceOf(seed: number): Promise<readonly string[]> {
    return (await play(seed, { isTraced: true })).trace;
  }
  const violations: string[] = [];
  for (let seed = from; seed < to; seed += 1) {
    const result = await play(seed, { isTraced: false }).catch((cause: unknown) => {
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

function numberFromEnvironment(
  name: "SIM_SEED" | "SIM_SEEDS" | "SIM_FIRST_SEED",
): number | undefined {
  // oxlint-disable-next-line node/no-process-env -- `npx vitest` can pass a value to a test only through the environment
  const text = process.env[name];
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!Number.isInteger(number) || number < 0) {
    throw new Error(`${name} is not a non-negative integer`);
  }
  return number;
}
