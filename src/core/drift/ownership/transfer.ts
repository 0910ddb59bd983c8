import type { ReplaceOperation } from "fast-json-patch";
import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { resourceVersionOf } from "../../model/object/live-object.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  filterSet,
  intersectSets,
  isEmptySet,
  isLeaf,
  leavesOf,
  nodeAt,
  unionAll,
  unionSets,
} from "./fields/field-set.ts";
import { formatFieldSet } from "./fields/fields-v1.ts";
import {
  entryIdentity,
  isOwnEntry,
  type ManagerEntry,
  readManagerEntries,
} from "./fields/manager-entry.ts";
import { resolvePath } from "./fields/resolution.ts";
import { canOwnManifestFields } from "./rules/allow-rules.ts";
import { isDeployTool } from "./rules/field-managers.ts";

/** Paths to transfer from another `managedFields` entry to Lockstep's. */
export interface FieldTransfer {
  readonly entry: ManagerEntry;
  readonly paths: FieldSet;
}

interface TransferInput {
  /** The live object. Transfers from entries that it no longer has are skipped. */
  readonly live: JsonObject;
  /** Lockstep's field manager. */
  readonly manager: string;
  /** The API version that Lockstep applies, which a new entry gets. */
  readonly apiVersion: string;
  readonly transfers: readonly FieldTransfer[];
  /**
   * Further paths to add to Lockstep's entry so that the next apply removes them, such as those
   * left without an owner when that entry was lost.
   */
  readonly unownedPaths?: FieldSet;
  /** Paths to remove from Lockstep's entry, so that an apply that omits them keeps their values. */
  readonly releases?: FieldSet;
  /**
   * The object at each entry's API version. If this is omitted, entries of other versions are
   * skipped.
   */
  readonly byVersion?: ObjectByVersion;
}

/** One operation of the JSON patch that transfers ownership. */
export type TransferOperation = ReplaceOperation<Json>;

export interface TransferPlan {
  /** A JSON patch guarded by the resourceVersion. It is empty if nothing changes. */
  readonly patch: readonly TransferOperation[];
  /**
   * The transfers that were skipped in whole or in part, for example because the entry is gone or a
   * path differs between API versions.
   */
  readonly skipped: readonly FieldTransfer[];
}

/**
 * Plans a `managedFields` patch that moves the paths in `transfers` to Lockstep. Other entries are
 * sent back unchanged. The next apply then removes the transferred paths that the desired object
 * does not set.
 *
 * The new list always has Lockstep's entry, so the server never takes it for a reset of
 * `managedFields` (`[]` or `[{}]`). An object without entries is not patched, because its first
 * apply makes the server record `before-first-apply`.
 */
export function planTransfer(input: TransferInput): TransferPlan {
  const { entries, unparsableCount } = readManagerEntries(input.live);
  const ownEntry = entries.find((entry) => isOwnEntry(entry, input.manager));
  const [possibleTransfers, skipped] = narrowTransfers(input, entries);
  // An unparsable entry may be Lockstep's own, and adding a second one would replace it.
  const cannotPatch = entries.length === 0 || (ownEntry === undefined && unparsableCount > 0);
  if (cannotPatch) return { patch: [], skipped: input.transfers };

  const entryChanges = removeMovedPaths(entries, pathsByIdentity(possibleTransfers), input.live);
  const transferredPaths = unionAll([
    input.unownedPaths ?? EMPTY_SET,
    ...entryChanges.map((each) => each.transferredPaths),
  ]);
  const newOwnEntry = updatedOwnEntry(ownEntry, transferredPaths, input);
  if (newOwnEntry === undefined) return { patch: [], skipped };
  const rawEntries = replaceEntries(input.live, [
    ...entryChanges,
    { raw: ownEntry?.raw, after: newOwnEntry },
  ]);
  return {
    patch: guardedPatch(
      input.live,
      ownEntry === undefined ? [newOwnEntry, ...rawEntries] : rawEntries,
    ),
    skipped,
  };
}

/** Returns each transfer reduced to its movable paths, and the transfers that lost any path. */
function narrowTransfers(
  input: TransferInput,
  entries: readonly ManagerEntry[],
): readonly [readonly FieldTransfer[], readonly FieldTransfer[]] {
  const ownEntry = entries.find((entry) => isOwnEntry(entry, input.manager));
  const { byVersion = new Map() } = input;
  const destination = { apiVersion: ownEntryVersion(ownEntry, input), byVersion };
  const liveIdentities = new Set(entries.map(entryIdentity));
  const narrowedTransfers = input.transfers.map((move) => {
    const { entry } = move;

    const isMovable =
      canOwnManifestFields(entry) &&
      !isOwnEntry(entry, input.manager) &&
      liveIdentities.has(entryIdentity(entry));
    return {
      move,
      paths: isMovable ? filterPathsValidAtVersion(entry, move.paths, destination) : EMPTY_SET,
    };
  });
  return [
    narrowedTransfers.map(({ move, paths }) => ({ entry: move.entry, paths })),
    narrowedTransfers
      .filter(({ move, paths }) => !isEmptySet(differenceSets(move.paths, paths)))
      .map(({ move }) => move),
  ];
}

/**
 * The API version for Lockstep's entry. To apply a custom resource, the server converts it to the
 * entry's version, and fails if that version lacks an applied field. So the entry switches to the
 * applied version, provided that all its paths exist there.
 */
