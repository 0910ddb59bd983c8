import type { Memos } from "../../core/model/base/memoize.ts";
import { groupStacks } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { STACK_GROUPS } from "../../core/report/verdict/effects.ts";
import { elementId } from "../html/elements.ts";
import type { ElementContent } from "../html/node.ts";
import { renderExcerpt, renderStackRows } from "./stack-list.ts";

const ROWS_MAX = 50;

/** A parent's direct children, the most urgent first. */
export function renderChildren(
  parent: PageStack,
  stacks: readonly PageStack[],
  memos: Memos,
): ElementContent {
  const { name } = parent.status;
  const groups = groupStacks(stacks.filter(({ status }) => status.parent === name));
  const children = STACK_GROUPS.flatMap((group) => groups[group]);
  return renderExcerpt(
    { id: elementId("children", name), title: "Children", count: children.length },
    renderStackRows(children.slice(0, ROWS_MAX), memos),
    "use the search to find one",
  );
}
