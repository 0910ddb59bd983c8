import { CONTROL_KEYS } from "../model/base/control-keys.ts";
import { isJsonEqual, type JsonObject } from "../model/object/json.ts";
import { labelOf } from "../model/object/live-object.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import {
  asFoundDrift,
  type DriftAnalysis,
  type FoundDrift,
  isAllowedOwner,
  isExemptPath,
  isUnmanaged,
} from "./analysis.ts";
import { attributeToOwners } from "./attribution.ts";
import type { Drift, DriftClass } from "./drift.ts";
import { diffJson } from "./ownership/fields/diff.ts";
import {
  EMPTY_SET,
  type FieldSet,
  fieldSetOf,
  filterSet,
  hasPath,
  intersectSets,
  isEmptySet,
  ownsPath,
  pathsOf,
} from "./ownership/fields/field-set.ts";
import { type ManagerEntry, readManagerEntries } from "./ownership/fields/manager-entry.ts";
import { shapeOf } from "./ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "./ownership/fields/path.ts";
import { setsPath, valueIn } from "./ownership/fields/resolution.ts";
import { isReleaseMarker, releasedFieldsOf } from "./ownership/release.ts";
import { managerRoleOf } from "./ownership/rules/allow-rules.ts";
import type { FieldTransfer } from "./ownership/transfer.ts";
import { findUnmanagedInside } from "./unmanaged/unmanaged-path.ts";

/**
 * Finds `managedFields` entries that co-own Lockstep's fields, and so would keep those fields in
 * the cluster after Git removes them. The drift class is `legacy` for a client-side apply or an
 * earlier name of Lockstep, and otherwise `coowned`.
 */
export function findOwnershipDrift(analysis: DriftAnalysis): readonly FoundDrift[] {
  const found = analysis.entries.flatMap((entry) => ownershipDriftOf(analysis, entry));
  if (!isOwnEntryLost(analysis)) return found;
  const markers = analysis.entries.filter(isReleaseMarker);
  const drift = describeOwners(analysis.input.id, "legacy", [], markers);
  const transfers = markers.map((entry) => ({ entry, paths: entry.fields }));
  return [{ ...asFoundDrift(drift), category: "lost", transfers }, ...found];
}

/**
 * Whether Lockstep's `managedFields` entry is missing from an object that has a stack label or the
 * release marker. Either `managedFields` was reset, the labels were copied, or the object was
 * released (`lockstep release`) and is now managed from Git again.
 */
export function isOwnEntryLost(analysis: DriftAnalysis): boolean {
  const { live } = analysis.input;
  const hasStackLabel =
    labelOf(live, CONTROL_KEYS.stack) !== undefined ||
    labelOf(live, CONTROL_KEYS.partOf) !== undefined;
  return (
    analysis.ownEntry === undefined && (hasStackLabel || analysis.entries.some(isReleaseMarker))
  );
}

/**
 * If Lockstep's `managedFields` entry was lost, finds unowned fields that are not in Git, not
 * defaults and not exempt. Lockstep claims them (`unownedPaths`), so that the next apply removes
 * them.
 */
export function findUnownedAdditions(analysis: DriftAnalysis): readonly FoundDrift[] {
  const { git, input } = analysis;
  if (git === undefined || !isOwnEntryLost(analysis)) return [];
  const released = releasedFieldsOf(analysis.entries);
  const unowned = isEmptySet(released)
    ? inferUnownedFields(analysis)
    : filterSet(released, (path) => isStillUnowned(analysis, path));
  const dropped = filterSet(
    unowned,
    (path) => canBeDrift(path) && !setsPath(git, path) && !isExemptPath(analysis, formatPath(path)),
  );
  return outermostPaths(dropped).map((path) => {
    const drift = {
      ...describeOwners(input.id, "added", path, []),
      live: valueIn(input.live, path),
    };
    return { ...asFoundDrift(drift, path), unownedPaths: fieldSetOf([path]) };
  });
}

/** Whether a released field has no new owner, and a value other than its default. */
function isStillUnowned({ input, allOwnedPaths }: DriftAnalysis, path: FieldPath): boolean {
  const value = valueIn(input.live, path) ?? null;
  // A list item is removed whole, even if others own fields in it.
  const isOwned =
    path.at(-1)?.kind === "key"
      ? hasPath(allOwnedPaths, path)
      : ownsPath(allOwnedPaths, path, allOwnedPaths);
  const isDefault = isJsonEqual(value, valueIn(input.dryRunCreated ?? {}, path));
  return value !== null && !isOwned && !isDefault;
}

