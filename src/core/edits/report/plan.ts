import { takeFitting } from "../../model/base/encoding.ts";
import {
  type DriftReport,
  groupEdits,
  type HeldObject,
  type ReportEntry,
} from "../../report/documents/drift-report.ts";
import { describeReportCommit, type ReportCommit } from "../../report/messages/report-commits.ts";
import { renderGraph } from "../../rollout/graph/diagram.ts";
import { describeGraph } from "../../rollout/graph/document.ts";
import type { Graph } from "../../rollout/graph/model/edge.ts";
import {
  compareDrift,
  driftIdentity,
  withoutRevertTime,
} from "../../state/status/drift-entries.ts";
import type { DriftStatus, StackStatus } from "../../state/status/status-document.ts";
import { fitEdits, WIDTH_MIN } from "../log/limits.ts";
import { renderReportItem, renderReportJson, truncateReport } from "./json-report.ts";
import { ReportLog } from "./log.ts";
import { renderReportMarkdown } from "./markdown-report.ts";

/** The maximum number of entries in one report. */
const REPORT_ENTRIES_MAX = 1000;

/** How many fields of ended edits one report takes. It always has room for an open edit too. */
export const ENDED_ENTRIES_MAX = REPORT_ENTRIES_MAX - WIDTH_MIN;

