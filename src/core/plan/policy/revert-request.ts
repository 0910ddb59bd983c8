import type { FoundDrift } from "../../drift/analysis.ts";
import { attributeToOwners } from "../../drift/attribution.ts";
import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { isReleaseMarker } from "../../drift/ownership/release.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { maskCredentials, maskedExcerpt } from "../../model/base/masking.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { ChosenMode } from "../model/mode.ts";
import type { ObjectHistory, StackRules } from "../model/snapshot.ts";

/** What a revert covers: all drift, or what one field manager owns or changed. */
export type RevertScope = "all" | { readonly manager: string };

/** A one-off revert, requested by an annotation on the live object. */
export interface RevertRequest {
  /** `undefined` if the annotation is invalid. */
  readonly scope: RevertScope | undefined;
  /** Why the annotation is invalid, and what is expected; otherwise empty. */
  readonly error: string;
  /** The field manager that set the annotation; empty if unknown. */
  readonly by: string;
}

const REVERT_ANNOTATION_PATH = metadataPath("annotations", CONTROL_KEYS.revert);

interface RevertInputs {
  readonly rules: Pick<StackRules, "manager">;
  readonly mode: Pick<ChosenMode, "mode">;
  /** An accepted request stays valid after the revert has removed the named manager's entry. */
  readonly history: Pick<ObjectHistory, "acceptedRevertManager">;
}

/**
 * Parses `lockstep.dev/revert: all | <manager>` on a live object. Naming a manager that owns no
 * field there is an error, except in mode `enforce`, which reverts everything anyway.
 */
export function findRevertRequest(
  live: JsonObject | undefined,
  { rules, mode, history }: RevertInputs,
): RevertRequest | undefined {
  const text = live === undefined ? undefined : annotationOf(live, CONTROL_KEYS.revert)?.trim();
  if (live === undefined || text === undefined) return undefined;
  const { entries } = readManagerEntries(live);
  const by = maskCredentials(
    attributeToOwners(findFieldOwners(live, REVERT_ANNOTATION_PATH)).manager,
  );
  if (text === "all") return { scope: "all", error: "", by };
  const foreignEntries = entries.filter(
    (entry) => !isOwnEntry(entry, rules.manager) && !isReleaseMarker(entry),
  );
  const managerNames = [...new Set(foreignEntries.map(({ manager }) => manager))].toSorted();
  const needsNoEntry = mode.mode === "enforce" || text === history.acceptedRevertManager;
  const isValidManager = needsNoEntry || managerNames.includes(text);
  if (text !== "" && isValidManager) return { scope: { manager: text }, error: "", by };
  return { scope: undefined, error: describeInvalidRequest(text, managerNames), by };
}

function describeInvalidRequest(text: string, managerNames: readonly string[]): string {
  const shownNames = managerNames.slice(0, NAMES_SHOWN_MAX).map(maskedExcerpt);
  const omittedCount = managerNames.length - shownNames.length;
  if (omittedCount > 0) shownNames.push(`${omittedCount} more`);
  const managerList = shownNames.length === 0 ? "none besides Lockstep" : shownNames.join(", ");
  const error =
    text === "" ? "empty" : `"${maskedExcerpt(text)}", which owns no field of the object`;
  return `annotation ${CONTROL_KEYS.revert} is ${error}; expected "all" or one of the object's field managers: ${managerList}`;
}

const NAMES_SHOWN_MAX = 8;

/**
 * Whether a revert with this scope covers the drift. Only `all` covers drift with an unknown
 * manager.
 */
export function isInRevertScope({ drift, transfers }: FoundDrift, scope: RevertScope): boolean {
  if (scope === "all") return true;
  const { manager } = scope;
  return (
    drift.manager === manager ||
    drift.sharedWith.includes(manager) ||
    transfers.some(({ entry }) => entry.manager === manager)
  );
}
