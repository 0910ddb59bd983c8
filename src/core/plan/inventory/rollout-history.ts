import { takeFitting } from "../../model/base/encoding.ts";
import { type RolloutRecord, rolloutRecordSchema } from "../../report/documents/rollout-record.ts";

const ROLLOUTS_MAX = 20;
const BYTES_MAX = 100_000;

/** Parses a stack's stored rollouts, newest first. Users can edit them, so invalid lines are skipped. */
export function parseRollouts(text = ""): readonly RolloutRecord[] {
  return text.split("\n").flatMap((line) => parseLine(line) ?? []);
}

/**
 * One line of JSON for each of the newest rollouts. The last two good ones stay however many follow,
 * because a rollback needs the second if the first is the one to leave.
 */
export function serializeRollouts(records: readonly RolloutRecord[]): string {
  const needed = new Set([...records.slice(0, 1), ...listGood(records).slice(0, 2), ...records]);
  const kept = new Set(takeFitting([...needed].slice(0, ROLLOUTS_MAX), BYTES_MAX));
  return records.flatMap((each) => (kept.has(each) ? JSON.stringify(each) : [])).join("\n");
}

/** The newest rollout that succeeded, and that no rollback has left since. */
export function findLastGood(records: readonly RolloutRecord[]): RolloutRecord | undefined {
  return listGood(records)[0];
}

/** One rollout for each good pair of commit and inputs, newest first. */
function listGood(records: readonly RolloutRecord[]): readonly RolloutRecord[] {
  const seen = new Set<string>();
  return records.filter(({ commit, inputs, outcome }, index) => {
    const key = `${commit} ${inputs}`;
    if (records[index - 1]?.trigger === "rollback") seen.add(key);
    if (outcome !== "succeeded" || seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}

function parseLine(line: string): RolloutRecord | undefined {
  try {
    return rolloutRecordSchema.safeParse(JSON.parse(line)).data;
  } catch {
    return undefined;
  }
}
