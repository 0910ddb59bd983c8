import { utf8Size } from "../../model/base/encoding.ts";
import { capitalize } from "../../model/base/sentences.ts";
import { countText, escapeInvisibleCharacters, listText } from "../../model/base/text.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { driftLines } from "../../report/diff/drift.ts";
import {
  type DriftReport,
  groupEdits,
  type HeldObject,
  type ReportEdit,
  type ReportEntry,
} from "../../report/documents/drift-report.ts";
import { explainUnadopted, listRecoveries } from "../../report/messages/adoption.ts";
import { ALLOW_HINT, explainAction, userWithTool } from "../../report/messages/drift.ts";
import {
  codeOrUnknown,
  type MarkdownTable,
  markdownCode,
  markdownDiff,
  markdownRow,
  markdownSection,
  markdownSentence,
  markdownTable,
} from "../../report/messages/markdown.ts";
import { isSelfBlocker } from "../../rollout/verdict.ts";
import {
  compareNewest,
  findDriftTime,
  isRevertDelayed,
  isSetByAgent,
} from "../../state/status/drift-entries.ts";
import type {
  DriftStatus,
  FightStatus,
  RestartStatus,
} from "../../state/status/status-document.ts";
import { explainFightState } from "../../state/wording/fights.ts";

/** The maximum number of rows in a table or list. Forges render longer ones slowly. */
const ROWS_MAX = 200;
/**
 * The size limit of the report. GitHub shows no diff of a file over 500 KB, and GitLab no file over
 * 1 MB.
 *
 * @see https://docs.github.com/en/repositories/creating-and-managing-repositories/repository-limits
 */
const BYTES_MAX = 400_000;

/**
 * Renders the Markdown report, shortening its tables to fit the size limit. Equal input gives equal
 * bytes. All text from the cluster is in code spans or code blocks.
 *
 * @param diagram The graph as Mermaid text; empty for none.
 */
export function renderReportMarkdown(report: DriftReport, diagram: string): string {
  const sections = reportSections(report);
  for (let rowsMax = ROWS_MAX; ; rowsMax = Math.floor(rowsMax / 2)) {
    const parts = [
      `# Drift of ${report.stack} on ${report.cluster}`,
      summaryOf(report),
      ...sections.flatMap((each) => markdownSection(each.title, linesOf(each, rowsMax))),
      ...markdownSection("Order", diagram === "" ? [] : ["```mermaid", diagram.trimEnd(), "```"]),
    ];
    const text = `${parts.join("\n\n")}\n`;
    if (utf8Size(text) <= BYTES_MAX || rowsMax === 0) return text;
  }
}

function linesOf({ omitted = 0, ...table }: ReportSection, rowsMax: number): readonly string[] {
  return markdownTable(table, rowsMax, (more) => [
    ...(more > 0 ? [`The JSON file has ${countText(more, "more row")}.`] : []),
    ...(omitted > 0 ? [`${omitted} more are not listed.`] : []),
  ]);
}

function summaryOf(report: DriftReport): string {
  const edits = groupEdits(report.entries).map(([first]) => first);
  const counts = countStates(edits);
  const countsSentence =
    counts === "" ? "" : ` In this report: ${counts}${describeManagers(edits)}.`;
  const revision =
    report.revision === "" ? "no commit yet" : `commit ${markdownCode(report.revision)}`;
  // Two spaces end a line without ending the paragraph.
  return `${describeSyncState(report)}${countsSentence}  \nCompared with ${revision}; ${countAll(report, "held")} held, ${countAll(report, "ignored")} ignored.`;
}

/** Counts a list's items, including those that the report omits. */
function countAll(report: DriftReport, list: "held" | "ignored"): number {
  return report[list].length + (report.omitted?.[list] ?? 0);
}

/** With more edits than this, the summary names their managers. */
const SHORT_REPORT_ENTRIES_MAX = 10;
/** The maximum number of managers that the summary names. */
const NAMES_MAX = 4;

/** Counts the drifted objects, and names the managers that made the most changes. */
function describeManagers(entries: readonly ReportEntry[]): string {
  if (entries.length <= SHORT_REPORT_ENTRIES_MAX) return "";
  const objectCount = new Set(entries.map(({ id }) => id)).size;
  const ranked = [...Map.groupBy(entries, ({ manager }) => manager)]
    .map(([manager, { length }]) => ({ manager, length }))
    .toSorted((a, b) => b.length - a.length || (a.manager < b.manager ? -1 : 1));
  const listedNames = ranked
    .slice(0, NAMES_MAX)
    .map(({ manager, length }) => `${codeOrUnknown(manager)} (${length})`);
  const more = ranked.length - listedNames.length;
  const overflowText = more > 0 ? [`${more} more`] : [];
  return `; on ${countText(objectCount, "object")}, by ${[...listedNames, ...overflowText].join(", ")}`;
}

/**
 * States whether the cluster matches Git. Reverted drift no longer differs from Git, but a held
 * object still does.
 */
