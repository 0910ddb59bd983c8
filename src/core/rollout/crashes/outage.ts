import { boundsOf, pausePeriod, runPeriod } from "../../model/base/period.ts";
import { settingDurationText } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import { formatCause } from "../stall-reasons.ts";
import { failed, type Verdict } from "../verdict.ts";
import { type Lapse, lastLapseOf } from "./lapses.ts";
import type { OutageStatus } from "./status.ts";
import type { OpenStreak } from "./streak.ts";

/** The `reason` of a stall whose pods were ready, and fail their readiness probe. */
export const LOST_READINESS = "LostReadiness";

/** A container that was ready is failing once it has been unready for this long. */
const UNREADY_MS = 60_000;
/** An outage is over once all pods have stayed up for this long. Until then, its down times add up. */
export const RELAPSE_MS = 300_000;
/** Lapses that add up to less than this are no failure, however long they go on. */
const DOWN_MS_MIN = 30_000;
/** A container stays among the failing ones for this long after its last exit or restart. */
const LISTED_MS = 60_000;

/** What one pass sees of a workload's current pods. */
export interface PodFacts {
  /** Identifies their template. */
  readonly template: string;
  readonly lapses: readonly Lapse[];
  readonly streak: OpenStreak | undefined;
  /** When each container that has crashed last did so, or was restarted after its back-off. */
  readonly crashTimesMs: readonly (readonly [container: string, atMs: number])[];
  /** When the last of the ready pods became ready. */
  readonly readyAtMs: number | undefined;
}

interface Clock {
  readonly nowMs: number;
  readonly progressDeadlineMs: number;
}

export interface Failing {
  readonly outage: OutageStatus | undefined;
  /** Set while the workload must not count as ready, even if its pods are. */
  readonly verdict: Verdict | undefined;
  /** When the answer may change although the pods do not. */
  readonly changesAtMs: readonly number[];
}

const WORKING: Failing = { outage: undefined, verdict: undefined, changesAtMs: [] };

/** Is a workload failing? One answer for all of its current pods. */
export function assessFailing(
  stored: OutageStatus | undefined,
  facts: PodFacts,
  clock: Clock,
): Failing {
  const { nowMs } = clock;
  const isOpen = stored?.template === facts.template && !isOver(stored, facts, nowMs);
  const outage = followLapses(isOpen ? stored : undefined, facts, nowMs);
  if (outage === undefined || isOver(outage, facts, nowMs)) {
    return facts.streak?.verdict ? { ...WORKING, verdict: facts.streak.verdict } : WORKING;
  }
  const { isFailing: _, ...rest } = outage;
  const failsAtMs = findFailureTime(outage, facts, clock);
  const isFailing = failsAtMs <= nowMs;
  const isUnready = isFailing && outage.symptom === "unready";
  const endsAtMs = Date.parse(outage.down.to ?? "") + RELAPSE_MS;
  const listedUntilMs = facts.crashTimesMs.map(([, atMs]) => atMs + LISTED_MS);
  return {
    outage: { ...rest, ...(isFailing && { isFailing }) },
    verdict: facts.streak?.verdict ?? (isUnready ? unreadyVerdict(outage) : undefined),
    changesAtMs: [failsAtMs, endsAtMs, ...listedUntilMs].filter(
      (atMs) => atMs > nowMs && atMs < Infinity,
    ),
  };
}

/** From when an outage is a failure, if it goes on as it is. The earliest row wins. */
function findFailureTime(
  outage: OutageStatus,
  { lapses, streak }: PodFacts,
  { nowMs, progressDeadlineMs }: Clock,
): number {
  const { down, isFailing, since, symptom } = outage;
  const unready = lapses.find((each) => each.symptom === "unready");
  const deadlineMs = Date.parse(since) + progressDeadlineMs;
  const rows: readonly (readonly [applies: boolean, atMs: number])[] = [
    // It keeps crashing, or keeps being evicted for its own limits.
    [streak?.verdict !== undefined, nowMs],
    // It stays unready after it was ready.
    [unready !== undefined, (unready?.sinceMs ?? 0) + UNREADY_MS],
    // It is still down, or down again, at the progress deadline.
    [down.to === undefined, Math.max(deadlineMs, Date.parse(down.from) + DOWN_MS_MIN)],
    // It keeps losing its readiness, so being ready now proves nothing.
    [isFailing === true && symptom === "unready" && hasRelapsed(outage), nowMs],
  ];
  return Math.min(...rows.map(([applies, atMs]) => (applies ? atMs : Infinity)));
}

