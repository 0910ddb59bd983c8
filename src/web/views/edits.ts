import { objectPath } from "../../agent/runtime/page-paths.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import { capitalize } from "../../core/model/base/sentences.ts";
import { countText } from "../../core/model/base/text.ts";
import { isJsonEqual } from "../../core/model/object/json.ts";
import { groupEdits, type ReportEdit } from "../../core/report/documents/drift-report.ts";
import { describeWriter, explainAction } from "../../core/report/messages/drift.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { compareNewest, fieldKey } from "../../core/state/status/drift-entries.ts";
import type { DriftStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import { elementId, entryDetails, entryElement, hint } from "../html/elements.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { driftStyle, renderChange, renderDriftTime, renderRecoveries } from "./drift.ts";
import { linkPullRequest, pullRequestLink } from "./forge-links.ts";
import { renderHeader } from "./header.ts";
import { editsPath, stackLink } from "./route.ts";
import { renderObjectName } from "./stack-context.ts";

const EDITS_MAX = 200;
const FIELDS_MAX = 10;

interface StackEdit {
  readonly stack: PageStack;
  readonly fields: ReportEdit;
}

/**
 * The recent edits of several stacks in one list.
 * @param stacks All that the visitor sees.
 * @param root Narrows the list to this stack and its descendants.
 */
export function renderEdits(
  stacks: readonly PageStack[],
  root: string | undefined,
  memos: Memos,
): ElementContent {
  const family = selectFamily(stacks, root);
  const edits = listEdits(family, memos).toSorted(byNewest);
  const earlierCount = family.reduce((sum, { status }) => sum + (status.earlierDriftCount ?? 0), 0);
  const entries = edits
    .slice(0, EDITS_MAX)
    .map(({ fields, stack }) => memos.call(renderEdit, fields, stack));
  const omittedCount = edits.length - entries.length;
  return [
    renderHeader({
      trail: root === undefined ? [] : [stackLink(root)],
      title: root === undefined ? "Recent edits" : `Recent edits of ${root}`,
      sentence: [
        "What was changed in the cluster instead of in Git, newest first. Changes that a rule ignores or allows are left out.",
        root !== undefined && [" ", html.a({ href: editsPath() }, "Show all stacks"), "."],
      ],
    }),
    html.section(
      { id: "edits", class: "listing" },
      entries.length === 0 ? hint("No recent edits.") : html.ul({ class: "entries" }, entries),
      omittedCount > 0 &&
        hint(
          `These are the newest ${EDITS_MAX} edits. The stacks' Drift tabs have ${omittedCount} more.`,
        ),
      earlierCount > 0 &&
        hint(`lockstep drift lists ${countText(earlierCount, "more reverted field")}.`),
    ),
  ];
}

/** Names the newest edit, and links to the list. The parameters are those of `renderEdits`. */
export function pointToEdits(
  stacks: readonly PageStack[],
  root: string | undefined,
  memos: Memos,
): ElementContent {
  const edits = listEdits(selectFamily(stacks, root), memos);
  if (edits.length === 0) return undefined;
  const { fields, stack } = edits.reduce((a, b) => (byNewest(a, b) <= 0 ? a : b));
  const [newest] = fields;
  const { name } = stack.status;
  return html.p(
    { id: "last-edit", class: "last-edit" },
    joinWithSpaces(
      html.a({ href: editsPath(root) }, countText(edits.length, "recent edit")),
      html.span(
        `Newest: ${createObjectNamer(stack.status)(newest.id)}`,
        name !== root && ` in ${name}`,
        `, by ${describeWriter(newest)}`,
      ),
      renderDriftTime(newest),
    ),
  );
}

function selectFamily(
  stacks: readonly PageStack[],
  root: string | undefined,
): readonly PageStack[] {
  if (root === undefined) return stacks;
  const children = Map.groupBy(stacks, ({ status }) => status.parent);
  const family = new Set(stacks.filter(({ status }) => status.name === root));
  for (const { status } of family) {
    for (const child of children.get(status.name) ?? []) family.add(child);
  }
  return [...family];
}

function listEdits(stacks: readonly PageStack[], memos: Memos): readonly StackEdit[] {
  return stacks.flatMap((stack) =>
    memos.call(toEdits, stack.status.drift).map((fields) => ({ stack, fields })),
  );
}

function toEdits(drift: StackStatus["drift"]): readonly ReportEdit[] {
  return groupEdits(
    drift
      .filter(({ action, class: kind }) => action !== "ignored" && !OWNERSHIP_CLASSES.has(kind))
      .map((each) => ({
        ...each,
        state: each.ended ?? (each.action === "reverted" ? "reverted" : "open"),
      })),
  );
}

/** In these, the value is Git's. */
const OWNERSHIP_CLASSES: ReadonlySet<string> = new Set(["coowned", "legacy"]);

function byNewest(a: StackEdit, b: StackEdit): number {
  return compareNewest(a.fields[0], b.fields[0]);
}

function renderEdit(fields: ReportEdit, stack: PageStack): PageNode {
  const [first] = fields;
  const { id, at, manager, path, seenAt = "" } = first;
  const { status } = stack;
  // An object that is not in Git has no page.
  const href = status.objects.some((each) => each.id === id)
    ? objectPath(status.name, id)
    : undefined;
  const outcomes = new Set(fields.map(describeOutcome));
  const changes = fields
    .slice(0, FIELDS_MAX)
    .map((each) => renderChange(each, [], outcomes.size > 1 && `. ${describeOutcome(each)}`));
  const omittedCount = fields.length - changes.length;
  return entryElement(
    { id: elementId("edit", status.name, id, path, manager, at, seenAt), ...driftStyle(first) },
    html.p(stackLink(status.name), " › ", renderObjectName(createObjectNamer(status)(id), href)),
    changes,
    omittedCount > 0 && hint(`and ${countText(omittedCount, "more field")}`),
    renderRecoveries(fields),
    entryDetails(
      ...[...outcomes].map((each) => html.span({ class: "tag" }, each)),
      renderDriftTime(first),
      renderReview(fields, stack),
    ),
  );
}

function describeOutcome(field: DriftStatus): string {
  return capitalize(explainAction(field, ""));
}

function renderReview(fields: ReportEdit, stack: PageStack): ElementContent {
  const { declined = [], pullRequest } = stack.status;
  const { pullRequest: number } =
    declined.find((each) =>
      fields.some(
        (field) => fieldKey(field) === fieldKey(each) && isJsonEqual(field.live, each.live),
      ),
    ) ?? {};
  if (number !== undefined) {
    return html.span(linkPullRequest(`declined in pull request ${number}`, stack, number));
  }
  const isAdopted = fields.every(({ adopted }) => adopted);
  return pullRequest && !isAdopted && html.span("see ", pullRequestLink(pullRequest));
}
