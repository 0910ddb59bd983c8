import { capitalize } from "../../core/model/base/sentences.ts";
import { countText } from "../../core/model/base/text.ts";
import { readablePath } from "../../core/model/object/pointer.ts";
import { explainDeclined, explainPullRequest } from "../../core/report/messages/adoption.ts";
import { ALLOW_HINT, explainAction } from "../../core/report/messages/drift.ts";
import { explainOrphan, explainRestart } from "../../core/report/messages/outcomes.ts";
import { explainVersionPromotion } from "../../core/report/messages/promotion.ts";
import type { CheckStatus } from "../../core/state/status/judgement.ts";
import {
  type DriftStatus,
  type FightStatus,
  type RestartStatus,
  type StackStatus,
} from "../../core/state/status/status-document.ts";
import { isStackOff } from "../../core/state/status/status-predicates.ts";
import { CHECK_STATES, explainCheck } from "../../core/state/wording/checks.ts";
import { explainFightState } from "../../core/state/wording/fights.ts";
import {
  ago,
  elementId,
  entryDetails,
  entryElement,
  hint,
  joinFirst,
  moreInStatus,
  olderEntries,
  timeLeft,
} from "../html/elements.ts";
import type { IconName } from "../html/icon.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { driftStyle, renderChange, renderDriftTime, renderRecoveries } from "./drift.ts";
import { linkPullRequest, linkUrl } from "./forge-links.ts";
import { describePromotion } from "./promotion.ts";
import { objectLink, type StackContext } from "./stack-context.ts";

/** The most entries that one list shows. `/status.json` has all of them. */
const ENTRIES_MAX = 200;

/** The most reverted drifts that are shown expanded. Older ones are collapsed. */
const REVERTED_MAX = 5;

/** The most restart entries that are shown, and the most workloads per entry. */
const RESTARTS_MAX = 5;
const WORKLOADS_PER_RESTART_MAX = 5;

/** What the newest commit still has to pass, and what it leaves behind. */
export function renderProgress(context: StackContext): ElementContent {
  const { status } = context.stack;
  return renderLists(context, {
    Checks: { entries: (status.checks ?? []).map((each) => renderCheck(each, context)) },
    Promotion: {
      entries: [...renderPromotion(context.stack), ...renderVersionPromotion(context.stack)],
    },
    "No longer in Git": listOrphans(context),
  });
}

/** Drift, fights, the pull request that proposes drift as a change in Git, and declined proposals. */
export function renderDrifts(context: StackContext): ElementContent {
  const { stack, name } = context;
  const { fights, pullRequest, declined = [] } = stack.status;
  const proposal = pullRequest && linkUrl(explainPullRequest(pullRequest), pullRequest.url);
  return renderLists(context, {
    Drift: listDrifts(context),
    Fights: { entries: fights.map((each) => renderFight(each, context)) },
    "Proposed changes": {
      entries: proposal === undefined ? [] : [quietEntry("alert", sentence(proposal))],
    },
    Declined: {
      entries: declined.map((each) =>
        quietEntry("alert", linkPullRequest(explainDeclined(each, name), stack, each.pullRequest)),
      ),
    },
  });
}

/** One object's fights and drift. */
export function renderObjectDrift(context: StackContext, id: string): ElementContent {
  const { drift, fights } = context.stack.status;
  const entries = drift.filter((each) => each.id === id).map((each) => renderDrift(each, context));
  return renderLists(context, {
    Fights: {
      entries: fights.filter((each) => each.id === id).map((each) => renderFight(each, context)),
    },
    Drift: { entries: entries.slice(0, REVERTED_MAX), collapsed: entries.slice(REVERTED_MAX) },
  });
}

export function renderRestarts(context: StackContext): ElementContent {
  const { restarts = [] } = context.stack.status;
  const entries = restarts.slice(0, RESTARTS_MAX).map((each) => renderRestart(each, context));
  return renderList(context, "Restarts", { entries });
}

export function listWarnings({ lints, children }: StackStatus): StackStatus["lints"] {
  return [...lints, ...(children?.warnings ?? [])];
}

