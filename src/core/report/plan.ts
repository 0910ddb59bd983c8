import { takeFitting } from "../base/encoding.ts";
import { maskCredentials } from "../base/masking.ts";
import {
  compareDrift,
  compareNewest,
  driftIdentity,
  withoutRevertTime,
} from "../documents/drift-entries.ts";
import type { DriftReport, HeldObject, ReportEntry } from "../documents/drift-report.ts";
import { maskBlocker } from "../documents/redaction.ts";
import type { DriftStatus, ObjectStatus, StackStatus } from "../documents/status-document.ts";
import { renderGraph } from "../graph/diagram.ts";
import { describeGraph } from "../graph/document.ts";
import type { Graph } from "../graph/model/edge.ts";
import { commitText } from "../messages/markdown.ts";
import { readablePath } from "../object/pointer.ts";
import { fitReport, renderReportItem, renderReportJson } from "./json-report.ts";
import { renderReportMarkdown, summarizeReport } from "./markdown-report.ts";
import { noteLook, REPORT_ENTRIES_MAX, type ReportQueue } from "./queue.ts";

interface ReportInput {
  readonly place: { readonly path: string; readonly cluster: string; readonly stack: string };
  /** The one at the ledger's tip, if there is one. */
  readonly previous: DriftReport | undefined;
  /** The drifts that this pass found, with what it did; `undefined` when no new look was made (a timer, a retry). */
  readonly drifts: readonly DriftStatus[] | undefined;
  readonly queue: ReportQueue;
  readonly nowMs: number;
  /** Epoch milliseconds; `undefined` when this process has made no commit. */
  readonly lastCommitAtMs: number | undefined;
  readonly everyMs: number;
  readonly status: Pick<
    StackStatus,
    "revision" | "objects" | "fights" | "orphans" | "restarts" | "suspended"
  >;
  readonly graph: Graph;
}

/** What to do about the ledger. `queue` is to be kept for the next time. */
export type ReportDecision =
  | { readonly kind: "keep"; readonly queue: ReportQueue }
  /** There is something to say, but not before `untilMs` (epoch milliseconds). */
  | {
      readonly kind: "wait";
      readonly untilMs: number;
      /** Something is in the queue that the ledger does not have; else only the closing commit waits. */
      readonly hasNews: boolean;
      readonly queue: ReportQueue;
    }
  | {
      readonly kind: "commit";
      readonly files: ReadonlyMap<string, string>;
      readonly message: string;
      /** The next call's `previous`, once it is committed. */
      readonly report: DriftReport;
      /** To keep until it is committed: nothing is lost when that fails. */
      readonly queue: ReportQueue;
    };

/** Mermaid gives up at 500 arrows, and forges at 50,000 characters; people earlier. */
const PICTURE_MAX = { nodes: 200, edges: 400, characters: 50_000 };

/**
 * Decides when the ledger gets a commit: at once for the first news, then at most one per `everyMs`. News is
 * an entry that the report at the tip does not have in the same state; held objects, the graph and ignored differences
 * never cause a commit. When the last look finds nothing and nothing was found for `everyMs`, one commit closes
 * the report; a commit of news that finds the cluster clean already closes it, too. So a fight over one value makes two
 * commits, one at its beginning and one at its end.
 */
export function planReport(input: ReportInput): ReportDecision {
  const queue =
    input.drifts === undefined
      ? input.queue
      : noteLook(input.queue, { drifts: input.drifts, nowMs: input.nowMs });
  const { previous } = input;
  const chosen = chooseEntries(queue, previous);
  const dueAtMs = dueOf(chosen, previous, { ...input, queue });
  if (dueAtMs === undefined) return { kind: "keep", queue };
  if (dueAtMs > input.nowMs) {
    return { kind: "wait", untilMs: dueAtMs, hasNews: chosen.hasNews, queue };
  }
  const report = buildReport(input, queue, chosen);
  return {
    kind: "commit",
    files: renderFiles(report, input),
    message: messageOf(report),
    report,
    queue,
  };
}

/** When a commit is due, in epoch milliseconds; `undefined` when there is nothing to say. */
function dueOf(
  chosen: ChosenEntries,
  previous: DriftReport | undefined,
  { queue, ...input }: ReportInput,
): number | undefined {
  // Before the first look nothing can be said, least of all that something is gone.
  if (queue.present === undefined) return undefined;
  if (input.status.suspended !== undefined && isReopened(chosen, previous)) return input.nowMs;
  const afterCommitMs = afterPause(input.lastCommitAtMs, input);
  if (chosen.hasNews) return afterCommitMs;
  const isClosing = queue.present.length === 0 && previous?.drift === "found";
  return isClosing ? Math.max(afterCommitMs, afterPause(queue.lastFoundAtMs, input)) : undefined;
}

