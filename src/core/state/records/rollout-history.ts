import { takeFitting } from "../../model/base/encoding.ts";
import { parseTime } from "../../model/base/time.ts";
import { parseJson } from "../../model/object/json.ts";
import {
  isGoodRollout,
  type RolloutRecord,
  rolloutRecordSchema,
} from "../status/rollout-record.ts";

export const ROLLOUTS_MAX = 20;

/** The state ConfigMap keeps up to this many rollouts that are not yet on the report branch. */
export const UNREPORTED_MAX = 100;

const BYTES_MAX = 150_000;

/** Parses a stack's stored rollouts, newest first. Users can edit them, so invalid lines are skipped. */
export function parseRollouts(text = ""): readonly RolloutRecord[] {
  return text.split("\n").flatMap((line) => parseLine(line) ?? []);
}

/** A stored history, and the result of parsing it. */
export interface ParsedRollouts {
  readonly text: string;
  readonly records: readonly RolloutRecord[];
}

/** Like `parseRollouts`, but validates only the lines that differ from `previous`, which is usually one. */
export function reparseRollouts(previous: ParsedRollouts, text: string): ParsedRollouts {
  if (text === previous.text) return previous;
  const lines = previous.text.split("\n");
  // After a skipped line, the records no longer line up with the lines.
  const reusable = lines.length === previous.records.length ? previous.records : [];
  const byLine = new Map(reusable.map((record, index) => [lines[index], record]));
  const records = text.split("\n").flatMap((line) => {
    const record = byLine.get(line) ?? parseLine(line);
    byLine.delete(line);
    return record ?? [];
  });
  return { text, records };
}

/**
 * Serializes the newest rollouts as one line of JSON each. The last two good rollouts are kept
 * however old they are, because a rollback from the newer one returns to the older one.
 *
 * @param unreportedCount How many of the newest rollouts are not yet on the report branch.
 */
export function serializeRollouts(records: readonly RolloutRecord[], unreportedCount = 0): string {
  // Allow three more than the unreported ones: a rollout in progress, and two older good rollouts.
  const countMax = Math.max(ROLLOUTS_MAX, Math.min(unreportedCount, UNREPORTED_MAX) + 3);
  const lastGood = listGood(records).slice(0, 2);
  const byPriority = new Set([...records.slice(0, 1), ...lastGood, ...records]);
  const lines = [...byPriority]
    .slice(0, countMax)
    .map((each) => [each, JSON.stringify(each)] as const);
  const keptLines = new Map(takeFitting(lines, BYTES_MAX, ([, line]) => `${line}\n`));
  return records.flatMap((each) => keptLines.get(each) ?? []).join("\n");
}

/**
 * The marker to store after the ended rollouts were written to the report branch: the number and outcome of
 * the newest one, and the numbers of those that have failed late.
 */
export function reportedRolloutsMarkerOf(records: readonly RolloutRecord[]): string {
  const newest = records.find(({ outcome }) => outcome !== "in-progress");
  const late = records.flatMap(({ failedLate, number }) => (failedLate === true ? number : []));
  return newest === undefined ? "" : [newest.number, newest.outcome, ...late].join(" ");
}

/** How many rollouts have ended, or changed their outcome, since `marker` was stored. */
export function countUnreported(records: readonly RolloutRecord[], marker = ""): number {
  const [numberText, reportedOutcome, ...reportedLate] = marker.split(" ");
  // Ignore a marker above the newest rollout number: it is from a history that has been deleted.
  const lastReportedNumber =
    Number(numberText) <= (records[0]?.number ?? 0) ? Number(numberText) : 0;
  return records.filter(
    ({ failedLate, number, outcome }) =>
      outcome !== "in-progress" &&
      (number > lastReportedNumber ||
        (failedLate === true) !== reportedLate.includes(String(number)) ||
        (number === lastReportedNumber && outcome !== reportedOutcome)),
  ).length;
}

/**
 * The history of a stack's former name, if it continues the stack's own with newer rollouts. The rollouts
 * that only removed either name do not count.
 * @param emptyContent The `content` of a rollout without manifests.
 */
export function fastForward(
  own: readonly RolloutRecord[],
  former: readonly RolloutRecord[],
  emptyContent: string,
): readonly RolloutRecord[] | undefined {
  function isDeclared({ content, declarations }: RolloutRecord): boolean {
    return content !== emptyContent || declarations !== undefined;
  }
  const last = own.find(isDeclared);
  const first = former.findIndex(isDeclared);
  const shared = former.findIndex(
    ({ number, start }) => number === last?.number && start === last.start,
  );
  return shared > first ? former.slice(first) : undefined;
}

