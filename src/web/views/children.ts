import type { Memos } from "../../core/model/base/memoize.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { triage } from "../../core/state/verdict/triage.ts";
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
  const children = triage(stacks).filter(({ stack }) => stack.status.parent === name);
  return renderExcerpt(
    { id: elementId("children", name), title: "Children", count: children.length },
    renderStackRows(children.slice(0, ROWS_MAX), memos),
    "use the search to find one",
  );
}
