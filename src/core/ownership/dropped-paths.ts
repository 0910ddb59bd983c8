import type { JsonObject } from "../object/json.ts";
import {
  type FieldSet,
  fieldSetOf,
  filterSet,
  isEmptySet,
  sortedNodes,
  unionAll,
} from "./fields/field-set.ts";
import type { ManagerEntry } from "./fields/manager-entry.ts";
import { type FieldPath, formatPath } from "./fields/path.ts";
import { resolvePath, setsPath } from "./fields/resolution.ts";

/** The paths that we own and an intent no longer sets: what its apply takes away, unless somebody else owns them too. */
export function findRemovedPaths(owned: FieldSet, intent: JsonObject): FieldSet {
  return filterSet(owned, (path) => !setsPath(intent, path));
}

/**
 * The maps and lists of which we own contents and which an intent no longer sets at all. Whoever owns such a place itself
 * would keep it without contents: as an empty map, or as a null that the schema of a custom resource refuses.
 */
export function findHusks(owned: FieldSet, intent: JsonObject): FieldSet {
  return fieldSetOf(containersOf(owned, []).filter((path) => !setsPath(intent, path)));
}

function containersOf(set: FieldSet, prefix: FieldPath): readonly FieldPath[] {
  return sortedNodes(set).flatMap((node) => {
    const path = [...prefix, node.element];
    if (isEmptySet(node.children)) return [];
    // An item of a list is owned or not like a value.
    const own = node.element.kind === "field" ? [path] : [];
    return [...own, ...containersOf(node.children, path)];
  });
}

/**
 * Whether the path lies in a section, such as `spec.backup`, that a commit removes as a whole. A controller's defaults
 * would otherwise keep the section, and the feature that it turns on, alive.
 */
export function isInDroppedSection(
  path: FieldPath,
  before: JsonObject,
  after: JsonObject,
): boolean {
  if (formatPath(path.slice(0, 1)) === "/metadata") return false;
  return path.some((_, length) => {
    const section = path.slice(0, length);
    return length > 1 && resolvePath(before, section).kind === "found" && !setsPath(after, section);
  });
}

/**
 * The paths of the last applied intent that others own, be it alone: somebody changed a value and changed it back, and we own nothing
 * there. What came through `scale` is somebody else's once Git leaves it out.
 *
 * @param isLeftAlone Of a path that is never taken from anybody.
 */
export function findTakenPaths(
  entries: readonly ManagerEntry[],
  intent: JsonObject,
  isLeftAlone: (path: FieldPath) => boolean,
): FieldSet {
  const others = entries.filter(({ subresource }) => subresource === "");
  return unionAll(
    others.map(({ fields }) =>
      filterSet(fields, (path) => resolvePath(intent, path).kind === "found" && !isLeftAlone(path)),
    ),
  );
}
