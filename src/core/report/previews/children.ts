import type { StackConfig } from "../../config/agent-config.ts";
import { describeRef } from "../../config/git/ref.ts";
import { countText } from "../../model/base/text.ts";
import { MARKDOWN_LENGTH_MAX, renderReview } from "../diff/markdown.ts";
import { distinctFailures, type Review, summarizeReview } from "../diff/review.ts";
import { joinSections } from "../diff/sections.ts";
import { orderPreviewSteps, type PlanSteps } from "../diff/steps.ts";
import { listNames } from "../messages/child-names.ts";
import { markdownCode, markdownRow, markdownTable } from "../messages/markdown.ts";
import { isMissingPermission } from "../messages/permissions.ts";

/** What a pull request does to one stack: a parent or one of its descendants. */
export interface StackReview {
  readonly name: string;
  readonly change: "added" | "changed" | "removed";
  readonly review: Review;
  /** Why the merge does not have this effect yet, as Markdown. */
  readonly hold?: string | undefined;
}

const ROWS_MAX = 100;
/** With more stacks, the sections without errors or loss of data start collapsed. */
const OPEN_SECTIONS_MAX = 3;

const WITHHELD_NOTICE =
  "the details are withheld, because the stack reads another repository; run lockstep plan --ref to see them";

/** A note on where an added child is declared, what else it reads, and what it waits for. */
export function describeAddedChild({ dependsOn = [], parent, source }: StackConfig): string {
  if (parent === undefined) return "";
  return [
    `A child of ${markdownCode(parent.name)}, declared by ${markdownCode(parent.file)}.`,
    ...(parent.sharesCommit
      ? []
      : [`It reads ${markdownCode(`${source.url}, ${describeRef(source)}`)}.`]),
    ...(dependsOn.length === 0 ? [] : [`It waits for ${listNames(dependsOn.map(markdownCode))}.`]),
  ].join(" ");
}

/** Hides field diffs and error details, for readers who may lack access to a child's repository. */
export function withoutValues(review: Review): Review {
  return {
    ...review,
    changes: review.changes.map((each) =>
      each.diff ? { ...each, diff: { ...each.diff, source: "git", fields: [] } } : each,
    ),
    failures: review.failures.map((each) =>
      isMissingPermission(each.message) || each.code === "prune-limit"
        ? each
        : { ...each, message: `${each.code}: ${WITHHELD_NOTICE}` },
    ),
    notes: [...review.notes, "No values are shown, because the stack reads another repository."],
  };
}

/** Removes from the orphans the objects that another stack takes over, and adds a note for them. */
export function withoutMovedOrphans(
  review: Review,
  ownerOf: (id: string) => string | undefined,
): Review {
  const { orphans } = review;
  const moves = [...Map.groupBy(orphans, ({ id }) => ownerOf(id))].flatMap(([owner, moved]) =>
    owner === undefined
      ? []
      : `Stack ${markdownCode(owner)} takes over ${countText(moved.length, "object")}, without recreating ${moved.length === 1 ? "it" : "them"}.`,
  );
  return {
    ...review,
    orphans: orphans.filter(({ id }) => ownerOf(id) === undefined),
    notes: [...review.notes, ...moves.slice(0, OPEN_SECTIONS_MAX)],
  };
}

/** All stacks as one review, for the commit status and the head of the comment. */
export function joinReviews(stacks: readonly StackReview[], ref: string): Review {
  const combinedReview: Review = {
    name: (id) => id,
    changes: stacks.flatMap(({ review }) => review.changes),
    orphans: stacks.flatMap(({ review }) => review.orphans),
    failures: stacks.flatMap(({ review }) => review.failures),
    notes: [],
    ref,
  };
  const counts = [...Map.groupBy(stacks, ({ change }) => change)]
    .map(([change, { length }]) => `${countText(length, "stack")} ${change}`)
    .toSorted();
  const { changes, orphans, failures } = combinedReview;
  const isEmpty = changes.length + orphans.length + failures.length === 0;
  return {
    ...combinedReview,
    summary: counts.join(", ") + (isEmpty ? "" : `: ${summarizeReview(combinedReview)}`),
  };
}

/**
 * One comment for a parent and its children: the total, a row for each stack, and as many sections as fit,
 * the most urgent first. Missing permissions are listed once for all stacks.
 * @param title Markdown.
 */
export function renderStackReviews(
  title: string,
  total: Review,
  stacks: readonly StackReview[],
): string {
  const sorted = stacks.toSorted((a, b) => urgencyOf(b) - urgencyOf(a));
  const denials = total.failures.filter(({ message }) => isMissingPermission(message));
  const headerReview = { ...total, changes: [], orphans: [], failures: denials };
  const rows = sorted.map(({ name, change, review, hold }) =>
    markdownRow([
      markdownCode(name),
      hold === undefined ? change : `${change}, but held`,
      summarizeReview(review),
    ]),
  );
  const table = markdownTable({ columns: ["Stack", "Change", "Objects"], rows }, ROWS_MAX);
  const text = `${renderReview(title, headerReview, MARKDOWN_LENGTH_MAX / 4)}\n${table.join("\n")}\n\n`;
  const steps = orderPreviewSteps(stacks.map(({ review }) => review));
  const sections = sorted.map((stack) => {
    const isOpen = sorted.length <= OPEN_SECTIONS_MAX || urgencyOf(stack) > 1;
    return (lengthMax: number) => renderSection(stack, steps, lengthMax, isOpen);
  });
  return text + joinSections(sections, MARKDOWN_LENGTH_MAX - text.length);
}

/** 3: data loss. 2: errors other than missing permissions. 1: a removed stack. 0: anything else. */
function urgencyOf({ change, review }: StackReview): number {
  if (review.orphans.some(({ dataLoss }) => dataLoss !== undefined)) return 3;
  if (distinctFailures(review).some(({ code }) => code !== "missing-permission")) return 2;
  return change === "removed" ? 1 : 0;
}

function renderSection(
  stack: StackReview,
  steps: PlanSteps,
  lengthMax: number,
  isOpen: boolean,
): string {
  const { name, change, review, hold } = stack;
  const failures = review.failures.filter(({ message }) => !isMissingPermission(message));
  const notes = hold === undefined ? review.notes : [`**Held:** ${hold}`, ...review.notes];
  const shownReview = { ...review, failures, notes, summary: summarizeReview(review) };
  const title = `Stack ${markdownCode(name)}: ${change}`;
  const text = renderReview(title, shownReview, lengthMax, steps);
  // A stack's name is validated, so it is safe in HTML.
  return isOpen ? text : `<details><summary>${name}</summary>\n\n${text}\n</details>\n`;
}