function ownEntryVersion(
  ownEntry: ManagerEntry | undefined,
  { apiVersion, live }: TransferInput,
): string {
  if (ownEntry === undefined || ownEntry.apiVersion === apiVersion) return apiVersion;
  const canSwitchVersion =
    !isBuiltInKind(live) &&
    live["apiVersion"] === apiVersion &&
    leavesOf(ownEntry.fields).every((path) => resolvePath(live, path).kind !== "missing");
  return canSwitchVersion ? apiVersion : ownEntry.apiVersion;
}

/** Lockstep's entry after the transfer, or `undefined` if it does not change. */
function updatedOwnEntry(
  ownEntry: ManagerEntry | undefined,
  transferredPaths: FieldSet,
  input: TransferInput,
): JsonObject | undefined {
  const fields = ownEntry?.fields ?? EMPTY_SET;
  const { releases = EMPTY_SET } = input;
  const apiVersion = ownEntryVersion(ownEntry, input);
  const keepsVersion = ownEntry === undefined || ownEntry.apiVersion === apiVersion;
  if (keepsVersion && isEmptySet(transferredPaths) && isEmptySet(intersectSets(fields, releases))) {
    return undefined;
  }
  const newEntry = { manager: input.manager, operation: "Apply", apiVersion: input.apiVersion };
  return {
    ...(ownEntry?.raw ?? newEntry),
    apiVersion,
    fieldsType: "FieldsV1",
    fieldsV1: formatFieldSet(differenceSets(unionSets(fields, transferredPaths), releases)),
  };
}

/** An entry before and after the transfer. `after` is `undefined` if the entry is removed. */
interface EntryChange {
  readonly raw: JsonObject | undefined;
  readonly after: JsonObject | undefined;
}

function removeMovedPaths(
  entries: readonly ManagerEntry[],
  movedByIdentity: ReadonlyMap<string, FieldSet>,
  live: JsonObject,
): readonly (EntryChange & { readonly transferredPaths: FieldSet })[] {
  return entries.flatMap((entry) => {
    const transferredPaths = intersectSets(
      entry.fields,
      movedByIdentity.get(entryIdentity(entry)) ?? EMPTY_SET,
    );
    if (isEmptySet(transferredPaths)) return [];
    const remainingPaths = differenceSets(entry.fields, transferredPaths);
    const isDropped =
      isEmptySet(remainingPaths) || (isDeployTool(entry) && !ownsValue(remainingPaths, live));
    const after = isDropped
      ? undefined
      : { ...entry.raw, fieldsV1: formatFieldSet(remainingPaths) };
    return [{ raw: entry.raw, after, transferredPaths }];
  });
}

/**
 * Whether a set owns a live scalar, list or list item. After a transfer, an entry often keeps only
 * maps without their members, such as `f:annotations: {}`, or the write-only `stringData`.
 */
export function ownsValue(set: FieldSet, live: JsonObject): boolean {
  return leavesOf(set).some((path) => {
    const found = resolvePath(live, path);
    if (found.kind === "missing" || found.value === null) return false;
    return path.at(-1)?.kind !== "field" || !isJsonObject(found.value);
  });
}

/** Replaces the changed entries in the raw list, which also keeps unparsable entries. */
function replaceEntries(live: JsonObject, changes: readonly EntryChange[]): readonly Json[] {
  return listAt(live, "metadata", "managedFields").flatMap((raw) => {
    const change = changes.find((each) => each.raw === raw);
    if (change === undefined) return [raw];
    return change.after === undefined ? [] : [change.after];
  });
}

function guardedPatch(
  live: JsonObject,
  managedFields: readonly Json[],
): readonly TransferOperation[] {
  return [
    { op: "replace", path: "/metadata/managedFields", value: managedFields },
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
  ];
}

function pathsByIdentity(transfers: readonly FieldTransfer[]): ReadonlyMap<string, FieldSet> {
  const paths = new Map<string, FieldSet>();
  for (const { entry, paths: transferredPaths } of transfers) {
    const identity = entryIdentity(entry);
    paths.set(identity, unionSets(paths.get(identity) ?? EMPTY_SET, transferredPaths));
  }
  return paths;
}

/** One state of an object, read at several API versions. */
export type ObjectByVersion = ReadonlyMap<string, JsonObject>;

/**
 * The paths of an entry that exist with an equal value at another API version. Other paths may mean
 * something else there, so they cannot be transferred.
 */
export function filterPathsValidAtVersion(
  entry: ManagerEntry,
  paths: FieldSet,
  destination: { readonly apiVersion: string; readonly byVersion: ObjectByVersion },
): FieldSet {
  if (entry.apiVersion === destination.apiVersion) return paths;
  const source = destination.byVersion.get(entry.apiVersion);
  const target = destination.byVersion.get(destination.apiVersion);
  if (source === undefined || target === undefined) return EMPTY_SET;
  return filterSet(paths, (path) => {
    const inSource = resolvePath(source, path);
    const inTarget = resolvePath(target, path);
    if (inSource.kind === "missing" || inTarget.kind === "missing") return false;
    const node = nodeAt(entry.fields, path);
    // A path with children need only exist, because they are checked separately.
    const hasChildren = node !== undefined && !isLeaf(node);
    return hasChildren || isJsonEqual(inSource.value, inTarget.value);
  });
}
