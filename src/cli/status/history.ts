import { durationText, shortCommit, truncate } from "../../core/model/base/text.ts";
import type {
  HistoryDocument,
  ListedRollout,
  StackHistory,
} from "../../core/report/documents/history-document.ts";
import {
  authorOf,
  describeDuration,
  describeOutcome,
  describeVersionChange,
  describeWouldBeRollback,
  listRolloutNotes,
} from "../../core/report/messages/rollouts.ts";
import { describeAction } from "../../core/state/status/actions.ts";
import {
  describeCommit,
  headlineOf,
  listNotableBlame,
  nameRollout,
} from "../../core/state/status/named-commit.ts";
import { warningLine } from "../output/warnings.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";

/** A rollout's lists of version changes and held objects are each cut to this length. */
const LISTED_MAX = 5;

const AUTHOR_LENGTH_MAX = 20;

const HEADINGS = ["NO.", "STARTED (UTC)", "OUTCOME", "TOOK", "COMMIT", "AUTHOR", "SUBJECT"];
const OUTCOME_COLUMN = HEADINGS.indexOf("OUTCOME");

const TONES: Readonly<Record<ListedRollout["outcome"], Tone>> = {
  "in-progress": "wait",
  succeeded: "good",
  failed: "bad",
  superseded: "faint",
};

/** Renders each stack's newest and last good rollouts, then a table of its rollouts. */
export function renderHistory({ stacks }: HistoryDocument, { nowMs, palette }: View): string {
  const sections = stacks.map((stack) => [
    ...listSummary(stack, nowMs),
    ...(stack.incomplete === undefined
      ? []
      : [warningLine(`only the cluster's records are shown; ${stack.incomplete.message}`)]),
    ...(stack.rollouts.length === 0 ? [] : [[], ...listTable(stack)]),
    ...(stack.actions ? [[], ...stack.actions.map((each) => [`  ${describeAction(each)}`])] : []),
  ]);
  return paintSections(sections, palette);
}

function listSummary({ lastGood, name, rollouts }: StackHistory, nowMs: number): readonly Line[] {
  const [newest] = rollouts;
  const title = { text: name, tone: "strong" } as const;
  if (newest === undefined) return [[title, ": no rollout is recorded yet"]];
  function describe(label: string, rollout: ListedRollout): readonly Line[] {
    const { end, outcome, start } = rollout;
    const { commit, subject } = headlineOf(rollout);
    const url = rollout.url?.replace(rollout.commit, commit);
    const age = durationText(nowMs - Date.parse(end ?? start));
    return [
      [
        `  ${label.padEnd(11)}`,
        { text: shortCommit(commit), tone: "strong" },
        " ",
        { text: describeOutcome(rollout), tone: TONES[outcome] },
        end === undefined ? ` for ${age}` : ` ${age} ago`,
        subject === "" ? "" : `: ${subject}`,
      ],
      ...(url === undefined ? [] : [[{ text: " ".repeat(13) + url, tone: "faint" } as const]]),
    ];
  }
  if (lastGood === undefined) {
    return [[title], ...describe("newest:", newest), ["  last good: none is recorded"]];
  }
  const newestLines = isSameRollout(lastGood, newest) ? [] : describe("newest:", newest);
  return [[title], ...newestLines, ...describe("last good:", lastGood)];
}

function isSameRollout(a: ListedRollout | undefined, b: ListedRollout): boolean {
  return a?.number === b.number && a.start === b.start;
}

function listTable({ lastGood, rollouts }: StackHistory): readonly Line[] {
  const rows = rollouts.map(cellsOf);
  const widths = HEADINGS.map((heading, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), heading.length),
  );
  function pad(cells: readonly string[]): readonly string[] {
    return cells.map((cell, column) =>
      column === cells.length - 1 ? cell : cell.padEnd((widths[column] ?? 0) + 2),
    );
  }
  const indent = " ".repeat((widths[0] ?? 0) + 4);
  const lines = rollouts.flatMap((rollout, index): readonly Line[] => {
    const newerRollout = rollouts[index - 1];
    const isAfterGap = newerRollout !== undefined && newerRollout.number > rollout.number + 1;
    const notes = [
      ...(isSameRollout(lastGood, rollout) ? ["last good"] : []),
      ...listRolloutNotes(rollout, isAfterGap ? undefined : newerRollout),
    ];
    const cells = pad(rows[index] ?? []).map((text, column) =>
      column === OUTCOME_COLUMN ? { text, tone: TONES[rollout.outcome] } : text,
    );
    return [
      ...(isAfterGap ? [["  …"]] : []),
      [
        "  ",
        ...cells,
        { text: notes.length === 0 ? "" : `  (${notes.join(", ")})`, tone: "strong" },
      ],
      ...listDetails(rollout).map((line) => [indent, ...line]),
    ];
  });
  return [[{ text: `  ${pad(HEADINGS).join("")}`, tone: "faint" }], ...lines];
}

function cellsOf(rollout: ListedRollout): readonly string[] {
  return [
    rollout.childrenOnly === true ? "" : String(rollout.number),
    new Date(rollout.start).toISOString().slice(0, 16).replace("T", " "),
    describeOutcome(rollout),
    describeDuration(rollout),
    nameRollout(rollout),
    truncate(authorOf(rollout), AUTHOR_LENGTH_MAX),
    headlineOf(rollout).subject,
  ];
}

function listDetails(rollout: ListedRollout): readonly Line[] {
  const {
    cause,
    compareUrl,
    held = [],
    outcome,
    reason = "",
    requestedBy = "",
    versions,
  } = rollout;
  const changes = truncateList(versions.map((each) => `${each.id} ${describeVersionChange(each)}`));
  const lines: readonly (Line | false)[] = [
    requestedBy.length > AUTHOR_LENGTH_MAX && [`requested by: ${requestedBy}`],
    ...(headlineOf(rollout).earlier ?? []).map((each): Line => [`with ${describeCommit(each)}`]),
    rollout.change?.incomplete === true && ["may include changes of earlier commits"],
    reason !== "" && [`reason: ${reason}`],
    ...changes.map((text): Line => [{ text, tone: "faint" }]),
    cause !== undefined && [{ text: "cause", tone: "bad" }, `: ${cause}`],
    ...listNotableBlame(rollout).map((each): Line => [`blamed: ${describeCommit(each)}`]),
    ...describeWouldBeRollback(rollout).map((text): Line => [text]),
    held.length > 0 && [{ text: "held", tone: "wait" }, `: ${truncateList(held).join(", ")}`],
    outcome === "failed" && compareUrl !== undefined && [`changes: ${compareUrl}`],
  ];
  return lines.filter((line) => line !== false);
}

function truncateList(items: readonly string[]): readonly string[] {
  const more = items.length - LISTED_MAX;
  return more <= 0 ? items : [...items.slice(0, LISTED_MAX), `and ${more} more`];
}