export function renderWarnings(context: StackContext): ElementContent {
  const entries = listWarnings(context.stack.status).map(({ where, what }) =>
    quietEntry("alert", html.code(where), " ", what),
  );
  return renderList(context, "Warnings", { entries });
}

function renderLists(
  context: StackContext,
  listsByTitle: Readonly<Record<string, FindingList>>,
): ElementContent {
  return Object.entries(listsByTitle).map(([title, list]) => renderList(context, title, list));
}

function renderCheck(check: CheckStatus, { name }: StackContext): PageNode {
  const { tone } = CHECK_STATES[check.state];
  const text = explainCheck(check, name);
  if (tone === "wait") return quietEntry(check.state === "waiting" ? "clock" : "alert", text);
  return entryElement({ iconName: tone === "good" ? "ready" : "alert", tone }, html.p(text));
}

function renderPromotion(stack: StackContext["stack"]): readonly PageNode[] {
  const promotion = stack.promotion?.status ?? stack.status.promotion;
  if (promotion === undefined) return [];
  const icons = {
    held: "pause",
    waiting: "clock",
    proposed: "clock",
    promoted: "ready",
    failed: "alert",
  } as const;
  const iconName = icons[promotion.state];
  const tone = promotion.state === "failed" ? "bad" : "quiet";
  const text = html.p(describePromotion(promotion));
  return [entryElement({ iconName, tone }, text)];
}

function renderVersionPromotion({ status }: StackContext["stack"]): readonly PageNode[] {
  if (status.versionPromotion === undefined) return [];
  const { offer, state } = status.versionPromotion;
  const content = html.p(
    sentence(linkUrl(explainVersionPromotion(status.versionPromotion), offer?.url)),
  );
  const iconName = state === "promoted" ? "ready" : "clock";
  return [
    entryElement(
      state === "failed" ? { iconName: "alert", tone: "bad" } : { iconName, tone: "quiet" },
      content,
    ),
  ];
}

/** Shows present and recently reverted drift. Older reverts are collapsed. */
function listDrifts(context: StackContext): FindingList {
  const { drift, earlierDriftCount } = context.stack.status;
  const revertedDrift = drift.filter(({ action }) => action === "reverted");
  const collapsedDrift = new Set(revertedDrift.slice(REVERTED_MAX));
  const expandedDrift = drift.filter((each) => !collapsedDrift.has(each));
  return {
    entries: expandedDrift.map((each) => renderDrift(each, context)),
    emptyText: explainNoDrift(context.stack.status),
    collapsed: [...collapsedDrift].map((each) => renderDrift(each, context)),
    note:
      earlierDriftCount === undefined
        ? ""
        : `lockstep drift lists ${countText(earlierDriftCount, "more reverted field")}.`,
  };
}

/** Only a pass that compared every object shows that there is no drift. */
function explainNoDrift(status: StackStatus): string {
  const { children, notEnforcing, objects } = status;
  if (objects.length === 0) return "The stack has no objects of its own.";
  if (isStackOff(status)) return "The stack is off, so drift is not detected.";
  const rollout = status.rollout;
  if (notEnforcing !== undefined || rollout === undefined) return "Drift is unknown.";
  // An unfinished rollout is reported even if some objects could not be compared.
  if (rollout === "incomplete") return "None is listed, but the rollout has not finished.";
  return (children?.total ?? 0) > 0
    ? "No drift detected in its own objects."
    : "No drift detected.";
}

interface FindingList {
  readonly entries: readonly PageNode[];
  /** The text for an empty list. If absent, an empty list is omitted. */
  readonly emptyText?: string;
  /** Further entries, collapsed at first. */
  readonly collapsed?: readonly PageNode[];
  readonly note?: string;
  /** For the heading, if an entry stands for several things. */
  readonly total?: number;
}

