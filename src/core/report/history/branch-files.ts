import { countText, shortCommit } from "../../model/base/text.ts";
import { numberAt, parseJson } from "../../model/object/json.ts";
import { parseRollouts } from "../../state/records/rollout-history.ts";
import {
  describeCommit,
  headlineOf,
  listNotableBlame,
  nameRollout,
} from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import { commitUrl, type LinkedStack } from "../messages/forge-urls.ts";
import { markdownCode, markdownRow, sanitizeForCommitMessage } from "../messages/markdown.ts";
import {
  authorOf,
  describeDuration,
  describeOutcome,
  describeVersionChange,
  listRolloutNotes,
} from "../messages/rollouts.ts";

/**
 * The maximum number of records in one page. Full pages are never rewritten, so the cost of a
 * commit does not grow with the history.
 */
export const PAGE_LINES_MAX = 100;

export interface HistoryLocation {
  /** `reports.path`. */
  readonly path: string;
  readonly cluster: string;
  readonly stack: string;
}

/** One page of a stack's rollouts on the report branch. A new page has empty texts. */
export interface HistoryPage {
  readonly number: number;
  readonly json: string;
  readonly markdown: string;
}

/** The file that names the last page. */
export function indexPath(location: HistoryLocation): string {
  return `${folderOf(location)}/index.json`;
}

export function pagePaths(
  location: HistoryLocation,
  number: number,
): Readonly<Record<"json" | "markdown", string>> {
  const base = `${folderOf(location)}/${pageName(number)}`;
  return { json: `${base}.jsonl`, markdown: `${base}.md` };
}

function folderOf({ path, cluster, stack }: HistoryLocation): string {
  return `${path}/${cluster}/history/${stack}`;
}

function pageName(number: number): string {
  return String(number).padStart(4, "0");
}

/** The number of the last page; 1 if the index is missing or invalid. */
export function parseIndex(text = ""): number {
  const number = numberAt(parseJson(text), "lastPage") ?? 1;
  return Number.isSafeInteger(number) && number > 0 ? number : 1;
}

/**
 * Orders rollouts oldest first. The number only breaks ties, because it restarts at 1 if a stack's state is
 * deleted.
 */
function compareRollouts(a: RolloutRecord, b: RolloutRecord): number {
  return Date.parse(a.start) - Date.parse(b.start) || a.number - b.number;
}

/**
 * One record for each rollout, newest first. If a rollout has several records, the last one in `records` is
 * used.
 */
export function mergeRollouts(records: readonly RolloutRecord[]): readonly RolloutRecord[] {
  const byRollout = new Map(records.map((each) => [`${each.number} ${each.start}`, each]));
  return [...byRollout.values()].toSorted((a, b) => compareRollouts(b, a));
}

/**
 * The commit that appends the ended rollouts to the report branch; `undefined` if the branch
 * already has them all. Existing lines are never changed: a rollout whose outcome changes
 * gets another line.
 * @param records Newest first.
 */
export function appendRollouts(
  lastPage: HistoryPage,
  records: readonly RolloutRecord[],
  { location, links }: { readonly location: HistoryLocation; readonly links: LinkedStack },
): { readonly files: ReadonlyMap<string, string>; readonly message: string } | undefined {
  const lastPageRecords = parseRollouts(lastPage.json);
  const added = records
    .filter(
      (each) =>
        each.outcome !== "in-progress" && !isOnBranch(each, lastPageRecords, lastPage.number),
    )
    .toReversed();
  const newest = added.at(-1);
  if (newest === undefined) return undefined;
  const files = new Map<string, string>();
  let page = lastPage;
  let lineCount = page.json.split("\n").filter((line) => line !== "").length;
  for (const record of added) {
    if (lineCount >= PAGE_LINES_MAX) {
      page = { number: page.number + 1, json: "", markdown: "" };
      lineCount = 0;
    }
    const markdown = page.markdown || renderHeader(location, page.number);
    page = {
      number: page.number,
      json: appendLine(page.json, renderLine(record)),
      markdown: appendLine(markdown, renderRow(record, links)),
    };
    lineCount += 1;
    const paths = pagePaths(location, page.number);
    files.set(paths.json, page.json).set(paths.markdown, page.markdown);
  }
  files.set(indexPath(location), `${JSON.stringify({ lastPage: page.number })}\n`);
  return { files, message: renderMessage(location, newest, added.length) };
}

