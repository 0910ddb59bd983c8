import { dequal } from "dequal";
import { maskCredentials } from "../../model/base/masking.ts";
import { escapeInvisibleCharacters, truncate } from "../../model/base/text.ts";
import type { RollbackStatus } from "../../state/status/incident-status.ts";
import {
  changedSecretsField,
  isGoodRollout,
  type RolloutRecord,
} from "../../state/status/rollout-record.ts";
import type { RolloutChanges, RolloutProgress } from "./observation.ts";

/** The maximum number of versions, and of held objects, in one record. */
export const LISTED_MAX = 20;

const LENGTHS_MAX = { subject: 200, author: 100, cause: 600, version: 80 };

/** A stack's rollouts, newest first. An update that changes nothing returns the same array. */
type Records = readonly RolloutRecord[];

/** Masks the secrets that are known to a stack. */
type Mask = (text: string) => string;

/** What identifies the active revision of a stack, and why it is active. */
export type RolloutOrigin = Pick<
  RolloutRecord,
  | "trigger"
  | "commit"
  | "inputs"
  | "location"
  | "content"
  | "declarations"
  | "overrodeWindow"
  | "removedBy"
  | "change"
  | "childrenOnly"
  | "movedChildren"
  | "changedChildren"
  | "resumed"
>;

/** Whether the record is of this commit, rendered with these inputs at this location. */
export function isRolloutOf(record: RolloutRecord | undefined, origin: RolloutOrigin): boolean {
  return (
    record?.commit === origin.commit &&
    record.inputs === origin.inputs &&
    !hasMoved(record, origin.location)
  );
}

/** Whether the stack has left the record's namespace or path. */
export function hasMoved(
  record: RolloutRecord | undefined,
  location: RolloutRecord["location"],
): boolean {
  return record?.location !== undefined && !dequal(record.location, location);
}

/** Whether the record's rollout leads to the same objects and declarations, perhaps at a later commit. */
export function hasSameContent(record: RolloutRecord | undefined, origin: RolloutOrigin): boolean {
  if (isRolloutOf(record, origin)) return true;
  return (
    (record?.content ?? null) === origin.content && record?.declarations === origin.declarations
  );
}

/**
 * Adds a rollout in progress. If the previous one is still in progress, it is marked as superseded.
 */
export function beginRollout(
  records: Records,
  details: RolloutOrigin & {
    readonly message: string;
    readonly author: string;
    readonly rollback?: RollbackStatus | undefined;
    readonly now: string;
  },
  mask: Mask,
): Records {
  const { message, author, rollback, now, ...origin } = details;
  const requestedBy = rollback?.automatic === true ? "onFailure" : rollback?.requestedBy;
  const [previous, ...older] = records;
  // Clocks differ between replicas, and the report branch relies on the order of the start times.
  const start = previous !== undefined && previous.start > now ? previous.start : now;
  const record: RolloutRecord = {
    number: (previous?.number ?? 0) + 1,
    ...origin,
    ...summarizeCommit({ message, author }, mask),
    ...(requestedBy && { requestedBy: toMaskedLine(requestedBy, LENGTHS_MAX.author, mask) }),
    ...(rollback?.reason && { reason: toMaskedLine(rollback.reason, LENGTHS_MAX.cause, mask) }),
    ...(rollback?.inheritedFrom && { inheritedFrom: rollback.inheritedFrom }),
    start,
    outcome: "in-progress",
    versions: [],
  };
  return previous?.outcome === "in-progress"
    ? [record, { ...previous, outcome: "superseded", end: start }, ...older]
    : [record, ...records];
}

export function summarizeCommit(
  { message, author }: { readonly message: string; readonly author: string },
  mask: Mask,
): Pick<RolloutRecord, "subject" | "author"> {
  return {
    subject: toMaskedLine(message.trim().split(/\r?\n/, 1)[0] ?? "", LENGTHS_MAX.subject, mask),
    // The pattern removes the email address.
    author: toMaskedLine(author.replace(/(?<=\S)\s*<[^<>]*>$/, ""), LENGTHS_MAX.author, mask),
  };
}

/**
 * Adds changes to the newest rollout. Only the first version change of each object is kept. Once
 * the rollout is good, only its hooks and Jobs are updated. A `partial` one ends with the last child that
 * joins it, because `end` tells a rollback which of the children's rollouts to keep.
 */