export type Revision = Pick<RolloutRecord, "commit" | "inputs" | "content">;

interface GoodRolloutOptions {
  /** The revision that is about to be rolled back, and so cannot be the target. */
  readonly from?: Revision;
  /**
   * Whether rollouts with the same digest of manifests (`content`) count as one. Set for a stack without
   * children.
   */
  readonly comparesContent?: boolean | undefined;
  /**
   * Set to find the target of a rollback, which may be a parent's `partial` rollout. An `automatic` one must
   * undo a change of the stack's own objects.
   */
  readonly rollback?: "requested" | "automatic";
}

/** The newest rollout that succeeded, ran well, and was not rolled back later. */
export function findLastGood(
  records: readonly RolloutRecord[],
  options: GoodRolloutOptions = {},
): RolloutRecord | undefined {
  return listGood(records, options)[0];
}

/** Whether the newest rollback went from the commit `from` back to `to`. */
export function hasRolledBack(
  records: readonly RolloutRecord[],
  { from, to }: { readonly from: string; readonly to: string },
): boolean {
  const index = records.findIndex(({ trigger }) => trigger === "rollback");
  return records[index]?.commit === to && records[index + 1]?.commit === from;
}

/** Whether a rollback from `revision` has a rollout to return to. That of `revision` may not be recorded yet. */
export function hasRollbackTarget(records: readonly RolloutRecord[], revision: string): boolean {
  const [from] = records;
  return (
    findLastGood(records, { ...(from?.commit === revision && { from }), rollback: "requested" }) !==
    undefined
  );
}

/**
 * Whether a stall of the stack's own objects counts against the newest rollout. One that succeeded for other
 * stacks still contains the changes since the last good one.
 */
export function mayHaveFailed(newest: RolloutRecord, earlier: readonly RolloutRecord[]): boolean {
  if (newest.trigger === "rollback") return false;
  if (newest.partial === true) return newest.content !== findLastGood(earlier)?.content;
  return newest.outcome === "failed";
}

/** One rollout for each good pair of commit and inputs, newest first. */
export function listGood(
  records: readonly RolloutRecord[],
  { from, comparesContent, rollback }: GoodRolloutOptions = {},
): readonly RolloutRecord[] {
  function keysOf({ commit, inputs, content }: Revision): readonly string[] {
    return [`${commit} ${inputs}`, ...(comparesContent === true && content ? [content] : [])];
  }
  /** Each child goes back to a good rollout of its own, so only the parent's own objects count. */
  function isGoodForParent({ content, partial }: RolloutRecord, index: number): boolean {
    if (partial !== true || rollback === undefined) return false;
    if (content === from?.content) return rollback === "requested";
    const end = records.findIndex((each, at) => at > index && each.content !== content);
    return records.at(end < 0 ? -1 : end - 1)?.outcome === "succeeded";
  }
  function hasSucceeded(record: RolloutRecord, index: number): boolean {
    // A parent's observed releases leave out those of its children, so Lockstep cannot return to one.
    if (record.observed && record.declarations && !records[0]?.observed) return false;
    return isGoodRollout(record) || isGoodForParent(record, index);
  }
  const excludedKeys = new Set(from && keysOf(from));
  return records.filter((record, index) => {
    const keys = keysOf(record);
    // The stored history has gaps, so the neighbouring record may not be the next rollout.
    const newer = records[index - 1];
    const wasRolledBack = newer?.trigger === "rollback" && newer.number === record.number + 1;
    const isGood =
      hasSucceeded(record, index) &&
      !record.doubt &&
      !wasRolledBack &&
      !keys.some((each) => excludedKeys.has(each));
    // A rollback whose own pods fail shows that its target does not run well any more.
    const hasFailedAgain =
      record.trigger === "rollback" && record.outcome === "failed" && record.doubt !== undefined;
    if (wasRolledBack || isGood || hasFailedAgain) for (const key of keys) excludedKeys.add(key);
    return isGood;
  });
}

function parseLine(line: string): RolloutRecord | undefined {
  // A cheap check first: schema validation is slow, and a corrupt history file may have a million lines.
  if (!line.includes('"outcome"')) return undefined;
  const record = rolloutRecordSchema.safeParse(parseJson(line)).data;
  // Both parsers must accept `start`. Records are sorted and formatted with `Date`, which rejects a
  // leap second that `parseTime` accepts.
  return record && parseTime(record.start) === Date.parse(record.start) ? record : undefined;
}
