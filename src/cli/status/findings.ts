import { countText } from "../../core/model/base/text.ts";
import { explainDeclined, explainPullRequest } from "../../core/report/messages/adoption.ts";
import { describeChart } from "../../core/report/messages/chart.ts";
import { ALLOW_HINT } from "../../core/report/messages/drift.ts";
import { explainRestart } from "../../core/report/messages/outcomes.ts";
import { explainPromotion, explainVersionPromotion } from "../../core/report/messages/promotion.ts";
import type {
  FightStatus,
  RestartStatus,
  StackStatus,
} from "../../core/state/status/status-document.ts";
import { CHECK_STATES, explainCheck } from "../../core/state/wording/checks.ts";
import { explainFight } from "../../core/state/wording/fights.ts";
import { createObjectNamer, type ObjectNamer } from "../../core/state/wording/objects.ts";
import type { Line } from "../terminal/line.ts";
import type { Tone } from "../terminal/palette.ts";
import {
  ageText,
  describeDrift,
  driftDetailLines,
  groupOrphans,
  nextRevertText,
  type OrphanGroup,
  type TextOptions,
} from "./descriptions.ts";
import { findingLine } from "./summary.ts";

/** The most drifts in the text output. Current ones come first, then the latest reverted ones. */
export const DRIFTS_MAX = 10;

/**
 * The most fights in the text output. Contested ones, which have reached the limit on reverts, come
 * first, then the latest past ones.
 */
export const FIGHTS_MAX = 10;

/** The maximum number of declined proposals in the text output. */
const DECLINED_MAX = 10;

/** The most restarts in the text output, newest first. */
const RESTARTS_MAX = 5;

/**
 * The lines for a stack's checks, chart, Helm revision, drift, fights, restarts, pull request, promotion,
 * declined proposals, orphans and manifest warnings (`lints`).
 */
export function listFindings(
  stack: StackStatus,
  { nowMs, tense }: { readonly nowMs: number; readonly tense: "done" | "planned" },
): readonly Line[] {
  const { chart, helmRevision, pullRequest } = stack;
  const { declined = [], drift, fights, restarts = [], unpinned = [] } = stack;
  const name = createObjectNamer(stack);
  const view = { name, nowMs, tense };
  const lines: Line[] = [];
  function add(label: string, tone: Tone, ...texts: readonly string[]): void {
    for (const text of texts) lines.push(findingLine(label, text, tone));
  }
  if (chart) add("chart", "faint", describeChart(chart));
  add("input", "faint", ...unpinned.map(describeChart));
  if (helmRevision !== undefined) add("release", "faint", `Helm revision ${helmRevision}`);
  for (const each of drift.slice(0, DRIFTS_MAX)) {
    add("drift", "wait", describeDrift(each, view));
    lines.push(...driftDetailLines(each));
  }
  add("drift", "wait", ...overflowNotice(drift.length - DRIFTS_MAX));
  for (const fight of fights.slice(0, FIGHTS_MAX)) {
    // A fight that is `in-budget` still has every change reverted at once, so it is labelled drift.
    const label = fight.state === "in-budget" ? "drift" : "fight";
    add(label, fight.contested ? "bad" : "faint", describeFight(fight, view));
    // The `ownership.allow` entries that would end the fight.
    lines.push(...(fight.allow ?? []).map((entry) => [`    ${ALLOW_HINT}${entry}`]));
  }
  const latestRestarts = restarts.slice(0, RESTARTS_MAX);
  add("restart", "faint", ...latestRestarts.map((each) => describeRestart(each, view)));
  if (pullRequest) add("proposed", "wait", explainPullRequest(pullRequest));
  lines.push(...listPromotions(stack));
  const declinedTexts = declined.slice(0, DECLINED_MAX).map((each) => explainDeclined(each, name));
  add("declined", "faint", ...declinedTexts, ...overflowNotice(declined.length - DECLINED_MAX));
  return [
    ...listChecks(stack, name),
    ...lines,
    ...groupOrphans(stack, tense).flatMap((each) => listOrphanGroup(each, name)),
    ...stack.lints.map(({ where, what }) =>
      findingLine("warning", where === "" ? what : `${where}: ${what}`, "faint"),
    ),
  ];
}

function listPromotions({ promotion, versionPromotion }: StackStatus): readonly Line[] {
  const state = (promotion ?? versionPromotion)?.state;
  const text = promotion
    ? explainPromotion(promotion)
    : versionPromotion && explainVersionPromotion(versionPromotion);
  return text ? [findingLine("promotion", text, state === "failed" ? "bad" : "faint")] : [];
}

function listChecks({ checks = [] }: StackStatus, name: ObjectNamer): readonly Line[] {
  return checks.map((each) =>
    findingLine("metric check", explainCheck(each, name), CHECK_STATES[each.state].tone),
  );
}

/** A single orphan is named on the line of its explanation. Several are listed below it. */
function listOrphanGroup([text, ids]: OrphanGroup, name: ObjectNamer): readonly Line[] {
  const [first, ...more] = ids;
  if (more.length === 0) return [findingLine("prune", `${name(first)}: ${text}`, "wait")];
  const head = `${countText(ids.length, "object")}: ${text}`;
  return [findingLine("prune", head, "wait"), ...ids.map((id) => [`    ${name(id)}`])];
}

function describeFight(fight: FightStatus, { name, nowMs }: TextOptions): string {
  const next = nextRevertText(fight, nowMs);
  const times = `last revert ${ageText(fight.last, nowMs)} ago${next && `, next revert ${next}`}`;
  return `${name(fight.id)}: ${explainFight(fight)} (${times})`;
}

function describeRestart(restart: RestartStatus, { name, nowMs }: TextOptions): string {
  const consumers = restart.consumers.map((id) => name(id)).join(", ");
  return `${explainRestart(restart)} ${ageText(restart.at, nowMs)} ago: ${consumers}`;
}

export function overflowNotice(count: number): readonly string[] {
  return count <= 0 ? [] : [`and ${count} more (use --output json to see all)`];
}