export function addChanges(
  records: Records,
  changes: readonly (RolloutChanges & Pick<RolloutRecord, "end" | "overrodeWindow">)[],
  mask: Mask,
): Records {
  const [newest, ...older] = records;
  if (newest === undefined) return records;
  const versions = new Map(newest.versions.map((each) => [each.id, each]));
  function toVersion(text: string | null): string | null {
    return text === null ? null : toMaskedLine(text, LENGTHS_MAX.version, mask);
  }
  const addedChanges = isGoodRollout(newest) ? [] : changes;
  for (const { id, before, after, ...rest } of addedChanges.flatMap((each) => each.versions)) {
    if (versions.size >= LISTED_MAX) break;
    if (versions.has(id)) continue;
    versions.set(id, { id, before: toVersion(before), after: toVersion(after), ...rest });
  }
  const startsHooks = !newest.startedHooks && changes.some((each) => each.startedHooks);
  const startedJob = [newest, ...changes].find((each) => each.startedJob)?.startedJob;
  const end = [newest, ...changes]
    .flatMap((each) => each.end ?? [])
    .toSorted()
    .at(-1);
  // A child that had ended before its parent began did not take the parent's other changes with it.
  const overrodeWindow = addedChanges.some(
    (each) => each.overrodeWindow && (each.end ?? newest.start) >= newest.start,
  );
  const next: RolloutRecord = {
    ...newest,
    ...(newest.partial && end !== undefined && { end }),
    versions: [...versions.values()],
    ...changedSecretsField([newest, ...addedChanges]),
    ...(startsHooks && { startedHooks: true }),
    ...(startedJob && { startedJob }),
    ...mergeMigrations(newest, changes),
    ...(overrodeWindow && { overrodeWindow }),
  };
  return dequal(next, newest) ? records : [next, ...older];
}

function mergeMigrations(
  record: RolloutRecord,
  changes: readonly RolloutChanges[],
): Pick<RolloutRecord, "migrations"> {
  const lists = [record, ...changes].map(({ migrations }) => migrations);
  if (lists.every((each) => each === undefined)) return {};
  const ids = lists.flatMap((each) => each ?? []);
  return { migrations: [...new Set(ids)].slice(0, LISTED_MAX) };
}

/** The rollout that a parent began for this commit. */
export function findRolloutForCommit(
  records: Records,
  commit: string | undefined,
): RolloutRecord | undefined {
  return records.find((each) => each.commit === commit && each.trigger === "commit");
}

/**
 * Adds the prunes of descendants to the rollouts that removed the objects, even if those have ended.
 * Only undoing such a rollout brings the objects back.
 */
export function addPrunes(records: Records, descendantRollouts: Records): Records {
  let next = records;
  for (const prune of descendantRollouts) {
    const removal = findRolloutForCommit(next, prune.removedBy);
    if (removal === undefined) continue;
    const added = prune.versions.filter(({ id }) =>
      removal.versions.every((each) => each.id !== id),
    );
    const amended: RolloutRecord = {
      ...removal,
      versions: [...removal.versions, ...added].slice(0, LISTED_MAX),
      ...changedSecretsField([removal, prune]),
      ...(prune.startedHooks && { startedHooks: true, ...mergeMigrations(removal, [prune]) }),
    };
    if (!dequal(amended, removal)) next = next.with(next.indexOf(removal), amended);
  }
  return next;
}

/**
 * Ends the newest rollout if it is done or has failed. A crash-looping object leaves `Stalled` repeatedly,
 * so a failure and its first cause are kept until the rollout succeeds.
 * @param progress `isPartial` if a stack that the rollout does not change is not rolled out.
 */
export function endRolloutIfDoneOrFailed(
  records: Records,
  progress: RolloutProgress & { readonly isPartial?: boolean; readonly now: string },
  mask: Mask,
): Records {
  const { isDone, isPartial, cause, held, now } = progress;
  const [newest, ...older] = records;
  if (newest === undefined || isGoodRollout(newest)) return records;
  const { cause: _, failedBy: __, failedLate: ___, ...unfailed } = newest;
  const { held: ____, partial: _____, ruledOutBy: ______, ...rest } = unfailed;
  if (newest.outcome === "succeeded") return isDone && !isPartial ? [rest, ...older] : records;
  const end = now > newest.start ? now : newest.start;
  if (isDone) {
    return [{ ...rest, end, outcome: "succeeded", ...(isPartial && { partial: true }) }, ...older];
  }
  if (cause === undefined || newest.outcome === "failed") return records;
  const failure = {
    cause: toCauseLine(cause, mask),
    ...(held.length > 0 && { held: held.slice(0, LISTED_MAX) }),
  };
  return [{ ...newest, end, outcome: "failed", ...failure }, ...older];
}

export function toCauseLine(text: string, mask: Mask): string {
  return toMaskedLine(text, LENGTHS_MAX.cause, mask);
}

/**
 * Turns a text into a single line with secrets masked. It masks before it truncates, because part
 * of a secret would not be recognised.
 */
function toMaskedLine(text: string, lengthMax: number, mask: Mask): string {
  return truncate(escapeInvisibleCharacters(maskCredentials(mask(text))), lengthMax);
}
