import { expect, test } from "vitest";
import { checkResources } from "../../soak/judge/checks/resources.ts";
import { formatVerdict, hasFailed } from "../../soak/judge/verdict.ts";
import type { ResourceSample } from "../../soak/recording.ts";

const MIB = 1024 * 1024;
const BASELINE = {
  rssBytes: 200 * MIB,
  liveHeapBytes: 100 * MIB,
  openFiles: 40,
  sockets: 20,
  childProcesses: 0,
  workBytes: MIB,
};

/**
 * Checks a run with ten samples a minute. `change` overrides a sample's fields, and receives the
 * fraction of the run that has passed.
 */
function checkRun(
  minutes: number,
  change: (share: number) => Partial<ResourceSample> = () => ({}),
) {
  const length = minutes * 10 + 1;
  return checkResources(
    Array.from({ length }, (_, index) => ({
      replica: "a",
      life: 1,
      atMs: index * 6_000,
      ...BASELINE,
      ...change(index / length),
    })),
  );
}

test.each([
  ["rssBytes", 20 * MIB],
  ["liveHeapBytes", 5 * MIB],
  ["openFiles", 8],
  ["sockets", 8],
  ["childProcesses", 1],
  ["workBytes", 4 * MIB],
] as const)("%s may grow by %d from the middle third of a run to the last", (field, growth) => {
  const verdicts = [growth, growth + 1].map((step) =>
    checkRun(60, (share) => ({ [field]: BASELINE[field] + (share > 2 / 3 ? step : 0) })),
  );
  expect(verdicts.map(hasFailed)).toEqual([false, true]);
});

test("warm-up and a short peak are not leaks, but steady growth is", () => {
  expect(hasFailed(checkRun(60, (share) => (share < 0.3 ? { sockets: 1 } : {})))).toBe(false);
  expect(hasFailed(checkRun(60, (share) => (share > 0.9 ? { sockets: 99 } : {})))).toBe(false);
  expect(hasFailed(checkRun(60, (share) => ({ sockets: 20 + 30 * share })))).toBe(true);
});

test("a run shorter than 15 minutes gets the verdict UNKNOWN", () => {
  expect(formatVerdict(checkRun(14))).toMatch(/^UNKNOWN .* too short to tell/);
  expect(formatVerdict(checkRun(15))).toMatch(/^ok /);
});

test("a long run without a long-lived process fails, as does a run without samples", () => {
  // `life` counts a replica's starts, so this replica restarts every 10 minutes.
  expect(hasFailed(checkRun(60, (share) => ({ life: Math.floor(share * 6) })))).toBe(true);
  expect(hasFailed(checkResources([]))).toBe(true);
});
