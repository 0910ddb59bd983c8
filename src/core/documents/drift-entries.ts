import { CONTROL_KEYS, LAST_APPLIED } from "../base/control-keys.ts";
import { compareUtf16 } from "../base/text.ts";
import { canonicalText } from "../object/json.ts";
import { pointerSegments } from "../object/pointer.ts";
import type { DriftStatus } from "./status-document.ts";

/** Which drift: (object, path, manager, live value) as text, fit for a map key. Of a Secret the value is not told apart. */
export function driftIdentity(
  drift: Pick<DriftStatus, "id" | "path" | "manager" | "live">,
): string {
  return JSON.stringify([drift.id, drift.path, drift.manager, canonicalText(drift.live)]);
}

/** Orders by identity, so that a report does not depend on the order in which objects were looked at. */
export function compareDrift(a: DriftStatus, b: DriftStatus): number {
  return compareUtf16(driftIdentity(a), driftIdentity(b));
}

/** When a drift came about: as the cluster recorded it, or when the agent first saw it. RFC 3339 in UTC. */
interface DriftTime {
  readonly kind: "recorded" | "seen";
  readonly time: string;
}

/** When a drift came about, as far as anybody knows: when the cluster says so, else when the agent saw it. */
export function findDriftTime({
  at,
  seenAt = "",
}: Pick<DriftStatus, "at" | "seenAt">): DriftTime | undefined {
  if (at !== "") return { kind: "recorded", time: at };
  return seenAt === "" ? undefined : { kind: "seen", time: seenAt };
}

/** The newest first; those of which nobody knows when last. To the second, times sort as text. */
export function compareNewest(a: DriftStatus, b: DriftStatus): number {
  return compareUtf16(findDriftTime(b)?.time ?? "", findDriftTime(a)?.time ?? "");
}

/** As the report has it: a time that passes by itself is no news. */
export function withoutRevertTime<Told extends { readonly nextRevertAt?: string }>(
  told: Told,
): Omit<Told, "nextRevertAt"> {
  const { nextRevertAt: _, ...rest } = told;
  return rest;
}

/** Labels and annotations that no manifest may have: the agent adds them to everything that it applies. */
const OWN_KEYS: readonly (readonly [field: string, key: string])[] = [
  ["labels", CONTROL_KEYS.stack],
  ["labels", CONTROL_KEYS.partOf],
  ["annotations", CONTROL_KEYS.revision],
  ["annotations", CONTROL_KEYS.rendered],
  ["annotations", CONTROL_KEYS.filledBy],
];

/** Whether the value that is wanted at a path comes from the agent itself and not from Git. */
export function isSetByAgent(pointer: string): boolean {
  const [top, field, key, ...below] = pointerSegments(pointer);
  const isOwn = OWN_KEYS.some((each) => each[0] === field && each[1] === key);
  return top === "metadata" && below.length === 0 && isOwn;
}

/** Whether a path is kubectl's copy of the manifest. An apply removes it, but it is never reported or adopted. */
export function isLastApplied(pointer: string): boolean {
  return pointerSegments(pointer).at(-1) === LAST_APPLIED;
}
