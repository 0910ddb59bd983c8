import { stackPath } from "../../agent/runtime/page-paths.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isOpenDrift } from "../../core/state/status/status-predicates.ts";
import type { GraphChoice } from "../graph/view.ts";
import type { ElementContent, PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { renderActionHistory } from "./actions.ts";
import { renderObjects } from "./board.ts";
import { renderChildren } from "./children.ts";
import { renderDiagnostics } from "./diagnostics.ts";
import { pointToEdits } from "./edits.ts";
import { listWarnings, renderDrifts, renderProgress, renderRestarts } from "./findings.ts";
import { renderObjectGraph } from "./object-graph.ts";
import { renderRollouts } from "./rollouts.ts";
import type { StackContext } from "./stack-context.ts";
import { renderNeighbours } from "./stack-graph.ts";

/** What a tab may need besides its own stack. */
export interface TabInputs {
  /** All stacks that the visitor sees. */
  readonly stacks: readonly PageStack[];
  /** Lasts as long as the page is open. A context stays the same object until its stack changes. */
  readonly memos: Memos;
  readonly graph?: GraphChoice;
}

export interface StackTab {
  /** The value of `?tab=`. */
  readonly id: string;
  readonly label: string;
  /** How many things on the tab need attention. */
  readonly count?: (status: StackStatus) => number;
  readonly render: (context: StackContext, inputs: TabInputs) => ElementContent;
}

export const STACK_TABS: readonly [StackTab, ...StackTab[]] = [
  {
    id: "overview",
    label: "Overview",
    render: (context, { stacks, memos }) => [
      pointToEdits(stacks, context.stack.status.name, memos),
      renderProgress(context),
      renderChildren(context.stack, stacks, memos),
      memos.call(renderObjects, context),
    ],
  },
  { id: "graph", label: "Graph", render: renderGraphs },
  {
    id: "history",
    label: "History",
    render: (context, { memos }) => memos.call(renderHistory, context),
  },
  {
    id: "drift",
    label: "Drift",
    count: ({ drift }) => drift.filter(isOpenDrift).length,
    render: (context, { stacks, memos }) => [
      context.stack.status.children && pointToEdits(stacks, context.stack.status.name, memos),
      memos.call(renderDrifts, context),
    ],
  },
  {
    id: "diagnostics",
    label: "Diagnostics",
    count: (status) => listWarnings(status).length,
    render: (context, { memos }) => memos.call(renderDiagnostics, context),
  },
];

/** The tab with this id, or else the first, so that a link to a tab of another release still works. */
export function findTab(id: string | undefined): StackTab {
  return STACK_TABS.find((each) => each.id === id) ?? STACK_TABS[0];
}

/** The tabs are links, so they work without the script. */
export function renderTabs(status: StackStatus, current: StackTab): PageNode {
  const links = STACK_TABS.map((tab) => {
    const count = tab.count?.(status) ?? 0;
    const href = stackPath(status.name, tab === STACK_TABS[0] ? undefined : tab.id);
    return html.a(
      { href, "aria-current": tab === current ? "page" : undefined },
      tab.label,
      count > 0 && [" ", html.span({ class: "count" }, String(count))],
    );
  });
  return html.nav({ id: "tabs", class: "tabs", "aria-label": "Views of the stack" }, links);
}

function renderGraphs(context: StackContext, { stacks, graph = {} }: TabInputs): ElementContent {
  const { name, objects, notEnforcing } = context.stack.status;
  const isKnown = objects.length > 0 && notEnforcing === undefined;
  return [
    isKnown ? renderObjectGraph(context.stack, stacks, graph) : renderObjects(context),
    renderNeighbours(name, stacks),
  ];
}

function renderHistory(context: StackContext): ElementContent {
  const others = [renderActionHistory(context.stack), renderRestarts(context)];
  return html.div(
    { class: "columns" },
    html.div({ class: "column" }, renderRollouts(context)),
    html.div({ class: "column" }, others),
  );
}
