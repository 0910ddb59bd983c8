import { expect, test } from "vitest";
import { checkMemory } from "../../soak/judge/checks/memory.ts";
import { formatVerdict, hasFailed } from "../../soak/judge/verdict.ts";
import { RecordingBuilder } from "../../support/soak/recording-builder.ts";

const MIB = 1024 * 1024;

/**
 * Checks a run in which `a` leads. The rounds end after 800 s, and `b` takes over after 900 s, when it has rested at
 * 100 MiB. Before the spans that count, every process has 500 MiB.
 */
function checkRun({ leader = 200, former = 100, hasHandover = true, takesOver = true }) {
  const recording = new RecordingBuilder();
  const holders = takesOver ? { 0: "a-1", 901: "b-1" } : { 0: "a-1" };
  for (const [at, by] of Object.entries(holders)) {
    const metadata = { name: "lockstep-fleet" };
    const lease = { kind: "Lease", metadata, spec: { holderIdentity: by } };
    recording.write(Number(at), lease, { by, namespace: "agents" });
  }
  if (hasHandover) {
    const times = { startMs: 800_000, freshRestEndMs: 900_000, formerRestEndMs: 1_000_000 };
    recording.entries.push({ type: "handover", ...times, requestBytes: 256 * MIB });
  }
  const samples = [
    ["a", 400, 500],
    ["a", 700, leader],
    ["b", 700, 500],
    ["b", 850, 500],
    ["a", 890, 180],
    ["b", 890, 100],
    ["a", 950, 500],
    ["a", 990, former],
    ...(takesOver ? [["b", 990, 500]] : []),
  ].map(([replica, at, resident]) => ({
    replica,
    life: 1,
    atMs: at * 1000,
    rssBytes: resident * MIB,
    liveHeapBytes: 50 * MIB,
  }));
  return checkMemory(recording.end(hasHandover ? 1_000 : 800), samples);
}

test("a run states its figures", () => {
  expect(checkRun({ former: 110 }).notes).toEqual([
    "The leader in the last rounds: 200 MiB resident, 50 MiB of live heap",
    "The pod requests 256 MiB",
    "The leader at rest: 180 MiB resident, 50 MiB of live heap",
    "A fresh standby: 100 MiB resident, 50 MiB of live heap",
    "A former leader: 110 MiB resident, 50 MiB of live heap, or 1.10 times the resident memory of a fresh standby",
  ]);
});

test("a handover that leaves no former leader fails", () => {
  expect(hasFailed(checkRun({ takesOver: false }))).toBe(true);
});

test("a run without a handover only states the leader's memory", () => {
  const verdict = checkRun({ leader: 300, hasHandover: false });
  expect(formatVerdict(verdict)).toMatch(/^UNKNOWN .*too short to tell.*\n.*300 MiB resident/);
});
