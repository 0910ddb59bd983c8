import type { ResourceSample } from "../../recording.ts";
import type { Evidence } from "../evidence/evidence.ts";
import type { Verdict, Violation } from "../verdict.ts";
import { medianOf, roleOf } from "./resources.ts";

const FORMER_LEADER_RATIO_MAX = 1.2;
/** The leader is measured under load, over a time that spans several rounds. */
const LOAD_SPAN_MS = 5 * 60_000;
/** Only the end of a rest counts. */
const REST_SPAN_MS = 20_000;

const MIB = 1024 * 1024;

/** Medians in MiB, and the last of their samples. */
interface Memory {
  readonly resident: number;
  readonly text: string;
  readonly count: number;
  readonly last: ResourceSample | undefined;
}

/** Checks the resident memory of the leader in the last rounds, and of a former leader after them. */
export function checkMemory(evidence: Evidence, samples: readonly ResourceSample[]): Verdict {
  const rule = "the leader fits the pod's request, and a former leader shrinks";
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
    `The leader at rest: ${measure("leader", handover.freshRestEndMs, REST_SPAN_MS).text}`,
    `A fresh standby: ${fresh.text}`,
    `A former leader: ${former.text}, or ${comparison}`,
  );
  const violations = [
    ...violationIf(leader.resident > request, leader, `exceeds the pod's request of ${request}`),
    ...violationIf(ratio > FORMER_LEADER_RATIO_MAX, former, `is ${comparison}`),
  ];
  const cases = {
    "samples of the leader": leader.count,
    "samples of a fresh standby": fresh.count,
    "samples of a former leader": former.count,
  };
  return { rule, cases, violations, notes };
}

function memoryOf(samples: readonly ResourceSample[]): Memory {
  const resident = medianOf(samples.map(({ rssBytes }) => rssBytes / MIB));
  const live = medianOf(samples.map(({ liveHeapBytes }) => liveHeapBytes / MIB));
  const text = `${Math.round(resident)} MiB resident, ${Math.round(live)} MiB of live heap`;
  return { resident, text, count: samples.length, last: samples.at(-1) };
}

function violationIf(
  isViolated: boolean,
  { resident, last }: Memory,
  finding: string,
): Violation[] {
  if (!isViolated || last === undefined) return [];
  const message = `${Math.round(resident)} ${finding}`;
  return [{ atMs: last.atMs, object: "memory in MiB", agent: last, auditId: undefined, message }];
}
