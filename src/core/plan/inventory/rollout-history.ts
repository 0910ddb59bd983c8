import { takeFitting } from "../../model/base/encoding.ts";
import { parseTime } from "../../model/base/time.ts";
import { type RolloutRecord, rolloutRecordSchema } from "../../report/documents/rollout-record.ts";

export const ROLLOUTS_MAX = 20;

/** How many rollouts the state keeps while the report branch lacks them, if they fit. */
export const UNREPORTED_MAX = 100;

const BYTES_MAX = 150_000;

/** Parses a stack's stored rollouts, newest first. Users can edit them, so invalid lines are skipped. */
export function parseRollouts(text = ""): readonly RolloutRecord[] {
  return text.split("\n").flatMap((line) => parseLine(line) ?? []);
}

/**
 * One line of JSON for each of the newest rollouts. The last two good ones stay however many follow,
 * because a rollback needs the second if the first is the one to leave.
 *
 * @param unreportedCount How many of the newest wait for the report branch.
 */
export function serializeRollouts(records: readonly RolloutRecord[], unreportedCount = 0): string {
  // One may be in progress, and two good ones may be older.
  const countMax = Math.max(ROLLOUTS_MAX, Math.min(unreportedCount, UNREPORTED_MAX) + 3);
  const needed = new Set([...records.slice(0, 1), ...listGood(records).slice(0, 2), ...records]);
  const kept = new Set(takeFitting([...needed].slice(0, countMax), BYTES_MAX));
  return records.flatMap((each) => (kept.has(each) ? JSON.stringify(each) : [])).join("\n");
}

/** What to store once the report branch has the ended ones of these rollouts. */
export function markReported(records: readonly RolloutRecord[]): string {
  const newest = records.find(({ outcome }) => outcome !== "in-progress");
  return newest === undefined ? "" : `${newest.number} ${newest.outcome}`;
}

/** How many rollouts have ended, or changed their outcome, since `markReported`. */
export function countUnreported(records: readonly RolloutRecord[], mark = ""): number {
  const [numberText, reportedOutcome] = mark.split(" ");
  // A mark beyond the history belongs to one that has since been deleted.
  const last = Number(numberText) <= (records[0]?.number ?? 0) ? Number(numberText) : 0;
  return records.filter(
    ({ number, outcome }) =>
      outcome !== "in-progress" &&
      (number > last || (number === last && outcome !== reportedOutcome)),
  ).length;
}

export type Revision = Pick<RolloutRecord, "commit" | "inputs" | "content">;

interface Exclusions {
  /** The revision that a rollback is about to leave. */
  readonly from?: Revision;
  /** Set for a stack without children: rollouts with equal `content` are then the same. */
  readonly comparesContent?: boolean | undefined;
}

/** The newest rollout that succeeded, and that no rollback has left since. */
export function findLastGood(
  records: readonly RolloutRecord[],
  exclusions: Exclusions = {},
): RolloutRecord | undefined {
  return listGood(records, exclusions)[0];
}

/** One rollout for each good pair of commit and inputs, newest first. */
function listGood(
  records: readonly RolloutRecord[],
  { from, comparesContent }: Exclusions = {},
): readonly RolloutRecord[] {
  function keysOf({ commit, inputs, content }: Revision): readonly string[] {
    return [`${commit} ${inputs}`, ...(comparesContent === true && content ? [content] : [])];
  }
  const seen = new Set(from && keysOf(from));
  return records.filter((record, index) => {
    const keys = keysOf(record);
    const wasLeft = records[index - 1]?.trigger === "rollback";
    const isGood =
      record.outcome === "succeeded" && !wasLeft && !keys.some((each) => seen.has(each));
    if (wasLeft || isGood) for (const key of keys) seen.add(key);
    return isGood;
  });
}

function parseLine(line: string): RolloutRecord | undefined {
  try {
    const record = rolloutRecordSchema.safeParse(JSON.parse(line)).data;
    return record && parseTime(record.start) !== undefined ? record : undefined;
  } catch {
    return undefined;
  }
}