/** Whether the report calls a change reverted that is live again, as when a hot-fix is repeated after a suspension. */
function isReopened({ entries }: ChosenEntries, previous: DriftReport | undefined): boolean {
  const listed = byIdentity(previous?.entries ?? []);
  return entries.some(
    (entry) => entry.state === "open" && listed.get(driftIdentity(entry))?.state === "reverted",
  );
}

function afterPause(
  sinceMs: number | undefined,
  { everyMs, nowMs }: Pick<ReportInput, "everyMs" | "nowMs">,
): number {
  return sinceMs === undefined ? nowMs : sinceMs + everyMs;
}

function buildReport(
  { place, status, graph }: ReportInput,
  queue: ReportQueue,
  chosen: ChosenEntries,
): DriftReport {
  return fitReport({
    version: 1,
    cluster: place.cluster,
    stack: place.stack,
    revision: status.revision,
    drift: queue.present?.length === 0 ? "none" : "found",
    entries: chosen.entries,
    dropped: chosen.dropped,
    ignored: queue.ignored.toSorted(compareDrift),
    held: heldOf(status),
    ...skippedOf(status),
    ...overridesOf(status),
    fights: status.fights.map(withoutRevertTime),
    ...orphansOf(status),
    ...(status.restarts === undefined ? {} : { restarts: status.restarts }),
    tiers: describeGraph(graph).nodes,
  });
}

function skippedOf({ objects }: ReportInput["status"]): Pick<DriftReport, "skipped"> {
  const skipped = objects.flatMap(({ id, skip }) => (skip === undefined ? [] : [{ id, ...skip }]));
  const sorted = skipped.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return sorted.length === 0 ? {} : { skipped: sorted };
}

function orphansOf(status: ReportInput["status"]): Pick<DriftReport, "orphans"> {
  const orphans = status.orphans.filter(({ hook }) => hook !== true);
  if (orphans.length === 0) return {};
  const shown = orphans.map(({ id, action, reason }) => ({
    id,
    action,
    reason: maskCredentials(reason),
  }));
  return { orphans: shown.toSorted((a, b) => (a.id < b.id ? -1 : 1)) };
}

function overridesOf({ objects }: ReportInput["status"]): Pick<DriftReport, "overrides"> {
  const overrides = objects.flatMap(({ id, conditions }) =>
    conditions.flatMap(({ type, message }) =>
      type === "VersionOverridden" ? [{ id, message: maskCredentials(message) }] : [],
    ),
  );
  return overrides.length === 0 ? {} : { overrides };
}

function heldOf({ objects }: ReportInput["status"]): readonly HeldObject[] {
  return objects
    .filter(({ blockers }) => blockers.length > 0)
    .map(({ id, tier, blockers, conditions }) => ({
      id,
      tier,
      blockers: blockers.map(maskBlocker),
      ...deadlockOf(conditions),
    }))
    .toSorted((a, b) => a.tier - b.tier || (a.id < b.id ? -1 : 1));
}

function deadlockOf(conditions: ObjectStatus["conditions"]): Pick<HeldObject, "deadlock"> {
  const found = conditions.find(({ type }) => type === "Deadlock");
  return found === undefined ? {} : { deadlock: maskCredentials(found.message) };
}

function renderFiles(
  report: DriftReport,
  { place, graph }: ReportInput,
): ReadonlyMap<string, string> {
  const paths = reportPaths(place);
  return new Map([
    [paths.markdown, renderReportMarkdown(report, pictureOf(graph))],
    [paths.json, renderReportJson(report)],
  ]);
}

function pictureOf(graph: Graph): string {
  const { size } = graph.tiers;
  if (size === 0 || size > PICTURE_MAX.nodes || graph.edges.length > PICTURE_MAX.edges) return "";
  const picture = renderGraph(graph, "mermaid");
  return picture.length > PICTURE_MAX.characters ? "" : picture;
}

