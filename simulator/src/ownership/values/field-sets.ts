import {
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
  isEmptySet,
} from "../../../../src/core/drift/ownership/fields/field-set.ts";
import {
  type FieldPath,
  type PathElement,
  sortedKeys,
} from "../../../../src/core/drift/ownership/fields/path.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import type { Schema } from "../../schema/schema.ts";
import { classifyValue, fieldTypeOf, isUntyped, itemElement } from "./typed-value.ts";

/**
 * The paths that an applied configuration owns: leaves, list items, map keys, and empty maps or nulls.
 * If several list items share a key, it owns the item's path but none below it.
 */
export function toFieldSet(value: Json, schema: Schema | undefined): FieldSet {
  const typedValue = classifyValue(value, schema);
  switch (typedValue.kind) {
    case "leaf":
      return EMPTY_SET;
    case "list":
      return fieldSetOfList(typedValue.items, typedValue.schema);
    case "map":
      return fieldSetOfMap(typedValue.fields, typedValue.schema);
  }
}

function fieldSetOfMap(fields: JsonObject, schema: Schema): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const [name, value] of Object.entries(fields)) {
    const type = fieldTypeOf(schema, name);
    const isLeaf = classifyValue(value, type.schema).kind === "leaf";
    const isMember = isLeaf || !type.isDeclared || isNullOrEmpty(value);
    const children = isLeaf ? EMPTY_SET : toFieldSet(value, type.schema);
    // Skip a field that is not owned itself and has nothing owned below it, such as an empty list.
    if (!isMember && isEmptySet(children)) continue;
    // `f:<name>` is the key of a named field, as in `fieldsV1`.
    nodes.set(`f:${name}`, { element: { kind: "field", name }, isMember, children });
  }
  return nodes.size === 0 ? EMPTY_SET : { nodes };
}

function fieldSetOfList(items: readonly Json[], listSchema: Schema): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const item of items) {
    const itemIdentity = itemElement(item, listSchema);
    if (itemIdentity.kind === "invalid") continue;
    const children = nodes.has(itemIdentity.key) ? EMPTY_SET : toFieldSet(item, listSchema.items);
    nodes.set(itemIdentity.key, { element: itemIdentity.element, isMember: true, children });
  }
  return { nodes };
}

function isNullOrEmpty(value: Json): boolean {
  return value === null || (isJsonObject(value) && Object.keys(value).length === 0);
}

/**
 * Replaces the paths inside an atomic list or map by the path of that list or map. Such paths exist if a
 * CRD made the value atomic after managers already owned fields in it.
 */
export function collapseAtomicPaths(set: FieldSet, schema: Schema): FieldSet {
  let isChanged = false;
  const nodes = new Map<string, FieldNode>();
  for (const [key, node] of set.nodes) {
    const collapsed = collapseAtomicNode(node, childSchema(schema, node));
    isChanged ||= collapsed !== node;
    nodes.set(key, collapsed);
  }
  return isChanged ? { nodes } : set;
}

function collapseAtomicNode(node: FieldNode, schema: Schema | undefined): FieldNode {
  if (schema === undefined || node.children.nodes.size === 0) return node;
  if (isAtomicType(schema)) return { element: node.element, isMember: true, children: EMPTY_SET };
  const children = collapseAtomicPaths(node.children, schema);
  return children === node.children ? node : { ...node, children };
}

function isAtomicType(schema: Schema): boolean {
  if (schema.type === "array") return schema.listType === "atomic";
  return schema.type === "object" && schema.isAtomic;
}

function childSchema(schema: Schema, { element }: FieldNode): Schema | undefined {
  if (isUntyped(schema)) return undefined;
  return element.kind === "field" ? fieldTypeOf(schema, element.name).schema : schema.items;
}

/** Removes from `set` each path that is in `excluded`, and all paths below it. */
export function excludePaths(set: FieldSet, excluded: FieldSet): FieldSet {
  if (isEmptySet(excluded)) return set;
  const nodes = new Map<string, FieldNode>();
  for (const [key, node] of set.nodes) {
    const excludedNode = excluded.nodes.get(key);
    if (excludedNode === undefined) {
      nodes.set(key, node);
      continue;
    }
    if (excludedNode.isMember) continue;
    const children = excludePaths(node.children, excludedNode.children);
    if (node.isMember || !isEmptySet(children)) nodes.set(key, { ...node, children });
  }
  return { nodes };
}

/** A path of named fields, from the root. */
export function fieldPathOf(...names: readonly string[]): FieldPath {
  return names.map((name) => ({ kind: "field", name }));
}

/** A path as the server writes it in messages: `.spec.containers[name="web"].image`. */
export function formatFieldPath(path: FieldPath): string {
  return path.map(formatElement).join("");
}

function formatElement(element: PathElement): string {
  switch (element.kind) {
    case "field":
      return `.${element.name}`;
    case "key": {
      const keys = sortedKeys(element.keys).map(
        ([name, value]) => `${name}=${JSON.stringify(value)}`,
      );
      return `[${keys.join(",")}]`;
    }
    case "value":
      return `[=${JSON.stringify(element.value)}]`;
    case "index":
      return `[${element.index}]`;
  }
}
