import { canonicalText, isJsonList, type Json, type JsonObject } from "../model/object/json.ts";
import {
  type FieldNode,
  type FieldSet,
  isLeaf,
  sortedNodes,
} from "./ownership/fields/field-set.ts";
import type { ManagerEntry } from "./ownership/fields/manager-entry.ts";
import { formatPath } from "./ownership/fields/path.ts";
import { valueIn } from "./ownership/fields/resolution.ts";

/**
 * Serializes the values that a `managedFields` entry owns. The text changes if one of them is
 * changed or removed, or if list items are reordered.
 *
 * For a map or list with owned children, only its existence counts, so additions by other managers
 * have no effect.
 *
 * @returns A JSON list with one row for each owned path: `[path, "value", value]`,
 * `[path, "present"]` or `[path]`.
 */
export function serializeOwnedValues(live: JsonObject, entry: ManagerEntry): string {
  const rows: string[] = [];
  // `value` is the live value at `prefix`. It is passed down so that it is resolved only once.
  function addRows(value: Json | undefined, set: FieldSet, prefix: string): void {
    for (const node of nodesInLiveOrder(value, set)) {
      const path = prefix + formatPath([node.element]);
      const childValue = value === undefined ? undefined : valueIn(value, [node.element]);
      if (node.isMember) rows.push(`[${JSON.stringify(path)}${formatRowSuffix(childValue, node)}]`);
      if (!isLeaf(node)) addRows(childValue, node.children, path);
    }
  }
  addRows(live, entry.fields, "");
  return `[${rows.join(",")}]`;
}

/**
 * What follows a path in its row: a leaf's value, "present" for a map or list, or nothing if the
 * path is missing.
 */
function formatRowSuffix(childValue: Json | undefined, node: FieldNode): string {
  if (childValue === undefined) return "";
  return isLeaf(node) ? `,"value",${canonicalText(childValue)}` : `,"present"`;
}

/** Orders fields canonically, and list items as in the live list with missing items last. */
function nodesInLiveOrder(value: Json | undefined, set: FieldSet): readonly FieldNode[] {
  const nodes = sortedNodes(set);
  if (!isJsonList(value) || nodes.length < 2) return nodes;
  const positions = new Map(nodes.map((node) => [node, positionIn(value, node)]));
  return nodes.toSorted((a, b) => (positions.get(a) ?? 0) - (positions.get(b) ?? 0));
}

function positionIn(items: readonly Json[], node: FieldNode): number {
  const item = valueIn(items, [node.element]);
  const position = item === undefined ? -1 : items.indexOf(item);
  return position < 0 ? items.length : position;
}