function renderList(
  { stack }: StackContext,
  title: string,
  { entries, emptyText = "", collapsed = [], note = "", total }: FindingList,
): PageNode | undefined {
  if (entries.length === 0 && emptyText === "") return undefined;
  const headingId = elementId("list", stack.status.name, title);
  const count = html.span({ class: "count" }, String(total ?? entries.length + collapsed.length));
  return html.section(
    { id: `${headingId}-section`, class: "findings" },
    html.h3({ id: headingId }, joinWithSpaces(title, entries.length > 0 && count)),
    entries.length === 0 ? hint(emptyText) : renderEntries(entries),
    olderEntries(`${headingId}-older`, collapsed.length, renderEntries(collapsed)),
    note !== "" && hint(note),
    moreInStatus(entries.length - ENTRIES_MAX),
  );
}

function renderEntries(entries: readonly PageNode[]): PageNode {
  return html.ul({ class: "entries" }, entries.slice(0, ENTRIES_MAX));
}

function renderDrift(drift: DriftStatus, context: StackContext): PageNode {
  const { id, at, seenAt, operation, attribution, path, manager, nextRevertAt } = drift;
  return entryElement(
    {
      id: elementId("drift", context.stack.status.name, id, path, manager, at, seenAt ?? ""),
      ...driftStyle(drift),
    },
    renderChange(drift, [objectLink(context, id), ": "]),
    renderRecoveries([drift]),
    entryDetails(
      html.span({ class: "tag" }, capitalize(explainAction(drift, ""))),
      nextRevertAt !== undefined && html.span("next revert ", timeLeft(nextRevertAt)),
      renderDriftTime(drift),
      operation !== "" && html.span(operation),
      html.span(ATTRIBUTIONS.get(attribution) ?? attribution),
    ),
  );
}

/** Says how certain it is that the named field manager caused the drift. */
const ATTRIBUTIONS: ReadonlyMap<string, string> = new Map([
  ["recorded", "according to managedFields"],
  ["shared", "one of several owners"],
  ["unknown", "field manager unknown"],
]);

function renderFight(fight: FightStatus, context: StackContext): PageNode {
  const { id, path, managers, count, first, last, contested, nextRevertAt } = fight;
  const tone = contested ? "bad" : "quiet";
  return entryElement(
    { id: elementId("fight", context.stack.status.name, id, path), iconName: "fight", tone },
    html.p(
      objectLink(context, id),
      ": ",
      `${managers.join(" and ") || "an unknown field manager"} changed `,
      path === "" ? "the whole object" : html.code(readablePath(path)),
      ` ${countText(count, "time")}`,
    ),
    (fight.allow ?? []).map((rule) => html.p(ALLOW_HINT, html.code(rule))),
    entryDetails(
      html.span(
        { class: "tag" },
        capitalize(`${contested ? "contested: " : ""}${explainFightState(fight)}`),
      ),
      nextRevertAt !== undefined && html.span("next revert ", timeLeft(nextRevertAt)),
      html.span("last revert ", ago(last)),
      html.span("first ", ago(first)),
    ),
  );
}

function renderRestart(restart: RestartStatus, context: StackContext): PageNode {
  const { at, consumers } = restart;
  const links = joinFirst(consumers, WORKLOADS_PER_RESTART_MAX, (id) => objectLink(context, id));
  return quietEntry("rolling", `${capitalize(explainRestart(restart))}, `, ago(at), ": ", links);
}

/** Objects with the same explanation share an entry. */
function listOrphans(context: StackContext): FindingList {
  const { status } = context.stack;
  const groups = Map.groupBy(status.orphans, (each) => explainOrphan(each, status));
  const entries = [...groups].map(([text, orphans]) => {
    const ids = orphans.map(({ id }) => id);
    const links = joinFirst(ids, ENTRIES_MAX, (id) => objectLink(context, id));
    if (ids.length === 1) return quietEntry("trash", sentence(links, `: ${text}`));
    const summary = sentence(`${countText(ids.length, "object")}: ${text}`);
    return entryElement({ iconName: "trash", tone: "quiet" }, html.p(summary), html.p(links));
  });
  return { entries, total: status.orphans.length };
}

/** A list item with one paragraph, in a neutral colour. */
function quietEntry(iconName: IconName, ...content: readonly ElementContent[]): PageNode {
  return entryElement({ iconName, tone: "quiet" }, html.p(content));
}
