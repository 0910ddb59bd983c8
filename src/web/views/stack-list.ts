import { Memos } from "../../core/model/base/memoize.ts";
import { capitalize } from "../../core/model/base/sentences.ts";
import { describeVictims, explainTriaged, NEED_NAMES } from "../../core/report/messages/triage.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { findNextStep } from "../../core/report/steps/next-step.ts";
import { changingCommit, headlineOf } from "../../core/state/status/named-commit.ts";
import type { Need } from "../../core/state/verdict/concerns.ts";
import type { Triaged } from "../../core/state/verdict/triage.ts";
import { elementId, hint } from "../html/elements.ts";
import type { IconStyle } from "../html/icon.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { stackBadge } from "./badge.ts";
import { commitLink, linkCommits } from "./forge-links.ts";
import { renderParts } from "./incidents.ts";
import { type ListChoice, listPath, type SortKey } from "./list-choice.ts";
import { traitsOf } from "./list-entries.ts";
import { findLastRollout, renderRolloutAge } from "./rollouts.ts";
import { stackLink } from "./route.ts";
import { renderPodCount, renderVersions } from "./workloads.ts";

type Column = readonly [title: string, sort?: SortKey];

const COLUMNS: readonly Column[] = [
  ["Stack", "name"],
  ["Namespace", "namespace"],
  ["State", "state"],
  ["Version"],
  ["Pods"],
  ["Last rollout", "rollout"],
];

const VICTIMS_MAX = 50;

export const NEED_STYLES: Readonly<Record<Need, IconStyle>> = {
  "needs-person": { iconName: "alert", tone: "bad" },
  affected: { iconName: "pause", tone: "held" },
  automatic: { iconName: "rolling", tone: "moving" },
  "left-alone": { iconName: "dash", tone: "quiet" },
  "in-sync": { iconName: "ready", tone: "good" },
};

type Row = Triaged<PageStack> & { readonly victims?: readonly Triaged<PageStack>[] };

/** A table with a row for each stack. @param choice With it, the headings sort the list. */
export function renderStackRows(
  rows: readonly Row[],
  memos = new Memos(),
  choice?: ListChoice,
): PageNode {
  return html.table(
    { class: "table stacks" },
    html.thead(html.tr(COLUMNS.map((each) => renderHeading(each, choice)))),
    html.tbody(
      rows.map(({ cause, need, stack, victims }, index) => [
        // Only a list that is in the order of need has its victims folded.
        victims && need !== rows[index - 1]?.need && renderNeed(need),
        memos.call(renderRow, stack, need, cause, victims?.length ? victims : undefined),
      ]),
    ),
  );
}

function renderHeading([title, sort]: Column, choice: ListChoice | undefined): PageNode {
  if (choice === undefined || sort === undefined) return html.th({ scope: "col" }, title);
  const isCurrent = sort === (choice.sort ?? "state");
  const direction = choice.isReversed === true ? "descending" : "ascending";
  const isReversed = isCurrent && direction === "ascending";
  return html.th(
    { scope: "col", "aria-sort": isCurrent ? direction : undefined },
    html.a({ href: listPath({ ...choice, sort, isReversed, page: 1 }) }, title),
  );
}

function renderNeed(need: Need): PageNode {
  return html.tr(
    { id: `need-${need}`, class: "need", "data-tone": NEED_STYLES[need].tone },
    html.th({ colspan: String(COLUMNS.length) }, capitalize(NEED_NAMES[need])),
  );
}

function renderRow(
  stack: PageStack,
  need: Need,
  cause?: string,
  victims?: Row["victims"],
): PageNode {
  const { name } = stack.status;
  const [namespace, ...others] = traitsOf(stack).namespaces;
  const rollout = findLastRollout(stack);
  const change = rollout && headlineOf(rollout);
  const commit = change?.commit ?? changingCommit(stack.status);
  const link = commit !== "" && commitLink(commit);
  return html.tr(
    { id: elementId("stack", name) },
    html.th({ scope: "row", class: "row-name" }, stackLink(name)),
    html.td(
      { class: "row-namespace" },
      joinWithSpaces(
        namespace,
        others.length > 0 && html.small({ title: others.join(", ") }, `+${others.length}`),
      ),
    ),
    html.td(
      { class: "row-state" },
      stackBadge(stack),
      need !== "in-sync" && renderExplanation({ stack, need, cause }),
      victims && renderVictims(name, victims),
    ),
    html.td({ class: "row-version" }, renderVersions(stack)),
    html.td({ class: "row-pods" }, renderPodCount(stack)),
    html.td(
      { class: "row-rollout" },
      rollout === undefined
        ? link
        : html.p(
            joinWithSpaces(
              html.span(renderRolloutAge(rollout)),
              link,
              change && html.span({ class: "subject", title: change.subject }, change.subject),
            ),
          ),
    ),
  );
}

function renderExplanation(triaged: Triaged<PageStack>): ElementContent {
  const step = findNextStep(triaged);
  return [
    explainTriaged(triaged).map((each) =>
      html.p({ class: "row-text" }, sentence(linkCommits(each, triaged.stack.status))),
    ),
    step &&
      html.p(
        { class: "row-next" },
        html.strong("Next: "),
        sentence(renderParts(step.parts, triaged.stack, false)),
      ),
  ];
}

function renderVictims(cause: string, victims: readonly Triaged<PageStack>[]): PageNode {
  const items = victims
    .slice(0, VICTIMS_MAX)
    .map((each) =>
      html.li(
        { id: elementId("stack", each.stack.status.name) },
        joinWithSpaces(
          stackLink(each.stack.status.name),
          stackBadge(each.stack),
          html.span(sentence(explainTriaged(each)[0])),
        ),
      ),
    );
  return html.details(
    { id: elementId("victims", cause), class: "victims" },
    html.summary(capitalize(describeVictims(victims))),
    html.ul(items),
    victims.length > VICTIMS_MAX &&
      html.a({ href: listPath({ group: "affected" }) }, "All affected stacks"),
  );
}

interface Heading {
  readonly id: string;
  readonly title: string;
  readonly count: number;
}

/** A section with a title and a count. */
export function renderListing(
  { id, title, count }: Heading,
  ...content: readonly ElementContent[]
): PageNode {
  return html.section(
    { id, class: "listing" },
    html.h3(joinWithSpaces(title, html.span({ class: "count" }, String(count)))),
    content,
  );
}

/** A listing of the first items, unless there are none. @param advice How to find the rest. */
export function renderExcerpt(heading: Heading, list: PageNode, advice: string): ElementContent {
  if (heading.count === 0) return undefined;
  const omittedCount = heading.count - countItems(list);
  return renderListing(
    heading,
    list,
    omittedCount > 0 && hint(`${omittedCount} more. `, sentence(advice)),
  );
}

/** The items of a list, or the rows in the body of a table. */
function countItems({ tag, children }: PageNode): number {
  const body = children.at(-1);
  return tag === "table" && typeof body === "object" && "tag" in body
    ? body.children.length
    : children.length;
}
