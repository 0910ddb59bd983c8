import { describeState, type StateSummary } from "../../core/report/messages/stack-state.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import type { StackGroup } from "../../core/state/verdict/effects.ts";
import { isLoading } from "../../core/state/verdict/triage.ts";
import { findState, STATE_NAMES, type StackState } from "../../core/state/wording/state-names.ts";
import { type IconStyle, icon } from "../html/icon.ts";
import type { PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** A state in a word or two, with its icon and colour. */
export interface BadgeStyle extends IconStyle {
  readonly label: string;
}

/** How each group of stacks is shown. */
export const GROUP_STYLES: Readonly<Record<StackGroup | "held", IconStyle>> = {
  failing: { iconName: "alert", tone: "bad" },
  approval: { iconName: "pause", tone: "held" },
  held: { iconName: "pause", tone: "held" },
  progressing: { iconName: "rolling", tone: "moving" },
  waiting: { iconName: "dash", tone: "quiet" },
  "waiting-for-parent": { iconName: "pause", tone: "held" },
  observed: { iconName: "dash", tone: "held" },
  "on-hold": { iconName: "clock", tone: "held" },
  paused: { iconName: "pause", tone: "held" },
  "in-sync": { iconName: "ready", tone: "good" },
};

/** The states that do not look like their group. */
const STATE_STYLES: Readonly<Partial<Record<StackState, Partial<IconStyle>>>> = {
  loading: GROUP_STYLES.progressing,
  held: GROUP_STYLES.held,
  Stalled: { iconName: "cross" },
  HealthCheckFailed: { iconName: "cross" },
  Reverting: { iconName: "drift" },
  Drifted: { iconName: "drift" },
  RolledBack: { iconName: "undo" },
};

export function badge({ iconName, tone }: IconStyle, label: string): PageNode {
  return html.span({ class: "badge", "data-tone": tone }, icon(iconName), label);
}

export function stackBadge(stack: PageStack): PageNode {
  const style = stackAppearance(stack);
  return badge(style, style.label);
}

/** A stack's state for a glance. `stackState` has the sentence that goes with it. */
export function stackAppearance(stack: PageStack): BadgeStyle {
  const verdict = assess(stack.status, stack.mode);
  const state = findState(stack, verdict);
  return {
    ...GROUP_STYLES[verdict.group],
    ...STATE_STYLES[state],
    label: badgeLabel(STATE_NAMES[state]),
  };
}

/** A name such as "hot-fixed" is no plain word, so `capitalize` would leave it. */
export function badgeLabel(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}

/** A stack's state in a sentence. */
export function stackState(stack: PageStack): StateSummary {
  const state = describeState(stack.status);
  return isLoading(stack, state)
    ? { text: "reading the repository and the cluster", tone: "wait" }
    : state;
}