/** Leaves out the judgement's working data, which goes on changing and may quote private values. */
function renderLine(record: RolloutRecord): string {
  const { healthy: _, interruption: __, stalls: ___, watch: ____, ...outcome } = record;
  return JSON.stringify(outcome);
}

/** Only the last page is checked. An older rollout is assumed to be on an earlier page, unless it failed late. */
function isOnBranch(
  record: RolloutRecord,
  lastPageRecords: readonly RolloutRecord[],
  lastPageNumber: number,
): boolean {
  const [first] = lastPageRecords;
  const predatesLastPage =
    lastPageNumber > 1 && first !== undefined && compareRollouts(record, first) < 0;
  const lastLine = lastPageRecords.findLast((each) => compareRollouts(each, record) === 0);
  return lastLine === undefined
    ? predatesLastPage && record.failedLate !== true
    : lastLine.outcome === record.outcome;
}

function appendLine(text: string, line: string): string {
  return `${text}${text === "" || text.endsWith("\n") ? "" : "\n"}${line}\n`;
}

const COLUMNS = ["No.", "Start (UTC)", "Outcome", "Commit", "Subject", "Author", "Details"];

function renderHeader({ cluster, stack }: HistoryLocation, number: number): string {
  const link = number === 1 ? "" : ` [Earlier rollouts](${pageName(number - 1)}.md).`;
  return [
    `# Rollouts of ${markdownCode(stack)} on ${markdownCode(cluster)}`,
    "",
    `Oldest first. A rollout gets another row when its outcome changes.${link}`,
    "",
    markdownRow(COLUMNS),
    markdownRow(COLUMNS.map(() => "---")),
  ].join("\n");
}

function renderRow(record: RolloutRecord, links: LinkedStack): string {
  const { cause, held = [], number, reason, start, versions } = record;
  const { commit, earlier = [], subject } = headlineOf(record);
  const url = commitUrl(links, commit);
  const name = markdownCode(shortCommit(commit));
  const duration = record.failedLate === true ? "" : describeDuration(record);
  const outcome = describeOutcome(record) + (duration === "" ? "" : ` after ${duration}`);
  const details = [
    ...earlier.map((each) => `with ${markdownCode(describeCommit(each))}`),
    ...versions.map((each) => markdownCode(`${each.id} ${describeVersionChange(each)}`)),
    ...(reason === undefined ? [] : [`reason: ${markdownCode(reason)}`]),
    ...(cause === undefined ? [] : [`cause: ${markdownCode(cause)}`]),
    ...listNotableBlame(record).map((each) => `blamed: ${markdownCode(describeCommit(each))}`),
    ...(held.length === 0 ? [] : [`held: ${markdownCode(held.join(", "))}`]),
    ...listRolloutNotes(record, undefined),
  ];
  return markdownRow([
    String(number),
    new Date(start).toISOString().slice(0, 19).replace("T", " "),
    record.outcome === "failed" ? `**${outcome}**` : outcome,
    url === undefined ? name : `[${name}](${url})`,
    markdownCode(subject),
    markdownCode(authorOf(record)),
    details.join("<br>"),
  ]);
}

/**
 * The commit message. It quotes no subject or author, because those could mention a user or close an issue.
 */
function renderMessage(
  { cluster, stack }: HistoryLocation,
  newest: RolloutRecord,
  count: number,
): string {
  return [
    `Record ${countText(count, "rollout")} of ${stack} on ${cluster}`,
    `Newest: ${sanitizeForCommitMessage(nameRollout(newest))}, ${describeOutcome(newest)}.`,
    `Lockstep-Report: ${cluster}/${stack}\n`,
  ].join("\n\n");
}
