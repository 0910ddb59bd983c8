import {
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
} from "../../../../src/core/drift/ownership/fields/field-set.ts";
import type { PathElement } from "../../../../src/core/drift/ownership/fields/path.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import type { Schema } from "../../schema/schema.ts";
import { classifyValue, fieldTypeOf, itemElement, type TypedValue } from "./typed-value.ts";

type ChangeKind = "added" | "modified" | "removed";

/**
 * The paths at which two values differ. Each set also has the paths of added or removed lists and
 * maps themselves.
 */
export type Comparison = Readonly<Record<ChangeKind, FieldSet>>;

/** The changes to one value (`selfChanges`) and to its descendants. */
interface Difference extends Comparison {
  readonly selfChanges: readonly ChangeKind[];
}

/** A child element with its changes. */
interface ChildDifference {
  readonly element: PathElement;
  readonly key: string;
  readonly difference: Difference;
}

const NO_CHANGES = { added: EMPTY_SET, modified: EMPTY_SET, removed: EMPTY_SET };
const NO_FIELDS: JsonObject = {};
const UNCHANGED: Difference = { ...NO_CHANGES, selfChanges: [] };
const MODIFIED: Difference = { ...NO_CHANGES, selfChanges: ["modified"] };

/** Compares two objects of one type. List items that share a key count together as one atomic value. */
export function compareValues(live: JsonObject, next: JsonObject, schema: Schema): Comparison {
  const { added, modified, removed } = diffValues(live, next, schema);
  return { added, modified, removed };
}

function diffValues(
  live: Json | undefined,
  next: Json | undefined,
  schema: Schema | undefined,
): Difference {
  if (live === next) return UNCHANGED;
  if (live === undefined) return addedValue(next, schema);
  if (next === undefined) return removedValue(live, schema);
  const before = classifyValue(live, schema);
  const after = classifyValue(next, schema);
  if (hasNoChildren(before) && hasNoChildren(after)) {
    return isJsonEqual(live, next) ? UNCHANGED : MODIFIED;
  }
  const children = diffChildren(before, after);
  return before.kind === after.kind ? children : { ...children, selfChanges: ["modified"] };
}

/**
 * Whether a value is a leaf, or an empty or null list or map. Two such values are compared as plain
 * JSON, so null differs from empty.
 */
function hasNoChildren(typedValue: TypedValue): boolean {
  if (typedValue.kind === "leaf") return true;
  return typedValue.kind === "list"
    ? typedValue.items.length === 0
    : Object.keys(typedValue.fields).length === 0;
}

function addedValue(next: Json | undefined, schema: Schema | undefined): Difference {
  return next === undefined
    ? UNCHANGED
    : { ...NO_CHANGES, added: allPaths(next, schema), selfChanges: ["added"] };
}

function removedValue(live: Json, schema: Schema | undefined): Difference {
  return { ...NO_CHANGES, removed: allPaths(live, schema), selfChanges: ["removed"] };
}

function diffChildren(before: TypedValue, after: TypedValue): Difference {
  const comparesMaps = before.kind === "map" || after.kind === "map";
  return combineDifferences(comparesMaps ? diffFields(before, after) : diffItems(before, after));
}

function diffFields(before: TypedValue, after: TypedValue): readonly ChildDifference[] {
  const live = before.kind === "map" ? before.fields : NO_FIELDS;
  const next = after.kind === "map" ? after.fields : NO_FIELDS;
  const schema = schemaOf(before) ?? schemaOf(after);
  if (schema === undefined) return [];
  const removedNames = Object.keys(live).filter((name) => !Object.hasOwn(next, name));
  return [...Object.keys(next), ...removedNames].flatMap((name) => {
    const [oldValue, newValue] = [valueAt(live, name), valueAt(next, name)];
    if (oldValue === newValue) return [];
    const difference = diffValues(oldValue, newValue, fieldTypeOf(schema, name).schema);
    // `f:<name>` is the key of a named field, as in `fieldsV1`.
    return difference === UNCHANGED
      ? []
      : [{ element: { kind: "field", name }, key: `f:${name}`, difference }];
  });
}

