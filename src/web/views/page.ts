import type { Memos } from "../../core/model/base/memoize.ts";
import { countText, escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import { NEED_NAMES } from "../../core/report/messages/triage.ts";
import type { PageDocument, PageStack } from "../../core/report/page-document.ts";
import { triage } from "../../core/state/verdict/triage.ts";
import { type ElementContent, element, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { stackState } from "./badge.ts";
import { renderCommit } from "./commit.ts";
import { renderEdits } from "./edits.ts";
import { renderFleetSection } from "./fleet.ts";
import { renderNavigation } from "./navigation.ts";
import { renderOverview } from "./overview.ts";
import type { Route } from "./route.ts";
import { renderSearch } from "./search.ts";
import { renderStack } from "./stack.ts";
import { renderClusterGraph } from "./stack-graph.ts";

/** A rendered route. */
export interface Page {
  readonly title: string;
  readonly cluster: string;
  /** False if the route names an unknown stack. */
  readonly isFound: boolean;
  /** The links in the banner. The login page has none. */
  readonly navigation?: PageNode | undefined;
  /** The main element, which is the part that live updates replace. */
  readonly main: PageNode;
}

/**
 * Renders a route. Ages are rendered as timestamps, so the result does not depend on the clock.
 *
 * @param memos Caches the rendering of stacks that have not changed.
 */
export function renderRoute(document: PageDocument, route: Route, memos: Memos): Page {
  const { cluster } = document;
  const { summary, content, isFound = true } = renderContent(document, route, memos);
  const main = element(
    "main",
    { id: "main", tabindex: "-1" },
    // This element is invisible (`unseen`). Screen readers announce its changes.
    html.p({ class: "unseen", role: "status" }, summary),
    content,
  );
  const navigation = renderNavigation(document, route);
  // A live update sets the title as it is.
  const title = `${escapeInvisibleCharacters(summary)} – Lockstep`;
  return { title, cluster, isFound, navigation, main };
}

interface Content {
  readonly summary: string;
  readonly content: ElementContent;
  readonly isFound?: boolean;
}

function renderContent(document: PageDocument, route: Route, memos: Memos): Content {
  const { stacks } = document;
  switch (route.kind) {
    case "commit":
      return renderCommit(document, route.commit);
    case "edits": {
      const { root } = route;
      return root === undefined || stacks.some(({ status }) => status.name === root)
        ? { summary: "Recent edits", content: renderEdits(stacks, root, memos) }
        : renderMissingStack(root);
    }
    case "fleet":
      return { summary: "Fleet", content: renderFleetSection(document) };
    case "home":
    case "group": {
      const selection = route.kind === "home" ? { page: 1 } : route;
      const content =
        stacks.length === 0 ? renderNoStacks() : renderOverview(stacks, selection, memos);
      return { summary: summarizeStacks(stacks), content };
    }
    case "graph": {
      const content = stacks.length === 0 ? renderNoStacks() : renderClusterGraph(stacks, route);
      return { summary: summarizeStacks(stacks), content };
    }
    case "search":
      return renderSearch(document, route.query);
    case "stack": {
      const stack = stacks.find(({ status }) => status.name === route.name);
      return stack === undefined
        ? renderMissingStack(route.name)
        : {
            summary: summarizeStacks([stack]),
            content: renderStack(stack, route.tab, { stacks, memos, graph: route }, route.request),
          };
    }
  }
}

/** A summary for the page title and screen readers: `shop: in sync at 1a2b3c4 (9 objects)`. */
function summarizeStacks(stacks: readonly PageStack[]): string {
  const [firstStack] = stacks;
  if (firstStack === undefined) return "No stacks";
  if (stacks.length === 1) return `${firstStack.status.name}: ${stackState(firstStack).text}`;
  const needs = Map.groupBy(triage(stacks), ({ need }) => need);
  const urgent = needs.get("needs-person");
  const urgentText = urgent ? `, ${urgent.length} ${NEED_NAMES["needs-person"]}` : "";
  return `${needs.get("in-sync")?.length ?? 0} of ${countText(stacks.length, "stack")} in sync${urgentText}`;
}

function renderMissingStack(name: string): Content {
  const content = html.section(
    { class: "empty" },
    html.h2("No such stack"),
    html.p("This agent has no stack named ", html.code(name), "."),
  );
  return { summary: "No such stack", content, isFound: false };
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
