import { z } from "zod";
import { parseStrictJson } from "../model/object/json.ts";
import { driftIdentity } from "./documents/drift-entries.ts";
import { redactEntry } from "./documents/redaction.ts";
import { type DriftStatus, driftSchema } from "./documents/status-document.ts";

/** The drift seen since the last report commit. This is plain data, so that it can be stored. */
export interface ReportQueue {
  /**
   * The drift that the last pass found, without ignored differences; `undefined` before the first
   * pass.
   */
  readonly present: readonly DriftStatus[] | undefined;
  /**
   * Drift that was found since the last commit and has ended, newest last. At most
   * `REPORT_ENTRIES_MAX`.
   */
  readonly ended: readonly DriftStatus[];
  /** How many ended drifts were dropped to keep that limit. */
  readonly dropped: number;
  /** The differences that a rule ignored in the last pass. */
  readonly ignored: readonly DriftStatus[];
}

export const EMPTY_QUEUE: ReportQueue = {
  present: undefined,
  ended: [],
  dropped: 0,
  ignored: [],
};

/** The maximum number of entries in one report. */
export const REPORT_ENTRIES_MAX = 1000;

/**
 * Records the drift of a pass. Drift that is no longer present moves to the list of ended drift.
 */
export function enqueueDrift(queue: ReportQueue, drifts: readonly DriftStatus[]): ReportQueue {
  const present = new Map(
    drifts
      .filter(({ action }) => action !== "ignored")
      .map((drift) => [driftIdentity(drift), drift] as const),
  );
  // Deleting first moves a repeated drift to the end.
  const ended = new Map<string, DriftStatus>();
  for (const drift of [...queue.ended, ...(queue.present ?? [])]) {
    const identity = driftIdentity(drift);
    ended.delete(identity);
    if (!present.has(identity)) ended.set(identity, drift);
  }
  const newestEnded = [...ended.values()].slice(-REPORT_ENTRIES_MAX);
  return {
    present: [...present.values()],
    ended: newestEnded,
    dropped: queue.dropped + ended.size - newestEnded.length,
    ignored: drifts.filter(({ action }) => action === "ignored"),
  };
}

/**
 * Removes what a commit has published.
 *
 * @param committed The queue that the commit was made from. Drift that was found during the push
 * stays.
 */
export function removeCommitted(queue: ReportQueue, committed: ReportQueue): ReportQueue {
  // Compare by reference, so that a later occurrence of the same drift stays in the queue.
  const published = new Set(committed.ended);
  return {
    ...queue,
    ended: queue.ended.filter((drift) => !published.has(drift)),
    dropped: Math.max(0, queue.dropped - committed.dropped),
  };
}

/**
 * The size limit of the queue in the state ConfigMap, in UTF-16 units. The newest entries are kept.
 */
const STORED_LENGTH_MAX = 100_000;

/**
 * Serializes the unpublished drift for the state ConfigMap; empty if there is none. Present drift
 * is included, because it may end before the next process starts.
 */
export function serializeQueue({ ended, present = [] }: ReportQueue): string {
  const drifts = [...ended, ...present].toReversed();
  const entryTexts: string[] = [];
  // Count the two brackets, and a comma for each entry.
  let length = 2;
  for (const drift of drifts) {
    const text = JSON.stringify(drift);
    length += text.length + 1;
    if (length > STORED_LENGTH_MAX) break;
    entryTexts.push(text);
  }
  return entryTexts.length === 0 ? "" : `[${entryTexts.toReversed().join(",")}]`;
}

const queuedDriftsSchema = z.array(driftSchema).max(10_000);

/**
 * Parses a stored queue. Users can edit the ConfigMap, so malformed text counts as an empty queue.
 */
export function parseQueue(text: string): ReportQueue {
  if (text === "" || text.length > STORED_LENGTH_MAX) return EMPTY_QUEUE;
  const { data } = queuedDriftsSchema.safeParse(parseStrictJson(text)?.value);
  return data === undefined
    ? EMPTY_QUEUE
    : { ...EMPTY_QUEUE, ended: data.slice(-REPORT_ENTRIES_MAX).map(redactEntry) };
}
