import { suiteSize } from "../../support/runner/soak.ts";
import { Scenario } from "./scenario.ts";

/** Seeds from `from` up to, but excluding, `to`. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

/** The total number of scenarios, unless `SIM_SEEDS` overrides it. */
const SEEDS = suiteSize({ sample: 300, soak: 10_000 });

/** The number of test files, which lets workers share the seeds. */
const PARTS = 4;

/**
 * Scenarios per test: enough to make a test's overhead negligible, and few enough to show progress.
 */
const CHUNK = 250;

/** The seed ranges of one test file. With `SIM_SEED`, only that seed, in the first file. */
export function chunksOf(part: number): readonly SeedRange[] {
  const singleSeed = numberFrom("SIM_SEED");
  if (singleSeed !== undefined) {
    return [{ from: singleSeed, to: part === 0 ? singleSeed + 1 : singleSeed }];
  }
  const size = Math.ceil((numberFrom("SIM_SEEDS") ?? SEEDS) / PARTS);
  const [first, endSeed] = [part * size, (part + 1) * size];
  const count = Math.ceil(size / CHUNK);
  return Array.from({ length: count }, (_, index) => ({
    from: first + index * CHUNK,
    to: Math.min(first + (index + 1) * CHUNK, endSeed),
  }));
}

/**
 * Runs the scenarios of these seeds. `SIM_SEED=17 npx vitest run test/property/simulation` runs one
 * and prints its trace.
 *
 * @returns The violations by seed, with the trace of the first failing seed.
 */
export async function runSeeds({ from, to }: SeedRange): Promise<readonly string[]> {
  const faults: string[] = [];
  for (let seed = from; seed < to; seed += 1) {
    const result = await new Scenario(seed, { isTraced: false }).run().catch((cause: unknown) => {
      throw new Error(`seed ${seed} threw`, { cause });
    });
    for (const fault of result.violations) faults.push(`seed ${seed}: ${fault}`);
    if (result.violations.length > 0) faults.push(...(await traceOnce(seed, faults.length)));
  }
  if (numberFrom("SIM_SEED") !== undefined && from < to) await print(from);
  return faults;
}

async function traceOnce(seed: number, violationCount: number): Promise<readonly string[]> {
  if (violationCount > 1) return [];
  const { trace } = await new Scenario(seed, { isTraced: true }).run();
  return trace.slice(0, TRACE_LINES_MAX);
}

const TRACE_LINES_MAX = 400;

async function print(seed: number): Promise<void> {
  const { trace } = await new Scenario(seed, { isTraced: true }).run();
  process.stdout.write(`${trace.join("\n")}\n`);
}

function numberFrom(name: "SIM_SEED" | "SIM_SEEDS"): number | undefined {
  // oxlint-disable-next-line node/no-process-env -- nothing but the environment comes from `npx vitest` to a test
  const text = process.env[name];
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!Number.isInteger(number) || number < 0) {
    throw new Error(`${name} is not a non-negative integer`);
  }
  return number;
}
