import { CONTROL_KEYS } from "../../base/control-keys.ts";
import type { JsonObject } from "../../object/json.ts";
import { isOwnEntry, readManagerEntries } from "../../ownership/fields/manager-entry.ts";
import { mayInfer, type OwnershipRules } from "../../ownership/rules/allow-rules.ts";
import {
  givesNoData,
  isDataKind,
  ownsData,
  readFillers,
} from "../../ownership/rules/controller-fields.ts";
import { type Intent, withMetadata } from "./intent.ts";

interface DataObject {
  readonly live: JsonObject | undefined;
  readonly git: JsonObject;
  /** The last applied manifest, if it is known. */
  readonly applied: JsonObject | undefined;
}

/**
 * The programs that filled a Secret or ConfigMap before Git gave it data. Afterwards their keys would look like any other
 * addition, so the apply that brings Git's first key records their names on the object.
 */
export function findFillers(
  { live, git, applied }: DataObject,
  rules: OwnershipRules,
): readonly string[] {
  if (live === undefined || !isDataKind(git) || givesNoData(git)) return [];
  const { entries } = readManagerEntries(live);
  const wasEmpty =
    applied === undefined
      ? entries.some((each) => isOwnEntry(each, rules.manager) && !ownsData(each))
      : givesNoData(applied);
  if (!wasEmpty) return readFillers(live);
  const programs = entries.filter((each) => ownsData(each) && mayInfer(each, "/data", rules));
  return [...new Set(programs.map(({ manager }) => manager))].toSorted();
}

/** The hash stays the same, because the record alone is no reason to apply. */
export function withFillers(intent: Intent, fillers: readonly string[]): Intent {
  if (fillers.length === 0) return intent;
  const record = { [CONTROL_KEYS.filledBy]: JSON.stringify(fillers) };
  return {
    ...intent,
    body: withMetadata(intent.body, "annotations", record),
    expected: withMetadata(intent.expected, "annotations", record),
  };
}
