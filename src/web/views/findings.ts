import { countText } from "../../core/model/base/text.ts";
import { readablePath } from "../../core/model/object/pointer.ts";
import { rolloutOf } from "../../core/plan/stacks/rollout.ts";
import { findDriftTime } from "../../core/report/documents/drift-entries.ts";
import {
  DRIFTS_KEPT_MAX,
  type DriftStatus,
  type FightStatus,
  type OrphanStatus,
  type RestartStatus,
  type StackStatus,
} from "../../core/report/documents/status-document.ts";
import { isOpenDrift, isStackOff } from "../../core/report/documents/status-predicates.ts";
import { explainDeclined, explainPullRequest } from "../../core/report/messages/adoption.ts";
import {
  ALLOW_HINT,
  explainAction,
  explainDriftWithValues,
  explainFightState,
} from "../../core/report/messages/drift.ts";
import { explainOrphan, explainRestart } from "../../core/report/messages/outcomes.ts";
import { explainPromotion } from "../../core/report/messages/promotion.ts";
import {
  elementId,
  entryDetails,
  entryElement,
  statusLink,
  timeElement,
} from "../html/elements.ts";
import type { IconName } from "../html/icon.ts";
import {
  type ElementContent,
  element,
  joinWith,
  joinWithSpaces,
  type PageNode,
} from "../html/node.ts";
import { linkPullRequest, linkUrl } from "./forge-links.ts";
import { objectLink, type StackContext } from "./stack-context.ts";

/** The most entries that one list shows. `/status.json` has all of them. */
const ENTRIES_MAX = 200;

/** The most reverted drifts that are shown expanded. Older ones are collapsed. */
const REVERTED_MAX = 5;

/** The most restart entries that are shown, and the most workloads per entry. */
const RESTARTS_MAX = 5;
const WORKLOADS_PER_RESTART_MAX = 5;

/**
 * The lists below the objects: promotion, drift, fights, restarts, the pull request that proposes
 * drift as a change in Git, declined proposals, orphans, and warnings (the status field `lints`).
 */
export function renderFindings(context: StackContext): readonly PageNode[] {
  const {
    orphans,
    lints,
    fights,
    pullRequest,
    declined = [],
    restarts = [],
  } = context.stack.status;
  return [
    renderList(context, "Promotion", { entries: renderPromotion(context.stack.status) }),
    renderDrifts(context),
    renderList(context, "Fights", { entries: fights.map((each) => renderFight(each, context)) }),
    renderList(context, "Restarts", {
      entries: restarts.slice(0, RESTARTS_MAX).map((each) => renderRestart(each, context)),
    }),
    renderList(context, "Proposed changes", {
      entries:
        pullRequest === undefined
          ? []
          : [
              simpleEntry(
                "alert",
                "quiet",
                linkUrl(explainPullRequest(pullRequest), pullRequest.url),
              ),
            ],
    }),
    renderList(context, "Declined", {
      entries: declined.map((each) =>
        simpleEntry(
          "alert",
          "quiet",
          linkPullRequest(explainDeclined(each, context.name), context.stack, each.pullRequest),
        ),
      ),
    }),
    renderList(context, "No longer in Git", {
      entries: orphans.map((each) => renderOrphan(each, context)),
    }),
    renderList(context, "Warnings", {
      entries: [...lints, ...(context.stack.status.children?.warnings ?? [])].map(
        ({ where, what }) => simpleEntry("alert", "quiet", [element("code", {}, where), " ", what]),
      ),
    }),
  ].flatMap((each) => each ?? []);
}

function renderPromotion({ promotion }: StackStatus): readonly PageNode[] {
  if (promotion === undefined) return [];
  const iconName = promotion.state === "promoted" ? "ready" : "alert";
  const tone = promotion.state === "failed" ? "bad" : "quiet";
  return [simpleEntry(iconName, tone, linkUrl(explainPromotion(promotion), promotion.url))];
}

/** Shows present and recently reverted drift. Older reverts are collapsed. */
function renderDrifts(context: StackContext): PageNode | undefined {
  const { drift } = context.stack.status;
  const revertedDrift = drift.filter(({ action }) => action === "reverted");
  const collapsedDrift = new Set(revertedDrift.slice(REVERTED_MAX));
  const expandedDrift = drift.filter((each) => !collapsedDrift.has(each));
  return renderList(context, "Drift", {
    entries: expandedDrift.map((each) => renderDrift(each, context)),
    emptyText: explainNoDrift(context.stack.status),
    collapsed: [...collapsedDrift].map((each) => renderDrift(each, context)),
    note:
      revertedDrift.length === 0
        ? ""
        : `Reverted drift stays in this list until ${DRIFTS_KEPT_MAX} newer entries replace it. If the status is too large for the state ConfigMap, this history is not stored and is lost on restart.`,
  });
}

/** Only a pass that compared every object shows that there is no drift. */
function explainNoDrift(status: StackStatus): string {
  const { children, notEnforcing, objects } = status;
  if (objects.length === 0 || isStackOff(status)) return "";
  const rollout = rolloutOf(status);
  if (notEnforcing !== undefined || rollout === undefined) return "Drift is unknown.";
  // An unfinished rollout is reported even if some objects could not be compared.
  if (rollout === "incomplete") return "";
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
}

