import { CONTROL_KEYS, LAST_APPLIED } from "../../model/base/control-keys.ts";
import { compareUtf16 } from "../../model/base/text.ts";
import { canonicalText } from "../../model/object/json.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import type { DriftStatus } from "./status-document.ts";

/**
 * A map key for a drift: object, path, manager and live value. `diff` tells apart values that
 * were cut, and `edit` those that are not shown.
 */
export function driftIdentity(
  drift: Pick<DriftStatus, "id" | "path" | "manager" | "live" | "diff" | "edit">,
): string {
  const { id, path, manager, live, diff = [], edit } = drift;
  return JSON.stringify([id, path, manager, canonicalText(live), ...diff, edit]);
}

export function fieldKey({ id, path }: Pick<DriftStatus, "id" | "path">): string {
  return `${id}\n${path}`;
}

/**
 * Orders by identity, so that a report does not depend on the order in which objects were planned.
 */
export function compareDrift(a: DriftStatus, b: DriftStatus): number {
  return compareUtf16(driftIdentity(a), driftIdentity(b));
}

/** When the cluster recorded a drift, or when the agent first saw it. RFC 3339 in UTC. */
interface DriftTime {
  readonly kind: "recorded" | "seen";
  readonly time: string;
}

/** Prefers the time that the cluster recorded to the time at which the agent saw the drift. */
export function findDriftTime({
  at,
  seenAt = "",
}: Pick<DriftStatus, "at" | "seenAt">): DriftTime | undefined {
  if (at !== "") return { kind: "recorded", time: at };
  return seenAt === "" ? undefined : { kind: "seen", time: seenAt };
}

/**
 * Orders newest first, and drift without a time last. RFC 3339 times sort as text, to the second.
 */
export function compareNewest(a: DriftStatus, b: DriftStatus): number {
  return compareUtf16(findDriftTime(b)?.time ?? "", findDriftTime(a)?.time ?? "");
}

/**
 * Whether a write reverted the drift or deliberately left a shared (`coowned`) field to its other
 * owner, so that no later pass finds it again.
 */
export function isResolvedDrift({ action, class: driftClass }: DriftStatus): boolean {
  return action === "reverted" || (action === "ignored" && driftClass === "coowned");
}

/** Whether a fight keeps the drift's value live. */
export function isRevertDelayed({ action, ended }: Pick<DriftStatus, "action" | "ended">): boolean {
  return action === "contested" && ended === undefined;
}

/** Removes the time of the next revert, which changes without any new drift. */
export function withoutRevertTime<Entry extends { readonly nextRevertAt?: string }>(
  entry: Entry,
): Omit<Entry, "nextRevertAt"> {
  const { nextRevertAt: _, ...otherFields } = entry;
  return otherFields;
}

/**
 * Labels and annotations that the agent adds to the objects it applies. Manifests may not set them.
 */
const AGENT_KEYS: readonly (readonly [field: string, key: string])[] = [
  ["labels", CONTROL_KEYS.stack],
  ["labels", CONTROL_KEYS.partOf],
  ["annotations", CONTROL_KEYS.revision],
  ["annotations", CONTROL_KEYS.rendered],
  ["annotations", CONTROL_KEYS.sourcePath],
  ["annotations", CONTROL_KEYS.filledBy],
];

/** Whether the desired value at a path comes from the agent rather than from Git. */
export function isSetByAgent(pointer: string): boolean {
  const [top, field, key, ...deeperSegments] = pointerSegments(pointer);
  const isAgentKey = AGENT_KEYS.some((each) => each[0] === field && each[1] === key);
  return top === "metadata" && deeperSegments.length === 0 && isAgentKey;
}

/** Whether a path is kubectl's copy of the manifest. An apply removes it, but it is never reported or adopted. */
export function isLastAppliedAnnotationPath(pointer: string): boolean {
  return pointerSegments(pointer).at(-1) === LAST_APPLIED;
}
