import { canonicalText, isJsonList, type Json, type JsonObject } from "../object/json.ts";
import {
  type FieldNode,
  type FieldSet,
  isLeaf,
  sortedNodes,
} from "../ownership/fields/field-set.ts";
import type { ManagerEntry } from "../ownership/fields/manager-entry.ts";
import { formatPath } from "../ownership/fields/path.ts";
import { resolvePath, valueIn } from "../ownership/fields/resolution.ts";

/**
 * Canonical text of the values at all paths of our entry; the caller digests it. Another digest later is a suspicion that
 * somebody changed, removed or reordered what is ours. A container with owned contents counts by existence only, so what
 * others add to it does not matter; list items count in the order in which they stand.
 */
export function ownedText(live: JsonObject, ownEntry: ManagerEntry): string {
  return canonicalText(linesOf(live, ownEntry.fields, ""));
}

/** @param here What stands at the prefix (text of `formatPath`): looked up once for all that is below it. */
function linesOf(here: Json | undefined, set: FieldSet, prefix: string): readonly Json[] {
  return nodesAsTheyStand(here, set).flatMap((node) => {
    const path = prefix + formatPath([node.element]);
    const found = here === undefined ? undefined : valueIn(here, [node.element]);
    const below = linesOf(found, node.children, path);
    return node.isMember ? [[path, ...stateOf(found, node)], ...below] : below;
  });
}

/** Empty for a path that is gone. */
function stateOf(found: Json | undefined, node: FieldNode): readonly Json[] {
  if (found === undefined) return [];
  return isLeaf(node) ? ["value", found] : ["present"];
}

/** Fields in canonical order; items of a list in the order of the live list, those that are gone last. */
function nodesAsTheyStand(here: Json | undefined, set: FieldSet): readonly FieldNode[] {
  const nodes = sortedNodes(set);
  if (!isJsonList(here)) return nodes;
  const places = new Map(nodes.map((node) => [node, placeIn(here, node)]));
  return nodes.toSorted((a, b) => (places.get(a) ?? 0) - (places.get(b) ?? 0));
}

function placeIn(items: readonly Json[], node: FieldNode): number {
  const item = resolvePath(items, [node.element]);
  const place = item.kind === "found" ? items.indexOf(item.value) : -1;
  return place < 0 ? items.length : place;
}
