import { isJsonList, type Json, type JsonObject } from "../../model/object/json.ts";
import { diffJson } from "./fields/diff.ts";
import {
  type FieldSet,
  fieldSetOf,
  filterSet,
  isEmptySet,
  isLeaf,
  nodeAt,
  sortedNodes,
  unionAll,
} from "./fields/field-set.ts";
import type { ManagerEntry } from "./fields/manager-entry.ts";
import { shapeAt, shapeOf } from "./fields/merge-shape.ts";
import { type FieldPath, formatPath } from "./fields/path.ts";
import { setsPath, valueIn } from "./fields/resolution.ts";

/**
 * The paths that Lockstep owns and the desired object no longer sets. An apply removes them unless
 * they have a co-owner.
 */
export function findRemovedPaths(owned: FieldSet, desired: JsonObject): FieldSet {
  return filterSet(owned, (path) => !setsPath(desired, path));
}

/**
 * The maps and lists that hold Lockstep's fields but are no longer in the desired object. If
 * another manager owns such a map, the apply would leave it as an empty map, or as a null that a
 * CRD schema rejects.
 */
export function findEmptiedCollections(owned: FieldSet, desired: JsonObject): FieldSet {
  return fieldSetOf(collectionPathsOf(owned, []).filter((path) => !setsPath(desired, path)));
}

function collectionPathsOf(set: FieldSet, prefix: FieldPath): readonly FieldPath[] {
  return sortedNodes(set).flatMap((node) => {
    const path = [...prefix, node.element];
    if (isEmptySet(node.children)) return [];
    // A list item is owned like a single value, so it does not count as a collection.
    const collectionPath = node.element.kind === "field" ? [path] : [];
    return [...collectionPath, ...collectionPathsOf(node.children, path)];
  });
}

/**
 * Whether the path is in a section, such as `spec.backup`, that a commit removes as a whole. A
 * controller's defaults there must be removed too, or the feature would stay enabled. Top-level
 * fields and anything in `metadata` are not sections.
 */
export function isInDroppedSection(
  path: FieldPath,
  before: JsonObject,
  after: JsonObject,
): boolean {
  if (formatPath(path.slice(0, 1)) === "/metadata") return false;
  return path.some((_, length) => {
    const section = path.slice(0, length);
    return length > 1 && valueIn(before, section) !== undefined && !setsPath(after, section);
  });
}

/**
 * The paths of the last applied object that any manager owns. Lockstep's entry may lack some,
 * because a manager that changes a value and changes it back becomes its only owner. Writes through
 * `scale` are excluded, because Lockstep does not manage replicas that Git omits.
 *
 * @param isExempt Whether a path must never be transferred from its owner.
 */
export function findOwnedAppliedPaths(
  entries: readonly ManagerEntry[],
  applied: JsonObject,
  isExempt: (path: FieldPath) => boolean,
): FieldSet {
  const mainResourceEntries = entries.filter(({ subresource }) => subresource === "");
  return unionAll(
    mainResourceEntries.map(({ fields }) =>
      filterSet(fields, (path) => valueIn(applied, path) !== undefined && !isExempt(path)),
    ),
  );
}

/** The live fields that a commit removes and that no manager owns. An apply alone would leave them. */
export function findOwnerlessDroppedPaths(
  entries: readonly ManagerEntry[],
  { before, after, live }: Readonly<Record<"before" | "after" | "live", JsonObject>>,
): FieldSet {
  const fieldSets = entries.map(({ fields }) => fields);
  const owned = unionAll(fieldSets);
  const shape = shapeOf(fieldSets);
  function findDropped(base: FieldPath, old: Json | undefined, rest: Json): readonly FieldPath[] {
    return diffJson(old, rest, shapeAt(shape, base)).flatMap((each) => {
      if (each.after !== undefined) return [];
      const path = [...base, ...each.path];
      const node = nodeAt(owned, path);
      if (node === undefined) return [path];
      // Someone owns only some members of this map or list.
      return isLeaf(node) ? [] : findDropped(path, each.before, isJsonList(each.before) ? [] : {});
    });
  }
  return fieldSetOf(
    findDropped([], before, after).filter((path) => valueIn(live, path) !== undefined),
  );
}
