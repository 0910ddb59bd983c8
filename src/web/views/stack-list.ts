import { describeStack } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { StackGroup } from "../../core/report/verdict/effects.ts";
import { elementId } from "../html/elements.ts";
import { type IconName, icon } from "../html/icon.ts";
import { type ElementContent, element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { commitLink } from "./forge-links.ts";
import { stackPath } from "./route.ts";
import { stackState } from "./stack.ts";

/** The icon and colour of each group of stacks. */
export const GROUP_STYLES: Readonly<
  Record<StackGroup, { readonly icon: IconName; readonly tone: string }>
> = {
  failing: { icon: "alert", tone: "bad" },
  progressing: { icon: "rolling", tone: "moving" },
  waiting: { icon: "dash", tone: "quiet" },
  "waiting-for-parent": { icon: "dash", tone: "quiet" },
  observed: { icon: "dash", tone: "held" },
  "on-hold": { icon: "clock", tone: "held" },
  paused: { icon: "pause", tone: "held" },
  "in-sync": { icon: "ready", tone: "good" },
};

/** A list with a row for each stack: its name, its state and the reason for it, and its commit. */
export function renderStackRows(stacks: readonly PageStack[]): PageNode {
  return element(
    "ul",
    { class: "rows" },
    stacks.map((stack) => renderRow(stack)),
  );
}

function renderRow(stack: PageStack): PageNode {
  const { name, revision, tip } = stack.status;
  const { group, cause } = describeStack(stack);
  const state = stackState(stack).text;
  const hasNewerTip = tip !== revision && tip !== "";
  return element(
    "li",
    { id: elementId("row", name), "data-tone": GROUP_STYLES[group].tone },
    icon(GROUP_STYLES[group].icon),
    element("p", { class: "row-name" }, element("a", { href: stackPath(name) }, name)),
    element(
      "div",
      { class: "row-text" },
      cause === "" ? undefined : element("p", {}, cause),
      element("p", { class: cause === "" ? undefined : "hint" }, state),
    ),
    element(
      "p",
      { class: "row-facts" },
      joinWithSpaces(
        revision === "" ? undefined : commitLink(stack, revision),
        hasNewerTip ? element("span", {}, "latest ", commitLink(stack, tip)) : undefined,
      ),
    ),
  );
}

/** A compact list of stack names, for stacks that are in sync. */
export function renderStackNames(stacks: readonly PageStack[]): PageNode {
  return element(
    "ul",
    { class: "names" },
    stacks.map((stack) => renderName(stack)),
  );
}

function renderName({ status: { name } }: PageStack): PageNode {
  return element(
    "li",
    { id: elementId("name", name) },
    element("a", { href: stackPath(name) }, name),
  );
}

/** A section with a title and a count. */
export function renderListing(
  { id, title, count }: { readonly id: string; readonly title: string; readonly count: number },
  ...content: readonly ElementContent[]
): PageNode {
  return element(
    "section",
    { id, class: "listing" },
    element("h3", {}, joinWithSpaces(title, element("span", { class: "count" }, String(count)))),
    content,
  );
}
