import type { Memos } from "../../core/model/base/memoize.ts";
import { countText } from "../../core/model/base/text.ts";
import { explainPullRequest } from "../../core/report/messages/adoption.ts";
import { describeSize } from "../../core/report/messages/overview.ts";
import { explainPromotion } from "../../core/report/messages/promotion.ts";
import { NEED_NAMES } from "../../core/report/messages/triage.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { NEEDS, type Need } from "../../core/state/verdict/concerns.ts";
import { foldVictims, triage } from "../../core/state/verdict/triage.ts";
import { entryElement, hint, moreInStatus } from "../html/elements.ts";
import { DECORATIVE, icon } from "../html/icon.ts";
import { type ElementContent, element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { pointToEdits } from "./edits.ts";
import { linkUrl } from "./forge-links.ts";
import { renderHeader } from "./header.ts";
import { type ListChoice, type ListState, listPath } from "./list-choice.ts";
import { filterEntries, type ListEntry, sortEntries, traitsOf } from "./list-entries.ts";
import { renderFilters } from "./list-filters.ts";
import { stackLink } from "./route.ts";
import { NEED_STYLES, renderListing, renderStackRows } from "./stack-list.ts";

const PAGE_SIZE = 50;
const PULL_REQUESTS_MAX = 20;

/** The totals, the filters, and one page of the table of stacks. */
export function renderOverview(
  stacks: readonly PageStack[],
  choice: ListChoice,
  memos: Memos,
): ElementContent {
  const entries = triage(stacks).map((each) => ({ ...memos.call(traitsOf, each.stack), ...each }));
  const inAnyState = filterEntries(entries, { ...choice, group: undefined });
  const matches = sortEntries(filterEntries(entries, choice), choice);
  const listed = (choice.sort ?? "state") === "state" ? foldVictims(matches) : matches;
  const pageCount = Math.max(1, Math.ceil(listed.length / PAGE_SIZE));
  // The list can shrink while one of its last pages is open.
  const page = Math.min(choice.page ?? 1, pageCount);
  const rows = listed.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE);
  const title =
    inAnyState.length === stacks.length
      ? describeSize(stacks.map(({ status }) => status))
      : `${inAnyState.length} of ${countText(stacks.length, "stack")}`;
  return [
    renderHeader({ title }),
    renderTotals(inAnyState, choice),
    pointToEdits(stacks, undefined, memos),
    html.div(
      { id: "stacks", class: "listing" },
      renderFilters(entries, choice),
      rows.length === 0 ? hint("No stack matches.") : renderStackRows(rows, memos, choice),
      pageCount > 1 && renderPager(choice, page, pageCount),
    ),
    choice.group === undefined && renderPullRequests(matches.map(({ stack }) => stack)),
  ];
}

/** The count of each state, as a link that filters the table. That nobody is needed is worth saying. */
function renderTotals(entries: readonly ListEntry[], choice: ListChoice): PageNode {
  function countOf(group: ListState | undefined): number {
    return filterEntries(entries, { group }).length;
  }
  function linkTo(group: ListState | undefined, ...content: readonly ElementContent[]): PageNode {
    const href = listPath({ ...choice, group, page: 1 });
    return html.a({ href, "aria-current": group === choice.group ? "page" : undefined }, content);
  }
  function renderTotal(group?: Need): PageNode {
    const [style, count] = [group && NEED_STYLES[group], countOf(group)];
    const text = joinWithSpaces(
      element("b", {}, String(count)),
      group ? NEED_NAMES[group] : "in all",
    );
    return html.li(
      { "data-tone": style && count > 0 ? style.tone : "quiet" },
      linkTo(group, style && icon(style.iconName), text),
    );
  }
  function isShown(group: Need): boolean {
    return countOf(group) > 0 || group === "needs-person" || group === choice.group;
  }
  return html.nav(
    { id: "totals", class: "totals", "aria-label": "Stacks by state" },
    html.ul(renderTotal(), NEEDS.filter(isShown).map(renderTotal)),
    renderBar(countOf, entries.length),
  );
}

/** Each state's share. Widths are SVG attributes, because the page allows no inline styles. */
function renderBar(countOf: (state: ListState) => number, total: number): PageNode {
  let start = 0;
  const segments: PageNode[] = [];
  for (const state of NEEDS.filter((each) => countOf(each) > 0)) {
    const width = (countOf(state) / total) * 100;
    const box = { x: start.toFixed(2), y: "0", width: width.toFixed(2), height: "4" };
    segments.push(element("rect", { ...box, "data-tone": NEED_STYLES[state].tone }));
    start += width;
  }
  const attributes = { class: "bar", viewBox: "0 0 100 4", preserveAspectRatio: "none" };
  return element("svg", { ...attributes, ...DECORATIVE }, segments);
}

function renderPager(choice: ListChoice, page: number, pageCount: number): PageNode {
  return html.nav(
    { class: "pager", "aria-label": "Pages" },
    joinWithSpaces(
      html.span(`Page ${page} of ${pageCount}`),
      page !== 1 && html.a({ href: listPath({ ...choice, page: page - 1 }) }, "Previous"),
      page !== pageCount && html.a({ href: listPath({ ...choice, page: page + 1 }) }, "Next"),
    ),
  );
}

/**
 * The open pull requests for drift and promotions. They get their own list, because they need a
 * review even if their stack is in sync.
 */
function renderPullRequests(stacks: readonly PageStack[]): PageNode | undefined {
  // Stacks that are promoted together share a pull request.
  const pullRequestsByUrl = new Map<string, { readonly name: string; readonly text: string }>();
  for (const { status } of stacks) {
    const { name, pullRequest, promotion } = status;
    if (pullRequest !== undefined) {
      pullRequestsByUrl.set(pullRequest.url, { name, text: explainPullRequest(pullRequest) });
    }
    if (promotion?.state === "proposed" && promotion.url !== undefined) {
      pullRequestsByUrl.set(promotion.url, { name, text: explainPromotion(promotion) });
    }
  }
  if (pullRequestsByUrl.size === 0) return undefined;
  const entries = [...pullRequestsByUrl]
    .slice(0, PULL_REQUESTS_MAX)
    .map(([url, { name, text }]) => {
      const line = html.p(stackLink(name), ": ", sentence(linkUrl(text, url)));
      return entryElement({ iconName: "drift", tone: "drift" }, line);
    });

  return renderListing(
    { id: "pull-requests", title: "Open pull requests", count: pullRequestsByUrl.size },
    html.ul({ class: "entries" }, entries),
    moreInStatus(pullRequestsByUrl.size - entries.length),
  );
}
