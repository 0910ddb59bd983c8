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
import { fieldTypeOf, itemElement, type TypedValue, typeValue } from "./typed-value.ts";

type ChangeKind = "added" | "modified" | "removed";

/** The paths at which two values differ. Added and removed containers are members too. */
export type Comparison = Readonly<Record<ChangeKind, FieldSet>>;

/** The changes to one value (`selfChanges`) and to its descendants. */
interface Difference extends Comparison {
  readonly own: readonly ChangeKind[];
}

/** A child element with its changes. */
interface Changed {
  readonly element: PathElement;
  readonly text: string;
  readonly difference: Difference;
}

const NOTHING = { added: EMPTY_SET, modified: EMPTY_SET, removed: EMPTY_SET };
const NO_FIELDS: JsonObject = {};
const SAME: Difference = { ...NOTHING, own: [] };
const MODIFIED: Difference = { ...NOTHING, own: ["modified"] };

/** Compares two objects of one type. Duplicate list items count as one atomic value. */
export function compareValues(live: JsonObject, next: JsonObject, schema: Schema): Comparison {
  const { added, modified, removed } = diffValues(live, next, schema);
  return { added, modified, removed };
}

function diffValues(
  live: Json | undefined,
  next: Json | undefined,
  schema: Schema | undefined,
): Difference {
  if (live === next) return SAME;
  if (live === undefined) return addedValue(next, schema);
  if (next === undefined) return removedValue(live, schema);
  const before = typeValue(live, schema);
  const after = typeValue(next, schema);
  if (hasNoChildren(before) && hasNoChildren(after)) {
    return isJsonEqual(live, next) ? SAME : MODIFIED;
  }
  const children = diffChildren(before, after);
  return before.kind === after.kind ? children : { ...children, own: ["modified"] };
}

/** A value without children is compared directly, so null differs from empty. */
function hasNoChildren(typed: TypedValue): boolean {
  if (typed.kind === "leaf") return true;
  return typed.kind === "list" ? typed.items.length === 0 : Object.keys(typed.fields).length === 0;
}

function addedValue(next: Json | undefined, schema: Schema | undefined): Difference {
  return next === undefined ? SAME : { ...NOTHING, added: everyPath(next, schema), own: ["added"] };
}

function removedValue(live: Json, schema: Schema | undefined): Difference {
  return { ...NOTHING, removed: everyPath(live, schema), own: ["removed"] };
}

function diffChildren(before: TypedValue, after: TypedValue): Difference {
  const isOfMaps = before.kind === "map" || after.kind === "map";
  return gather(isOfMaps ? diffFields(before, after) : diffItems(before, after));
}

function diffFields(before: TypedValue, after: TypedValue): readonly Changed[] {
  const live = before.kind === "map" ? before.fields : NO_FIELDS;
  const next = after.kind === "map" ? after.fields : NO_FIELDS;
  const schema = schemaOf(before) ?? schemaOf(after);
  if (schema === undefined) return [];
  const gone = Object.keys(live).filter((name) => !Object.hasOwn(next, name));
  return [...Object.keys(next), ...gone].flatMap((name) => {
    const [was, is] = [valueAt(live, name), valueAt(next, name)];
    if (was === is) return [];
    const difference = diffValues(was, is, fieldTypeOf(schema, name).schema);
    return difference === SAME
      ? []
      : [{ element: { kind: "field", name }, text: `f:${name}`, difference }];
  });
}

function schemaOf(typed: TypedValue): Schema | undefined {
  return typed.kind === "leaf" ? undefined : typed.schema;
}

interface ItemGroup {
  readonly element: PathElement;
  readonly live: Json[];
  readonly next: Json[];
}

function diffItems(before: TypedValue, after: TypedValue): readonly Changed[] {
  const live = before.kind === "list" ? before.items : [];
  const next = after.kind === "list" ? after.items : [];
  const list = schemaOf(before) ?? schemaOf(after);
  if (list === undefined || isJsonEqual(live, next)) return [];
  return [...groupItems({ live, next }, list)].map(([text, itemGroup]) => ({
    element: itemGroup.element,
    text,
    difference: diffItemGroup(itemGroup, list.items),
  }));
}

function groupItems(
  lists: { readonly live: readonly Json[]; readonly next: readonly Json[] },
  schema: Schema,
): ReadonlyMap<string, ItemGroup> {
  const groups = new Map<string, ItemGroup>();
  for (const side of ["live", "next"] as const) {
    for (const item of lists[side]) {
      const found = itemElement(item, schema);
      if (found.kind === "fault") continue;
      const group = groups.get(found.text) ?? { element: found.element, live: [], next: [] };
      group[side].push(item);
      groups.set(found.text, group);
    }
  }
  return groups;
}

function diffItemGroup({ live, next }: ItemGroup, items: Schema | undefined): Difference {
  if (live.length < 2 && next.length < 2) return diffValues(live[0], next[0], items);
  if (live.length > 1 && next.length > 1) return isJsonEqual(live, next) ? SAME : MODIFIED;
  // An item became duplicated or stopped being so. That counts as a removal plus an addition.
  const single =
    live.length > 1 ? diffValues(undefined, next[0], items) : diffValues(live[0], undefined, items);
  return { ...single, own: [...single.own, live.length > 1 ? "removed" : "added"] };
}

function gather(children: readonly Changed[]): Difference {
  if (children.every(({ difference }) => difference === SAME)) return SAME;
  return {
    own: [],
    added: gatherChanges(children, "added"),
    modified: gatherChanges(children, "modified"),
    removed: gatherChanges(children, "removed"),
  };
}

function gatherChanges(children: readonly Changed[], changeKind: ChangeKind): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const { element, text, difference } of children) {
    const isMember = difference.own.includes(changeKind);
    if (isMember || difference[changeKind].nodes.size > 0) {
      nodes.set(text, { element, isMember, children: difference[changeKind] });
    }
  }
  return nodes.size === 0 ? EMPTY_SET : { nodes };
}

/** All paths below a value, including containers. */
export function everyPath(value: Json, schema: Schema | undefined): FieldSet {
  const typed = typeValue(value, schema);
  if (typed.kind === "leaf") return EMPTY_SET;
  const nodes = new Map<string, FieldNode>();
  if (typed.kind === "map") {
    for (const [name, field] of Object.entries(typed.fields)) {
      const children = everyPath(field, fieldTypeOf(typed.schema, name).schema);
      nodes.set(`f:${name}`, { element: { kind: "field", name }, isMember: true, children });
    }
    return { nodes };
  }
  for (const item of typed.items) {
    const found = itemElement(item, typed.schema);
    if (found.kind === "fault") continue;
    // Duplicate items are ambiguous, so they have no child paths.
    const children = nodes.has(found.text) ? EMPTY_SET : everyPath(item, typed.schema.items);
    nodes.set(found.text, { element: found.element, isMember: true, children });
  }
  return { nodes };
}
