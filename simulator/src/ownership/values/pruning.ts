import {
  differenceSets,
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
  intersectSets,
  isEmptySet,
  unionSets,
} from "../../../../src/core/drift/ownership/fields/field-set.ts";
import type { PathElement } from "../../../../src/core/drift/ownership/fields/path.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import type { Schema } from "../../schema/schema.ts";
import { ownedSet } from "./field-sets.ts";
import { fieldTypeOf, itemElement, typeValue } from "./typed-value.ts";

interface Ownership {
  /** The fields that the applier owned before this apply. */
  readonly last: FieldSet;
  /** The fields that the applier owns now. */
  readonly own: FieldSet;
  /** The fields of each other manager. */
  readonly others: readonly FieldSet[];
}

/**
 * Removes the fields that the applier no longer sets and that no other manager owns. A list item or
 * map key is removed whole, even with others' fields in it, unless another manager owns the item
 * itself. A declared struct field remains if others own something inside it. Unowned fields are
 * kept.
 */
export function pruneDropped(
  merged: JsonObject,
  { last, own, others }: Ownership,
  schema: Schema,
): JsonObject {
  if (isEmptySet(differenceSets(last, own))) return merged;
  const kept = others.reduce(unionSets, own);
  const all = membersOf(merged, schema);
  const lastNamed = nameDeclaredFields(last, schema);
  const without = membersOf(removePaths(merged, lastNamed, schema), schema);
  const gone = differenceSets(all, unionSets(without, nameDeclaredFields(kept, schema)));
  const withOthers = membersOf(removePaths(merged, gone, schema), schema);
  return removePaths(merged, intersectSets(differenceSets(all, withOthers), lastNamed), schema);
}

function membersOf(object: JsonObject, schema: Schema): FieldSet {
  return nameDeclaredFields(ownedSet(object, schema), schema);
}

/**
 * Adds each declared field above a member to the set. A struct is then pruned with its last field,
 * while map keys and list items are pruned only if they are owned themselves.
 */
function nameDeclaredFields(set: FieldSet, schema: Schema | undefined): FieldSet {
  if (set.nodes.size === 0) return EMPTY_SET;
  const nodes = new Map<string, FieldNode>();
  for (const [text, node] of set.nodes) {
    const isField = node.element.kind === "field" && schema !== undefined;
    const isDeclared = isField && schema.properties.has(node.element.name);
    nodes.set(text, {
      element: node.element,
      isMember: node.isMember || isDeclared,
      children: nameDeclaredFields(node.children, schemaBelow(schema, node.element)),
    });
  }
  return { nodes };
}

function schemaBelow(schema: Schema | undefined, element: PathElement): Schema | undefined {
  if (schema === undefined) return undefined;
  return element.kind === "field" ? fieldTypeOf(schema, element.name).schema : schema.items;
}

/** Removes the paths of a set from an object. An emptied list or map becomes null. */
export function removePaths(object: JsonObject, set: FieldSet, schema: Schema): JsonObject {
  const rest = removeBelow(object, set, schema);
  return isJsonObject(rest) ? rest : {};
}

function removeBelow(value: Json, set: FieldSet, schema: Schema | undefined): Json {
  if (set.nodes.size === 0) return value;
  const typed = typeValue(value, schema);
  switch (typed.kind) {
    case "leaf":
      return leafWithout(value);
    case "list":
      return orNull(
        typed.items.flatMap((item) => {
          const found = itemElement(item, typed.schema);
          const node = found.kind === "element" ? set.nodes.get(found.text) : undefined;
          if (node === undefined) return [item];
          return node.isMember ? [] : [removeBelow(item, node.children, typed.schema.items)];
        }),
      );
    case "map":
      return removeFields(typed.fields, set, typed.schema);
  }
}

function removeFields(fields: JsonObject, set: FieldSet, schema: Schema): Json {
  const kept = Object.entries(fields).flatMap(([name, value]): (readonly [string, Json])[] => {
    const node = set.nodes.get(`f:${name}`);
    if (node === undefined) return [[name, value]];
    if (node.isMember) return [];
    return [[name, removeBelow(value, node.children, fieldTypeOf(schema, name).schema)]];
  });
  return kept.length === 0 ? null : Object.fromEntries(kept);
}

/**
 * Removes paths below a leaf. A scalar is unchanged. An atomic value becomes null, because it
 * cannot be removed in part.
 */
function leafWithout(value: Json): Json {
  return typeof value === "object" ? null : value;
}

function orNull(items: readonly Json[]): Json {
  return items.length === 0 ? null : items;
}
