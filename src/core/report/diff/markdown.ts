import { listText } from "../../model/base/text.ts";
import { isInferred } from "../../rollout/graph/model/origin.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import type { BlockerStatus, ObjectStatus } from "../../state/status/status-document.ts";
import { listCallsTogether, nameCall } from "../messages/calls.ts";
import {
  type MarkdownTable,
  markdownCode,
  markdownDiff,
  markdownRow,
  markdownSentence,
  markdownTable,
} from "../messages/markdown.ts";
import { diffLines } from "./lines.ts";
import {
  changeVerb,
  distinctFailures,
  type PredictedFailure,
  type Review,
  summarizeReview,
} from "./review.ts";
import { orderPreviewSteps, type PlanSteps } from "./steps.ts";

/**
 * The length limit of a plan, so that it fits a comment on every forge. GitHub has the lowest
 * limit, 65,536.
 */
export const MARKDOWN_LENGTH_MAX = 60_000;
const ROWS_MAX = 200;
/** The maximum number of lines in one object's diff. */
const LINES_MAX = 200;
/** Longer diffs start collapsed. */
const EXPANDED_LINES_MAX = 30;
/** The maximum number of objects that a "Waits for" cell names. */
const TARGETS_MAX = 3;

const TRUNCATION_NOTICE =
  "**This plan is truncated.** Run `lockstep plan --ref <branch> --output json` for all of it.";

/**
 * A plan in Markdown. All text from manifests and servers is in code spans or blocks.
 *
 * @param title Markdown, which is not escaped.
 * @param steps Those of all plans that are carried out together with this one.
 */
export function renderReview(
  title: string,
  review: Review,
  lengthMax = MARKDOWN_LENGTH_MAX,
  steps = orderPreviewSteps([review]),
): string {
  const head = [`### ${title}`, `**${summarizeReview(review)}**`, ...review.notes];
  const tables = listTables(review, steps).filter(({ rows }) => rows.length > 0);
  let rowsMax = ROWS_MAX;
  while (rowsMax > 0 && renderTables(tables, rowsMax).length > lengthMax / 2) {
    rowsMax = Math.floor(rowsMax / 2);
  }
  let text = [...head, renderTables(tables, rowsMax)].join("\n\n").trimEnd();
  let isTruncated = tables.some(({ rows }) => rows.length > rowsMax);
  for (const object of review.changes.slice(0, rowsMax)) {
    const lines = diffLines(object.diff?.fields ?? [], LINES_MAX);
    const block = lines.length === 0 ? "" : `\n\n${renderDiff(review.name(object.id), lines)}`;
    const fits = text.length + block.length + `\n\n${TRUNCATION_NOTICE}\n`.length <= lengthMax;
    if (fits) text += block;
    isTruncated ||= !fits || lines.length > LINES_MAX;
  }
  return isTruncated ? `${text}\n\n${TRUNCATION_NOTICE}\n` : `${text}\n`;
}

type Table = MarkdownTable & { readonly title: string };

function renderTables(tables: readonly Table[], rowsMax: number): string {
  return tables
    .map((table) => [`#### ${table.title}`, "", ...markdownTable(table, rowsMax)].join("\n"))
    .join("\n\n");
}

function listTables(review: Review, steps: PlanSteps): readonly Table[] {
  const { changes, orphans, name } = review;
  const hasWaits = changes.some((each) => waitsText(each, review) !== "");
  return [
    {
      title: "Would fail",
      rows: distinctFailures(review).map((each) => failureText(each, review)),
    },
    {
      title: "Rollout order",
      columns: ["Step", "Object", "Action", ...(hasWaits ? ["Waits for"] : [])],
      rows: sortByStep(review, steps).map(({ object: each, step }) =>
        markdownRow([
          String(step),
          markdownCode(name(each.id)),
          actionText(each),
          ...(hasWaits ? [waitsText(each, review)] : []),
        ]),
      ),
    },
    {
      title: "Removed from Git",
      rows: orphans.map((each) => orphanText(each, review)),
    },
  ];
}

function sortByStep({ changes, plan }: Review, { stepOf }: PlanSteps) {
  // A preview's changes are copies, without what its readers may not see.
  const steps = new Map(plan?.objects.map((each) => [each.id, stepOf(each)]));
  const rows = changes.map((object) => ({ object, step: steps.get(object.id) ?? 1 }));
  return rows.toSorted((a, b) => rankOf(a.step) - rankOf(b.step) || a.object.tier - b.object.tier);
}

function rankOf(step: number | "held"): number {
  return step === "held" ? Number.MAX_SAFE_INTEGER : step;
}

function orphanText(orphan: Review["orphans"][number], { name }: Review): string {
  const { id, action, reason, confirm, dataLoss } = orphan;
  const outcome = action === "keep" ? `stays: ${markdownSentence(reason)}` : "is **pruned**";
  const text = `- ${markdownCode(name(id))} ${outcome}${confirm === undefined ? "" : " once confirmed"}`;
  if (dataLoss !== undefined) {
    return `${text}. **This deletes data:** ${markdownSentence(dataLoss)}`;
  }
  const leavesClaims = action !== "keep" && id.startsWith("StatefulSet.apps/");
  return leavesClaims ? `${text}. Its claims, if any, stay.` : text;
}

/** Titles for failures that are not blockers. Those of blockers are in `REASONS`. */
const FAILURE_TITLES: ReadonlyMap<string, string> = new Map([
  ["validation", "Invalid file"],
  ["immutable", "Immutable field"],
  ["prune-limit", "Prune limit"],
  ["missing-permission", "Missing permission"],
  ["Deadlock", "Deadlock"],
]);

function failureText({ where, code, message }: PredictedFailure, { name }: Review): string {
  const title = FAILURE_TITLES.get(code) ?? reasonInfo(code).failureTitle ?? "Cannot be applied";
  const mentionsLocation = code !== "validation" && message.includes(where);
  const locationText = mentionsLocation
    ? ""
    : `${markdownCode(code === "validation" ? where : name(where))} `;
  return `- **${title}:** ${locationText}${markdownSentence(message)}`;
}

function actionText(object: ObjectStatus): string {
  if (object.action === "skip") return "skipped";
  const { diff, restartsPods } = object;
  const changesNothing =
    diff?.source === "server" && diff.fields.length === 0 && restartsPods !== true;
  const verb =
    changesNothing && changeVerb(object) === "change"
      ? "apply, no field changes"
      : changeVerb(object);
  if (object.mode === "observe") return `${verb} (observed only)`;
  if (verb === "restart") return "**pods restart**";
  if (verb === "recreate") return "**delete and recreate**";
  return restartsPods === true ? `${verb}, **pods restart**` : verb;
}

function waitsText(object: ObjectStatus, { changes, name }: Review): string {
  function nameTarget(edge: Pick<BlockerStatus, "origin" | "to">): string {
    return markdownCode(isInferred(edge) ? nameCall(edge, name) : name(edge.to));
  }
  const waits = object.blockers.filter(({ to }) => to !== object.id).map(nameTarget);
  const together = listCallsTogether(object, (to) => changes.some(({ id }) => id === to));
  const partners = together.map((each) => `goes together with ${nameTarget(each)}`);
  return listText([...new Set(waits), ...partners], TARGETS_MAX);
}

function renderDiff(name: string, lines: readonly string[]): string {
  const block = markdownDiff(lines);
  const body =
    lines.length > EXPANDED_LINES_MAX
      ? `<details><summary>Show the diff</summary>\n\n${block}\n\n</details>`
      : block;
  return `#### ${markdownCode(name)}\n\n${body}`;
}
