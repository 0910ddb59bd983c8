import { type FieldNode, type FieldSet, isLeaf } from "./field-set.ts";
import type { FieldPath } from "./path.ts";

/**
 * How the API server merges one part of an object. It is inferred from the managers' field sets,
 * because Lockstep has no schema. All items of a list share one shape.
 */
export interface MergeShape {
  /** The value is only ever owned whole: a scalar, or an atomic list or map. */
  readonly isAtomic: boolean;
  /** The merge keys of a keyed list; `undefined` when no manager owns an item of it. */
  readonly keyNames: readonly string[] | undefined;
  /** A list of unique scalars (`x-kubernetes-list-type: set`), such as `finalizers`. */
  readonly isSetList: boolean;
  readonly fields: ReadonlyMap<string, MergeShape>;
  readonly item: MergeShape | undefined;
}

/** The shape at a path, or `undefined` if no manager's set reveals it. */
export function shapeAt(shape: MergeShape, path: FieldPath): MergeShape | undefined {
  let current: MergeShape | undefined = shape;
  for (const element of path) {
    current = element.kind === "field" ? current?.fields.get(element.name) : current?.item;
  }
  return current;
}

/** Infers the shape of an object from the field sets of all its managers. */
export function shapeOf(sets: readonly FieldSet[]): MergeShape {
  const fields = new Map<string, FieldNode[]>();
  const items: FieldNode[] = [];
  let keyNames: readonly string[] | undefined;
  let isSetList = false;
  for (const node of sets.flatMap(({ nodes }) => [...nodes.values()])) {
    if (node.element.kind === "field") fields.getOrInsert(node.element.name, []).push(node);
    if (node.element.kind === "key") {
      keyNames ??= [...node.element.keys.keys()];
      items.push(node);
    }
    if (node.element.kind === "value") isSetList = true;
  }
  return {
    isAtomic: false,
    keyNames,
    isSetList,
    fields: new Map([...fields].map(([name, nodes]) => [name, shapeOfNodes(nodes)])),
    item: items.length === 0 ? undefined : shapeOfNodes(items),
  };
}

/** The shape of every leaf. One instance is shared, because most nodes are leaves. */
const LEAF: MergeShape = { ...shapeOf([]), isAtomic: true };

function shapeOfNodes(nodes: readonly FieldNode[]): MergeShape {
  return nodes.every(isLeaf) ? LEAF : shapeOf(nodes.map((node) => node.children));
}