function describeSyncState(report: DriftReport): string {
  const { entries } = report;
  if (entries.some(({ state }) => state === "open")) return "The cluster differs from Git.";
  if (countAll(report, "held") > 0) return "No drift remains, but some objects are held.";
  return entries.length === 0
    ? "The cluster does not differ from Git."
    : "The cluster matches Git again.";
}

/** A table, or a list if it has no columns. */
interface ReportSection extends MarkdownTable {
  readonly title: string;
  /** The number of items that the JSON report omits too. */
  readonly omitted?: number | undefined;
}

/** All sections in order, including empty ones. */
function reportSections(report: DriftReport): readonly ReportSection[] {
  const { entries, fights, held, ignored, orphans = [], overrides = [], restarts = [] } = report;
  const { dropped, omitted = {}, skipped = [], earlier = [] } = report;
  return [
    { title: "Differences", rows: editBlocks(entries), omitted: dropped },
    { title: "Cannot be adopted automatically", ...unadoptableTable(entries) },
    { title: "Held objects", ...heldTable(held), omitted: omitted["held"] },
    { title: "Deadlocks", rows: deadlockLines(held) },
    { title: "Skipped objects", ...skippedTable(skipped), omitted: omitted["skipped"] },
    {
      title: "Allowed with an unknown version",
      rows: overrides.map(({ id, message }) => `- ${markdownCode(id)}: ${markdownCode(message)}`),
      omitted: omitted["overrides"],
    },
    { title: "Fights", rows: fights.map(fightLine), omitted: omitted["fights"] },
    {
      title: "Orphans",
      columns: ["Object", "Action", "Reason"],
      rows: orphans.map((each) =>
        markdownRow([each.id, each.action, each.reason].map(markdownCode)),
      ),
      omitted: omitted["orphans"],
    },
    { title: "Restarts", rows: restarts.map(restartLine), omitted: omitted["restarts"] },
    { title: "Earlier edits", rows: editBlocks(earlier) },
    {
      title: "Ignored differences",
      rows: editBlocks(ignored.map((drift) => ({ ...drift, state: "open" }))),
      omitted: omitted["ignored"],
    },
  ];
}

/** One block for each edit. Open drift comes first, because only it needs action. */
function editBlocks(entries: readonly ReportEntry[]): readonly string[] {
  // The sort is stable, so ties keep the report's order.
  return groupEdits(entries)
    .toSorted(([a], [b]) => compareOpenThenNewest(a, b))
    .map((edit, index) => `${index === 0 ? "" : "\n"}${editBlock(edit)}`);
}

/** The most lines in the diff of one edit. */
const DIFF_LINES_MAX = 40;

const VERBS: ReadonlyMap<string, string> = new Map([
  ["missing", "Deleted"],
  ["created", "Created outside Git"],
]);

function editBlock(edit: ReportEdit): string {
  const [first] = edit;
  const verb = VERBS.get(first.class) ?? "Edited";
  const lines = edit.filter((each) => each.class !== "missing").flatMap(fieldLines);
  const shown =
    lines.length > DIFF_LINES_MAX ? [...lines.slice(0, DIFF_LINES_MAX), "  … (cut)"] : lines;
  return [
    `### ${markdownCode(first.id)}`,
    `${verb} by ${managerText(first)}, ${timeText(first)}: ${stateText(edit)}.`,
    ...(shown.length === 0 ? [] : [markdownDiff(shown.map(escapeInvisibleCharacters))]),
    ...listRecoveries(edit),
  ].join("\n\n");
}

function fieldLines(drift: DriftStatus): readonly string[] {
  const { class: kind, path } = drift;
  const name = path === "" ? "the whole object" : readablePath(path);
  if (kind === "coowned" || kind === "legacy") {
    return [`  ${name}: only its owner differs (${kind})`];
  }
  return [`  ${name}:${isSetByAgent(path) ? " (set by Lockstep)" : ""}`, ...driftLines(drift)];
}

/** The drift that users must adopt by hand. Drift that is gone needs no action. */
function unadoptableTable(entries: DriftReport["entries"]): MarkdownTable {
  const rows = entries
    .filter(({ adopted, state }) => state !== "gone" && !adopted)
    .toSorted(compareOpenThenNewest)
    .flatMap(({ unadoptable, ...drift }) => {
      if (unadoptable === undefined) return [];
      const reason = `${explainUnadopted(unadoptable.reason)} (${markdownCode(unadoptable.where)})`;
      return markdownRow([objectFieldText(drift), reason]);
    });
  return { columns: ["Difference", "Reason"], rows };
}

function compareOpenThenNewest(a: ReportEntry, b: ReportEntry): number {
  return Number(b.state === "open") - Number(a.state === "open") || compareNewest(a, b);
}

function objectFieldText({ id, path }: Pick<DriftStatus, "id" | "path">): string {
  return `${markdownCode(id)} ${fieldText(path)}`;
}

function fieldText(path: string): string {
  return path === "" ? "the whole object" : markdownCode(readablePath(path));
}

/**
 * Formats the time of a drift. If the cluster recorded none, as for a removal, it shows when the
 * agent saw the drift.
 */
