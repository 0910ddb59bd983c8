import { uniqueBy } from "../model/base/collections.ts";
import type { JsonObject } from "../model/object/json.ts";
import { findMismatches } from "./ownership/fields/atomic-values.ts";
import type { FieldDifference } from "./ownership/fields/diff.ts";
import { hasPath } from "./ownership/fields/field-set.ts";
import type { ManagerEntry } from "./ownership/fields/manager-entry.ts";
import { type FieldPath, formatPath } from "./ownership/fields/path.ts";
import { valueIn } from "./ownership/fields/resolution.ts";

/**
 * The fields and items (`members`) that one manager wrote inside an atomic list or map.
 * `managedFields` names one owner for the whole value, so it loses the earlier writer as soon as
 * another manager changes the value.
 */
export interface AtomicEdit {
  /** The path of the atomic value, from `formatPath`. */
  readonly path: string;
  readonly writer: Pick<ManagerEntry, "manager" | "operation" | "time">;
  readonly members: readonly FieldPath[];
}

/** The most edits kept for one object. The oldest are dropped. */
const EDITS_MAX = 64;

/** One write to an object, as seen by the watch. */
interface Write {
  readonly differences: readonly FieldDifference[];
  readonly after: JsonObject;
  /** The `managedFields` entries of `after`, without Lockstep's. */
  readonly entries: readonly ManagerEntry[];
}

/**
 * Adds one write to the recorded edits. A member stays recorded until it is removed, or Lockstep
 * writes the value.
 */
export function recordAtomicEdits(
  earlierEdits: readonly AtomicEdit[],
  write: Write,
): readonly AtomicEdit[] {
  return write.differences
    .reduce((edits, difference) => recordDifference(edits, difference, write), earlierEdits)
    .map((edit) => ({
      ...edit,
      members: edit.members.filter((member) => valueIn(write.after, member) !== undefined),
    }))
    .filter(({ members }) => members.length > 0)
    .slice(-EDITS_MAX);
}

function recordDifference(
  edits: readonly AtomicEdit[],
  { path: fieldPath, before, after }: FieldDifference,
  { entries }: Write,
): readonly AtomicEdit[] {
  if (typeof before !== "object" || typeof after !== "object") return edits;
  const path = formatPath(fieldPath);
  // The manager that changes an atomic value becomes its only owner.
  const owner = entries.find(({ fields }) => hasPath(fields, fieldPath));
  // `entries` omits Lockstep, so without an owner the write counts as Lockstep's.
  if (owner === undefined) return edits.filter((each) => each.path !== path);
  const { manager, operation, time } = owner;
  const earlierEdit = edits.find((each) => each.path === path && each.writer.manager === manager);
  const mismatches = findMismatches({ path: fieldPath, live: after, desired: before });
  const members = uniqueBy(
    [...(earlierEdit?.members ?? []), ...mismatches.map((each) => each.path)],
    formatPath,
  );
  return [
    ...edits.filter((each) => each !== earlierEdit),
    { path, writer: { manager, operation, time }, members },
  ];
}
