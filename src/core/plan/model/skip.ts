import {
  describeMark,
  explainUnsupported,
  type ProtectionMark,
  protectionsWithKey,
} from "../../catalogue/protections/matching.ts";
import { attributeToOwners } from "../../drift/attribution.ts";
import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { findLiveProtections } from "../../drift/unmanaged/live-protections.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { maskCredentials, maskedExcerpt } from "../../model/base/masking.ts";
import { parseTime, timeText } from "../../model/base/time.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import type { SkipStatus } from "../../state/status/status-document.ts";

/** A label or annotation on a live object that stops all writes to it. */
export interface Skip {
  /** The key of the skip label, or of another tool's label or annotation. */
  readonly label: string;
  /** The field manager that set the label; empty if unknown. */
  readonly by: string;
  /** When that manager's `managedFields` entry was last written (RFC 3339); empty if unknown. */
  readonly at: string;
  /** The value of `skip-until`, shortened if it is long; empty if the skip does not expire. */
  readonly until: string;
  /** When the skip expires. */
  readonly endsAtMs: number | undefined;
}

export interface SkipFinding {
  /** The skip that is in effect. */
  readonly skip: Skip | undefined;
  /** Messages about skip labels and annotations that are invalid, expired or ignored. */
  readonly notes: readonly string[];
}

export interface SkipRules {
  /** Whether a label on a live object may stop writes to it. */
  readonly allowSkip: boolean;
  /** The keys of further labels that act like the skip label. */
  readonly skipLabels: readonly string[];
  /** Lockstep's field manager and its earlier names. */
  readonly manager: string;
  readonly renamedFrom: readonly string[];
}

const NO_SKIP: SkipFinding = { skip: undefined, notes: [] };

/**
 * Finds the skip label, or another tool's mark (label or annotation), that stops writes to a live
 * object.
 * @param manifest The object in Git. If it has the same mark, that mark sets the mode instead.
 */
export function findSkip(
  live: JsonObject | undefined,
  rules: SkipRules,
  nowMs: number,
  manifest: JsonObject = {},
): SkipFinding {
  if (live === undefined) return NO_SKIP;
  const labelFinding = findLabelSkip(live, rules, nowMs);
  const marks = findLiveProtections(live, manifest, rules);
  if (labelFinding.skip !== undefined || marks.length === 0) return labelFinding;
  const unsupported = marks.filter(({ effect }) => effect === "unsupported");
  const notes = [...labelFinding.notes, ...unsupported.map(explainUnsupported)];
  const mark = marks.find(({ effect }) => UPDATE_STOPPING_EFFECTS.has(effect));
  if (mark === undefined) return { skip: undefined, notes };
  if (!rules.allowSkip) {
    const disabledNote = `${describeMark(mark)} does not stop updates, because skipping is disabled (allowSkip: false)`;
    return { skip: undefined, notes: [...notes, disabledNote] };
  }
  const author = findAuthor(live, mark.key, mark.field);
  return { skip: { label: mark.key, ...author, until: "", endsAtMs: undefined }, notes };
}

const UPDATE_STOPPING_EFFECTS: ReadonlySet<ProtectionMark["effect"]> = new Set([
  "create-once",
  "hands-off",
  "unmanaged",
]);

/**
 * Finds a skip label. Its value must be exactly `"true"`. The skip expires at `skip-until`, unless
 * that time is invalid.
 */
function findLabelSkip(live: JsonObject, rules: SkipRules, nowMs: number): SkipFinding {
  const until = annotationOf(live, CONTROL_KEYS.skipUntil);
  const labels = [CONTROL_KEYS.skip, ...rules.skipLabels].flatMap((key) => {
    const value = labelOf(live, key);
    return value === undefined ? [] : [{ key, value }];
  });
  const invalidLabels = labels.filter(({ value }) => value !== "true" && value !== "false");
  const notes = invalidLabels.map(
    ({ key, value }) =>
      `label ${key} is "${maskedExcerpt(value)}"; set it to "true" to skip the object`,
  );
  const label = labels.find(({ value }) => value === "true")?.key;
  if (label === undefined) {
    const isUntilIneffective = until !== undefined && invalidLabels.length === 0;
    const ineffectiveNote = `annotation ${CONTROL_KEYS.skipUntil} has no effect without the skip label`;
    return { skip: undefined, notes: isUntilIneffective ? [ineffectiveNote] : notes };
  }
  if (!rules.allowSkip) {
    const disabledNote = `label ${label} is ignored, because skipping is disabled (allowSkip: false)`;
    return { skip: undefined, notes: [...notes, disabledNote] };
  }
  const endsAtMs = until === undefined ? undefined : parseTime(until);
  const untilText = maskedExcerpt(until ?? "");
  if (endsAtMs !== undefined && endsAtMs <= nowMs) {
    const expiredNote = `its skip expired at ${untilText}; remove label ${label}`;
    return { skip: undefined, notes: [...notes, expiredNote] };
  }
  const skip = { label, ...findAuthor(live, label, "labels"), until: untilText, endsAtMs };
  if (until === undefined || endsAtMs !== undefined) return { skip, notes };
  const invalidNote = `annotation ${CONTROL_KEYS.skipUntil} is "${untilText}", which is not an RFC 3339 time such as 2030-01-31T18:00:00Z; the object is skipped until the label is removed`;
  return { skip, notes: [...notes, invalidNote] };
}

function findAuthor(
  live: JsonObject,
  key: string,
  field: ProtectionMark["field"],
): Pick<Skip, "by" | "at"> {
  const { manager, at } = attributeToOwners(findFieldOwners(live, metadataPath(field, key)));
  return { by: maskCredentials(manager), at };
}

/**
 * Describes a skip: `no changes are applied until 2030-01-31 18:00 UTC (label …, set by
 * kubectl-label)`. An invalid `until` is left out, because it does not end the skip.
 */
export function explainSkip(skip: Pick<SkipStatus, "label" | "by" | "until">): string {
  const { label, by, until } = skip;
  const who = by === "" ? "" : `, set by ${by}`;
  const end = parseTime(until) === undefined ? "" : ` until ${timeText(until)}`;
  const skipKind = protectionsWithKey(label).length === 0 ? "label" : "protection";
  return `no changes are applied${end} (${skipKind} ${label}${who})`;
}
