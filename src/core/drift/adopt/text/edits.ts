import { isMap, isSeq, type YAMLMap, type YAMLSeq } from "yaml";
import { isJsonObject, valueAt } from "../../../model/object/json.ts";
import type { OpenDocument, OpenText } from "./document.ts";
import { addItem, addMember, removeMember, removeOnlyInFlow, reorderItems } from "./members.ts";
import { hasTag, indexOfKey, type TracedNode, traceNode } from "./nodes.ts";
import { overrideAlias, replaceNode } from "./replacement.ts";
import { type TextChange, withChange } from "./text-change.ts";
import { applySplices, type Splice } from "./text-lines.ts";

type EditFailure = "merged" | "no-safe-edit" | "not-in-file" | "tagged";

/** Applies one change to a document by replacing as little text as possible. */
export function editText(
  open: OpenText,
  document: OpenDocument,
  change: TextChange,
): { readonly text: string } | EditFailure {
  const splices = findSplices(open, document, change);
  if (typeof splices === "string") return splices;
  return splices.length === 0 ? "no-safe-edit" : { text: applySplices(open.text, splices) };
}

/** The text replacements for one change, or the reason why it is not possible. */
function findSplices(open: OpenText, document: OpenDocument, change: TextChange): Splices {
  const request = { open, document, change };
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
  readonly open: OpenText;
  readonly document: OpenDocument;
  readonly change: TextChange;
}

type Splices = readonly Splice[] | EditFailure;

function changeNode(located: Extract<TracedNode, { kind: "node" }>, request: EditRequest): Splices {
  const { open, change } = request;
  switch (change.kind) {
    case "set":
      return hasTag(located.node) ? "tagged" : replaceNode(located, change.value, open);
    case "insert":
      return changeParent(request, (parent, index) =>
        isSeq(parent) ? addItem(parent, { index, value: change.value }, open) : [],
      );
    case "reorder":
      return isSeq(located.node) ? reorderItems(located.node, change.order, open) : [];
    case "remove":
      return changeParent(request, (parent, index) => removeMember(parent, index, open));
  }
}

/**
 * Edits the map or list that contains the node. If it becomes empty, it is written as `{}` or `[]`.
 */
function changeParent(
  { open, document, change }: EditRequest,
  act: (parent: YAMLMap | YAMLSeq, index: number) => readonly Splice[],
): readonly Splice[] {
  const located = traceNode(document.root, change.steps.slice(0, -1));
  const { node } = located;
  if (located.kind !== "node" || !(isMap(node) || isSeq(node))) return [];
  if (change.kind === "remove" && node.items.length === 1) {
    return removeOnlyInFlow(node, open) ?? replaceNode(located, isMap(node) ? {} : [], open);
  }
  const step = change.steps.at(-1) ?? "";
  const index = isMap(node) ? indexOfKey(node, step) : Number(step);
  return index >= 0 ? act(node, index) : [];
}

/** Creates the missing part of the path. */
function changeMissing(
  located: Extract<TracedNode, { kind: "missing" }>,
  request: EditRequest,
): Splices {
  const { open, document, change } = request;
  const { node, depth } = located;
  if (change.kind !== "set" && change.kind !== "insert") return "not-in-file";
  const after = withChange(document.value, change);
  const above = valueAt(after, ...change.steps.slice(0, depth)) ?? null;
  const step = change.steps[depth] ?? "";
  const value = valueAt(above, step) ?? null;
  if (!(isMap(node) || isSeq(node)) || node.items.length === 0) {
    return replaceNode(located, above, open);
  }
  return isMap(node)
    ? addMember(node, { key: String(step), value }, open)
    : addItem(node, { index: node.items.length, value }, open);
}

/**
 * Edits a value behind a YAML alias without changing the anchor. The alias becomes a map that
 * merges it and overrides one key, or else the whole new value.
 */
function changeAliased(
  located: Extract<TracedNode, { kind: "alias" }>,
  request: EditRequest,
): Splices {
  const { open, document, change } = request;
  const { depth } = located;
  const above = change.steps.slice(0, depth);
  const step = change.steps[depth];
  const after = valueAt(withChange(document.value, change), ...above);
  if (after === undefined) return [];
  const value = typeof step === "string" ? valueAt(after, step) : undefined;
  const isOverride = isJsonObject(after) && typeof step === "string" && value !== undefined;
  return isOverride
    ? overrideAlias(located, { key: step, value }, open)
    : replaceNode(located, after, open);
}

/** Overrides a merged key by writing it in the map itself, which takes precedence. */
function changeMerged(
  located: Extract<TracedNode, { kind: "merged" }>,
  request: EditRequest,
): Splices {
  const { open, document, change } = request;
  const { map, depth } = located;
  const step = change.steps[depth];
  const value = valueAt(withChange(document.value, change), ...change.steps.slice(0, depth + 1));
  if (typeof step !== "string") return [];
  return value === undefined ? "merged" : addMember(map, { key: step, value }, open);
}

/**
 * The splices for several changes to one document. Returns `undefined` if one change fails or the
 * splices overlap.
 */
export function findDisjointSplices(
  open: OpenText,
  document: OpenDocument,
  changes: readonly TextChange[],
): readonly Splice[] | undefined {
  const found = changes.map((change) => findSplices(open, document, change));
  const all = found.flatMap((splices) => (typeof splices === "string" ? [] : splices));
  if (found.some((splices) => typeof splices === "string" || splices.length === 0)) {
    return undefined;
  }
  const sorted = all.toSorted((a, b) => a.start - b.start);
  const isDisjoint = sorted.every(({ start }, index) => start >= (sorted[index - 1]?.end ?? 0));
  return isDisjoint ? sorted : undefined;
}
