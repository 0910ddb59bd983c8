import { describeRef, followsBranch } from "../../core/config/git/ref.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { describeChart } from "../../core/report/messages/chart.ts";
import { describeApiErrors, describeValidationError } from "../../core/report/messages/errors.ts";
import { describeState, type StateSummary } from "../../core/report/messages/stack-state.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { assess } from "../../core/report/verdict/assessment.ts";
import { ago, elementId, hint, labelledItem } from "../html/elements.ts";
import { type IconName, icon } from "../html/icon.ts";
import { type ElementContent, joinWith, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { renderActionHistory, renderButtons } from "./actions.ts";
import { renderBoard } from "./board.ts";
import { renderFindings } from "./findings.ts";
import { commitLink } from "./forge-links.ts";
import { renderIncidents } from "./incidents.ts";
import { renderPasses } from "./passes.ts";
import { renderRollouts } from "./rollouts.ts";
import { stackLink } from "./route.ts";
import { createStackContext, objectLink, type StackContext } from "./stack-context.ts";

const ICONS: Readonly<Record<StateSummary["tone"], IconName>> = {
  good: "ready",
  bad: "alert",
  wait: "rolling",
};

/**
 * A stack's state as the page shows it. Before its first pass, a stack is shown as loading unless
 * it has already failed.
 */
export function stackState({ status, lastPassAt }: PageStack): StateSummary {
  const state = describeState(status);
  return lastPassAt === "" && state.tone !== "bad"
    ? { text: "reading the repository and the cluster", tone: "wait" }
    : state;
}

/** The state with its icon. */
export function stateLine(stack: PageStack): ElementContent {
  const { text, tone } = stackState(stack);
  const isOnHold = tone === "wait" && assess(stack.status).hold !== undefined;
  return html.span(
    { class: "state", "data-tone": isOnHold ? "held" : tone },
    icon(isOnHold ? "clock" : ICONS[tone]),
    html.span(text),
  );
}

/**
 * Renders a stack in full. Children that are not in sync come before its objects, and the other
 * children after them.
 */
export function renderStack(
  stack: PageStack,
  unsyncedChildren: ElementContent,
  syncedChildren: ElementContent,
  incoming?: PageStack["edges"],
): PageNode {
  const { name } = stack.status;
  const headingId = elementId("stack-name", name);
  const context = createStackContext(stack, incoming);
  return html.section(
    { id: elementId("stack", name), class: "stack", "aria-labelledby": headingId },
    html.header(
      { class: "stack-head" },
      html.h2({ id: headingId }, name),
      stateLine(stack),
      renderButtons(stack),
      renderFacts(stack),
    ),
    renderErrors(context),
    renderIncidents(stack),
    unsyncedChildren,
    renderObjects(context),
    syncedChildren,
    html.div(
      { class: "columns" },
      html.div({ class: "column" }, renderFindings(context), renderRollouts(context)),
      html.div({ class: "column" }, renderActionHistory(stack), renderPasses(context)),
    ),
  );
}

function renderObjects(context: StackContext): PageNode | undefined {
  const { children, notEnforcing, objects, refusals } = context.stack.status;
  if (notEnforcing !== undefined) {
    return emptyNote(
      "Not enforcing",
      "Lockstep cannot compare the cluster with Git, so the state of the objects is unknown and drift is not reverted. It keeps retrying.",
    );
  }
  // If the stack failed before its first pass, the list of errors (`refusals`) already explains why
  // there are no objects.
  if (context.stack.lastPassAt === "" && objects.length === 0 && refusals.length > 0) {
    return undefined;
  }
  if (objects.length === 0 && (children?.total ?? 0) > 0) return undefined;
  return objects.length === 0 ? renderNoObjects(context.stack) : renderBoard(context);
}

function renderFacts(stack: PageStack): PageNode {
  const { status, source, mode, lastPassAt } = stack;
  // `revision` is the active commit, and `tip` the newest one, which may be invalid.
  const { parent, revision, tip, writes } = status;
  return html.dl(
    { class: "facts" },
    parent !== undefined && fact("Parent", stackLink(parent)),
    fact("Commit", commitLink(stack, revision)),
    tip !== revision && tip !== "" && fact("Latest", commitLink(stack, tip), " (not active)"),
    fact(
      "Source",
      `${source.url}, ${describeRef(source)}${source.path === "." ? "" : `, ${source.path}`}`,
    ),
    status.chart && fact("Chart", describeChart(status.chart)),
    ...(status.unpinned ?? []).map((each) => fact("Input", describeChart(each))),
    status.helmRevision !== undefined && fact("Helm revision", String(status.helmRevision)),
    mode !== "enforce" && fact("Mode", mode, mode === "observe" && explainObserveMode(status)),
    fact("Writes since startup", String(writes)),
    // A child runs a pass only when a change affects it. "Last checked" would wrongly suggest that
    // it has not been checked since.
    fact(
      parent === undefined ? "Last checked" : "Last pass",
      lastPassAt === "" ? "not yet" : ago(lastPassAt),
    ),
  );
}

function explainObserveMode({ objects }: PageStack["status"]): string {
  const hasOtherModes = objects.some(({ mode }) => mode !== undefined && mode !== "observe");
  return hasOtherModes ? " (except for objects with another mode)" : " (nothing is written)";
}

function fact(name: string, ...content: readonly ElementContent[]): PageNode {
  return html.div(joinWithSpaces(html.dt(name), html.dd(content)));
}

/** Explains why the stack has no objects, and what to do. */
function renderNoObjects({ status, source, lastPassAt }: PageStack): PageNode {
  const pathText = source.path === "." ? "" : ` under ${source.path}`;
  if (lastPassAt === "") {
    return emptyNote(
      "Loading",
      `Lockstep is fetching ${describeRef(source)} of ${source.url} and listing the objects in the cluster. They appear here when both are done.`,
    );
  }
  if (status.window !== undefined && status.revision === "") {
    return emptyNote("No active revision yet", "The first rollout begins when the window opens.");
  }
  if (status.revision === "") {
    return emptyNote(
      "No active revision yet",
      status.tip === ""
        ? `No commit of ${describeRef(source)} of ${source.url} has been read yet. Push one, or correct ${followsBranch(source) ? "source.url and source.branch" : "the source"} in the configuration.`
        : "The latest commit is not applied because of the errors above. Push a fix, and Lockstep syncs it automatically.",
    );
  }
  const advice = followsBranch(source)
    ? `Add a YAML file, commit it and push it to branch ${source.branch}; Lockstep applies it automatically.`
    : "Check source.path in the configuration.";
  return emptyNote(
    "No objects",
    `Commit ${shortCommit(status.revision)} has no manifests${pathText}. ${advice}`,
  );
}

function emptyNote(title: string, text: string): PageNode {
  return html.section({ class: "empty" }, html.h3(title), html.p(text));
}

/** The most errors that the page shows. `/status.json` has all of them. */
const ERRORS_MAX = 50;

/** Lists API, Git and forge errors, validation errors, rejected children and dependency cycles. */
function renderErrors(context: StackContext): PageNode | undefined {
  const { name, children, refusals, problems, cycles } = context.stack.status;
  const { rejected = [] } = children ?? {};
  const errors = [
    ...describeApiErrors(refusals).map((text) => labelledItem("Error", text)),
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
