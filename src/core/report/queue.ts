import { z } from "zod";
import { driftIdentity } from "../documents/drift-entries.ts";
import { redactEntry } from "../documents/redaction.ts";
import { type DriftStatus, driftSchema } from "../documents/status-document.ts";
import { parseJsonText } from "../object/json.ts";

/** What was seen since the last commit of a report. Plain data, so that it can be kept over a restart. */
export interface ReportQueue {
  /** What the last look found, ignored differences aside; `undefined` before the first look. */
  readonly present: readonly DriftStatus[] | undefined;
  /** Found since the last commit and no longer there, the newest last; at most `REPORT_ENTRIES_MAX`. */
  readonly passed: readonly DriftStatus[];
  /** How many of `passed` were dropped over that bound. */
  readonly dropped: number;
  /** Differences that a rule ignores, of the last look. */
  readonly ignored: readonly DriftStatus[];
  /** When a look last found drift, epoch milliseconds. */
  readonly lastFoundAtMs: number | undefined;
}

export const EMPTY_QUEUE: ReportQueue = {
  present: undefined,
  passed: [],
  dropped: 0,
  ignored: [],
  lastFoundAtMs: undefined,
};

/** Entries of one report. */
export const REPORT_ENTRIES_MAX = 1000;

/** The queue after a look. What was there and is there no more has passed. */
export function noteLook(
  queue: ReportQueue,
  look: { readonly drifts: readonly DriftStatus[]; readonly nowMs: number },
): ReportQueue {
  const present = new Map(
    look.drifts
      .filter(({ action }) => action !== "ignored")
      .map((drift) => [driftIdentity(drift), drift] as const),
  );
  // A later sight of the same drift takes the place of the earlier one, at the end.
  const passed = new Map<string, DriftStatus>();
  for (const drift of [...queue.passed, ...(queue.present ?? [])]) {
    const identity = driftIdentity(drift);
    passed.delete(identity);
    if (!present.has(identity)) passed.set(identity, drift);
  }
  const kept = [...passed.values()].slice(-REPORT_ENTRIES_MAX);
  return {
    present: [...present.values()],
    passed: kept,
    dropped: queue.dropped + passed.size - kept.length,
    ignored: look.drifts.filter(({ action }) => action === "ignored"),
    lastFoundAtMs: present.size > 0 ? look.nowMs : queue.lastFoundAtMs,
  };
}

/**
 * The queue after a commit.
 *
 * @param committed The queue that the commit was made from. What was seen while it was on its way stays.
 */
export function forgetCommitted(queue: ReportQueue, committed: ReportQueue): ReportQueue {
  // By reference: the same drift seen anew is another sight of it.
  const told = new Set(committed.passed);
  return {
    ...queue,
    passed: queue.passed.filter((drift) => !told.has(drift)),
    dropped: Math.max(0, queue.dropped - committed.dropped),
  };
}

/** What the parent keeps of a report that could not be delivered yet, in UTF-16 units; the newest are kept. */
const TEXT_MAX = 100_000;

/**
 * What the ledger has not been told, as the parent keeps it; empty when there is nothing. What is there now is part of it: it may
 * be gone before another process looks.
 */
export function renderQueue({ passed, present = [] }: ReportQueue): string {
  const drifts = [...passed, ...present].toReversed();
  const kept: string[] = [];
  let length = 2;
  for (const drift of drifts) {
    const text = JSON.stringify(drift);
    length += text.length + 1;
    if (length > TEXT_MAX) break;
    kept.push(text);
  }
  return kept.length === 0 ? "" : `[${kept.toReversed().join(",")}]`;
}

/** Drifts that wait for the ledger, as the parent keeps them. */
const queuedDriftsSchema = z.array(driftSchema).max(10_000);

/** The queue that an earlier run left. Other people can write that: what has another form counts as nothing. */
export function readQueue(text: string): ReportQueue {
  if (text === "" || text.length > TEXT_MAX) return EMPTY_QUEUE;
  const { data } = queuedDriftsSchema.safeParse(parseJsonText(text)?.value);
  return data === undefined
    ? EMPTY_QUEUE
    : { ...EMPTY_QUEUE, passed: data.slice(-REPORT_ENTRIES_MAX).map(redactEntry) };
}
