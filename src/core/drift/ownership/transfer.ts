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
  identityOf,
  isOwnEntry,
  type ManagerEntry,
  readManagerEntries,
} from "./fields/manager-entry.ts";
import { resolvePath } from "./fields/resolution.ts";
import { isOfMainResource } from "./rules/allow-rules.ts";
import { isDeployTool } from "./rules/field-managers.ts";

/** Paths to transfer from another `managedFields` entry to Lockstep's. */
export interface Move {
  readonly entry: ManagerEntry;
  readonly paths: FieldSet;
}

interface TransferInput {
  /** The live object. Moves from entries that it no longer has are skipped. */
  readonly live: JsonObject;
  /** Lockstep's field manager. */
  readonly manager: string;
  /** The API version that Lockstep applies, which a new entry gets. */
  readonly apiVersion: string;
  readonly moves: readonly Move[];
  /**
   * Unowned paths to claim after Lockstep's entry was lost, so that the next apply removes them.
   */
  readonly claims?: FieldSet;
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
   * The moves that were skipped in whole or in part, because the entry is gone or a path differs
   * between API versions.
   */
  readonly skipped: readonly Move[];
}

/**
 * Plans a `managedFields` patch that transfers the paths of `moves` to Lockstep. Other entries are
 * sent back unchanged. The next apply then removes the transferred paths that the desired object
 * does not set.
 *
 * The new list always has Lockstep's entry, so it is never a reset (`[]` or `[{}]`). An object
 * without entries is not patched: its first apply makes the server record `before-first-apply`.
 */
export function planTransfer(input: TransferInput): TransferPlan {
  const { entries, undecodable } = readManagerEntries(input.live);
  const own = entries.find((entry) => isOwnEntry(entry, input.manager));
  const [possibleMoves, skipped] = partitionMoves(input, entries);
  // An unparsable entry may be Lockstep's own, and adding a second one would replace it.
  const isBlocked = entries.length === 0 || (own === undefined && undecodable > 0);
  if (isBlocked) return { patch: [], skipped: input.moves };

  const remainders = remaindersOf(entries, pathsByIdentity(possibleMoves), input.live);
  const gained = unionAll([input.claims ?? EMPTY_SET, ...remainders.map((each) => each.gained)]);
  const ownRaw = updatedOwnEntry(own, gained, input);
  if (ownRaw === undefined) return { patch: [], skipped };
  const list = replaceEntries(input.live, [...remainders, { raw: own?.raw, changed: ownRaw }]);
  return {
    patch: guardedPatch(input.live, own === undefined ? [ownRaw, ...list] : list),
    skipped,
  };
}

/** Splits the moves into those that are possible on this object and those that are not. */
function partitionMoves(
  input: TransferInput,
  entries: readonly ManagerEntry[],
): readonly [readonly Move[], readonly Move[]] {
  const own = entries.find((entry) => isOwnEntry(entry, input.manager));
  const { byVersion = new Map() } = input;
  const to = { apiVersion: versionOfOwn(own, input), byVersion };
  const present = new Set(entries.map(identityOf));
  const rebased = input.moves.map((move) => {
    const { entry } = move;

    const isMovable =
      isOfMainResource(entry) &&
      !isOwnEntry(entry, input.manager) &&
      present.has(identityOf(entry));
    return { move, paths: isMovable ? rebasePaths(entry, move.paths, to) : EMPTY_SET };
  });
  return [
    rebased.map(({ move, paths }) => ({ entry: move.entry, paths })),
    rebased
      .filter(({ move, paths }) => !isEmptySet(differenceSets(move.paths, paths)))
      .map(({ move }) => move),
  ];
}

/**
 * The API version for Lockstep's entry. To apply a custom resource, the server converts it to the
 * entry's version, and fails if that version lacks an applied field. So the entry switches to the
 * applied version, provided that all its paths exist there.
 */