function renderList(
  { stack }: StackContext,
  title: string,
  { entries, emptyText = "", collapsed = [], note = "" }: FindingList,
): PageNode | undefined {
  if (entries.length === 0 && emptyText === "") return undefined;
  const headingId = elementId("list", stack.status.name, title);
  return element(
    "section",
    { id: `${headingId}-section`, class: "findings" },
    element(
      "h3",
      { id: headingId },
      joinWithSpaces(
        title,
        entries.length === 0
          ? undefined
          : element("span", { class: "count" }, String(entries.length + collapsed.length)),
      ),
    ),
    entries.length === 0
      ? element("p", { class: "hint" }, emptyText)
      : element("ul", { class: "entries" }, entries.slice(0, ENTRIES_MAX)),
    renderCollapsed(collapsed, `${headingId}-older`),
    note === "" ? undefined : element("p", { class: "hint" }, note),
    renderOmittedCount(entries.length - ENTRIES_MAX),
  );
}

function renderCollapsed(entries: readonly PageNode[], id: string): PageNode | undefined {
  if (entries.length === 0) return undefined;
  return element(
    "details",
    { id, class: "older" },
    element("summary", {}, `${entries.length} older`),
    element("ul", { class: "entries" }, entries.slice(0, ENTRIES_MAX)),
  );
}

function renderOmittedCount(count: number): PageNode | undefined {
  if (count <= 0) return undefined;
  return element("p", { class: "hint" }, `${count} more in `, statusLink());
}

function renderDrift(drift: DriftStatus, context: StackContext): PageNode {
  const { id, at, seenAt, operation, attribution, path, manager } = drift;
  const tone = driftTone(drift);
  return entryElement(
    {
      id: elementId("drift", context.stack.status.name, id, path, manager, at, seenAt ?? ""),
      iconName: tone === "good" ? "ready" : "drift",
      tone,
    },
    element("p", {}, objectLink(context, id), ": ", explainDriftWithValues(drift)),
    entryDetails(
      element("span", { class: "tag" }, explainAction(drift)),
      driftTimeElement(drift),
      operation === "" ? undefined : element("span", {}, operation),
      element("span", {}, attributionText(attribution)),
    ),
  );
}

/** Shows when the cluster recorded the drift, or else when the agent saw it. */
function driftTimeElement(drift: DriftStatus): ElementContent {
  const when = findDriftTime(drift);
  if (when === undefined) return undefined;
  return element("span", {}, when.kind === "seen" ? "seen " : "", timeElement(when.time), " ago");
}

function driftTone(drift: DriftStatus): string {
  if (drift.action === "failed" || drift.action === "contested") return "bad";
  if (isOpenDrift(drift)) return "drift";
  return drift.action === "reverted" ? "good" : "quiet";
}

/** Says how certain it is that the named field manager caused the drift. */
function attributionText(attribution: string): string {
  switch (attribution) {
    case "recorded":
      return "according to managedFields";
    case "shared":
      return "one of several owners";
    case "unknown":
      return "field manager unknown";
    default:
      return attribution;
  }
}

function renderFight(fight: FightStatus, context: StackContext): PageNode {
  const { id, path, managers, count, first, last, contested, nextRevertAt } = fight;
  const tone = contested ? "bad" : "quiet";
  return entryElement(
    { id: elementId("fight", context.stack.status.name, id, path), iconName: "fight", tone },
    element(
      "p",
      {},
      objectLink(context, id),
      ": ",
      `${managers.join(" and ") || "an unknown field manager"} changed `,
      path === "" ? "the whole object" : element("code", {}, readablePath(path)),
      ` ${countText(count, "time")}`,
    ),
    (fight.allow ?? []).map((rule) => element("p", {}, ALLOW_HINT, element("code", {}, rule))),
    entryDetails(
      element(
        "span",
        { class: "tag" },
        `${contested ? "Contested: " : ""}${explainFightState(fight)}`,
      ),
      nextRevertAt === undefined
        ? undefined
        : element("span", {}, "next revert ", element("code", {}, nextRevertAt)),
      element("span", {}, "last ", timeElement(last), " ago"),
      element("span", {}, "first ", timeElement(first), " ago"),
    ),
  );
}

function renderRestart(restart: RestartStatus, context: StackContext): PageNode {
  const { at: time, consumers } = restart;
  const links = consumers.slice(0, WORKLOADS_PER_RESTART_MAX).map((id) => objectLink(context, id));
  const omittedCount = consumers.length - WORKLOADS_PER_RESTART_MAX;
  return simpleEntry("rolling", "quiet", [
    `${explainRestart(restart)}, `,
    timeElement(time),
    " ago: ",
    joinWith(", ", links),
    omittedCount > 0 ? ` and ${omittedCount} more` : "",
  ]);
}

function renderOrphan(orphan: OrphanStatus, context: StackContext): PageNode {
  return simpleEntry("trash", "quiet", [
    objectLink(context, orphan.id),
    `: ${explainOrphan(orphan, context.stack.status)}`,
  ]);
}

/** A list item with one paragraph. `tone` selects the colour, where `quiet` is neutral. */
function simpleEntry(iconName: IconName, tone: string, content: ElementContent): PageNode {
  return entryElement({ iconName, tone }, element("p", {}, content));
}
