import { invariant } from "../../model/base/invariant.ts";
import { compareUtf16, countText, truncate } from "../../model/base/text.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { findDriftTime } from "../../state/status/drift-entries.ts";
import {
  type DriftReport,
  groupEdits,
  type ReportEdit,
  type ReportEntry,
} from "../documents/drift-report.ts";
import { userWithTool } from "./drift.ts";
import { sanitizeForCommitMessage } from "./markdown.ts";

export interface ReportCommit {
  readonly message: string;
  /** What a drift report's commit tells, for the subject of a commit that joins several. */
  readonly edits?: {
    /** The subject without the number of further edits. */
    readonly headline: string;
    /** When the headline's edit was made. Empty if that is unknown, or the edit has only ended. */
    readonly time: string;
    readonly count: number;
  };
}

/** The maximum number of edits that a message lists. */
const LINES_MAX = 20;

/**
 * The subject names the newest edit, or else what ended. The message contains no field values.
 *
 * @param news The entries that cause the commit.
 * @param isEnding Whether an entry was open in the previous report, and is no longer.
 */
export function describeReportCommit(
  { cluster, stack }: DriftReport,
  news: readonly ReportEntry[],
  isEnding: (entry: ReportEntry) => boolean,
): ReportCommit {
  const edits = groupEdits(news).toSorted(([a], [b]) => Number(isEnding(a)) - Number(isEnding(b)));
  const [newest] = edits;
  invariant(newest !== undefined, "a report commit needs an edit");
  const hasEnded = isEnding(newest[0]);
  const headline = `Drift of ${stack} on ${cluster}${hasEnded ? " ended" : ""}: ${editText(newest)}`;
  const lines = edits.slice(0, LINES_MAX).map((edit) => `- ${edit[0].state}: ${editText(edit)}`);
  if (edits.length > LINES_MAX) lines.push(`- and ${edits.length - LINES_MAX} more`);
  const time = hasEnded ? "" : (findDriftTime(newest[0])?.time ?? "");
  return {
    message: `${headline}${andMore(edits.length - 1, "edit")}\n\n${lines.join("\n")}\n\nLockstep-Report: ${cluster}/${stack}\n`,
    edits: { headline, time, count: edits.length },
  };
}

function editText([{ id, class: kind, path, manager, user }, ...others]: ReportEdit): string {
  const field = path === "" ? "" : ` ${sanitizeForCommitMessage(readablePath(path))}`;
  const what = { missing: " deleted", created: " created" }[kind] ?? field;
  const more = others.length === 0 ? "" : ` and ${countText(others.length, "more field")}`;
  const tool = sanitizeForCommitMessage(manager);
  const who = user === undefined ? tool || "unknown" : userWithTool(userText(user), tool);
  return `${sanitizeForCommitMessage(id)}${what}${more} by ${who}`;
}

const USER_LENGTH_MAX = 80;

/** Keeps the `@` of an email address, which is no mention. */
function userText(user: string): string {
  return truncate(user, USER_LENGTH_MAX)
    .split(/(?<=[a-z\d])@/i)
    .map(sanitizeForCommitMessage)
    .join("@");
}

function andMore(count: number, noun: string): string {
  return count === 0 ? "" : `, and ${countText(count, `more ${noun}`)}`;
}

const TRAILER = /^Lockstep-Report: .*$/gm;

/**
 * Merges the commit messages of several stacks into one. Its subject names the newest edit, or
 * else the first change. Their subjects follow, then their trailers.
 */
export function joinReportMessages(commits: readonly ReportCommit[]): string {
  const messages = commits.map(({ message }) => message);
  if (messages.length <= 1) return messages.join("");
  const subjects = messages.map((each) => each.slice(0, each.indexOf("\n")));
  const trailers = messages.flatMap((each) => each.match(TRAILER) ?? []);
  const edits = commits.flatMap((each) => each.edits ?? []);
  const [newest] = edits.toSorted((a, b) => compareUtf16(b.time, a.time));
  const editCount = edits.reduce((sum, { count }) => sum + count, 0);
  const subject =
    newest === undefined
      ? `${subjects[0]}${andMore(subjects.length - 1, "report")}`
      : `${newest.headline}${andMore(editCount - 1, "edit")}`;
  return `${subject}\n\n- ${subjects.join("\n- ")}\n\n${trailers.join("\n")}\n`;
}

/** The message of the commit that deletes the report of a removed child. */
export function removedReportMessage(location: {
  readonly cluster: string;
  readonly stack: string;
}): string {
  const { cluster, stack } = location;
  return `Remove the report of ${stack} on ${cluster}\n\nThe stack was removed.\n\nLockstep-Report: ${cluster}/${stack}\n`;
}

export function statusFileMessage(cluster: string, stack: string): string {
  return `Record the status of ${stack} on ${cluster}\n\nLockstep-Report: ${cluster}/${stack}\n`;
}
