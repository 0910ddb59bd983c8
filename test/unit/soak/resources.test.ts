import { expect, test } from "vitest";
import { checkResources } from "../../soak/judge/checks/resources.ts";
import { formatVerdict, hasFailed } from "../../soak/judge/verdict.ts";
import type { ResourceSample } from "../../soak/recording.ts";
import { messagesOf, RecordingBuilder } from "../../support/soak/recording-builder.ts";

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
 * Checks a run with ten samples a minute of the process `a-1`. `change` overrides a sample's fields,
 * and receives the fraction of the run that has passed. `leaders` has the minutes at which a
 * process takes the Lease.
 */
function checkRun(
  minutes: number,
  change: (share: number) => Partial<ResourceSample> = () => ({}),
  leaders: Readonly<Record<number, string>> = {},
) {
  const recording = new RecordingBuilder();
  for (const [minute, by] of Object.entries(leaders)) {
    const lease = {
      kind: "Lease",
      metadata: { name: "lockstep-fleet" },
      spec: { holderIdentity: by },
    };
    recording.write(Number(minute) * 60, lease, { by, namespace: "agents" });
  }
  const length = minutes * 10 + 1;
  return checkResources(
    recording.end(),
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

test("the sockets that a standby opens when it becomes the leader are no leak", () => {
  const verdict = checkRun(60, (share) => (share >= 0.6 ? { sockets: 600 } : {}), { 36: "a-1" });
  expect(hasFailed(verdict)).toBe(false);
});

test("a leader's leak is found although it ends the run as a standby", () => {
  const verdict = checkRun(60, (share) => (share < 0.6 ? { sockets: 600 + 100 * share } : {}), {
    0: "a-1",
    36: "b-1",
  });
  expect(messagesOf(verdict)).toEqual([expect.stringMatching(/^sockets: keeps growing as leader/)]);
});

test("a former leader has one minute to close its sockets", () => {
  // `a-1` is a standby for 30 minutes, and then leads for one minute in every three.
  const turns = Array.from({ length: 10 }, (_, index) => 30 + 3 * index);
  const leaders = Object.fromEntries(
    turns.flatMap((minute) => [
      [minute, "a-1"],
      [minute + 1, "b-1"],
    ]),
  );
  const verdicts = [1.2, 1.8].map((closingMinutes) =>
    checkRun(
      60,
      (share) => (share >= 0.5 && (share * 60) % 3 < 1 + closingMinutes ? { sockets: 600 } : {}),
      leaders,
    ),
  );
  expect(verdicts.map(hasFailed)).toEqual([false, true]);
});

test("a run shorter than 15 minutes gets the verdict UNKNOWN", () => {
  expect(formatVerdict(checkRun(14))).toMatch(/^UNKNOWN .* too short to tell/);
  expect(formatVerdict(checkRun(15))).toMatch(/^ok /);
});

test("a long run without a long-lived process fails, as does a run without samples", () => {
  // `life` counts a replica's starts, so this replica restarts every 10 minutes.
  expect(hasFailed(checkRun(60, (share) => ({ life: Math.floor(share * 6) })))).toBe(true);
  expect(hasFailed(checkResources(new RecordingBuilder().end(), []))).toBe(true);
});
