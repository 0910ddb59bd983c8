import { durationText, shortCommit } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import { headlineOf, nameRollout } from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

/** `failed`, `rollback in progress`, and so on. */
export function describeOutcome({ failedLate, outcome, trigger }: RolloutRecord): string {
  if (trigger === "found" && failedLate !== true) return "found in sync";
  const text = failedLate === true ? "failed late" : outcome.replace("-", " ");
  return trigger === "rollback" ? `rollback ${text}` : text;
}

/** Who caused a rollout. The author of a rollback's commit did not. */
export function authorOf(record: RolloutRecord): string {
  const { observed, requestedBy = observed?.manager ?? "", trigger } = record;
  return trigger === "rollback" ? requestedBy : headlineOf(record).author;
}

/** A warning for the approval of the first rollout after a rollback. Otherwise empty. */
export function warnOfUndoneRollout(records: readonly RolloutRecord[]): string {
  const undone = records.find(({ trigger }) => trigger !== "rollback");
  if (undone === undefined || undone === records[0]) return "";
  // A parent's rollback may have taken back only a commit that still waited here.
  if (undone.content !== undefined && undone.content === records[0]?.content) return "";
  const why = undone.cause === undefined ? "" : ` It failed: ${undone.cause}`;
  return `${nameRollout(undone)} was rolled back. Unless a later commit fixes it, an approval deploys its fault again.${why}`;
}

/** How long a rollout took. Empty if it is in progress, or was only `found` already in sync. */
export function describeDuration({ end = "", start, trigger }: RolloutRecord): string {
  const durationMs = Date.parse(end) - Date.parse(start);
  if (trigger === "found" || Number.isNaN(durationMs)) return "";
  return durationMs < 1_000 ? "<1s" : durationText(durationMs);
}

/**
 * What is unusual about a rollout.
 * @param next The rollout after it.
 */
export function listRolloutNotes(
  {
    childrenOnly,
    doubt,
    observed,
    overrodeWindow,
    partial,
    startedHooks,
    startedJob,
    trigger,
  }: RolloutRecord,
  next: RolloutRecord | undefined,
): readonly string[] {
  return [
    ...(next?.trigger === "rollback" ? ["rolled back"] : []),
    ...(observed === undefined ? [] : ["observed"]),
    ...(childrenOnly === true ? ["children only"] : []),
    ...(partial === true && childrenOnly !== true ? ["not all rolled out"] : []),
    ...(trigger === "inputs" ? ["inputs changed"] : []),
    ...(overrodeWindow === true ? ["overrode a window"] : []),
    ...(startedHooks === true ? ["ran hooks"] : []),
    ...(startedJob === undefined ? [] : [`ran ${startedJob}`]),
    ...(doubt === undefined ? [] : [`in doubt, because ${doubt.reason}`]),
  ];
}

/** What Lockstep would have done about another tool's release, and why. */
export function describeWouldBeRollback({ observed, outcome }: RolloutRecord): readonly string[] {
  const { evidence, noRollback, rollback } = observed ?? {};
  const verdict = rollback
    ? `Lockstep would have rolled back to ${shortCommit(rollback.to)} at ${timeText(rollback.at)}`
    : outcome === "failed" && noRollback && `Lockstep would not have rolled back: ${noRollback}`;
  return verdict ? [verdict, ...(evidence === undefined ? [] : [`evidence: ${evidence}`])] : [];
}

/** `1.4.0 → 1.5.0`. */
export function describeVersionChange({
  after,
  before,
}: RolloutRecord["versions"][number]): string {
  return `${before ?? "none"} → ${after ?? "none"}`;
}

/**
 * The commits that a rollout added, or that a rollback undid. A forge compares an older commit with
 * a newer one, and shows nothing the other way round.
 */
export function findCommitRange(
  { commit, trigger }: RolloutRecord,
  previous: RolloutRecord | undefined,
): { readonly base: string; readonly head: string } | undefined {
  if (previous === undefined || previous.commit === commit) return undefined;
  return trigger === "rollback"
    ? { base: commit, head: previous.commit }
    : { base: previous.commit, head: commit };
}

/** The pull request number in the subject of a GitHub or Gitea merge or squash commit. */
export function pullRequestNumberOf(record: RolloutRecord): number | undefined {
  const { subject } = headlineOf(record);
  const match = /^Merge pull request #(\d{1,9}) |\(#(\d{1,9})\)(?: from \S+ into \S+)?$/.exec(
    subject,
  );
  return match === null ? undefined : Number(match[1] ?? match[2]);
}
