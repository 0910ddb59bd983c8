import type { Memos } from "../../core/model/base/memoize.ts";
import { countText } from "../../core/model/base/text.ts";
import { DETAILED_STACKS_MAX, groupStacks } from "../../core/report/messages/overview.ts";
import type { PageDocument, PageStack } from "../../core/report/page-document.ts";
import { elementId } from "../html/elements.ts";
import { type ElementContent, element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { renderChildren } from "./children.ts";
import { renderGroupPage, renderOverview } from "./overview.ts";
import type { Route } from "./route.ts";
import { renderSearch, renderSearchForm } from "./search.ts";
import { renderStack, stackState, stateLine } from "./stack.ts";
import { findIncomingEdges } from "./stack-context.ts";

/** A rendered route. */
export interface Page {
  readonly title: string;
  readonly cluster: string;
  /** False if the route names an unknown stack. */
  readonly isFound: boolean;
  /** The main element, which is the part that live updates replace. */
  readonly main: PageNode;
}

/**
 * Renders a route. Ages are rendered as timestamps, so the result does not depend on the clock.
 *
 * @param memos Caches the rendering of stacks that have not changed.
 */
export function renderRoute({ cluster, stacks }: PageDocument, route: Route, memos: Memos): Page {
  const { summary, content, isFound = true } = renderContent(stacks, route, memos);
  const main = element(
    "main",
    { id: "main", tabindex: "-1" },
    // This element is invisible (`unseen`). Screen readers announce its changes.
    html.p({ class: "unseen", role: "status" }, summary),
    (route.kind !== "home" || stacks.length > 1) && renderNavigation(route),
    content,
  );
  return { title: `${summary} – Lockstep`, cluster, isFound, main };
}

function renderContent(
  stacks: readonly PageStack[],
  route: Route,
  memos: Memos,
): { readonly summary: string; readonly content: ElementContent; readonly isFound?: boolean } {
  function renderInFull(stack: PageStack): PageNode {
    const incoming = findIncomingEdges(stack, stacks, memos);
    return memos.call(renderStack, stack, ...renderChildren(stack, stacks), incoming);
  }
  switch (route.kind) {
    case "home":
      return { summary: summarizeStacks(stacks), content: renderHome(stacks, renderInFull) };
    case "group":
      return { summary: summarizeStacks(stacks), content: renderGroupPage(stacks, route) };
    case "search":
      return renderSearch(stacks, route.query);
    case "stack": {
      const stack = stacks.find(({ status }) => status.name === route.name);
      return stack === undefined
        ? { summary: "No such stack", content: renderMissingStack(route.name), isFound: false }
        : { summary: summarizeStacks([stack]), content: renderInFull(stack) };
    }
  }
}

function renderHome(
  stacks: readonly PageStack[],
  renderInFull: (stack: PageStack) => PageNode,
): ElementContent {
  if (stacks.length === 0) return renderNoStacks();
  if (stacks.length > DETAILED_STACKS_MAX) return renderOverview(stacks);
  return [renderTableOfContents(stacks), stacks.map(renderInFull)];
}

function renderNavigation(route: Route): PageNode {
  return html.div(
    { id: "navigation", class: "navigation" },
    route.kind !== "home" && html.a({ href: "/" }, "All stacks"),
    renderSearchForm(route.kind === "search" ? route.query : ""),
  );
}

/** A summary for the page title and screen readers: `shop: in sync at 1a2b3c4 (9 objects)`. */
function summarizeStacks(stacks: readonly PageStack[]): string {
  const [firstStack] = stacks;
  if (firstStack === undefined) return "No stacks";
  if (stacks.length === 1) return `${firstStack.status.name}: ${stackState(firstStack).text}`;
  const { failing, "in-sync": inSync } = groupStacks(stacks);
  const failingText = failing.length === 0 ? "" : `, ${failing.length} failing`;
  return `${inSync.length} of ${countText(stacks.length, "stack")} in sync${failingText}`;
}

/** Links to the stacks further down the page. */
function renderTableOfContents(stacks: readonly PageStack[]): ElementContent {
  if (stacks.length < 2) return undefined;
  const items = stacks.map((stack) => {
    const { name } = stack.status;
    const text = joinWithSpaces(html.strong(name), stateLine(stack));
    return html.li(html.a({ href: `#${elementId("stack", name)}` }, text));
  });
  return html.nav({ class: "overview", "aria-label": "Stacks" }, html.ul(items));
}

function renderMissingStack(name: string): PageNode {
  return html.section(
    { class: "empty" },
    html.h2("No such stack"),
    html.p("This agent has no stack named ", html.code(name), "."),
  );
}

function renderNoStacks(): PageNode {
  return html.section(
    { class: "empty" },
    html.h2("No stacks"),
    html.p(
      "A stack is a folder of a Git repository that Lockstep syncs to a cluster. Add one under ",
      html.code("stacks:"),
      " in ",
      html.code("agent.config.yaml"),
      ".",
    ),
    html.p(
      "If you are logged in, you see only the stacks that a role lets you get. Check ",
      html.a({ href: "/me" }, "your name and groups"),
      ", and ask an administrator to bind one.",
    ),
  );
}