/** The fields that no manager owns, and that a newly created object would not have. */
function inferUnownedFields({ input, entries, allOwnedPaths }: DriftAnalysis): FieldSet {
  const { live, dryRunCreated } = input;
  if (dryRunCreated === undefined) return EMPTY_SET;
  const sets = entries.map((entry) => entry.fields);
  // The live entries may own no list item, so only the dry run's entry shows how lists are keyed.
  const dryRunSets = readManagerEntries(dryRunCreated).entries.map((entry) => entry.fields);
  const paths = diffJson(live, dryRunCreated, shapeOf([...sets, ...dryRunSets]))
    .filter(({ kind, after }) => kind === "value" && after === undefined)
    .map(({ path }) => path)
    .filter((path) => !sets.some((set) => ownsPath(set, path, allOwnedPaths)));
  return fieldSetOf(paths);
}

/** Whether an unowned path can be drift. In `metadata`, only labels and annotations can. */
function canBeDrift(path: FieldPath): boolean {
  const pointer = formatPath(path);
  return (
    !pointer.startsWith("/metadata/") || /^\/metadata\/(?:labels|annotations)(?:\/|$)/.test(pointer)
  );
}

function ownershipDriftOf(analysis: DriftAnalysis, entry: ManagerEntry): readonly FoundDrift[] {
  if (entry.subresource !== "") return [];
  const role = managerRoleOf(entry, analysis.input.rules);
  if (role === "legacy") {
    return describeTransfer(analysis, "legacy", { entry, paths: pathsToMigrate(analysis, entry) });
  }
  if (role !== "other") return [];
  const sharedPaths = intersectSets(entry.fields, analysis.ownEntry?.fields ?? EMPTY_SET);
  const foreignPaths = filterSet(
    sharedPaths,
    (path) =>
      !isAllowedOwner(analysis, entry, path) &&
      !isUnmanaged(analysis, formatPath(path)) &&
      findUnmanagedInside(analysis.input.unmanaged, formatPath(path)) === undefined,
  );
  return describeTransfer(analysis, "coowned", { entry, paths: foreignPaths });
}

/**
 * The paths to take over from a legacy entry. An Apply entry under an earlier name of Lockstep
 * gives up all its paths. Other entries give up only what Git sets, because they also own defaults
 * and allocated values that an apply must not remove.
 */
function pathsToMigrate(analysis: DriftAnalysis, entry: ManagerEntry): FieldSet {
  const isEarlierName = analysis.input.rules.renamedFrom.includes(entry.manager);
  const managedPaths = filterSet(entry.fields, (path) => !isUnmanaged(analysis, formatPath(path)));
  if (isEarlierName && entry.operation === "Apply") return managedPaths;
  const { git } = analysis;
  return git === undefined ? EMPTY_SET : filterSet(managedPaths, (path) => setsPath(git, path));
}

/** Reports the paths to transfer from an entry as one drift, at their common prefix. */
function describeTransfer(
  { input }: DriftAnalysis,
  driftClass: DriftClass,
  transfer: FieldTransfer,
): readonly FoundDrift[] {
  if (isEmptySet(transfer.paths)) return [];
  const paths = pathsOf(transfer.paths);
  const path = commonPrefix(paths);
  const value = paths.length === 1 ? valueIn(input.live, path) : undefined;
  const drift = describeOwners(input.id, driftClass, path, [transfer.entry]);
  return [{ ...asFoundDrift({ ...drift, desired: value, live: value }), transfers: [transfer] }];
}

/** A drift without values, attributed to the owners of its path. */
function describeOwners(
  id: ObjectId,
  driftClass: DriftClass,
  path: FieldPath,
  owners: readonly ManagerEntry[],
): Drift {
  const values = { desired: undefined, live: undefined };
  return { id, class: driftClass, path: formatPath(path), ...values, ...attributeToOwners(owners) };
}

function commonPrefix(paths: readonly FieldPath[]): FieldPath {
  const [first = [], ...others] = paths;
  const length = first.findIndex((_, index) => {
    const prefix = formatPath(first.slice(0, index + 1));
    return others.some((other) => formatPath(other.slice(0, index + 1)) !== prefix);
  });
  return length < 0 ? first : first.slice(0, length);
}

/**
 * Reports fields that are no longer in Git, but stay because allowed managers also own them. See
 * `findCoOwners`.
 */
export function describeRetainedPaths(
  id: ObjectId,
  live: JsonObject,
  retained: readonly FieldTransfer[],
): readonly Drift[] {
  return retained.flatMap(({ entry, paths }) =>
    outermostPaths(paths).map((path) => ({
      ...describeOwners(id, "coowned", path, [entry]),
      live: valueIn(live, path),
    })),
  );
}

/**
 * The paths of a set that have no ancestor in it. For a list item and its fields, that is the item.
 */
function outermostPaths(set: FieldSet): readonly FieldPath[] {
  return pathsOf(set).filter(
    (path) => !path.slice(1).some((_, index) => hasPath(set, path.slice(0, index + 1))),
  );
}
