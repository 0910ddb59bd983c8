import { takeFitting } from "../../model/base/encoding.ts";
import { type RolloutRecord, rolloutRecordSchema } from "../../report/documents/rollout-record.ts";

const ROLLOUTS_MAX = 20;
const BYTES_MAX = 100_000;

/** Parses a stack's stored rollouts, newest first. Users can edit them, so invalid lines are skipped. */
export function parseRollouts(text = ""): readonly RolloutRecord[] {
  return text.split("\n").flatMap((line) => parseLine(line) ?? []);
}

/** One line of JSON for each of the newest rollouts. */
export function serializeRollouts(records: readonly RolloutRecord[]): string {
  return takeFitting(records.slice(0, ROLLOUTS_MAX), BYTES_MAX)
    .map((each) => JSON.stringify(each))
    .join("\n");
}

function parseLine(line: string): RolloutRecord | undefined {
  try {
    return rolloutRecordSchema.safeParse(JSON.parse(line)).data;
  } catch {
    return undefined;
  }
}