/** Whether it has gone down more than once. Each time that it was up has moved `down.from`. */
export function hasRelapsed({ down, since }: OutageStatus): boolean {
  return Date.parse(down.from) > Date.parse(since);
}

/** Failed starts leave no trace, because many pods crash until what they need is there. */
function isOver({ down, symptom }: OutageStatus, { streak }: PodFacts, nowMs: number): boolean {
  if (down.to === undefined || streak?.verdict !== undefined) return false;
  return symptom === "cannot-start" || nowMs >= Date.parse(down.to) + RELAPSE_MS;
}

function followLapses(
  previous: OutageStatus | undefined,
  facts: PodFacts,
  nowMs: number,
): OutageStatus | undefined {
  const { crashTimesMs, lapses, readyAtMs = nowMs, template } = facts;
  const [lapse = findUnseenLapse(previous, facts, nowMs)] = lapses;
  const recent = crashTimesMs.filter(([, atMs]) => nowMs < atMs + LISTED_MS);
  const names = [...lapses.map(({ container }) => container), ...recent.map(([name]) => name)];
  const containers = [...new Set(names.filter(Boolean))].toSorted();
  const upAtMs = Math.min(readyAtMs, nowMs);
  if (lapse === undefined) {
    return previous && { ...previous, containers, down: endDown(previous.down, upAtMs) };
  }
  const lastUpMs = previous?.down.to === undefined ? 0 : boundsOf(previous.down, nowMs).toMs;
  const downAtMs = Math.min(Math.max(lapse.sinceMs, lastUpMs), nowMs);
  const down = runPeriod(previous?.down, downAtMs);
  const lastAtMs = Math.max(lapse.lastAtMs, ...lapses.map((each) => each.lastAtMs));
  return {
    ...previous,
    template,
    symptom: lapse.symptom,
    pod: lapse.pod,
    containers,
    since: previous?.since ?? down.from,
    lastAt: formatTime(lastAtMs),
    down: lapses.length > 0 ? down : endDown(down, Math.max(downAtMs, upAtMs)),
  };
}

function endDown(down: OutageStatus["down"], atMs: number): OutageStatus["down"] {
  return pausePeriod(down, atMs) ?? down;
}

/** A container may be up again before a pass has seen it down. */
function findUnseenLapse(
  previous: OutageStatus | undefined,
  { crashTimesMs, streak }: PodFacts,
  nowMs: number,
): Lapse | undefined {
  if (streak === undefined) return undefined;
  const lapse = lastLapseOf(streak);
  // A streak outlasts its outage, which must not open again when another pod becomes ready.
  const restartedAtMs = Math.max(lapse.lastAtMs, ...crashTimesMs.map(([, atMs]) => atMs));
  if (streak.verdict === undefined && nowMs >= restartedAtMs + RELAPSE_MS) return undefined;
  return previous !== undefined && lapse.lastAtMs <= Date.parse(previous.lastAt)
    ? undefined
    : lapse;
}

function unreadyVerdict(outage: OutageStatus): Verdict {
  const { containers, lastAt, pod } = outage;
  const [container] = containers;
  const subject = container === undefined ? "it" : `container ${container}`;
  const message = hasRelapsed(outage)
    ? `${subject} keeps failing its readiness probe, and counts as ready once it has stayed ready for ${settingDurationText(RELAPSE_MS)}`
    : `${subject} was ready, and has failed its readiness probe since ${timeText(lastAt)}`;
  const cause = { pod, reason: LOST_READINESS, message, ...(container && { container }) };
  return failed(formatCause({ pod, reason: cause.reason, message }), cause);
}
