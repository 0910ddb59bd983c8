import { suiteSize } from "../runner/soak.ts";

/**
 * The number of seeds. The soak run's scenarios cover every kind of commit and edit, and some of
 * them kill the agent.
 */
const SEED_COUNT = suiteSize({ sample: 2, soak: 20 });

/** The seeds to run. `SAMPLE_SEED` selects one, and `SAMPLE_SEEDS` sets the count. */
export function sampleSeeds(): readonly number[] {
  const singleSeed = numberFromEnvironment("SAMPLE_SEED");
  if (singleSeed !== undefined) return [singleSeed];
  return Array.from(
    { length: numberFromEnvironment("SAMPLE_SEEDS") ?? SEED_COUNT },
    (_, seed) => seed,
  );
}

function numberFromEnvironment(name: "SAMPLE_SEED" | "SAMPLE_SEEDS"): number | undefined {
  // oxlint-disable-next-line node/no-process-env -- the only way to pass an option through `npx vitest`
  const text = process.env[name];
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!Number.isInteger(number) || number < 0) throw new Error(`${name} is no number`);
  return number;
}
