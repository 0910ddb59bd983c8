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
import { toFieldSet } from "./field-sets.ts";
import { classifyValue, fieldTypeOf, itemElement } from "./typed-value.ts";

interface Ownership {
  /** The fields that the applier owned before this apply. */
  readonly previousFields: FieldSet;
  /** The fields that the applier owns now. */
  readonly applierFields: FieldSet;
  /** The fields of each other manager. */
  readonly otherFieldSets: readonly FieldSet[];
}

/**
 * Removes the fields that the applying manager no longer sets and that no other manager owns. A list
 * item or map key is removed whole, even if other managers own fields in it, unless another manager owns
 * the item itself. A declared struct field remains if another manager owns something inside it. Fields
 * that no manager owned before this apply are kept.
 */
export function pruneDroppedFields(
  merged: JsonObject,
  { previousFields, applierFields, otherFieldSets }: Ownership,
  schema: Schema,
): JsonObject {
  if (isEmptySet(differenceSets(previousFields, applierFields))) return merged;
  const keptFields = otherFieldSets.reduce(unionSets, applierFields);
  const allPaths = pathsOf(merged, schema);
  const previouslyOwnedPaths = withAncestorStructFields(previousFields, schema);
  // Take out everything that the applier owned. What disappears is removable, unless a manager
  // still owns it.
  const pathsAfterRemoval = pathsOf(removePaths(merged, previouslyOwnedPaths, schema), schema);
  const removablePaths = differenceSets(
    allPaths,
    unionSets(pathsAfterRemoval, withAncestorStructFields(keptFields, schema)),
  );
  // Removing a path also removes the paths below it. Of all those, prune only what the applier
  // owned.
  const survivingPaths = pathsOf(removePaths(merged, removablePaths, schema), schema);
  return removePaths(
    merged,
    intersectSets(differenceSets(allPaths, survivingPaths), previouslyOwnedPaths),
    schema,
  );
}

function pathsOf(object: JsonObject, schema: Schema): FieldSet {
  return withAncestorStructFields(toFieldSet(object, schema), schema);
}

/**
 * Adds to the set each struct field that is an ancestor of one of its paths. A struct is then
 * pruned with its last field, while map keys and list items are pruned only if they are owned
 * themselves.
 */
function withAncestorStructFields(set: FieldSet, schema: Schema | undefined): FieldSet {
  if (set.nodes.size === 0) return EMPTY_SET;
  const nodes = new Map<string, FieldNode>();
  for (const [key, node] of set.nodes) {
    const isField = node.element.kind === "field" && schema !== undefined;
    const isDeclared = isField && schema.properties.has(node.element.name);
    nodes.set(key, {
      element: node.element,
      isMember: node.isMember || isDeclared,
      children: withAncestorStructFields(node.children, childSchema(schema, node.element)),
    });
  }
  return { nodes };
}

function childSchema(schema: Schema | undefined, element: PathElement): Schema | undefined {
  if (schema === undefined) return undefined;
  return element.kind === "field" ? fieldTypeOf(schema, element.name).schema : schema.items;
}

/** Removes the paths of a set from an object. An emptied list or map becomes null. */
export function removePaths(object: JsonObject, set: FieldSet, schema: Schema): JsonObject {
  const pruned = removeChildPaths(object, set, schema);
  return isJsonObject(pruned) ? pruned : {};
}

function removeChildPaths(value: Json, set: FieldSet, schema: Schema | undefined): Json {
  if (set.nodes.size === 0) return value;
  const typedValue = classifyValue(value, schema);
  switch (typedValue.kind) {
    case "leaf":
      return pruneLeaf(value);
    case "list":
      return nullIfEmpty(
        typedValue.items.flatMap((item) => {
          const itemIdentity = itemElement(item, typedValue.schema);
          const node =
            itemIdentity.kind === "element" ? set.nodes.get(itemIdentity.key) : undefined;
          if (node === undefined) return [item];
          return node.isMember
            ? []
            : [removeChildPaths(item, node.children, typedValue.schema.items)];
        }),
      );
    case "map":
      return removeFields(typedValue.fields, set, typedValue.schema);
  }
}

function removeFields(fields: JsonObject, set: FieldSet, schema: Schema): Json {
  const keptFields = Object.entries(fields).flatMap(
    ([name, value]): (readonly [string, Json])[] => {
      // `f:<name>` is the key of a named field, as in `fieldsV1`.
      const node = set.nodes.get(`f:${name}`);
      if (node === undefined) return [[name, value]];
      if (node.isMember) return [];
      return [[name, removeChildPaths(value, node.children, fieldTypeOf(schema, name).schema)]];
    },
  );
  return keptFields.length === 0 ? null : Object.fromEntries(keptFields);
}

/**
 * Removes paths below a leaf. A scalar is unchanged. An atomic value becomes null, because it
 * cannot be removed in part.
 */
function pruneLeaf(value: Json): Json {
  return typeof value === "object" ? null : value;
}

function nullIfEmpty(items: readonly Json[]): Json {
  return items.length === 0 ? null : items;
}
