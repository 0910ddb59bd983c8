// The parts of a drift that a stack's Drift tab and the list of edits share.

import { driftLines } from "../../core/report/diff/drift.ts";
import { listRecoveries } from "../../core/report/messages/adoption.ts";
import { explainDriftWithValues, hasLongChange } from "../../core/report/messages/drift.ts";
import { findDriftTime, isRevertDelayed } from "../../core/state/status/drift-entries.ts";
import type { DriftStatus } from "../../core/state/status/status-document.ts";
import { isOpenDrift } from "../../core/state/status/status-predicates.ts";
import { renderDiff } from "../html/diff.ts";
import { ago } from "../html/elements.ts";
import type { IconStyle } from "../html/icon.ts";
import type { ElementContent } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** Who changed what, between `before` and `after`. A long value is followed by the lines that differ. */
export function renderChange(
  drift: DriftStatus,
  before: ElementContent,
  after?: ElementContent,
): ElementContent {
  return [
    html.p(before, explainDriftWithValues(drift), after),
    hasLongChange(drift) && renderDiff(driftLines(drift)),
  ];
}

export function renderRecoveries(fields: readonly DriftStatus[]): ElementContent {
  return listRecoveries(fields, String).map((each) => html.p(each));
}

/** When the cluster recorded the drift, or else when the agent saw it. */
export function renderDriftTime(drift: DriftStatus): ElementContent {
  const when = findDriftTime(drift);
  return when && html.span(when.kind === "seen" && "seen ", ago(when.time));
}

export function driftStyle(drift: DriftStatus): IconStyle {
  if (drift.action === "failed" || isRevertDelayed(drift)) {
    return { iconName: "drift", tone: "bad" };
  }
  if (drift.action === "reverted" || drift.ended !== undefined) {
    return { iconName: "ready", tone: "good" };
  }
  return { iconName: "drift", tone: isOpenDrift(drift) ? "drift" : "quiet" };
}
