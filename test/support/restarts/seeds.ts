import { suiteSize } from "../runner/soak.ts";

/** Each seed generates a sequence of events. Several share a stack, and stacks run in parallel. */
const SEEDS_PER_STACK = 5;
/**
 * The default seeds; `soak` is for `npm run test:full`. The sample covers two stacks that
 * `generateScenario` sets up differently. In one, the agent runs continuously. In the other, the
 * test triggers each pass, and the agent watches all Secrets.
 */
const DEFAULT_RANGE = suiteSize({ sample: "115-124", soak: "30-129" });

/**
 * The seeds to run, grouped by stack; `group` is the stack's number. `RESTART_SEED=17` or
 * `RESTART_SEEDS=400-499` overrides the default.
 */
export function scenarioSeeds(): readonly (readonly [group: number, seeds: readonly number[]])[] {
  // oxlint-disable-next-line node/no-process-env -- the only way to pass an option through `npx vitest`
  const { RESTART_SEED: singleSeed, RESTART_SEEDS: range } = process.env;
  const [from = "0", to = from] = (singleSeed ?? range ?? DEFAULT_RANGE).split("-");
  const groups = new Map<number, number[]>();
  for (let seed = Number(from); seed <= Number(to); seed += 1) {
    const group = Math.floor(seed / SEEDS_PER_STACK);
    groups.set(group, [...(groups.get(group) ?? []), seed]);
  }
  return [...groups];
}