function timeText(drift: DriftStatus): string {
  const when = findDriftTime(drift);
  if (when === undefined) return "time unknown";
  return when.kind === "seen" ? `seen ${markdownCode(when.time)}` : markdownCode(when.time);
}

/**
 * Formats a fight. Manager names, paths and `left` (why it is no longer reverted) are untrusted, so
 * each goes into a code span.
 */
function fightLine(fight: FightStatus): string {
  const { id, path, managers, count, first, last, left } = fight;
  const who = managers.length === 0 ? "somebody" : managers.map(markdownCode).join(", ");
  const when = `first revert ${markdownCode(first)}, last ${markdownCode(last)}`;
  const stateNote = explainFightState(
    left === undefined ? fight : { ...fight, left: markdownCode(left) },
  );
  const hints = (fight.allow ?? []).map((entry) => `; ${ALLOW_HINT}${markdownCode(entry)}`);
  return `- ${markdownCode(id)}: ${who} changed ${fieldText(path)} ${countText(count, "time")} (${when}); ${stateNote}${hints.join("")}`;
}

/** The maximum number of workloads that one line names. The JSON file has all of them. */
const CONSUMERS_MAX = 10;

function restartLine({ at, consumers, source }: RestartStatus): string {
  const names = listText(consumers.map(markdownCode), CONSUMERS_MAX);
  return `- ${markdownCode(at)}: ${markdownCode(source)} changed, restarted ${names}`;
}

function stateText(edit: ReportEdit): string {
  const [first] = edit;
  const { state, action } = first;
  if (action === "ignored") return "ignored";
  if (edit.every(({ adopted }) => adopted)) return "**adopted** into Git";
  const actionSuffix = action === state ? "" : ` (${markdownCode(action)})`;
  const hasRolledPods = edit.some(({ rollsPods }) => rollsPods === true);
  return `**${state}**${actionSuffix}${hasRolledPods ? ", which may have restarted its pods" : ""}${state === "open" ? openReasonSuffix(first) : ""}`;
}

/** Never says that a contested value was reverted, because its return causes no new report. */
function openReasonSuffix(drift: DriftStatus): string {
  const { leftInPlace, nextRevertAt, rule = "" } = drift;
  if (leftInPlace === true) return `. Not reverted: ${markdownSentence(rule)}`;
  if (!isRevertDelayed(drift)) return "";
  return `. ${capitalize(explainAction(drift, nextRevertAt ? `at ${markdownCode(nextRevertAt)}` : ""))}`;
}

function managerText(drift: DriftStatus): string {
  const { manager, user, operation, attribution, sharedWith = [] } = drift;
  if (user !== undefined) return markdownCode(userWithTool(user, manager));
  if (manager === "") return "unknown";
  const shared = sharedWith.length === 0 ? "" : ` with ${sharedWith.map(markdownCode).join(", ")}`;
  return `${markdownCode(manager)} (${markdownCode([operation, attribution].filter((word) => word !== "").join(", "))})${shared}`;
}

function heldTable(held: readonly HeldObject[]): MarkdownTable {
  const rows = held.flatMap(({ id, tier, blockers }) =>
    blockers.map((blocker) =>
      markdownRow([
        String(tier + 1),
        markdownCode(id),
        isSelfBlocker(blocker) ? "" : `${markdownCode(blocker.to)} (${markdownCode(blocker.gate)})`,
        `${markdownCode(blocker.reason)}: has ${haveText(blocker)}, wants ${markdownCode(blocker.want)}`,
        markdownCode(blocker.since),
      ]),
    ),
  );
  return { columns: ["Step", "Object", "Waits for (gate)", "Reason", "Since"], rows };
}

/** Lists each deadlock once. All of its members have the same message. */
function deadlockLines(held: readonly HeldObject[]): readonly string[] {
  const messages = new Set(held.flatMap(({ deadlock }) => deadlock ?? []));
  return [...messages].map((message) => `- ${markdownSentence(message)}`);
}

function haveText({ have, note }: HeldObject["blockers"][number]): string {
  return note === undefined ? markdownCode(have) : `${markdownCode(have)} ${markdownCode(note)}`;
}

function skippedTable(skipped: NonNullable<DriftReport["skipped"]>): MarkdownTable {
  const rows = skipped.map(({ id, label, by, at, until }) =>
    markdownRow([
      markdownCode(id),
      markdownCode(label),
      codeOrUnknown(by),
      codeOrUnknown(at),
      until === "" ? "the label is removed" : markdownCode(until),
    ]),
  );
  return { columns: ["Object", "Label", "Set by", "When", "Until"], rows };
}

/** How many entries are in each state: `3 open, 2 reverted`; empty when there are none. */
function countStates(entries: readonly ReportEntry[]): string {
  return (["open", "reverted", "gone"] as const)
    .map((state) => ({
      state,
      count: entries.filter((entry) => entry.state === state).length,
    }))
    .filter(({ count }) => count > 0)
    .map(({ state, count }) => `${count} ${state}`)
    .join(", ");
}
