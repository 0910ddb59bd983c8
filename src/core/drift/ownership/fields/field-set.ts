import { compareElements, elementKey, type FieldPath, type PathElement } from "./path.ts";

/** A node in the tree of a `FieldSet`. */
export interface FieldNode {
  readonly element: PathElement;
  /**
   * The path to this node is itself in the set, whether or not it has children. This is `.` in
   * FieldsV1.
   */
  readonly isMember: boolean;
  readonly children: FieldSet;
}

/**
 * An immutable set of field paths, stored as a tree like FieldsV1. A node that is not a member (see
 * `isMember`) always has children.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export interface FieldSet {
  /** The nodes of one level, by `elementKey`. */
  readonly nodes: ReadonlyMap<string, FieldNode>;
}

export const EMPTY_SET: FieldSet = { nodes: new Map() };

/**
 * Builds the set of these paths. The empty path is never a member.
 * @param depth The length of the common prefix to skip, used in recursion.
 */
export function fieldSetOf(paths: readonly FieldPath[], depth = 0): FieldSet {
  const longerPaths = paths.filter((path) => path.length > depth);
  if (longerPaths.length === 0) return EMPTY_SET;
  const groups = Map.groupBy(longerPaths, (path) => elementKeyAt(path, depth));
  const nodes = new Map<string, FieldNode>();
  for (const [key, group] of groups) {
    const element = group[0]?.[depth];
    if (element === undefined) continue;
    const isMember = group.some((path) => path.length === depth + 1);
    nodes.set(key, { element, isMember, children: fieldSetOf(group, depth + 1) });
  }
  return { nodes };
}

function elementKeyAt(path: FieldPath, depth: number): string {
  const element = path[depth];
  return element === undefined ? "" : elementKey(element);
}

export function isEmptySet(set: FieldSet): boolean {
  return set.nodes.size === 0;
}

export function unionSets(a: FieldSet, b: FieldSet): FieldSet {
  if (isEmptySet(a)) return b;
  if (isEmptySet(b)) return a;
  const nodes = new Map(a.nodes);
  for (const [key, node] of b.nodes) {
    const other = nodes.get(key);
    nodes.set(key, other === undefined ? node : unionNodes(other, node));
  }
  return { nodes };
}

/**
 * The union of many sets. It merges halves, because a fold would be quadratic for thousands of
 * managers.
 */
export function unionAll(sets: readonly FieldSet[]): FieldSet {
  const [first = EMPTY_SET] = sets;
  if (sets.length < 2) return first;
  const half = Math.ceil(sets.length / 2);
  return unionSets(unionAll(sets.slice(0, half)), unionAll(sets.slice(half)));
}

/**
 * The members of `a` that are not in `b`. Removing the path of a map or list does not remove its
 * children.
 */
export function differenceSets(a: FieldSet, b: FieldSet): FieldSet {
  if (isEmptySet(a) || isEmptySet(b)) return a;
  return mapNodes(a, (node, key) => {
    const other = b.nodes.get(key);
    if (other === undefined) return node;
    return {
      element: node.element,
      isMember: node.isMember && !other.isMember,
      children: differenceSets(node.children, other.children),
    };
  });
}

export function intersectSets(a: FieldSet, b: FieldSet): FieldSet {
  return mapNodes(a, (node, key) => {
    const other = b.nodes.get(key);
    if (other === undefined) return undefined;
    return {
      element: node.element,
      isMember: node.isMember && other.isMember,
      children: intersectSets(node.children, other.children),
    };
  });
}

/** Whether the path itself is a member. */
export function hasPath(set: FieldSet, path: FieldPath): boolean {
  return nodeAt(set, path)?.isMember ?? false;
}

/** The node at `path`, whether or not it is a member. */
export function nodeAt(set: FieldSet, path: FieldPath): FieldNode | undefined {
  let children = set;
  let found: FieldNode | undefined;
  for (const element of path) {
    found = children.nodes.get(elementKey(element));
    if (found === undefined) return undefined;
    children = found.children;
  }
  return found;
}

/** Every member path in canonical order, a parent before its children. */
export function pathsOf(set: FieldSet): readonly FieldPath[] {
  return collectPaths(set, [], (node) => node.isMember);
}

/** Every member path without children, in canonical order. */
export function leavesOf(set: FieldSet): readonly FieldPath[] {
  return collectPaths(set, [], (node) => isLeaf(node));
}

/**
 * Whether a node is a member without children: a scalar, an atomic value, or a map or list with no
 * contents in this set.
 */
export function isLeaf(node: FieldNode): boolean {
  return node.isMember && isEmptySet(node.children);
}

/** The nodes of one level in canonical order. */
export function sortedNodes(set: FieldSet): readonly FieldNode[] {
  const nodes = [...set.nodes.values()];
  if (nodes.length < 2) return nodes;
  return nodes.toSorted((a, b) => compareElements(a.element, b.element));
}

export function filterSet(
  set: FieldSet,
  keep: (path: FieldPath) => boolean,
  prefix: FieldPath = [],
): FieldSet {
  return mapNodes(set, (node) => {
    const path = [...prefix, node.element];
    return {
      element: node.element,
      isMember: node.isMember && keep(path),
      children: filterSet(node.children, keep, path),
    };
  });
}

function collectPaths(
  set: FieldSet,
  prefix: FieldPath,
  isSelected: (node: FieldNode) => boolean,
): readonly FieldPath[] {
  return sortedNodes(set).flatMap((node) => {
    const path = [...prefix, node.element];
    const childPaths = collectPaths(node.children, path, isSelected);
    return isSelected(node) ? [path, ...childPaths] : childPaths;
  });
}

/** Merges two nodes for the same element. */
export function unionNodes(a: FieldNode, b: FieldNode): FieldNode {
  return {
    element: a.element,
    isMember: a.isMember || b.isMember,
    children: unionSets(a.children, b.children),
  };
}

/** Maps each node of `set`, and drops those that become empty. */
export function mapNodes(
  set: FieldSet,
  change: (node: FieldNode, key: string) => FieldNode | undefined,
): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const [key, node] of set.nodes) {
    const changed = change(node, key);
    if (changed !== undefined && (changed.isMember || !isEmptySet(changed.children))) {
      nodes.set(key, changed);
    }
  }
  return nodes.size === 0 ? EMPTY_SET : { nodes };
}

/**
 * Whether a set owns the path itself, an atomic ancestor of it, or something below it.
 *
 * @param allOwned The paths of all managers. An ancestor with children in any set is not atomic,
 * even if it is a leaf in `set`. That happens when a manager's last key in a map is removed.
 */
export function ownsPath(set: FieldSet, path: FieldPath, allOwned: FieldSet): boolean {
  if (nodeAt(set, path) !== undefined) return true;
  return path.some((_, index) => {
    const ancestor = path.slice(0, index);
    const ancestorNode = nodeAt(set, ancestor);
    const ancestorInAll = nodeAt(allOwned, ancestor);
    return (
      ancestorNode !== undefined &&
      isLeaf(ancestorNode) &&
      (ancestorInAll === undefined || isLeaf(ancestorInAll))
    );
  });
}
