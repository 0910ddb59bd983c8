import { CONTROL_KEYS } from "../../base/control-keys.ts";
import { maskCredentials, shortText } from "../../base/masking.ts";
import { parseTime } from "../../base/time.ts";
import { attribute } from "../../drift/attribution.ts";
import { findOwners, metadataPath } from "../../inventory/membership.ts";
import type { JsonObject } from "../../object/json.ts";
import { annotationOf, labelOf } from "../../object/live-object.ts";

/** A person's word on a live object: hands off. */
export interface Skip {
  readonly label: string;
  /** The field manager that set the label; empty when nobody is recorded. */
  readonly by: string;
  /** RFC 3339, when its entry was last written; empty when unknown. */
  readonly at: string;
  /** The annotation `skip-until` as it stands, cut where it is long; empty: until the label goes. */
  readonly until: string;
  /** When it ends by itself. */
  readonly endsAtMs: number | undefined;
}

export interface SkipFinding {
  /** The one in force. */
  readonly skip: Skip | undefined;
  /** What looks like a skip and is none, or not quite the one that was meant, each in words. */
  readonly notes: readonly string[];
}

export interface SkipRules {
  /** Whether a label on a live object keeps us from writing it. */
  readonly allowSkip: boolean;
  /** Keys of further labels that mean the same. */
  readonly skipLabels: readonly string[];
}

const NOTHING: SkipFinding = { skip: undefined, notes: [] };

/**
 * Whether a live object says that nobody writes it: a skip label that is exactly `"true"`. It ends at the time of the annotation
 * `skip-until`; one that is no time does not end it, because whoever set the label wants no writes.
 */
export function findSkip(
  live: JsonObject | undefined,
  rules: SkipRules,
  nowMs: number,
): SkipFinding {
  if (live === undefined) return NOTHING;
  const until = annotationOf(live, CONTROL_KEYS.skipUntil);
  const labels = [CONTROL_KEYS.skip, ...rules.skipLabels].flatMap((key) => {
    const value = labelOf(live, key);
    return value === undefined ? [] : [{ key, value }];
  });
  const wrong = labels.filter(({ value }) => value !== "true" && value !== "false");
  const notes = wrong.map(
    ({ key, value }) =>
      `label ${key} is "${shortText(value)}"; set it to "true" to skip the object`,
  );
  const label = labels.find(({ value }) => value === "true")?.key;
  if (label === undefined) {
    const isIdle = until !== undefined && wrong.length === 0;
    const idle = `annotation ${CONTROL_KEYS.skipUntil} has no effect without the skip label`;
    return { skip: undefined, notes: isIdle ? [idle] : notes };
  }
  if (!rules.allowSkip) {
    const denied = `label ${label} is ignored, because skipping is disabled (allowSkip: false)`;
    return { skip: undefined, notes: [...notes, denied] };
  }
  const found = timeSkip(live, { label, until }, nowMs);
  return { skip: found.skip, notes: [...notes, ...found.notes] };
}

function timeSkip(
  live: JsonObject,
  { label, until }: { readonly label: string; readonly until: string | undefined },
  nowMs: number,
): SkipFinding {
  const endsAtMs = until === undefined ? undefined : parseTime(until);
  if (endsAtMs !== undefined && endsAtMs <= nowMs) {
    const ended = `its skip expired at ${shortText(until ?? "")}; remove label ${label}`;
    return { skip: undefined, notes: [ended] };
  }
  const skip = { label, ...setterOf(live, label), until: shortText(until ?? ""), endsAtMs };
  if (until === undefined || endsAtMs !== undefined) return { skip, notes: [] };
  const fault = `annotation ${CONTROL_KEYS.skipUntil} is "${shortText(until)}", which is not an RFC 3339 time such as 2030-01-31T18:00:00Z; the object is skipped until the label is removed`;
  return { skip, notes: [fault] };
}

function setterOf(live: JsonObject, label: string): Pick<Skip, "by" | "at"> {
  const { manager, at } = attribute(findOwners(live, metadataPath("labels", label)));
  return { by: maskCredentials(manager), at };
}
