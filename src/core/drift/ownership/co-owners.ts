import type { ObjectId } from "../../model/object/object-id.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  filterSet,
  hasPath,
  isEmptySet,
  isLeaf,
  nodeAt,
  unionAll,
} from "./fields/field-set.ts";
import type { ManagerEntry } from "./fields/manager-entry.ts";
import { type FieldPath, formatPath } from "./fields/path.ts";
import {
  inferAllowance,
  isAllowedByRule,
  managerRoleOf,
  type OwnershipRules,
} from "./rules/allow-rules.ts";
import type { LiveAndManifest } from "./rules/controller-fields.ts";
import type { FieldTransfer } from "./transfer.ts";

/** The other owners of the fields that an apply is about to remove. */
export interface CoOwners {
  /**
   * The paths that their owners may not keep, such as replicas set by `kubectl scale`. They must be
   * transferred to Lockstep first, or the apply would not remove them.
   */
  readonly transfers: readonly FieldTransfer[];
  /** The paths of allowed managers. They remain, and are reported. */
  readonly retainedPaths: readonly FieldTransfer[];
  /**
   * Lockstep's maps and lists that hold fields of an allowed manager. They must be
   * removed from Lockstep's `managedFields` entry before the apply. Otherwise, for a kind without a
   * schema, the server would delete them with all their contents.
   */
  readonly collectionsToStopOwning: FieldSet;
}

/** An apply that removes paths from an object, with the entries that may co-own them. */
interface Removal {
  readonly id: ObjectId;
  readonly entries: readonly ManagerEntry[];
  readonly removed: FieldSet;
  /** The maps and lists that the apply would leave empty, from `findEmptiedCollections`. */
  readonly emptiedCollections: FieldSet;
  readonly rules: OwnershipRules;
  readonly object?: LiveAndManifest;
}

/**
 * Finds the co-owners of the paths that Git removes (`findRemovedPaths`), including what they own
 * below those paths.
 *
 * Maps and lists that would become empty (`findEmptiedCollections`) are transferred to Lockstep
 * even from an allowed manager, if that manager owns nothing inside them. A list item is removed
 * with all its fields unless an allowed manager owns the item itself.
 */
export function findCoOwners(input: Removal): CoOwners {
  const { removed, emptiedCollections, rules } = input;
  if (isEmptySet(removed) && isEmptySet(emptiedCollections)) return NO_CO_OWNERS;
  const allowedPaths = unionAll(
    input.entries
      .filter((entry) => managerRoleOf(entry, rules) === "other")
      .map((entry) => filterSet(entry.fields, (path) => mayKeepPath(entry, path, input))),
  );
  const coOwners = input.entries
    .filter((entry) => managerRoleOf(entry, rules) !== "own")
    .map((entry) => ({ entry, ...splitAffectedPaths(entry, allowedPaths, input) }));
  const keptByAnyManager = unionAll(coOwners.map(({ keptPaths }) => keptPaths));
  return {
    transfers: coOwners.flatMap(({ entry, transferredPaths: paths }) =>
      isEmptySet(paths) ? [] : { entry, paths },
    ),
    retainedPaths: coOwners.flatMap(({ entry, keptPaths }) => {
      const paths = filterSet(
        keptPaths,
        (path) => !isRemovedWithItem(path, removed, keptByAnyManager),
      );
      return isEmptySet(paths) ? [] : { entry, paths };
    }),
    collectionsToStopOwning: filterSet(removed, (path) => holdsAllowedFields(allowedPaths, path)),
  };
}

/** Splits an entry's paths that the removal affects into those to transfer and those to keep. */
function splitAffectedPaths(
  entry: ManagerEntry,
  allowedPaths: FieldSet,
  input: Removal,
): { readonly transferredPaths: FieldSet; readonly keptPaths: FieldSet } {
  const { removed, emptiedCollections } = input;
  const affectedPaths = filterSet(
    entry.fields,
    (path) => hasPathOrAncestor(removed, path) || hasPath(emptiedCollections, path),
  );
  const transferredPaths = filterSet(affectedPaths, (path) => {
    if (holdsAllowedFields(allowedPaths, path)) return false;
    // The entry may own a map or list that becomes empty, but nothing inside it.
    const node = hasPath(emptiedCollections, path) ? nodeAt(entry.fields, path) : undefined;
    return (node !== undefined && isLeaf(node)) || !mayKeepPath(entry, path, input);
  });
  const keptPaths = filterSet(differenceSets(affectedPaths, transferredPaths), (path) =>
    hasPathOrAncestor(removed, path),
  );
  return { transferredPaths, keptPaths };
}

const NO_CO_OWNERS: CoOwners = {
  transfers: [],
  retainedPaths: [],
  collectionsToStopOwning: EMPTY_SET,
};

function mayKeepPath(
  entry: ManagerEntry,
  path: FieldPath,
  { id, rules, removed, object }: Removal,
): boolean {
  if (managerRoleOf(entry, rules) === "subresource" || isScaledByAutoscaler(entry)) return true;
  if (isAllowedByRule(entry, { id, path: formatPath(path), git: object?.git }, rules)) return true;
  // A controller keeps what it added, but not what Git had set and now drops.
  if (object === undefined || hasPath(removed, path)) return false;
  return inferAllowance(entry, path, { object, rules }) !== undefined;
}

/**
 * Whether the HorizontalPodAutoscaler controller, which KEDA also uses, set the replicas. If they
 * were transferred to Lockstep, the apply would reset them.
 */
function isScaledByAutoscaler({ manager, subresource }: ManagerEntry): boolean {
  return subresource === "scale" && manager === "kube-controller-manager";
}

/** Whether a map or list must remain, because an allowed manager owns something inside it. */
function holdsAllowedFields(allowedPaths: FieldSet, path: FieldPath): boolean {
  const node = path.at(-1)?.kind === "field" ? nodeAt(allowedPaths, path) : undefined;
  return node !== undefined && !isEmptySet(node.children);
}

function hasPathOrAncestor(set: FieldSet, path: FieldPath): boolean {
  return path.some((_, index) => hasPath(set, path.slice(0, index + 1)));
}

/** Whether the path is inside a removed list item that no allowed manager owns. */
function isRemovedWithItem(path: FieldPath, removed: FieldSet, kept: FieldSet): boolean {
  return path.some((element, index) => {
    const prefix = path.slice(0, index + 1);
    return element.kind === "key" && hasPath(removed, prefix) && !hasPath(kept, prefix);
  });
}