function schemaOf(typedValue: TypedValue): Schema | undefined {
  return typedValue.kind === "leaf" ? undefined : typedValue.schema;
}

interface ItemGroup {
  readonly element: PathElement;
  readonly live: Json[];
  readonly next: Json[];
}

function diffItems(before: TypedValue, after: TypedValue): readonly ChildDifference[] {
  const live = before.kind === "list" ? before.items : [];
  const next = after.kind === "list" ? after.items : [];
  const listSchema = schemaOf(before) ?? schemaOf(after);
  if (listSchema === undefined || isJsonEqual(live, next)) return [];
  return [...groupItems({ live, next }, listSchema)].map(([key, itemGroup]) => ({
    element: itemGroup.element,
    key,
    difference: diffItemGroup(itemGroup, listSchema.items),
  }));
}

function groupItems(
  lists: { readonly live: readonly Json[]; readonly next: readonly Json[] },
  schema: Schema,
): ReadonlyMap<string, ItemGroup> {
  const groups = new Map<string, ItemGroup>();
  for (const side of ["live", "next"] as const) {
    for (const item of lists[side]) {
      const itemIdentity = itemElement(item, schema);
      if (itemIdentity.kind === "invalid") continue;
      const group = groups.get(itemIdentity.key) ?? {
        element: itemIdentity.element,
        live: [],
        next: [],
      };
      group[side].push(item);
      groups.set(itemIdentity.key, group);
    }
  }
  return groups;
}

function diffItemGroup({ live, next }: ItemGroup, itemSchema: Schema | undefined): Difference {
  if (live.length < 2 && next.length < 2) return diffValues(live[0], next[0], itemSchema);
  if (live.length > 1 && next.length > 1) return isJsonEqual(live, next) ? UNCHANGED : MODIFIED;
  // The key appears several times in one list, and at most once in the other. That counts as a removal
  // plus an addition.
  const singleItemDifference =
    live.length > 1
      ? diffValues(undefined, next[0], itemSchema)
      : diffValues(live[0], undefined, itemSchema);
  return {
    ...singleItemDifference,
    selfChanges: [...singleItemDifference.selfChanges, live.length > 1 ? "removed" : "added"],
  };
}

function combineDifferences(children: readonly ChildDifference[]): Difference {
  if (children.every(({ difference }) => difference === UNCHANGED)) return UNCHANGED;
  return {
    selfChanges: [],
    added: collectChanges(children, "added"),
    modified: collectChanges(children, "modified"),
    removed: collectChanges(children, "removed"),
  };
}

function collectChanges(children: readonly ChildDifference[], changeKind: ChangeKind): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const { element, key, difference } of children) {
    const isMember = difference.selfChanges.includes(changeKind);
    if (isMember || difference[changeKind].nodes.size > 0) {
      nodes.set(key, { element, isMember, children: difference[changeKind] });
    }
  }
  return nodes.size === 0 ? EMPTY_SET : { nodes };
}

/** All paths below a value, including those of lists and maps themselves. */
export function allPaths(value: Json, schema: Schema | undefined): FieldSet {
  const typedValue = classifyValue(value, schema);
  if (typedValue.kind === "leaf") return EMPTY_SET;
  const nodes = new Map<string, FieldNode>();
  if (typedValue.kind === "map") {
    for (const [name, field] of Object.entries(typedValue.fields)) {
      const children = allPaths(field, fieldTypeOf(typedValue.schema, name).schema);
      nodes.set(`f:${name}`, { element: { kind: "field", name }, isMember: true, children });
    }
    return { nodes };
  }
  for (const item of typedValue.items) {
    const itemIdentity = itemElement(item, typedValue.schema);
    if (itemIdentity.kind === "invalid") continue;
    // Items that share a key cannot be told apart, so no paths below them are recorded.
    const children = nodes.has(itemIdentity.key)
      ? EMPTY_SET
      : allPaths(item, typedValue.schema.items);
    nodes.set(itemIdentity.key, { element: itemIdentity.element, isMember: true, children });
  }
  return { nodes };
}
