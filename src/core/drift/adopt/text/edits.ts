import { isCollection, isMap, isNode, isSeq } from "yaml";
import { isJsonObject, type Json, type PathSegment, valueAt } from "../../../model/object/json.ts";
import type { EditableText } from "./document.ts";
import { addMember, removeMemberOrItem, removeOnlyInFlow, reorderItems } from "./members.ts";
import { type NodeInParent, type TracedNode, traceNode } from "./nodes.ts";
import { overrideAlias, replaceNode } from "./replacement.ts";
import { type ValueChange, withChange } from "./text-change.ts";
import type { Splice } from "./text-lines.ts";

/**
 * `merged`: the key comes from a YAML merge (`<<`). `tagged`: a tag such as `!!str` fixes the type.
 */
type EditFailure = "merged" | "no-safe-edit" | "not-in-file" | "tagged";

/**
 * The smallest text replacements (splices) for one change to a document, or the reason why it is not
 * possible. An empty list also means that it is not possible.
 */
export function findSplices(
  editable: EditableText,
  documentIndex: number,
  change: ValueChange,
): SplicesOrFailure {
  const { root, value = null } = editable.documents[documentIndex] ?? {};
  const traced = traceNode(root, change.steps);
  if (traced.kind === "node") return changeNode(traced, change, editable);
  if (traced.kind === "missing" && !("value" in change)) return "not-in-file";
  const newValue = valueAt(withChange(value, change), ...change.steps.slice(0, traced.depth));
  return changeBelow(traced, change.steps[traced.depth] ?? "", newValue, editable);
}

type SplicesOrFailure = readonly Splice[] | EditFailure;

function changeNode(
  traced: TracedNode,
  change: ValueChange,
  editable: EditableText,
): SplicesOrFailure {
  const { node, parent, index } = traced;
  switch (change.kind) {
    case "set":
      return isNode(node) && node.tag !== undefined
        ? "tagged"
        : replaceNode(traced, change.value, editable);
    case "insert":
      return isSeq(parent?.node) ? addMember(parent.node, change, editable, index) : [];
    case "reorder":
      return isSeq(node) ? reorderItems(node, change.order, editable) : [];
    case "remove":
      return parent === undefined ? [] : removeMember(parent, index, editable);
  }
}

/** Removes a member from a map or list. An emptied one is written as `{}` or `[]`. */
function removeMember(
  parent: NodeInParent,
  index: number,
  editable: EditableText,
): readonly Splice[] {
  const { node } = parent;
  if (!isCollection(node)) return [];
  if (node.items.length > 1) return removeMemberOrItem(node, index, editable);
  return removeOnlyInFlow(node, editable) ?? replaceNode(parent, isMap(node) ? {} : [], editable);
}

/** Gives a node its new value, which differs at `step`, although the node itself has no such member. */
function changeBelow(
  traced: TracedNode,
  step: PathSegment,
  newValue: Json | undefined,
  editable: EditableText,
): SplicesOrFailure {
  const { kind, node } = traced;
  const key = isJsonObject(newValue) && typeof step === "string" ? step : undefined;
  const value = valueAt(newValue, step);
  if (newValue === undefined || (kind === "merged" && key === undefined)) return [];
  if (value === undefined) {
    return kind === "merged" ? "merged" : replaceNode(traced, newValue, editable);
  }
  // The anchor stays as it is: the alias becomes a map with `<<: *alias` and one overriding key.
  if (kind === "alias" && key !== undefined) return overrideAlias(traced, { key, value }, editable);
  // A key in the map itself takes precedence over a merged one.
  return isCollection(node) && node.items.length > 0
    ? addMember(node, { key, value }, editable)
    : replaceNode(traced, newValue, editable);
}

/**
 * The splices for several changes to one document. Returns `undefined` if one change fails or the
 * splices overlap.
 */
export function findDisjointSplices(
  editable: EditableText,
  documentIndex: number,
  changes: readonly ValueChange[],
): readonly Splice[] | undefined {
  const results = changes.map((change) => findSplices(editable, documentIndex, change));
  if (results.some((splices) => typeof splices === "string" || splices.length === 0)) {
    return undefined;
  }
  const sorted = results
    .flatMap((splices) => (typeof splices === "string" ? [] : splices))
    .toSorted((a, b) => a.start - b.start);
  const isDisjoint = sorted.every(({ start }, index) => start >= (sorted[index - 1]?.end ?? 0));
  return isDisjoint ? sorted : undefined;
}
