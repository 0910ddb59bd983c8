import { describeRef } from "../../core/config/git/ref.ts";
import { describeValidationError } from "../../core/model/base/problem.ts";
import { countText, truncate } from "../../core/model/base/text.ts";
import { describeChart } from "../../core/report/messages/chart.ts";
import { describeApiErrors } from "../../core/report/messages/errors.ts";
import { describeStack } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { findNextStep } from "../../core/report/steps/next-step.ts";
import {
  changeOf,
  changingCommit,
  findChange,
  headlineOf,
} from "../../core/state/status/named-commit.ts";
import type { StackChange } from "../../core/state/status/stack-change.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import { triageOne } from "../../core/state/verdict/triage.ts";
import { elementId, hint, labelledItem } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import { type ElementContent, joinWith, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { renderButtons } from "./actions.ts";
import { badge, GROUP_STYLES, stackBadge, stackState } from "./badge.ts";
import { renderFailures } from "./failures.ts";
import { commitLink, linkCommits } from "./forge-links.ts";
import { fact, renderHeader } from "./header.ts";
import { renderIncidents } from "./incidents.ts";
import { findStage, renderRequest, type SentRequest } from "./request.ts";
import { findLastRollout, renderRolloutAge } from "./rollouts.ts";
import { stackLink } from "./route.ts";
import {
  createStackContext,
  findIncomingEdges,
  objectLink,
  type StackContext,
} from "./stack-context.ts";
import { listDependencyFacts } from "./stack-graph.ts";
import { findTab, renderTabs, type TabInputs } from "./tabs.ts";
import { renderPodCount, renderVersions } from "./workloads.ts";

const SUBJECT_MAX = 50;

/** A stack's page: its header, what is wrong with it, and one of its tabs. */
export function renderStack(
  stack: PageStack,
  tabId: string | undefined,
  inputs: TabInputs,
  request?: SentRequest,
): PageNode {
  const { stacks, memos } = inputs;
  const { name, parent } = stack.status;
  const context = memos.call(createStackContext, stack, findIncomingEdges(stack, stacks, memos));
  const tab = findTab(tabId);
  // Until the status shows a request, its advice is from before the click.
  const pending = request && findStage(stack, request) === "pending" ? request.verb : undefined;
  const step = pending === undefined ? findNextStep(triageOne(stack, stacks)) : undefined;
  const stepVerbs = step?.actions?.flatMap((each) => (each.stack === name ? each.verb : [])) ?? [];
  return html.div(
    { id: elementId("stack", name), class: "stack" },
    renderHeader({
      trail: parent === undefined ? [] : [stackLink(parent)],
      title: name,
      badge: pending ? badge(GROUP_STYLES.progressing, "Requested") : stackBadge(stack),
      actions: renderButtons(stack, stacks, new Set([pending, ...stepVerbs])),
      sentence: pending !== "sync" && renderSentence(context),
      notices: html.div(
        { class: "notices" },
        request && renderRequest(stack, request),
        renderParentHold(stack),
        renderErrors(context),
        renderFailures(context),
        renderIncidents(stack, step),
      ),
      facts: [...listFacts(stack), ...listDependencyFacts(name, stacks)],
    }),
    renderTabs(stack.status, tab),
    html.div({ id: `tab-${tab.id}`, class: "panel" }, tab.render(context, inputs)),
  );
}

/** The state, and below it the cause, unless a notice is about to give that. */
function renderSentence({ failures, stack }: StackContext): ElementContent {
  const { refusals, problems, cycles, children } = stack.status;
  const errors = [refusals, problems, cycles, children?.rejected ?? [], failures];
  const { text } = stackState(stack);
  const cause = errors.some(({ length }) => length > 0) ? "" : describeStack(stack).cause;
  return [
    sentence(linkCommits(text, stack.status)),
    !text.includes(cause) && [" ", html.span({ class: "cause" }, sentence(cause))],
  ];
}

function listFacts(stack: PageStack): readonly ElementContent[] {
  const { status, source, mode } = stack;
  // `revision` is the active commit, and `tip` the newest one, which may be invalid.
  const { revision, tip } = status;
  const versions = renderVersions(stack);
  const pods = renderPodCount(stack);
  const rollout = findLastRollout(stack);
  const change = findChange(status);
  const isWaiting = change !== undefined && change.commit !== (rollout && changeOf(rollout).commit);
  return [
    versions && fact("Version", versions),
    pods && fact("Pods ready", pods),
    fact("Commit", commitLink(changingCommit(status)), isWaiting && renderSubject(change)),
    tip !== revision &&
      tip !== "" &&
      fact("Latest", commitLink(changingCommit(status, tip)), " (not active)"),
    rollout && fact("Last rollout", renderRolloutAge(rollout), renderSubject(headlineOf(rollout))),
    status.chart && fact("Chart", describeChart(status.chart)),
    ...(status.unpinned ?? []).map((each) => fact("Input", describeChart(each))),
    status.helmRevision !== undefined && fact("Helm revision", String(status.helmRevision)),
    mode !== "enforce" && fact("Mode", mode, mode === "observe" && explainObserveMode(status)),
    fact(
      "Source",
      `${source.url}, ${describeRef(source)}${source.path === "." ? "" : `, ${source.path}`}`,
    ),
  ];
}

function renderSubject({ subject }: StackChange): ElementContent {
  return [" ", html.span({ class: "hint", title: subject }, truncate(subject, SUBJECT_MAX))];
}

function explainObserveMode({ objects }: PageStack["status"]): string {
  const hasOtherModes = objects.some(({ mode }) => mode !== undefined && mode !== "observe");
  return hasOtherModes ? " (except for objects with another mode)" : " (nothing is written)";
}

function isHeldByParent({ code }: ErrorStatus): boolean {
  return code === "held-by-parent";
}

/** A child that waits for its parent has nothing of its own to fix. */
function renderParentHold({ status }: PageStack): ElementContent {
  const texts = describeApiErrors(status.refusals.filter(isHeldByParent));
  return (
    texts.length > 0 &&
    html.ul(
      { class: "incidents" },
      texts.map((text) => labelledItem("Cause", sentence(text))),
    )
  );
}

/** The most errors that the page shows. `/status.json` has all of them. */
const ERRORS_MAX = 50;

/** Lists API, Git and forge errors, validation errors, rejected children and dependency cycles. */
function renderErrors(context: StackContext): PageNode | undefined {
  const { name, children, refusals, problems, cycles } = context.stack.status;
  const { rejected = [] } = children ?? {};
  const errors = [
    ...describeApiErrors(refusals.filter((each) => !isHeldByParent(each))).map((text) =>
      labelledItem("Error", sentence(text)),
    ),
    ...problems.map((each) => labelledItem("Invalid", describeValidationError(each))),
    ...rejected.map((each) => labelledItem("Rejected", describeValidationError(each))),
    ...cycles.map((ids) => labelledItem("Cycle", cycleText(ids, context))),
  ];
  if (errors.length === 0) return undefined;
  const headingId = elementId("faults", name);
  const omittedCount = errors.length - ERRORS_MAX;
  return html.section(
    { id: `${headingId}-section`, class: "faults" },
    html.h3({ id: headingId }, icon("alert"), `${countText(errors.length, "error")} to fix`),
    html.ul(errors.slice(0, ERRORS_MAX)),
    omittedCount > 0 && hint(`and ${omittedCount} more`),
  );
}

function cycleText(ids: readonly string[], context: StackContext): ElementContent {
  const links = [...ids, ...ids.slice(0, 1)].map((id) => objectLink(context, id));
  return joinWith(" waits for ", links);
}
