import { groupStacks } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { STACK_GROUPS } from "../../core/report/verdict/effects.ts";
import { elementId } from "../html/elements.ts";
import type { ElementContent } from "../html/node.ts";
import { renderExcerpt, renderStackNames, renderStackRows } from "./stack-list.ts";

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
  const inSync = groups["in-sync"];
  const advice = "use the search to find one";
  return [
    renderExcerpt(
      { id: elementId("children", name), title: "Children not in sync", count: notInSync.length },
      renderStackRows(notInSync.slice(0, ROWS_MAX)),
      advice,
    ),
    renderExcerpt(
      { id: elementId("synced-children", name), title: "Children in sync", count: inSync.length },
      renderStackNames(inSync.slice(0, NAMES_MAX)),
      advice,
    ),
  ];
}
