import { describeState, type StateSummary } from "../../core/report/messages/stack-state.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { assess, isHeld } from "../../core/report/verdict/assessment.ts";
import type { Reason, StackGroup } from "../../core/report/verdict/effects.ts";
import { type IconStyle, icon } from "../html/icon.ts";
import type { PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** A state in a word or two, with its icon and colour. */
export interface BadgeStyle extends IconStyle {
  readonly label: string;
}

/** How each group of stacks is shown. */
export const GROUP_STYLES: Readonly<Record<StackGroup, BadgeStyle>> = {
  failing: { label: "Failing", iconName: "alert", tone: "bad" },
  approval: { label: "Waits for approval", iconName: "pause", tone: "held" },
  progressing: { label: "In progress", iconName: "rolling", tone: "moving" },
  waiting: { label: "Waits for children", iconName: "dash", tone: "quiet" },
  "waiting-for-parent": { label: "Waits for parent", iconName: "pause", tone: "held" },
  observed: { label: "Only observed", iconName: "dash", tone: "held" },
  "on-hold": { label: "Deferred", iconName: "clock", tone: "held" },
  paused: { label: "Suspended", iconName: "pause", tone: "held" },
  "in-sync": { label: "In sync", iconName: "ready", tone: "good" },
};

export const HELD_STYLE: BadgeStyle = { label: "Held", iconName: "pause", tone: "held" };

/** The reasons for which a badge can say more than the stack's group does. */
const REASON_STYLES: Readonly<Partial<Record<Reason, Partial<BadgeStyle>>>> = {
  RequestFailed: { label: "Error" },
  Throttled: { label: "Throttled" },
  PublishFailed: { label: "Cannot publish" },
  NotEnforcing: { label: "Not enforcing" },
  TipInvalid: { label: "Invalid commit" },
  Stalled: { label: "Stalled", iconName: "cross" },
  ObjectRejected: { label: "Apply failed" },
  ManifestInvalid: { label: "Invalid manifest" },
  DeclarationRejected: { label: "Invalid child" },
  ActionRequired: { label: "Needs action" },
  HealthCheckFailed: { label: "Check failed", iconName: "cross" },
  HealthCheckPending: { label: "Checking" },
  Recovering: { label: "Recovering" },
  RollingOut: { label: "Rolling out" },
  Held: HELD_STYLE,
  RollbackRequested: { label: "Rolling back" },
  Reverting: { label: "Drifted", iconName: "drift" },
  ScaledToZero: { label: "Scaled to zero" },
  VersionSkew: { label: "Version skew" },
  Drifted: { label: "Drifted", iconName: "drift" },
  RestartMissed: { label: "Needs restart" },
  Pruning: { label: "Pruning" },
  PruneWaiting: { label: "Pruning" },
  PruneHeld: { label: "Cannot prune" },
  RolledBack: { label: "Rolled back", iconName: "undo" },
  HeldByWindow: { label: "Waits for window" },
  HeldByDependencyWindow: { label: "Waits for window" },
  Hotfixed: { label: "Hot-fixed" },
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
  const { status, mode } = stack;
  const verdict = assess(status, mode);
  const { group, reasons, tone } = verdict;
  const style = GROUP_STYLES[group];
  if (isLoading(stack, tone)) return { ...GROUP_STYLES.progressing, label: "Loading" };
  if (group === "approval") return style;
  if (group === "paused") {
    return (status.suspended ?? status.suspendedInGit) ? style : { ...style, label: "Off" };
  }
  const [reason] = reasons;
  // A cycle or a failed promotion makes a stack fail, whatever its reasons are.
  if (reason === undefined || (group === "failing" && tone !== "bad")) return style;
  if (isHeld(status, verdict)) return HELD_STYLE;
  const isRollingBack = reason === "RollingOut" && status.rollback !== undefined;
  return { ...style, ...REASON_STYLES[isRollingBack ? "RollbackRequested" : reason] };
}

/** A stack's state in a sentence. */
export function stackState(stack: PageStack): StateSummary {
  const state = describeState(stack.status);
  return isLoading(stack, state.tone)
    ? { text: "reading the repository and the cluster", tone: "wait" }
    : state;
}

/** Before its first pass, a stack is shown as loading unless it has already failed. */
function isLoading({ lastPassAt }: PageStack, tone: StateSummary["tone"]): boolean {
  return lastPassAt === "" && tone !== "bad";
}
