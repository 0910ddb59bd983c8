import { suiteSize } from "../runner/soak.ts";

/**
 * The number of seeds to run. Each group of seeds shares a stack, and the groups run concurrently.
 */
const SEED_COUNT = suiteSize({ sample: 10, soak: 320 });
export const GROUP_SIZE = 40;

/**
 * The seeds to run, in groups. `TRANSFER_SEED=17` or `TRANSFER_SEEDS=400-799` overrides the
 * default.
 */
export function groupSeeds(): readonly (readonly number[])[] {
  const { from, to } = seedRange();
  const seeds = Array.from({ length: to - from + 1 }, (_, index) => from + index);
  const count = Math.ceil(seeds.length / GROUP_SIZE);
  return Array.from({ length: count }, (_, index) =>
    seeds.slice(index * GROUP_SIZE, (index + 1) * GROUP_SIZE),
  );
}

function seedRange(): { readonly from: number; readonly to: number } {
  // oxlint-disable-next-line node/no-process-env -- only environment variables can pass options from `npx vitest` to a test
  const { TRANSFER_SEED: singleSeed, TRANSFER_SEEDS: range } = process.env;
  const [from = "0", to = from] = (singleSeed ?? range ?? `0-${SEED_COUNT - 1}`).split("-");
  return { from: Number(from), to: Number(to) };
}
