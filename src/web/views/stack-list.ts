import { describeStack } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { StackGroup } from "../../core/report/verdict/effects.ts";
import { elementId, hint } from "../html/elements.ts";
import { type IconStyle, icon } from "../html/icon.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { commitLink } from "./forge-links.ts";
import { stackLink } from "./route.ts";
import { stackState } from "./stack.ts";

/** The icon and colour of each group of stacks. */
export const GROUP_STYLES: Readonly<Record<StackGroup, IconStyle>> = {
  failing: { iconName: "alert", tone: "bad" },
  progressing: { iconName: "rolling", tone: "moving" },
  waiting: { iconName: "dash", tone: "quiet" },
  "waiting-for-parent": { iconName: "dash", tone: "quiet" },
  observed: { iconName: "dash", tone: "held" },
  "on-hold": { iconName: "clock", tone: "held" },
  paused: { iconName: "pause", tone: "held" },
  "in-sync": { iconName: "ready", tone: "good" },
};

/** A list with a row for each stack: its name, its state and the reason for it, and its commit. */
export function renderStackRows(stacks: readonly PageStack[]): PageNode {
  return html.ul({ class: "rows" }, stacks.map(renderRow));
}

function renderRow(stack: PageStack): PageNode {
  const { name, revision, tip } = stack.status;
  const { group, cause } = describeStack(stack);
  const state = stackState(stack).text;
  const hasNewerTip = tip !== revision && tip !== "";
  return html.li(
    { id: elementId("row", name), "data-tone": GROUP_STYLES[group].tone },
    icon(GROUP_STYLES[group].iconName),
    html.p({ class: "row-name" }, stackLink(name)),
    html.div(
      { class: "row-text" },
      cause !== "" && html.p(cause),
      html.p({ class: cause === "" ? undefined : "hint" }, state),
    ),
    html.p(
      { class: "row-facts" },
      joinWithSpaces(
        revision !== "" && commitLink(stack, revision),
        hasNewerTip && html.span("latest ", commitLink(stack, tip)),
      ),
    ),
  );
}

/** A compact list of stack names, for stacks that are in sync. */
export function renderStackNames(stacks: readonly PageStack[]): PageNode {
  const names = stacks.map(({ status }) => status.name);
  const items = names.map((name) => html.li({ id: elementId("name", name) }, stackLink(name)));
  return html.ul({ class: "names" }, items);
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
  const omittedCount = heading.count - list.children.length;
  return renderListing(heading, list, omittedCount > 0 && hint(`${omittedCount} more; ${advice}`));
}
