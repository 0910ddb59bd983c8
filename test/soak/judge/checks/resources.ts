import type { ResourceSample } from "../../recording.ts";
import type { Evidence } from "../evidence/evidence.ts";
import { nameOfProcess } from "../evidence/journal.ts";
import type { Verdict, Violation } from "../verdict.ts";
import { isHeldBy } from "./leases.ts";

/**
 * The least time that a process must spend in one role to be checked. In a shorter time, the
 * warm-up of the heap and the caches looks like a leak.
 */
const ROLE_MIN_MINUTES = 15;
/** The fewest samples in each third of that time. With fewer, the median is unreliable. */
const SAMPLES_MIN = 20;
/** The time after a change of role in which a process opens or closes its connections. */
const ROLE_CHANGE_MS = 60_000;

const MIB = 1024 * 1024;

/**
 * A resource may grow by the fraction `share` of its earlier median, or by `amount` if that is
 * more. `amount` is in multiples of `unit`.
 */
const RESOURCES = [
  // V8 sizes its heap by recent load, and returns memory in large steps.
  { field: "rssBytes", name: "memory in MiB", unit: MIB, share: 0.1, amount: 0 },
  { field: "liveHeapBytes", name: "live heap in MiB", unit: MIB, share: 0.05, amount: 0 },
  // Connection pools grow and shrink with the load.
  { field: "openFiles", name: "open files", unit: 1, share: 0, amount: 8 },
  { field: "sockets", name: "sockets", unit: 1, share: 0, amount: 8 },
  // A renderer may or may not be running when a sample is taken.
  { field: "childProcesses", name: "child processes", unit: 1, share: 0, amount: 1 },
  // The clone must hold the run's new commits.
  { field: "workBytes", name: "work folder in MiB", unit: MIB, share: 0.1, amount: 4 },
] as const;

/** All the time that one process spent in one role. */
interface Series {
  readonly role: "leader" | "standby";
  readonly minutes: number;
  readonly thirds: readonly (readonly ResourceSample[])[];
}

/**
 * Checks for leaks. A leader needs much more than a standby, so the two roles of a process are
 * judged separately. The samples of each are split into thirds, of which the first is warm-up. The
 * median of the last third may exceed that of the middle third only by the allowed growth.
 */
export function checkResources(evidence: Evidence, samples: readonly ResourceSample[]): Verdict {
  const rule = "memory, open files, sockets and disk use level off";
  const longSeries = [...new Set(samples.map(nameOfProcess))]
    .map((name) => samples.filter((each) => nameOfProcess(each) === name))
    .flatMap((lifetime) => splitByRole(evidence, lifetime))
    .filter(({ minutes }) => minutes >= ROLE_MIN_MINUTES)
    .filter(({ thirds }) => thirds.every(({ length }) => length >= SAMPLES_MIN));
  if (minutesOf(samples) < 2 * ROLE_MIN_MINUTES && longSeries.length === 0) {
    const undecided = `too short to tell; it takes a process that spends ${ROLE_MIN_MINUTES} minutes in one role`;
    return { rule, cases: { samples: samples.length }, violations: [], undecided };
  }
  const [violations, notes]: [Violation[], string[]] = [[], []];
  for (const { role, minutes, thirds } of longSeries) {
    const last = thirds.flat().at(-1);
    if (last === undefined) continue;
    const figures = RESOURCES.map(({ field, name, unit, share, amount }) => {
      const medians = thirds.map((third) => medianOf(third.map((each) => each[field] / unit)));
      const [, before = 0, after = 0] = medians;
      const text = medians.map((each) => Number(each.toFixed(1))).join(", ");
      if (after - before > Math.max(before * share, amount)) {
        const message = `keeps growing as ${role}: ${text}`;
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
      `${nameOfProcess(last)}, ${Math.round(minutes)} min as ${role}: ${figures.join("; ")}`,
    );
  }
  const cases = { samples: samples.length, "long-lived leaders or standbys": longSeries.length };
  return { rule, cases, violations, notes };
}

/** Leaves out the samples that closely follow a change of role. */
function splitByRole(evidence: Evidence, lifetime: readonly ResourceSample[]): readonly Series[] {
  const roles = lifetime.map((sample) => roleOf(evidence, sample));
  return [...new Set(roles)].map((role) => {
    const inRole = lifetime.filter((_, index) => roles[index] === role);
    const others = lifetime.filter((_, index) => roles[index] !== role);
    const settled = inRole.filter(({ atMs }) =>
      others.every((other) => other.atMs > atMs || other.atMs < atMs - ROLE_CHANGE_MS),
    );
    const minutes = (minutesOf(lifetime) * inRole.length) / lifetime.length;
    return { role, minutes, thirds: thirdsOf(settled) };
  });
}

/** The leader is the process that last acquired or renewed the parent's Lease. */
export function roleOf(
  { cluster, journal: { run } }: Evidence,
  sample: ResourceSample,
): Series["role"] {
  const span = { startMs: sample.atMs, endMs: sample.atMs };
  const isLeader = cluster
    .changesDuring(run.agentNamespace, `leases/lockstep-${run.parent}`, span)
    .some((change) => isHeldBy(change, sample));
  return isLeader ? "leader" : "standby";
}

function thirdsOf(samples: readonly ResourceSample[]): readonly (readonly ResourceSample[])[] {
  const size = samples.length / 3;
  return [0, 1, 2].map((index) => samples.slice(index * size, (index + 1) * size));
}

function minutesOf(samples: readonly ResourceSample[]): number {
  return ((samples.at(-1)?.atMs ?? 0) - (samples[0]?.atMs ?? 0)) / 60_000;
}

export function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >>> 1] ?? 0;
}
