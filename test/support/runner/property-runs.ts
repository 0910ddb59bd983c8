import { suiteSize } from "./soak.ts";

/**
 * The number of runs of a property test. A slow property passes a smaller `sample`, and gets its
 * `full` count only under `npm run test:full`. `LOCKSTEP_PROPERTY_FACTOR` multiplies either count.
 */
export function propertyRuns(
  full: number,
  { sample } = { sample: full },
): { readonly numRuns: number } {
  // oxlint-disable-next-line node/no-process-env -- the command line reaches the workers only through the environment
  const factor = Number(process.env["LOCKSTEP_PROPERTY_FACTOR"] ?? "1");
  if (!(factor > 0)) throw new Error("LOCKSTEP_PROPERTY_FACTOR is no positive number");
  return { numRuns: Math.ceil(suiteSize({ sample, soak: full }) * factor) };
}
