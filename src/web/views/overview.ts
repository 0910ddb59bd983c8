import { explainPullRequest } from "../../core/report/messages/adoption.ts";
import { describeSize, GROUP_NAMES, groupStacks } from "../../core/report/messages/overview.ts";
import { explainPromotion } from "../../core/report/messages/promotion.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { STACK_GROUPS, type StackGroup } from "../../core/report/verdict/effects.ts";
import { entryElement, hint, moreInStatus } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import { type ElementContent, element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { linkUrl } from "./forge-links.ts";
import { groupPath, stackLink } from "./route.ts";
import { GROUP_STYLES, renderListing, renderStackNames, renderStackRows } from "./stack-list.ts";

const HIDDEN_IF_EMPTY = new Set<StackGroup>([
  "waiting",
  "waiting-for-parent",
  "observed",
  "on-hold",
]);

/** The most stacks of each group on one page. */
const PAGE_SIZES: Readonly<Record<StackGroup, number>> = {
  failing: 50,
  progressing: 25,
  waiting: 25,
  "waiting-for-parent": 25,
  observed: 50,
  "on-hold": 25,
  paused: 25,
  "in-sync": 200,
};

const PULL_REQUESTS_MAX = 20;

type Groups = Readonly<Record<StackGroup, readonly PageStack[]>>;

/** The totals, and the first page of each group, the most urgent first. */
export function renderOverview(stacks: readonly PageStack[]): ElementContent {
  const groups = groupStacks(stacks);
  return [
    renderTotals(stacks, groups, undefined),
    STACK_GROUPS.map((group) => [
      group === "in-sync" && renderPullRequests(stacks),
      groups[group].length > 0 && renderGroup(group, groups[group], 1),
    ]),
  ];
}

/** The totals, and one page of one group. */
export function renderGroupPage(
  stacks: readonly PageStack[],
  { group, page }: { readonly group: StackGroup; readonly page: number },
): ElementContent {
  const groups = groupStacks(stacks);
  return [renderTotals(stacks, groups, group), renderGroup(group, groups[group], page)];
}

function renderTotals(
  stacks: readonly PageStack[],
  groups: Groups,
  currentGroup: StackGroup | undefined,
): PageNode {
  return html.section(
    { id: "totals", class: "totals" },
    html.h2(describeSize(stacks.map(({ status }) => status))),
    html.ul(
      STACK_GROUPS.map((group) => {
        const count = groups[group].length;
        if (count === 0 && HIDDEN_IF_EMPTY.has(group)) return undefined;
        const { tone, iconName } = GROUP_STYLES[group];
        return html.li(
          { "data-tone": count === 0 ? "quiet" : tone },
          html.a(
            { href: groupPath(group), "aria-current": group === currentGroup ? "page" : undefined },
            joinWithSpaces(
              element("b", {}, String(count)),
              html.span(icon(iconName), GROUP_NAMES[group]),
            ),
          ),
        );
      }),
    ),
  );
}

function renderGroup(
  group: StackGroup,
  stacks: readonly PageStack[],
  requestedPage: number,
): PageNode {
  const pageSize = PAGE_SIZES[group];
  const pageCount = Math.max(1, Math.ceil(stacks.length / pageSize));
  // A group can shrink while one of its last pages is open.
  const page = Math.min(requestedPage, pageCount);
  const stacksOnPage = stacks.slice((page - 1) * pageSize, page * pageSize);
  const renderList = group === "in-sync" ? renderStackNames : renderStackRows;
  const name = GROUP_NAMES[group];
  const title = name.charAt(0).toUpperCase() + name.slice(1);
  return renderListing(
    { id: `group-${group}`, title, count: stacks.length },
    stacksOnPage.length === 0 ? hint(`No stack is ${name}.`) : renderList(stacksOnPage),
    pageCount !== 1 &&
      html.nav(
        { class: "pager", "aria-label": `Pages of stacks that are ${name}` },
        joinWithSpaces(
          html.span(`Page ${page} of ${pageCount}`),
          page !== 1 && html.a({ href: groupPath(group, page - 1) }, "Previous"),
          page !== pageCount && html.a({ href: groupPath(group, page + 1) }, "Next"),
        ),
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
