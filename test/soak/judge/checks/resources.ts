import type { ResourceSample } from "../../recording.ts";
import { nameOfProcess } from "../evidence/journal.ts";
import type { Verdict, Violation } from "../verdict.ts";

/**
 * The shortest process lifetime that is checked. In a shorter one, the warm-up of the heap and the
 * caches looks like a leak.
 */
const LIFETIME_MIN_MINUTES = 15;
/** The fewest samples in each third of a lifetime. With fewer, the median is unreliable. */
const SAMPLES_MIN = 20;

const MIB = 1024 * 1024;

/**
 * A resource may grow by the fraction `share` of its earlier median, or by `amount` if that is
 * more. `amount` is in multiples of `unit`.
 */
const RESOURCES = [
  // V8 sizes its heap by recent load, and returns memory in large steps.
  { field: "rssBytes", name: "memory in MiB", unit: MIB, share: 0.1, amount: 0 },
  { field: "liveHeapBytes", name: "live heap in MiB", unit: MIB, share: 0.05, amount: 0 },
  // Connection pools grow and shrink with the load, and a leader has more than a standby.
  { field: "openFiles", name: "open files", unit: 1, share: 0, amount: 8 },
  { field: "sockets", name: "sockets", unit: 1, share: 0, amount: 8 },
  // A renderer may or may not be running when a sample is taken.
  { field: "childProcesses", name: "child processes", unit: 1, share: 0, amount: 1 },
  // The clone must hold the run's new commits.
  { field: "workBytes", name: "work folder in MiB", unit: MIB, share: 0.1, amount: 4 },
] as const;

/**
 * Checks for leaks. The samples of each long-lived process are split into thirds, of which the
 * first is warm-up. The median of the last third may exceed that of the middle third only by the
 * allowed growth.
 */
export function checkResources(samples: readonly ResourceSample[]): Verdict {
  const rule = "memory, open files, sockets and disk use level off";
  const lifetimes = [...new Set(samples.map(nameOfProcess))]
    .map((name) => thirdsOf(samples.filter((each) => nameOfProcess(each) === name)))
    .filter((thirds) => thirds.every(({ length }) => length >= SAMPLES_MIN));
  const longLifetimes = lifetimes.filter(
    (thirds) => minutesOf(thirds.flat()) >= LIFETIME_MIN_MINUTES,
  );
  if (minutesOf(samples) < 2 * LIFETIME_MIN_MINUTES && longLifetimes.length === 0) {
    const undecided = `too short to tell; it takes a process that lives ${LIFETIME_MIN_MINUTES} minutes`;
    return { rule, cases: { samples: samples.length }, violations: [], undecided };
  }
  const [violations, notes]: [Violation[], string[]] = [[], []];
  for (const thirds of longLifetimes) {
    const last = thirds.flat().at(-1);
    if (last === undefined) continue;
    const figures = RESOURCES.map(({ field, name, unit, share, amount }) => {
      const medians = thirds.map((third) => medianOf(third.map((each) => each[field] / unit)));
      const [, before = 0, after = 0] = medians;
      const text = medians.map((each) => Number(each.toFixed(1))).join(", ");
      if (after - before > Math.max(before * share, amount)) {
        const message = `keeps growing: ${text}`;
        violations.push({
          atMs: last.atMs,
          object: name,
          agent: last,
          auditId: undefined,
          message,
        });
      }
      return `${name} ${text}`;
    });
    notes.push(
      `${nameOfProcess(last)}, ${Math.round(minutesOf(thirds.flat()))} min: ${figures.join("; ")}`,
    );
  }
  const cases = { samples: samples.length, "long-lived processes": longLifetimes.length };
  return { rule, cases, violations, notes };
}

function thirdsOf(samples: readonly ResourceSample[]): readonly (readonly ResourceSample[])[] {
  const size = samples.length / 3;
  return [0, 1, 2].map((index) => samples.slice(index * size, (index + 1) * size));
}

function minutesOf(samples: readonly ResourceSample[]): number {
  return ((samples.at(-1)?.atMs ?? 0) - (samples[0]?.atMs ?? 0)) / 60_000;
}

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >>> 1] ?? 0;
}
