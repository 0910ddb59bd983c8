import {
  isEmptyValue,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../model/object/json.ts";
import {
  type Allowance,
  findChangeAllowance,
  findEarlierForeignWriters,
} from "./allowed-changes.ts";
import {
  asFoundDrift,
  type DriftAnalysis,
  type FoundDrift,
  isUnmanaged,
  otherOwnersOf,
} from "./analysis.ts";
import { attributeValue, UNATTRIBUTED } from "./attribution.ts";
import type { Drift } from "./drift.ts";
import { LAST_EDIT_PATH } from "./last-edit.ts";
import type { Mismatch } from "./ownership/fields/atomic-values.ts";
import { diffJson, type FieldDifference, itemsByKey } from "./ownership/fields/diff.ts";
import { leavesOf, ownsPath } from "./ownership/fields/field-set.ts";
import type { ManagerEntry } from "./ownership/fields/manager-entry.ts";
import { type MergeShape, shapeAt, shapeOf } from "./ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "./ownership/fields/path.ts";
import { setsPath, valueIn } from "./ownership/fields/resolution.ts";
import { findEquivalentLists } from "./unmanaged/repeating-lists.ts";

/** The fields that Git sets and whose live value differs. */
export interface ChangedValues {
  readonly drifts: readonly FoundDrift[];
  /**
   * Changes by allowed managers, which are reported but not reverted. They always come from
   * comparing raw values, never from a dry run.
   */
  readonly allowed: readonly AllowedChange[];
}

/** A value that differs from Git, and that its manager is allowed to change. */
export interface AllowedChange {
  readonly drift: Drift;
  readonly parsedPath: FieldPath;
  readonly by: Allowance["by"];
}

/**
 * Finds values that Git sets and the cluster does not have. It uses a dry-run apply if there is
 * one. Otherwise it compares raw values, but only at paths that Lockstep no longer owns, so that
 * server normalization is not mistaken for drift.
 */
export function findChangedValues(analysis: DriftAnalysis): ChangedValues {
  const shape = shapeOf(analysis.entries.map((entry) => entry.fields));
  const { desired } = analysis.input;
  const rawChanges =
    desired === "unknown"
      ? changesWithoutLastApplied(analysis)
      : findRemovedOrOverwritten(analysis, desired, shape);
  const changes = changesByDryRun(analysis, shape) ?? rawChanges;
  return {
    drifts: withoutRepeatedLists(analysis, keepManaged(analysis, changes))
      .filter((change) => !isOnlyNormalized(analysis, change))
      .filter((change) => findAllowance(analysis, change) === undefined)
      .map((change) => asFoundDrift(describeChange(analysis, change), change.path)),
    allowed: keepManaged(analysis, rawChanges).flatMap((change) => {
      const allowance = findAllowance(analysis, change);
      if (allowance === undefined) return [];
      const drift = { ...describeChange(analysis, change), rule: allowance.why };
      return [{ drift, parsedPath: change.path, by: allowance.by }];
    }),
  };
}

/**
 * Whether a value differs from Git only because the server normalized it, for example by adding
 * defaults inside an atomic value or storing `1000m` as `1`. A dry-run create then returns the live
 * value. The check is needed only if there is neither a dry-run apply nor an entry for Lockstep.
 */
function isOnlyNormalized({ input, ownEntry }: DriftAnalysis, { path, live }: Change): boolean {
  const { dryRunCreated, dryRunApplied } = input;
  if (ownEntry !== undefined || dryRunApplied !== undefined) return false;
  return dryRunCreated !== undefined && isJsonEqual(valueIn(dryRunCreated, path), live);
}

/** A live list that differs from the applied one only by repeated items is not a manual edit. */
function withoutRepeatedLists(
  { git = {}, input }: DriftAnalysis,
  changes: readonly Change[],
): readonly Change[] {
  if (changes.length === 0) return changes;
  const repeated = new Set(findEquivalentLists(git, input.live).map(({ path }) => path));
  return changes.filter(({ path }) => !repeated.has(formatPath(path)));
}

function keepManaged(analysis: DriftAnalysis, changes: readonly Change[]): readonly Change[] {
  return changes.filter(({ path }) => !isUnmanaged(analysis, formatPath(path)));
}

interface Change extends Mismatch {
  readonly class: "changed" | "removed" | "added";
}

/**
 * The changes that a dry-run apply would undo. Returns `undefined` if there is no dry-run result.
 */
function changesByDryRun(
  analysis: DriftAnalysis,
  shape: MergeShape,
): readonly Change[] | undefined {
  const { dryRunApplied, desired } = analysis.input;
  if (desired === "unknown" || dryRunApplied === undefined) return undefined;
  return diffJson(comparedPart(analysis.input.live), comparedPart(dryRunApplied), shape)
    .filter((difference) => isRelevantDifference(difference, desired, shape))
    .map((difference) => asChange(difference, desired));
}

/** Metadata that the server maintains, which is never compared. */
const SERVER_METADATA: readonly string[] = [
  "managedFields",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "uid",
  "selfLink",
];

function comparedPart(body: JsonObject): JsonObject {
  const { status: _, metadata, ...otherFields } = body;
  if (!isJsonObject(metadata)) return otherFields;
  const comparedMetadata = Object.entries(metadata).filter(
    ([name]) => !SERVER_METADATA.includes(name),
  );
  return comparedMetadata.length === 0
    ? otherFields
    : { ...otherFields, metadata: Object.fromEntries(comparedMetadata) };
}

/**
 * Every difference counts, except a reordering that leaves the items from Git in the same relative
 * order, and the mark of the last edit, which its policy removes from every apply.
 */
function isRelevantDifference(
  difference: FieldDifference,
  desired: JsonObject,
  shape: MergeShape,
): boolean {
  if (difference.kind !== "order") {
    return formatPath(difference.path) !== formatPath(LAST_EDIT_PATH);
  }
  const listShape = shapeAt(shape, difference.path);
  const inGit = orderOf(valueIn(desired, difference.path), listShape);
  const [before, after] = [difference.before, difference.after].map((value) =>
    orderOf(value, listShape).filter((item) => inGit.includes(item)),
  );
  return JSON.stringify(before) !== JSON.stringify(after);
}

function orderOf(list: Json | undefined, shape: MergeShape | undefined): readonly string[] {
  if (!isJsonList(list) || shape === undefined) return [];
  return [...(itemsByKey(list, shape)?.keys() ?? [])];
}

function asChange(difference: FieldDifference, desiredObject: JsonObject): Change {
  const { path, before, after } = difference;
  const inGit = valueIn(desiredObject, path);
  const desired = inGit === undefined ? after : inGit;
  return { path, class: classOf(before, after), live: before, desired };
}

/**
 * The drift class of a field, from its live value and its value after a dry-run apply. A field that
 * the apply would remove is an addition that was already transferred to Lockstep.
 */
export function classOf(live: Json | undefined, applied: Json | undefined): Change["class"] {
  if (live === undefined) return "removed";
  return applied === undefined ? "added" : "changed";
}

/**
 * Finds changes without a dry run: desired values that a client removed or another manager
 * overwrote.
 */
function findRemovedOrOverwritten(
  analysis: DriftAnalysis,
  desired: JsonObject,
  shape: MergeShape,
): readonly Change[] {
  return diffJson(comparedPart(analysis.input.live), desired, shape)
    .filter(({ kind, after }) => kind === "value" && after !== undefined)
    .filter(({ path, before, after }) => {
      if (before !== undefined) return possibleWritersOf(analysis, path).length > 0;
      // If Lockstep still owns a missing field, no client removed it: the server normalized it away.
      return analysis.ownEntry && !isOwnedByLockstep(analysis, path) && !isEmptyValue(after);
    })
    .map((difference) => asChange(difference, desired));
}

/**
 * Finds changes when the last applied object is unknown: the paths that the pending desired object
 * sets and that only other managers own.
 */
function changesWithoutLastApplied(analysis: DriftAnalysis): readonly Change[] {
  const { git } = analysis;
  if (git === undefined) return [];
  const paths = new Map(
    analysis.entries
      .flatMap((entry) => leavesOf(entry.fields))
      .filter((path) => setsPath(git, path) && possibleWritersOf(analysis, path).length > 0)
      .map((path) => [formatPath(path), path]),
  );
  return [...paths.values()].flatMap((path): readonly Change[] => {
    const live = valueIn(analysis.input.live, path);
    return live === undefined ? [] : [{ path, class: "changed", live, desired: undefined }];
  });
}

/**
 * Why a change is allowed. Returns `undefined` if it has no known writer, or any writer is not
 * allowed to make it.
 */
function findAllowance(analysis: DriftAnalysis, change: Change): Allowance | undefined {
  const { id, live, rules } = analysis.input;
  const context = { id, rules, object: { live, git: analysis.git ?? {} } };
  const allowances = writersOf(analysis, change).map((entry) =>
    findChangeAllowance(entry, change, context),
  );
  // Without an entry for Lockstep, as before its first apply, a field that Git lacks may come from
  // an older manifest. So it cannot be assumed to be a controller's addition.
  if (analysis.ownEntry === undefined && allowances.some((each) => each?.by === "controller")) {
    return undefined;
  }
  return allowances.includes(undefined) ? undefined : allowances[0];
}

/**
 * The managers to blame for a changed value, usually its owners. If a controller only rewrote an
 * atomic list that already held another manager's addition, that other manager is blamed.
 */
function writersOf(analysis: DriftAnalysis, change: Change): readonly ManagerEntry[] {
  const { id, live, rules, atomicEdits = [] } = analysis.input;
  const owners = possibleWritersOf(analysis, change.path);
  if (owners.length === 0 || atomicEdits.length === 0) return owners;
  const context = { id, rules, object: { live, git: analysis.git ?? {} } };
  // An explicit rule allows the whole value, for any writer. So earlier writers count only if the
  // owners are allowed without a rule.
  const isAllowanceInferred = owners.every((entry) => {
    const by = findChangeAllowance(entry, change, context)?.by;
    return by === "controller" || by === "serialization";
  });
  const earlierWriters = isAllowanceInferred
    ? findEarlierForeignWriters(change, atomicEdits, context)
    : [];
  return earlierWriters.length > 0 ? earlierWriters : owners;
}

function describeChange(analysis: DriftAnalysis, change: Change): Drift {
  return {
    id: analysis.input.id,
    class: change.class,
    path: formatPath(change.path),
    desired: change.class === "added" ? undefined : change.desired,
    live: change.live,
    ...(change.class === "removed" ? UNATTRIBUTED : attributeValue(writersOf(analysis, change))),
  };
}

/**
 * The other managers that may have changed a value. Empty while Lockstep owns the path, because a
 * client's change would have taken ownership. A difference then comes from the server or an
 * admission webhook.
 */
function possibleWritersOf(analysis: DriftAnalysis, path: FieldPath): readonly ManagerEntry[] {
  return isOwnedByLockstep(analysis, path) ? [] : otherOwnersOf(analysis, path);
}

function isOwnedByLockstep(analysis: DriftAnalysis, path: FieldPath): boolean {
  return (
    analysis.ownEntry !== undefined &&
    ownsPath(analysis.ownEntry.fields, path, analysis.allOwnedPaths)
  );
}