/** What drifted and who did it: the newest in one line, and each below when that says too little. Values are in the files only. */
function messageOf(report: DriftReport): string {
  const { cluster, stack, entries } = report;
  const counts = summarizeReport(report);
  const about = `of ${stack} on ${cluster}`;
  const isOver = report.drift === "none";
  const newest = entries.toSorted(compareNewest);
  const subject = isOver
    ? `No drift ${about}${counts === "" ? "" : `: ${counts}`}`
    : `Drift ${about}: ${newestText(newest)}`;
  const isInSubject = !isOver && entries.length < 2;
  const body = [
    isOver ? "" : counts,
    isInSubject ? "" : entryLines(newest),
    `Lockstep-Report: ${cluster}/${stack}`,
  ];
  return `${[subject, ...body.filter((text) => text !== "")].join("\n\n")}\n`;
}

/** Entries that a message lists. */
const LINES_MAX = 20;

function entryLines(newest: readonly ReportEntry[]): string {
  const more = newest.length - LINES_MAX;
  const lines = newest.slice(0, LINES_MAX).map((each) => `- ${each.state}: ${entryText(each)}`);
  return [...lines, ...(more > 0 ? [`- and ${more} more`] : [])].join("\n");
}

/** The newest entry, and how many there are besides. */
function newestText([newest, ...more]: readonly ReportEntry[]): string {
  if (newest === undefined) return "0 entries";
  return `${entryText(newest)}${more.length === 0 ? "" : ` and ${more.length} more`}`;
}

function entryText({ id, path, manager }: ReportEntry): string {
  const place = path === "" ? "" : ` ${commitText(readablePath(path))}`;
  return `${commitText(id)}${place} by ${manager === "" ? "unknown" : commitText(manager)}`;
}

/** Of the report for programs: all of it has to be read in one piece, from a forge, too. */
const ENTRIES_BYTES_MAX = 2 * 1024 * 1024;

interface ChosenEntries {
  /** Sorted by identity. */
  readonly entries: readonly ReportEntry[];
  readonly dropped: number;
  /** Whether they tell something that the previous report does not. */
  readonly hasNews: boolean;
}

/**
 * What a report made now lists: what is there, and once what came and went since the last commit. The report that says
 * "no drift" lists once more what the one before it listed, so that its end can be read there.
 *
 * @param previous The report at the ledger's tip.
 */
function chooseEntries(queue: ReportQueue, previous: DriftReport | undefined): ChosenEntries {
  // A closed report is history: the same drift again is a new one.
  const listed = byIdentity(previous?.drift === "found" ? previous.entries : []);
  const present = (queue.present ?? []).map((drift) => entryOf(drift, "open"));
  const passed = queue.passed.map((drift) => entryOf(drift, "gone"));
  const seen = byIdentity([...present, ...passed]);
  const vanished = [...listed]
    .filter(([identity, entry]) => entry.state === "open" && !seen.has(identity))
    .map(([, entry]): ReportEntry => ({ ...entry, state: "gone" }));
  const ended = [...vanished, ...passed].filter((entry) => isNews(entry, listed));
  const repeated = present.length === 0 ? [...listed.values()] : [];
  // The most important last: these are kept.
  const all = [...byIdentity([...repeated, ...ended, ...present.toSorted(compareOldest)]).values()];
  const newest = all.slice(-REPORT_ENTRIES_MAX).toReversed();
  const entries = takeFitting(newest, ENTRIES_BYTES_MAX, renderReportItem);
  return {
    entries: entries.toSorted(compareDrift),
    dropped: queue.dropped + all.length - entries.length,
    hasNews: entries.some((entry) => isNews(entry, listed)),
  };
}

function entryOf(drift: DriftStatus, state: "open" | "gone"): ReportEntry {
  return { ...drift, state: drift.action === "reverted" ? "reverted" : state };
}

/** The time alone is no news: the same drift again is told once. */
function isNews(entry: ReportEntry, listed: ReadonlyMap<string, ReportEntry>): boolean {
  const before = listed.get(driftIdentity(entry));
  return before === undefined || before.state !== entry.state || before.action !== entry.action;
}

/** Of entries with the same identity the last one counts. */
function byIdentity(entries: readonly ReportEntry[]): ReadonlyMap<string, ReportEntry> {
  return new Map(entries.map((entry) => [driftIdentity(entry), entry] as const));
}

function compareOldest(a: ReportEntry, b: ReportEntry): number {
  return compareNewest(b, a) || compareDrift(a, b);
}

/** Where a stack's report lies in the ledger. */
export function reportPaths(place: ReportInput["place"]): {
  readonly markdown: string;
  readonly json: string;
} {
  const base = `${place.path}/${place.cluster}/${place.stack}`;
  return { markdown: `${base}.md`, json: `${base}.json` };
}