interface ReportInput {
  readonly location: { readonly path: string; readonly cluster: string; readonly stack: string };
  /** The report at the tip of the report branch, if there is one. */
  readonly previous: DriftReport | undefined;
  /** The drift that the last pass found, with its outcome. */
  readonly present: readonly DriftStatus[];
  /** The fields of the edits that have ended since the last commit, oldest first. */
  readonly ended: readonly DriftStatus[];
  /** How many such fields were lost. */
  readonly dropped: number;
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

/** Whether to commit to the report branch. */
export type ReportDecision =
  | { readonly kind: "keep" }
  /** A commit is due at `untilMs` (epoch milliseconds). */
  | { readonly kind: "wait"; readonly untilMs: number }
  | (ReportCommit & {
      readonly kind: "commit";
      readonly files: ReadonlyMap<string, string>;
      /** The next call's `previous`, once it is committed. */
      readonly report: DriftReport;
    });

/**
 * Size limits for the diagram. Mermaid renders at most 500 edges, and forges at most 50,000
 * characters, but a diagram is unreadable well before that.
 */
const DIAGRAM_MAX = { nodes: 200, edges: 400, characters: 50_000 };

/**
 * Decides when to commit a drift report: immediately for the first change, then at most once per
 * `everyMs`. A change is an entry that is news to the `ReportLog`. Held objects, the graph and
 * ignored differences never trigger a commit. In a suspended stack, reverted drift that returns is
 * committed at once, because a user has suspended it to repeat the edit. So is a revert that the last
 * report announced.
 */
export function planReport(input: ReportInput): ReportDecision {
  const { previous, nowMs, lastCommitAtMs } = input;
  const log = new ReportLog(previous);
  const { entries, dropped } = chooseEntries(input, log);
  const news = entries.filter((each) => log.isNews(each));
  if (news.length === 0) return { kind: "keep" };
  const isUrgent = news.some((each) =>
    each.state === "open"
      ? input.status.suspended !== undefined && log.lastOf(each)?.state === "reverted"
      : each.state === "reverted" && log.lastOf(each)?.action === "open",
  );
  const untilMs = lastCommitAtMs === undefined || isUrgent ? nowMs : lastCommitAtMs + input.everyMs;
  if (untilMs > nowMs) return { kind: "wait", untilMs };
  const earlier = log.listEarlier(entries);
  const report = buildReport(input, {
    entries,
    dropped,
    ...(earlier.length > 0 && { earlier }),
  });
  return {
    kind: "commit",
    files: renderFiles(report, input),
    ...describeReportCommit(
      report,
      news,
      (each) => each.state !== "open" && log.lastOf(each)?.state === "open",
    ),
    report,
  };
}

/** Whether `planReport` may find news that do not wait for `everyMs`. It is cheap to ask in each pass. */
export function mayBeUrgent(
  previous: DriftReport | undefined,
  { suspended }: Pick<StackStatus, "suspended">,
): boolean {
  const entries = [...(previous?.entries ?? []), ...(previous?.earlier ?? [])];
  return suspended !== undefined || entries.some(({ action }) => action === "open");
}

function buildReport(
  { location, present, status, graph }: ReportInput,
  lists: Pick<DriftReport, "entries" | "dropped" | "earlier">,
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
    drift: present.every(isIgnored) ? "none" : "found",
    ...lists,
    ignored: present.filter(isIgnored).toSorted(compareDrift),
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
  const edgeCount = graph.edges.length + graph.calls.edges.length;
  if (size === 0 || size > DIAGRAM_MAX.nodes || edgeCount > DIAGRAM_MAX.edges) return "";
  const diagram = renderGraph(graph, "mermaid");
  return diagram.length > DIAGRAM_MAX.characters ? "" : diagram;
}

/**
 * The size limit for all entries. The JSON report must be small enough to read in one request to a
 * forge.
 */
const ENTRIES_BYTES_MAX = 2 * 1024 * 1024;

/** Chooses the present drift, and the drift that ended since the last commit. */
function chooseEntries(
  { dropped, ended, present, previous }: ReportInput,
  log: ReportLog,
): Pick<DriftReport, "entries" | "dropped"> {
  const presentEntries = present
    .filter((drift) => !isIgnored(drift) && drift.action !== "reverted")
    .map((drift) => entryOf(drift, "open"));
  const endedEntries = ended
    .filter((drift) => !isIgnored(drift))
    .map((drift) => entryOf(drift, drift.ended ?? "gone"));
  const queuedEntries = byIdentity([...presentEntries, ...endedEntries]);
  const goneEntries = (previous?.entries ?? [])
    .filter((entry) => entry.state === "open" && !queuedEntries.has(driftIdentity(entry)))
    .map((entry): ReportEntry => ({ ...entry, state: entry.ended ?? "gone" }));
  const newlyEndedEntries = [...goneEntries, ...endedEntries].filter((entry) => log.isNews(entry));
  const all = [...byIdentity([...newlyEndedEntries, ...presentEntries]).values()];
  // The log has made the ended edits fit, and no later report would have them. One open edit comes
  // first, because a report without any says that the cluster matches Git.
  const { open = [], past = [] } = Object.groupBy(
    groupEdits(all.toSorted(compareDrift)),
    ([{ state }]) => (state === "open" ? "open" : "past"),
  );
  const edits = [...open.slice(0, 1), ...past, ...open.slice(1)];
  const widths = fitEdits(
    edits.map(({ length }) => length),
    REPORT_ENTRIES_MAX,
  );
  const fitting = edits.flatMap((each, index) => each.slice(0, widths[index]));
  const entries = takeFitting(fitting, ENTRIES_BYTES_MAX, renderReportItem);
  return {
    entries: entries.toSorted(compareDrift),
    dropped: dropped + all.length - entries.length,
  };
}

function isIgnored({ action }: DriftStatus): boolean {
  return action === "ignored";
}

function entryOf(drift: DriftStatus, state: ReportEntry["state"]): ReportEntry {
  return { ...drift, state: drift.action === "reverted" ? "reverted" : state };
}

/** Indexes entries by drift identity. The last entry with each identity wins. */
function byIdentity(entries: readonly ReportEntry[]): ReadonlyMap<string, ReportEntry> {
  return new Map(entries.map((entry) => [driftIdentity(entry), entry] as const));
}

/** The paths of a stack's report on the report branch. */
export function reportPaths(location: ReportInput["location"]): {
  readonly markdown: string;
  readonly json: string;
} {
  const base = `${location.path}/${location.cluster}/${location.stack}`;
  return { markdown: `${base}.md`, json: `${base}.json` };
}
