import type { Memos } from "../../core/model/base/memoize.ts";
import { explainPullRequest } from "../../core/report/messages/adoption.ts";
import { describeSize, GROUP_NAMES, groupStacks } from "../../core/report/messages/overview.ts";
import { explainPromotion } from "../../core/report/messages/promotion.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { STACK_GROUPS, type StackGroup } from "../../core/report/verdict/effects.ts";
import { entryElement, hint, moreInStatus } from "../html/elements.ts";
import { DECORATIVE, icon } from "../html/icon.ts";
import { type ElementContent, element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { GROUP_STYLES } from "./badge.ts";
import { linkUrl } from "./forge-links.ts";
import { renderHeader } from "./header.ts";
import { groupPath, stackLink } from "./route.ts";
import { renderListing, renderStackRows } from "./stack-list.ts";

const PAGE_SIZE = 50;
const PULL_REQUESTS_MAX = 20;

type Groups = Readonly<Record<StackGroup, readonly PageStack[]>>;

/** One page of all stacks, or of one group. */
interface Selection {
  readonly group?: StackGroup | undefined;
  readonly page: number;
}

/** The totals, and one page of the table of stacks, the most urgent first. */
export function renderOverview(
  stacks: readonly PageStack[],
  { group, page: requestedPage }: Selection,
  memos: Memos,
): ElementContent {
  const groups = groupStacks(stacks);
  const listed = group === undefined ? STACK_GROUPS.flatMap((each) => groups[each]) : groups[group];
  const pageCount = Math.max(1, Math.ceil(listed.length / PAGE_SIZE));
  // A group can shrink while one of its last pages is open.
  const page = Math.min(requestedPage, pageCount);
  const rows = listed.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE);
  return [
    renderHeader({ title: describeSize(stacks.map(({ status }) => status)) }),
    renderTotals(groups, stacks.length, group),
    html.div(
      { id: "stacks", class: "listing" },
      rows.length === 0 ? hint("No stack is in this state.") : renderStackRows(rows, memos),
      pageCount > 1 && renderPager({ group, page }, pageCount),
    ),
    group === undefined && renderPullRequests(stacks),
  ];
}

/** The count of each state, as a link that filters the table. That nothing fails is worth saying. */
function renderTotals(groups: Groups, total: number, current: StackGroup | undefined): PageNode {
  function renderTotal(group: StackGroup | undefined, count: number): PageNode {
    const style = group && GROUP_STYLES[group];
    return html.li(
      { "data-tone": style && count > 0 ? style.tone : "quiet" },
      html.a(
        { href: groupPath(group), "aria-current": group === current ? "page" : undefined },
        style && icon(style.iconName),
        joinWithSpaces(element("b", {}, String(count)), group ? GROUP_NAMES[group] : "in all"),
      ),
    );
  }
  const shown = STACK_GROUPS.filter(
    (group) => groups[group].length > 0 || group === "failing" || group === current,
  );
  return html.nav(
    { id: "totals", class: "totals", "aria-label": "Stacks by state" },
    html.ul(
      renderTotal(undefined, total),
      shown.map((group) => renderTotal(group, groups[group].length)),
    ),
    renderBar(groups, total),
  );
}

/** Each state's share. Widths are SVG attributes, because the page allows no inline styles. */
function renderBar(groups: Groups, total: number): PageNode {
  let start = 0;
  const segments: PageNode[] = [];
  for (const group of STACK_GROUPS.filter((each) => groups[each].length > 0)) {
    const width = (groups[group].length / total) * 100;
    const box = { x: start.toFixed(2), y: "0", width: width.toFixed(2), height: "4" };
    segments.push(element("rect", { ...box, "data-tone": GROUP_STYLES[group].tone }));
    start += width;
  }
  const attributes = { class: "bar", viewBox: "0 0 100 4", preserveAspectRatio: "none" };
  return element("svg", { ...attributes, ...DECORATIVE }, segments);
}

function renderPager({ group, page }: Selection, pageCount: number): PageNode {
  return html.nav(
    { class: "pager", "aria-label": "Pages" },
    joinWithSpaces(
      html.span(`Page ${page} of ${pageCount}`),
      page !== 1 && html.a({ href: groupPath(group, page - 1) }, "Previous"),
      page !== pageCount && html.a({ href: groupPath(group, page + 1) }, "Next"),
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
      const sentence = html.p(stackLink(name), ": ", linkUrl(text, url));
      return entryElement({ iconName: "drift", tone: "drift" }, sentence);
    });

  return renderListing(
    { id: "pull-requests", title: "Open pull requests", count: pullRequestsByUrl.size },
    html.ul({ class: "entries" }, entries),
    moreInStatus(pullRequestsByUrl.size - entries.length),
  );
}
