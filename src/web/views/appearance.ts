import { capitalize } from "../../core/model/base/sentences.ts";
import { reasonLabel } from "../../core/rollout/stall-reasons.ts";
import type { ObjectStatus, Phase } from "../../core/state/status/status-document.ts";
import { describePhase, PHASE_NAMES } from "../../core/state/wording/objects.ts";
import type { IconName } from "../html/icon.ts";

/**
 * The groups of phases by which the page colours and filters objects. `moving` means in progress.
 */
export type ObjectGroup = "stalled" | "held" | "moving" | "ready";

export interface Appearance {
  readonly label: string;
  readonly icon: IconName;
  readonly group: ObjectGroup;
}

const APPEARANCES: Readonly<Record<Phase, Appearance>> = {
  Pending: { label: PHASE_NAMES.Pending, icon: "clock", group: "moving" },
  DelayingChanges: { label: PHASE_NAMES.DelayingChanges, icon: "pause", group: "held" },
  ApplyingChanges: { label: PHASE_NAMES.ApplyingChanges, icon: "rolling", group: "moving" },
  Ready: { label: PHASE_NAMES.Ready, icon: "ready", group: "ready" },
  Stalled: { label: PHASE_NAMES.Stalled, icon: "cross", group: "stalled" },
  Done: { label: PHASE_NAMES.Done, icon: "ready", group: "ready" },
  Skipped: { label: PHASE_NAMES.Skipped, icon: "dash", group: "ready" },
  Pruning: { label: PHASE_NAMES.Pruning, icon: "trash", group: "moving" },
};

/** The names of the phases in a group. */
export function phasesOf(group: ObjectGroup): string {
  return Object.values(APPEARANCES)
    .filter((appearance) => appearance.group === group)
    .map(({ label }) => label)
    .join(", ");
}

/**
 * How an object is displayed. Unless it is stalled, an object with a blocker is in the group
 * `held`, even if it does not exist in the cluster yet.
 */
export function appearanceOf(object: ObjectStatus): Appearance {
  const { blockers, notRun, phase } = object;
  if (notRun === true) return { ...APPEARANCES.Skipped, label: describePhase(object) };
  const appearance = APPEARANCES[phase];
  const isHeld = blockers.length > 0 && appearance.group !== "stalled";
  return isHeld ? { ...appearance, group: "held" } : appearance;
}

/** An object's state for its badge. A stall has its reason's label: `Crashes`. */
export function stateLabelOf(object: ObjectStatus): string {
  return object.phase === "Stalled" && object.cause
    ? capitalize(reasonLabel(object.cause.reason).replace(/^(?:is|was) /, ""))
    : appearanceOf(object).label;
}
