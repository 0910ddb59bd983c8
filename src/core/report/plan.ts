import { takeFitting } from "../model/base/encoding.ts";
import { readablePath } from "../model/object/pointer.ts";
import { renderGraph } from "../rollout/graph/diagram.ts";
import { describeGraph } from "../rollout/graph/document.ts";
import type { Graph } from "../rollout/graph/model/edge.ts";
import {
  compareDrift,
  compareNewest,
  driftIdentity,
  withoutRevertTime,
} from "./documents/drift-entries.ts";
import type { DriftReport, HeldObject, ReportEntry } from "./documents/drift-report.ts";
import type { DriftStatus, StackStatus } from "./documents/status-document.ts";
import { renderReportItem, renderReportJson, truncateReport } from "./json-report.ts";
import { renderReportMarkdown, summarizeReport } from "./markdown-report.ts";
import { sanitizeForCommitMessage } from "./messages/markdown.ts";
import { enqueueDrift, REPORT_ENTRIES_MAX, type ReportQueue } from "./queue.ts";

interface ReportInput {
  readonly location: { readonly path: string; readonly cluster: string; readonly stack: string };
  /** The report at the tip of the report branch, if there is one. */
  readonly previous: DriftReport | undefined;
  /**
   * The drift that this pass found, with its outcome. `undefined` if the call comes from a timer or
   * a retry.
   */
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

/** Whether to commit to the report branch. The caller passes `queue` to the next call. */
export type ReportDecision =
  | { readonly kind: "keep"; readonly queue: ReportQueue }
  /** A commit is due at `untilMs` (epoch milliseconds). */
  | {
      readonly kind: "wait";
      readonly untilMs: number;
      /**
       * True if the queue has unreported drift. Otherwise only the commit that reports "no drift"
       * is pending.
       */
      readonly hasChanges: boolean;
      readonly queue: ReportQueue;
    }
  | {
      readonly kind: "commit";
      readonly files: ReadonlyMap<string, string>;
      readonly message: string;
      /** The next call's `previous`, once it is committed. */
      readonly report: DriftReport;
      /** The queue to keep until the commit succeeds, so that a failure loses nothing. */
      readonly queue: ReportQueue;
    };

/**
 * Size limits for the diagram. Mermaid renders at most 500 edges, and forges at most 50,000
 * characters, but a diagram is unreadable well before that.
 */
const DIAGRAM_MAX = { nodes: 200, edges: 400, characters: 50_000 };

/**
 * Decides when to commit a drift report: immediately for the first change, then at most once per
 * `everyMs`. A change is an entry that the previous report does not have in the same state. Held
 * objects, the graph and ignored differences never trigger a commit. In a suspended stack,
 * reverted drift that returns is committed at once.
 *
 * After `everyMs` without drift, one more commit reports "no drift". Any other commit that is made
 * while there is no drift says so too. A fight over one value therefore causes two commits, at its
 * start and at its end.
 */
export function planReport(input: ReportInput): ReportDecision {
  const queue =
    input.drifts === undefined
      ? input.queue
      : enqueueDrift(input.queue, { drifts: input.drifts, nowMs: input.nowMs });
  const { previous } = input;
  const chosenEntries = chooseEntries(queue, previous);
  const dueAtMs = findCommitTime(chosenEntries, previous, { ...input, queue });
  if (dueAtMs === undefined) return { kind: "keep", queue };
  if (dueAtMs > input.nowMs) {
    return { kind: "wait", untilMs: dueAtMs, hasChanges: chosenEntries.hasChanges, queue };
  }
  const report = buildReport(input, queue, chosenEntries);
  return {
    kind: "commit",
    files: renderFiles(report, input),
    message: commitMessage(report),
    report,
    queue,
  };
}

/** When a commit is due, in epoch milliseconds; `undefined` if there is nothing to report. */
function findCommitTime(
  chosenEntries: ChosenEntries,
  previous: DriftReport | undefined,
  { queue, ...input }: ReportInput,
): number | undefined {
  // Before the first pass, an empty queue does not mean that the drift is gone.
  if (queue.present === undefined) return undefined;
  if (input.status.suspended !== undefined && isReopened(chosenEntries, previous)) {
    return input.nowMs;
  }
  const earliestCommitAtMs = afterInterval(input.lastCommitAtMs, input);
  if (chosenEntries.hasChanges) return earliestCommitAtMs;
  const hasDriftEnded = queue.present.length === 0 && previous?.drift === "found";
  return hasDriftEnded
    ? Math.max(earliestCommitAtMs, afterInterval(queue.lastFoundAtMs, input))
    : undefined;
}

/**
 * Whether drift that the last report lists as reverted is open again, as when a user suspends the
 * stack and then repeats a reverted edit.
 */
function isReopened({ entries }: ChosenEntries, previous: DriftReport | undefined): boolean {
  const previousEntries = byIdentity(previous?.entries ?? []);
  return entries.some(
    (entry) =>
      entry.state === "open" && previousEntries.get(driftIdentity(entry))?.state === "reverted",
  );
}

function afterInterval(
  sinceMs: number | undefined,
  { everyMs, nowMs }: Pick<ReportInput, "everyMs" | "nowMs">,
): number {
  return sinceMs === undefined ? nowMs : sinceMs + everyMs;
}

function buildReport(
  { location, status, graph }: ReportInput,
  queue: ReportQueue,
  chosenEntries: ChosenEntries,
): DriftReport {
  const skipped = status.objects.flatMap(({ id, skip }) => (skip ? [{ id, ...skip }] : []));
  const overrides = status.objects.flatMap(({ id, conditions }) =>
    conditions.flatMap(({ type, message }) =>
      type === "VersionOverridden" ? [{ id, message }] : [],
    ),
  );
  const orphans = status.orphans.flatMap(({ id, action, reason, hook }) =>
    hook ? [] : [{ id, action, reason }],
  );
  return truncateReport({
    version: 1,
    cluster: location.cluster,
    stack: location.stack,
    revision: status.revision,
    drift: queue.present?.length === 0 ? "none" : "found",
    entries: chosenEntries.entries,
    dropped: chosenEntries.dropped,
    ignored: queue.ignored.toSorted(compareDrift),
    held: listHeldObjects(status),
    ...(skipped.length > 0 && { skipped: skipped.toSorted(compareIds) }),
    ...(overrides.length > 0 && { overrides }),
    fights: status.fights.map(withoutRevertTime),
    ...(orphans.length > 0 && { orphans: orphans.toSorted(compareIds) }),
    ...(status.restarts === undefined ? {} : { restarts: status.restarts }),
    tiers: describeGraph(graph).nodes,
  });
}

function compareIds(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}

function listHeldObjects({ objects }: ReportInput["status"]): readonly HeldObject[] {
  return objects
    .filter(({ blockers }) => blockers.length > 0)
    .map(({ id, tier, blockers, conditions }) => {
      const deadlock = conditions.find(({ type }) => type === "Deadlock");
      // The drift report stores only a blocker's text fields, without its flags.
      const texts = blockers.map(
        ({ denied: _denied, anyVersion: _any, unreportedVersion: _unreported, ...rest }) => rest,
      );
      return { id, tier, blockers: texts, ...(deadlock && { deadlock: deadlock.message }) };
    })
    .toSorted((a, b) => a.tier - b.tier || compareIds(a, b));
}

function renderFiles(
  report: DriftReport,
  { location, graph }: ReportInput,
): ReadonlyMap<string, string> {
  const paths = reportPaths(location);
  return new Map([
    [paths.markdown, renderReportMarkdown(report, renderDiagram(graph))],
    [paths.json, renderReportJson(report)],
  ]);
}

function renderDiagram(graph: Graph): string {
  const { size } = graph.tiers;
  if (size === 0 || size > DIAGRAM_MAX.nodes || graph.edges.length > DIAGRAM_MAX.edges) return "";
  const diagram = renderGraph(graph, "mermaid");
  return diagram.length > DIAGRAM_MAX.characters ? "" : diagram;
}

/**
 * The subject names the newest drift or says "No drift". The body lists the entries, unless the
 * subject names the only one. The message contains no field values.
 */
function commitMessage(report: DriftReport): string {
  const { cluster, stack, entries } = report;
  const counts = summarizeReport(report);
  const stackText = `of ${stack} on ${cluster}`;
  const isNoDriftReport = report.drift === "none";
  const newestFirst = entries.toSorted(compareNewest);
  const subject = isNoDriftReport
    ? `No drift ${stackText}${counts === "" ? "" : `: ${counts}`}`
    : `Drift ${stackText}: ${newestText(newestFirst)}`;
  const subjectNamesAllEntries = !isNoDriftReport && entries.length < 2;
  const body = [
    isNoDriftReport ? "" : counts,
    subjectNamesAllEntries ? "" : entryLines(newestFirst),
    `Lockstep-Report: ${cluster}/${stack}`,
  ];
  return `${[subject, ...body.filter((text) => text !== "")].join("\n\n")}\n`;
}

/** The maximum number of entries that a message lists. */
const LINES_MAX = 20;

function entryLines(newestFirst: readonly ReportEntry[]): string {
  const omittedCount = newestFirst.length - LINES_MAX;
  const lines = newestFirst
    .slice(0, LINES_MAX)
    .map((each) => `- ${each.state}: ${entryText(each)}`);
  return [...lines, ...(omittedCount > 0 ? [`- and ${omittedCount} more`] : [])].join("\n");
}

/** The newest entry, and how many there are besides. */
function newestText([newest, ...others]: readonly ReportEntry[]): string {
  if (newest === undefined) return "0 entries";
  return `${entryText(newest)}${others.length === 0 ? "" : ` and ${others.length} more`}`;
}

function entryText({ id, path, manager }: ReportEntry): string {
  const location = path === "" ? "" : ` ${sanitizeForCommitMessage(readablePath(path))}`;
  return `${sanitizeForCommitMessage(id)}${location} by ${manager === "" ? "unknown" : sanitizeForCommitMessage(manager)}`;
}

/**
 * The size limit for all entries. The JSON report must be small enough to read in one request to a
 * forge.
 */
const ENTRIES_BYTES_MAX = 2 * 1024 * 1024;

interface ChosenEntries {
  /** Sorted by identity. */
  readonly entries: readonly ReportEntry[];
  /** How many entries the size limits left out. */
  readonly dropped: number;
  /** Whether any entry is new or has changed since the previous report. */
  readonly hasChanges: boolean;
}

/**
 * Chooses the present drift, and the drift that ended since the last commit. A "no drift" report
 * repeats the entries of the previous one, to show how they ended.
 *
 * @param previous The report at the tip of the report branch.
 */
function chooseEntries(queue: ReportQueue, previous: DriftReport | undefined): ChosenEntries {
  // After a "no drift" report, the same drift counts as new.
  const previousEntries = byIdentity(previous?.drift === "found" ? previous.entries : []);
  const presentEntries = (queue.present ?? []).map((drift) => entryOf(drift, "open"));
  const endedEntries = queue.ended.map((drift) => entryOf(drift, "gone"));
  const queuedEntries = byIdentity([...presentEntries, ...endedEntries]);
  const goneEntries = [...previousEntries]
    .filter(([identity, entry]) => entry.state === "open" && !queuedEntries.has(identity))
    .map(([, entry]): ReportEntry => ({ ...entry, state: "gone" }));
  const newlyEndedEntries = [...goneEntries, ...endedEntries].filter((entry) =>
    isUnreported(entry, previousEntries),
  );
  const carriedOverEntries = presentEntries.length === 0 ? [...previousEntries.values()] : [];
  // The most important entries come last, because truncation keeps the end.
  const all = [
    ...byIdentity([
      ...carriedOverEntries,
      ...newlyEndedEntries,
      ...presentEntries.toSorted(compareOldest),
    ]).values(),
  ];
  // One open entry is always kept, because a report without any says that the cluster matches Git.
  const newestOpen = all.findLast(({ state }) => state === "open");
  const newestFirst = all
    .toSorted((a, b) => Number(a === newestOpen) - Number(b === newestOpen))
    .slice(-REPORT_ENTRIES_MAX)
    .toReversed();
  const entries = takeFitting(newestFirst, ENTRIES_BYTES_MAX, renderReportItem);
  return {
    entries: entries.toSorted(compareDrift),
    dropped: queue.dropped + all.length - entries.length,
    hasChanges: entries.some((entry) => isUnreported(entry, previousEntries)),
  };
}

function entryOf(drift: DriftStatus, state: "open" | "gone"): ReportEntry {
  return { ...drift, state: drift.action === "reverted" ? "reverted" : state };
}

/**
 * Whether the previous report lacks the entry in this state. Times are not compared, so recurring
 * drift is reported once.
 */
function isUnreported(
  entry: ReportEntry,
  previousEntries: ReadonlyMap<string, ReportEntry>,
): boolean {
  const before = previousEntries.get(driftIdentity(entry));
  return before === undefined || before.state !== entry.state || before.action !== entry.action;
}

/** Indexes entries by drift identity. The last entry with each identity wins. */
function byIdentity(entries: readonly ReportEntry[]): ReadonlyMap<string, ReportEntry> {
  return new Map(entries.map((entry) => [driftIdentity(entry), entry] as const));
}

function compareOldest(a: ReportEntry, b: ReportEntry): number {
  return compareNewest(b, a) || compareDrift(a, b);
}

/** The paths of a stack's report on the report branch. */
export function reportPaths(location: ReportInput["location"]): {
  readonly markdown: string;
  readonly json: string;
} {
  const base = `${location.path}/${location.cluster}/${location.stack}`;
  return { markdown: `${base}.md`, json: `${base}.json` };
}
