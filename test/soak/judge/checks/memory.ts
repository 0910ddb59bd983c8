import type { ResourceSample } from "../../recording.ts";
import type { Evidence } from "../evidence/evidence.ts";
import type { Verdict } from "../verdict.ts";
import { medianOf, roleOf } from "./resources.ts";

/** The leader is measured under load, over a time that spans several rounds. */
const LOAD_SPAN_MS = 5 * 60_000;
/** Only the end of a rest counts. */
const REST_SPAN_MS = 20_000;

const MIB = 1024 * 1024;

/** Medians in MiB. */
interface Memory {
  readonly resident: number;
  readonly text: string;
  readonly count: number;
}

/** States the memory of the leader in the last rounds, and of a former leader after them. It depends on the machine, so it has no limit. */
export function checkMemory(evidence: Evidence, samples: readonly ResourceSample[]): Verdict {
  const rule = "the memory of each role is measured";
  const { handover, endMs } = evidence.journal;
  function measure(role: ReturnType<typeof roleOf>, untilMs: number, spanMs: number): Memory {
    const recent = samples.filter(({ atMs }) => atMs > untilMs - spanMs && atMs <= untilMs);
    return memoryOf(recent.filter((each) => roleOf(evidence, each) === role));
  }
  const leader = measure("leader", handover?.startMs ?? endMs, LOAD_SPAN_MS);
  const notes = [`The leader in the last rounds: ${leader.text}`];
  if (handover === undefined) {
    const undecided = "too short to tell; it takes a run that ends with a handover";
    return { rule, cases: {}, violations: [], undecided, notes };
  }
  const fresh = measure("standby", handover.freshRestEndMs, REST_SPAN_MS);
  const former = measure("standby", handover.formerRestEndMs, REST_SPAN_MS);
  const [request, ratio] = [handover.requestBytes / MIB, former.resident / fresh.resident];
  const comparison = `${ratio.toFixed(2)} times the resident memory of a fresh standby`;
  notes.push(
    `The pod requests ${request} MiB`,
    `The leader at rest: ${measure("leader", handover.freshRestEndMs, REST_SPAN_MS).text}`,
    `A fresh standby: ${fresh.text}`,
    `A former leader: ${former.text}, or ${comparison}`,
  );
  const cases = {
    "samples of the leader": leader.count,
    "samples of a fresh standby": fresh.count,
    "samples of a former leader": former.count,
  };
  return { rule, cases, violations: [], notes };
}

function memoryOf(samples: readonly ResourceSample[]): Memory {
  const resident = medianOf(samples.map(({ rssBytes }) => rssBytes / MIB));
  const live = medianOf(samples.map(({ liveHeapBytes }) => liveHeapBytes / MIB));
  const text = `${Math.round(resident)} MiB resident, ${Math.round(live)} MiB of live heap`;
  return { resident, text, count: samples.length };
}
