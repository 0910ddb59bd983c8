import { isMap, isSeq, type YAMLMap, type YAMLSeq } from "yaml";
import { isJsonObject, valueAt } from "../../../model/object/json.ts";
import type { EditableDocument, EditableText } from "./document.ts";
import {
  addItem,
  addMember,
  removeMemberOrItem,
  removeOnlyInFlow,
  reorderItems,
} from "./members.ts";
import { hasTag, indexOfKey, type TracedNode, traceNode } from "./nodes.ts";
import { overrideAlias, replaceNode } from "./replacement.ts";
import { type ValueChange, withChange } from "./text-change.ts";
import { applySplices, type Splice } from "./text-lines.ts";

/**
 * `merged`: the key comes from a YAML merge (`<<`). `tagged`: a tag such as `!!str` fixes the type.
 */
type EditFailure = "merged" | "no-safe-edit" | "not-in-file" | "tagged";

/** Applies one change to a document by replacing as little text as possible. */
export function editText(
  editable: EditableText,
  document: EditableDocument,
  change: ValueChange,
): { readonly text: string } | EditFailure {
  const splices = findSplices(editable, document, change);
  if (typeof splices === "string") return splices;
  return splices.length === 0 ? "no-safe-edit" : { text: applySplices(editable.text, splices) };
}

/**
 * The text replacements (splices) for one change, or the reason why it is not possible. An empty
 * list also means that it is not possible.
 */
function findSplices(
  editable: EditableText,
  document: EditableDocument,
  change: ValueChange,
): SplicesOrFailure {
  const request = { editable, document, change };
  const traced = traceNode(document.root, change.steps);
  switch (traced.kind) {
    case "node":
      return changeNode(traced, request);
    case "missing":
      return changeMissing(traced, request);
    case "alias":
      return changeAliased(traced, request);
    case "merged":
      return changeMerged(traced, request);
  }
}

interface EditRequest {
  readonly editable: EditableText;
  readonly document: EditableDocument;
  readonly change: ValueChange;
}

type SplicesOrFailure = readonly Splice[] | EditFailure;

function changeNode(
  traced: Extract<TracedNode, { kind: "node" }>,
  request: EditRequest,
): SplicesOrFailure {
  const { editable, change } = request;
  switch (change.kind) {
    case "set":
      return hasTag(traced.node) ? "tagged" : replaceNode(traced, change.value, editable);
    case "insert":
      return changeParent(request, (parent, index) =>
        isSeq(parent) ? addItem(parent, { index, value: change.value }, editable) : [],
      );
    case "reorder":
      return isSeq(traced.node) ? reorderItems(traced.node, change.order, editable) : [];
    case "remove":
      return changeParent(request, (parent, index) => removeMemberOrItem(parent, index, editable));
  }
}

/** Edits the map or list that contains the node. An emptied parent is written as `{}` or `[]`. */
function changeParent(
  { editable, document, change }: EditRequest,
  editMember: (parent: YAMLMap | YAMLSeq, index: number) => readonly Splice[],
): readonly Splice[] {
  const traced = traceNode(document.root, change.steps.slice(0, -1));
  const { node } = traced;
  if (traced.kind !== "node" || !(isMap(node) || isSeq(node))) return [];
  if (change.kind === "remove" && node.items.length === 1) {
    return removeOnlyInFlow(node, editable) ?? replaceNode(traced, isMap(node) ? {} : [], editable);
  }
  const step = change.steps.at(-1) ?? "";
  const index = isMap(node) ? indexOfKey(node, step) : Number(step);
  return index >= 0 ? editMember(node, index) : [];
}

/** Creates the missing part of the path. */
function changeMissing(
  traced: Extract<TracedNode, { kind: "missing" }>,
  request: EditRequest,
): SplicesOrFailure {
  const { editable, document, change } = request;
  const { node, depth } = traced;
  if (change.kind !== "set" && change.kind !== "insert") return "not-in-file";
  const afterChange = withChange(document.value, change);
  const parentValue = valueAt(afterChange, ...change.steps.slice(0, depth)) ?? null;
  const step = change.steps[depth] ?? "";
  const value = valueAt(parentValue, step) ?? null;
  if (!(isMap(node) || isSeq(node)) || node.items.length === 0) {
    return replaceNode(traced, parentValue, editable);
  }
  return isMap(node)
    ? addMember(node, { key: String(step), value }, editable)
    : addItem(node, { index: node.items.length, value }, editable);
}

/**
 * Edits a value behind a YAML alias without changing the anchor. If possible, the alias becomes a
 * map with `<<: *alias` and one overriding key. Otherwise the whole new value replaces the alias.
 */
function changeAliased(
  traced: Extract<TracedNode, { kind: "alias" }>,
  request: EditRequest,
): SplicesOrFailure {
  const { editable, document, change } = request;
  const { depth } = traced;
  const aliasSteps = change.steps.slice(0, depth);
  const step = change.steps[depth];
  const afterChange = valueAt(withChange(document.value, change), ...aliasSteps);
  if (afterChange === undefined) return [];
  const value = typeof step === "string" ? valueAt(afterChange, step) : undefined;
  const canOverride = isJsonObject(afterChange) && typeof step === "string" && value !== undefined;
  return canOverride
    ? overrideAlias(traced, { key: step, value }, editable)
    : replaceNode(traced, afterChange, editable);
}

/** Overrides a merged key by writing it in the map itself, which takes precedence. */
function changeMerged(
  traced: Extract<TracedNode, { kind: "merged" }>,
  request: EditRequest,
): SplicesOrFailure {
  const { editable, document, change } = request;
  const { map, depth } = traced;
  const step = change.steps[depth];
  const value = valueAt(withChange(document.value, change), ...change.steps.slice(0, depth + 1));
  if (typeof step !== "string") return [];
  return value === undefined ? "merged" : addMember(map, { key: step, value }, editable);
}

/**
 * The splices for several changes to one document. Returns `undefined` if one change fails or the
 * splices overlap.
 */
export function findDisjointSplices(
  editable: EditableText,
  document: EditableDocument,
  changes: readonly ValueChange[],
): readonly Splice[] | undefined {
  const results = changes.map((change) => findSplices(editable, document, change));
  const allSplices = results.flatMap((splices) => (typeof splices === "string" ? [] : splices));
  if (results.some((splices) => typeof splices === "string" || splices.length === 0)) {
    return undefined;
  }
  const sorted = allSplices.toSorted((a, b) => a.start - b.start);
  const isDisjoint = sorted.every(({ start }, index) => start >= (sorted[index - 1]?.end ?? 0));
  return isDisjoint ? sorted : undefined;
}