function versionOfOwn(own: ManagerEntry | undefined, { apiVersion, live }: TransferInput): string {
  if (own === undefined || own.apiVersion === apiVersion) return apiVersion;
  const canMove =
    !isBuiltInKind(live) &&
    live["apiVersion"] === apiVersion &&
    leavesOf(own.fields).every((path) => resolvePath(live, path).kind !== "missing");
  return canMove ? apiVersion : own.apiVersion;
}

/** Lockstep's entry after the transfer, or `undefined` if it does not change. */
function updatedOwnEntry(
  own: ManagerEntry | undefined,
  gained: FieldSet,
  input: TransferInput,
): JsonObject | undefined {
  const fields = own?.fields ?? EMPTY_SET;
  const { releases = EMPTY_SET } = input;
  const apiVersion = versionOfOwn(own, input);
  const keepsVersion = own === undefined || own.apiVersion === apiVersion;
  if (keepsVersion && isEmptySet(gained) && isEmptySet(intersectSets(fields, releases))) {
    return undefined;
  }
  const fresh = { manager: input.manager, operation: "Apply", apiVersion: input.apiVersion };
  return {
    ...(own?.raw ?? fresh),
    apiVersion,
    fieldsType: "FieldsV1",
    fieldsV1: formatFieldSet(differenceSets(unionSets(fields, gained), releases)),
  };
}

/** An entry before and after the transfer. `after` is `undefined` if the entry is removed. */
interface EntryChange {
  readonly raw: JsonObject | undefined;
  readonly changed: JsonObject | undefined;
}

function remaindersOf(
  entries: readonly ManagerEntry[],
  movedByIdentity: ReadonlyMap<string, FieldSet>,
  live: JsonObject,
): readonly (EntryChange & { readonly gained: FieldSet })[] {
  return entries.flatMap((entry) => {
    const gained = intersectSets(entry.fields, movedByIdentity.get(identityOf(entry)) ?? EMPTY_SET);
    if (isEmptySet(gained)) return [];
    const kept = differenceSets(entry.fields, gained);
    const isDropped = isEmptySet(kept) || (isDeployTool(entry) && !ownsValue(kept, live));
    const changed = isDropped ? undefined : { ...entry.raw, fieldsV1: formatFieldSet(kept) };
    return [{ raw: entry.raw, changed, gained }];
  });
}

/**
 * Whether a set owns a real value. An entry often keeps only empty maps, such as `f:annotations:
 * {}`, or the write-only `stringData`.
 */
function ownsValue(set: FieldSet, live: JsonObject): boolean {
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
    return change.changed === undefined ? [] : [change.changed];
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

function pathsByIdentity(moves: readonly Move[]): ReadonlyMap<string, FieldSet> {
  const paths = new Map<string, FieldSet>();
  for (const { entry, paths: moved } of moves) {
    const identity = identityOf(entry);
    paths.set(identity, unionSets(paths.get(identity) ?? EMPTY_SET, moved));
  }
  return paths;
}

/** One state of an object, read at several API versions. */
export type ObjectByVersion = ReadonlyMap<string, JsonObject>;

/**
 * The paths of an entry that exist with an equal value at another API version. Other paths may mean
 * something else there, so they cannot be transferred.
 */
export function rebasePaths(
  entry: ManagerEntry,
  paths: FieldSet,
  to: { readonly apiVersion: string; readonly byVersion: ObjectByVersion },
): FieldSet {
  if (entry.apiVersion === to.apiVersion) return paths;
  const source = to.byVersion.get(entry.apiVersion);
  const target = to.byVersion.get(to.apiVersion);
  if (source === undefined || target === undefined) return EMPTY_SET;
  return filterSet(paths, (path) => {
    const inSource = resolvePath(source, path);
    const inTarget = resolvePath(target, path);
    if (inSource.kind === "missing" || inTarget.kind === "missing") return false;
    const node = nodeAt(entry.fields, path);
    // A container need only exist, because its children are checked separately.
    const isContainer = node !== undefined && !isLeaf(node);
    return isContainer || isJsonEqual(inSource.value, inTarget.value);
  });
}
