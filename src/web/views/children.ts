import { groupStacks } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { STACK_GROUPS } from "../../core/report/verdict/effects.ts";
import { elementId } from "../html/elements.ts";
import { type ElementContent, element, type PageNode } from "../html/node.ts";
import { renderListing, renderStackNames, renderStackRows } from "./stack-list.ts";

/** The most out-of-sync children that are listed, each as a row with its state. */
const ROWS_MAX = 50;
/** The most in-sync children that are listed, by name only. */
const NAMES_MAX = 200;

/**
 * Renders a parent's direct children as two lists, the most urgent first. An empty list is
 * `undefined`.
 */
export function renderChildren(
  parent: PageStack,
  stacks: readonly PageStack[],
): readonly [notInSync: ElementContent, inSync: ElementContent] {
  const { name } = parent.status;
  const children = stacks.filter(({ status }) => status.parent === name);
  const groups = groupStacks(children);
  const notInSync = STACK_GROUPS.flatMap((group) => (group === "in-sync" ? [] : groups[group]));
  return [
    renderChildList(
      { id: elementId("children", name), title: "Children not in sync", count: notInSync.length },
      renderStackRows(notInSync.slice(0, ROWS_MAX)),
    ),
    renderChildList(
      {
        id: elementId("synced-children", name),
        title: "Children in sync",
        count: groups["in-sync"].length,
      },
      renderStackNames(groups["in-sync"].slice(0, NAMES_MAX)),
    ),
  ];
}

function renderChildList(
  heading: Parameters<typeof renderListing>[0],
  list: PageNode,
): ElementContent {
  if (heading.count === 0) return undefined;
  const omittedCount = heading.count - list.children.length;
  const hint = `${omittedCount} more; use the search to find one`;
  return renderListing(
    heading,
    list,
    omittedCount === 0 ? undefined : element("p", { class: "hint" }, hint),
  );
}
